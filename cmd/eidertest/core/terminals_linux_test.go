package core_test

import (
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestTerminalsFollowTheMajority(t *testing.T) {
	t.Parallel()
	UseTerminals(t, 3, 0, "master")
}
