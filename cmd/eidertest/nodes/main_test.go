// End-to-end tests of nodes and their cluster: startup, members, faults, recovery and upgrades.
package nodes_test

import (
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestMain(m *testing.M) { Main(m) }
