// End-to-end tests of signing, key rollovers and validation.
package dnssec_test

import (
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestMain(m *testing.M) { Main(m) }
