// The end-to-end tests of make test. They need no privileges, and send nothing beyond loopback.
package core_test

import (
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestMain(m *testing.M) { CoreMain(m, CheckOperationsOfCore) }
