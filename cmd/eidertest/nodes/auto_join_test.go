package nodes_test

import (
	"path/filepath"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// With auto_join, a new node needs only a cluster certificate to join. A node that left cannot
// rejoin with its old data directory.
func TestAutoJoin(t *testing.T) {
	t.Parallel()
	conf := map[string]any{"tls": clusterTLSConfig["tls"], "auto_join": true}
	c := NewCluster(t, 1, conf)
	first := c.Nodes[0]
	RunEider(t, c, "certificate", "init", "-c", c.Config)
	require.NoError(t, first.Start())
	WaitLeader(t, first)
	RunEider(t, c, "zone", "create", "zone.test", SocketOption(first))
	WantLine(t, first, "ADD: www.zone.test A 192.0.2.80", "OK")

	second, err := c.Add("1", nil)
	require.NoError(t, err)
	require.NoError(t, second.Top(conf))
	RunEider(t, c, "certificate", "node", "1", "-c", filepath.Join(c.Dir, "node1.json"))
	require.NoError(t, second.Start("--join", first.Raft))
	WaitVoters(t, first, "0 1")
	WaitData(t, second, "www.zone.test.", dns.TypeA, "192.0.2.80")

	RunEider(t, c, "cluster", "leave", SocketOption(second))
	require.True(t, second.Wait(eidertest.Patience), "the node keeps running after leaving the cluster")
	require.NoError(t, second.Start("--join", first.Raft))
	assert.True(t, second.Wait(eidertest.Patience), "a removed node was admitted again")
	assert.Contains(t, second.Log(), "permanently removed")
	WaitVoters(t, first, "0")
}
