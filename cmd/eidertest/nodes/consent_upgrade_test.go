package nodes_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// During an upgrade, an upgraded node judges changes whichever node leads, and commands can give their
// consent to nodes of both releases.
func TestConsentDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	c := StartUpgradingCluster(t)
	upgraded := SocketOption(c.Nodes[0])
	released := SocketOption(c.Nodes[1])
	Run(t, c, "cluster", "transfer-leader", c.Nodes[1].ID)
	RunLines(t, c, "connect knot --all-zones --address 127.0.0.1@9")
	restrict := func(socket, force string) []string {
		return []string{"acl", "add", socket, force, "--zone", "zone.test", "--prefix", "10.0.0.0/8", "--allow", "query"}
	}

	MustFail(t, c, "private records of zone.test.", restrict(upgraded, "--force=secondary")...)

	for _, socket := range []string{upgraded, released} {
		RunEider(t, c, restrict(socket, "--force=exposure")...)
		MustFail(t, c, "all clients c", "acl", "remove", socket, "2")
		RunEider(t, c, "acl", "remove", socket, "--force=exposure", "2")
	}

	// A node of 1.7.0 rejects the names of hazards in a parameter, so they must not get there.
	RunEider(t, c, "zone", "set", released, "--force=exposure,secondary", "zone.test", "notify=127.0.0.2@9")
	assert.NotContains(t, Run(t, c, "acl", "list"), "10.0.0.0/8")
}
