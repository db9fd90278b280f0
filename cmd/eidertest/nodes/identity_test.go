package nodes_test

import (
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func waitHealth(t *testing.T, c *eidertest.Cluster, node *eidertest.Node, want string) {
	t.Helper()
	WaitOutput(t, want, func() string {
		out, _ := c.Run("cluster", "health", SocketOption(node))
		return out
	})
}

// stopWhileCatchingUp stops a node, and sets the index that it must reach 100 changes ahead of the other node.
func stopWhileCatchingUp(t *testing.T, node, other *eidertest.Node) {
	t.Helper()
	_, err := node.Stop()
	require.NoError(t, err)
	path := filepath.Join(node.DataDir, datadir.IdentityFile)
	id, err := datadir.ReadIdentity(path)
	require.NoError(t, err)
	var status struct{ Applied uint64 }
	require.NoError(t, other.Get("/v1/status", &status))
	id.CatchUpTo = status.Applied + 100
	require.NoError(t, id.Write(path))
}

func TestRecoveryAtIncompleteNodeWarnsAndServes(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	node := c.Nodes[2]
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	stopWhileCatchingUp(t, node, c.Nodes[0])
	c.StopAll()
	out := RunEider(t, c, "cluster", "recover", "--yes", node.DataDir)
	assert.Contains(t, out, "had not caught up", "the recovery does not warn")
	require.NoError(t, node.Start())
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
}

// The node restarts in the middle of catching up: its index is some changes ahead of its store.
func TestIncompleteNodeServesNothing(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	node := c.Nodes[2]
	other := c.Nodes[0]
	stopWhileCatchingUp(t, node, other)
	out := RunEider(t, c, "verify", node.DataDir)
	assert.Contains(t, out, "has not caught up yet", "verify does not mention it")

	require.NoError(t, node.Start())
	waitHealth(t, c, other, "node_catching_up: node 2")
	r, err := node.Ask("udp", "www.zone.test.", dns.TypeA)
	require.NoError(t, err)
	assert.Equal(t, dns.RcodeRefused, r.Rcode)
	code, text := Readiness(node)
	assert.Equal(t, http.StatusServiceUnavailable, code, "readiness")
	assert.Contains(t, text, "catching up", "readiness")
	out, err = c.Run("backup", filepath.Join(t.TempDir(), "backup"), SocketOption(node))
	assert.Error(t, err, "the node has written a backup: %s", out)
	for range 50 {
		WantLine(t, other, "ADD: new.zone.test A 192.0.2.1", "")
		WantLine(t, other, "REMOVE: new.zone.test A", "")
	}
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
}

// The first node is new. Its leader is one of the last release.
func TestLongEmptiedAndReplacedNodeUnderOlderLeader(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	c := StartUpgradingCluster(t)
	node := c.Nodes[0]
	other := c.Nodes[1]
	oldAddress := raftLocOf(t, node)
	oldDisk := filepath.Join(c.Dir, "old")
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	restartAt := func(address string, changeDisk func()) {
		_, err := node.Stop()
		require.NoError(t, err)
		changeDisk()
		require.NoError(t, node.Own(map[string]any{"raft_loc": address}))
		require.NoError(t, node.Start())
	}
	swapDisks := func() {
		require.NoError(t, os.Rename(node.DataDir, oldDisk+".next"))
		require.NoError(t, os.Rename(oldDisk, node.DataDir))
		require.NoError(t, os.Rename(oldDisk+".next", oldDisk))
	}
	require.NoError(t, os.Mkdir(oldDisk, 0o700))
	newAddress := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(ports[0])).String()
	restartAt(newAddress, swapDisks)
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	RunEider(t, c, "cluster", "wait", "--all", SocketOption(other))

	restartAt(oldAddress, swapDisks)
	waitHealth(t, c, node, "another host has replaced this one")
	code, text := Readiness(node)
	assert.Equal(t, http.StatusServiceUnavailable, code, "readiness of the replaced host: %d %s", code, text)
	restartAt(newAddress, swapDisks)
	RunEider(t, c, "cluster", "wait", "--all", SocketOption(other))
}

func raftLocOf(t *testing.T, node *eidertest.Node) string {
	t.Helper()
	var status struct {
		Address string `json:"raft_addr"`
	}
	require.NoError(t, node.Get("/v1/status", &status))
	return status.Address
}
