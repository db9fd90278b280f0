// End-to-end tests of nodes and their cluster: startup, members, faults, recovery and upgrades.
package nodes_test

import (
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

func TestMain(m *testing.M) { Main(m) }
