package nodes_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/mesh"
)

var nodeRoundTrip = flag.Duration("apart", 600*time.Millisecond, "round-trip time between the nodes of TestHighLatencyCluster")

// Nodes on different continents form a cluster with the default configuration. Each accepts and
// receives changes, and a failed leader is replaced, although a message takes longer than the
// leader timeout of a local cluster.
func TestHighLatencyCluster(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 3, nil)
	network, err := mesh.Between(c)
	require.NoError(t, err)
	t.Cleanup(network.Close)
	network.Each(func(from, to int) {
		network.Set(from, to, mesh.Conditions{Delay: *nodeRoundTrip / 2, Jitter: *nodeRoundTrip / 10, Loss: 0.005})
	})

	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	require.NoError(t, c.StartAll("-z", ZoneFile(c)))
	for _, node := range c.Nodes {
		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	}
	leader := LeaderIndex(t, c)

	t.Run("every node accepts and receives changes", func(t *testing.T) {
		for i, node := range c.Nodes {
			var took []time.Duration
			for k := range 5 {
				start := time.Now()
				WantLine(t, node, fmt.Sprintf("ADD: far%d-%s.zone.test A 192.0.2.1", k, node.ID), "OK")
				took = append(took, time.Since(start))
			}

			slices.Sort(took)
			t.Logf("a change on node %s (leader: %t) takes %v", node.ID, i == leader, took[len(took)/2].Round(time.Millisecond))
		}

		for _, node := range c.Nodes {
			WaitData(t, node, "far4-2.zone.test.", dns.TypeA, "192.0.2.1")
		}
	})

	t.Run("a failed leader is replaced", func(t *testing.T) {
		oldLeader := c.Nodes[leader]
		oldLeader.Kill()
		survivor := c.Nodes[(leader+1)%3]
		start := time.Now()

		waitWritable(t, survivor, "ADD: after.zone.test A 192.0.2.2")

		t.Logf("a change was accepted %v after the leader died", time.Since(start).Round(time.Millisecond))
		require.NoError(t, oldLeader.Start())
		for _, node := range c.Nodes {
			WaitData(t, node, "after.zone.test.", dns.TypeA, "192.0.2.2")
		}
	})
}
