package consensus_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus/clustertest"
)

const noNode = -1

// waitDiverged waits until node i, and no other, reports that it has diverged. i may be noNode.
func waitDiverged(c *clustertest.Cluster, i int) {
	c.Until("only the expected node has diverged", func() error {
		for k := range c.Config.Nodes {
			if n := c.Node(k); n != nil && (n.Status().Diverged > 0) != (k == i) {
				return fmt.Errorf("node %d: %d", k, n.Status().Diverged)
			}
		}
		return nil
	})
}

func TestDivergedNodeIsDetectedAndRejoins(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		diverged := follower(c)
		propose(t, c.Node(diverged), 1)
		c.WaitEqual()
		waitDiverged(c, noNode)

		c.Ledger(diverged).Corrupt()
		waitDiverged(c, diverged)
		assert.GreaterOrEqual(t, c.Node(diverged).Status().StalenessMS, int64(0), "the diverged node does not report its staleness")

		// The hash chain detects the difference even after identical entries and a change of the
		// leader.
		for range 3 {
			propose(t, c.Node(diverged), 1)
		}
		waitUntil(c, "a node that has not diverged is the leader", func() bool { return c.WaitLeader() != diverged })
		leader := c.WaitLeader()
		third := 3 - diverged - leader

		c.Kill(leader)
		waitUntil(c, "another node is the leader", func() bool { return c.Node(third).IsLeader() || c.Node(diverged).IsLeader() })
		c.Restart(leader)
		waitDiverged(c, diverged)

		restartEmpty(c, diverged)
		c.WaitVoters(3)
		waitDiverged(c, noNode)
	})
}

// The leader cannot compare a new disk at once, and must not pass its finding about the former one on to it.
func TestNewDiskOfADivergedNodeIsSound(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		diverged := follower(c)
		propose(t, c.Node(diverged), 1)
		c.WaitEqual()
		c.Ledger(diverged).Corrupt()
		waitDiverged(c, diverged)

		restartEmpty(c, diverged)
		for start := time.Now(); time.Since(start) < 10*time.Second; time.Sleep(time.Millisecond) {
			require.Zero(t, c.Node(diverged).Status().Diverged)
		}
		c.WaitVoters(3)
	})
}

// If the state of the leader differs from that of the other nodes, it transfers leadership to the
// majority.
func TestDivergedLeaderStepsDown(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		leader := c.WaitLeader()
		propose(t, c.Node(leader), 1)
		c.WaitEqual()

		c.Ledger(leader).Corrupt()

		waitUntil(c, "another node is the leader", func() bool { return c.WaitLeader() != leader })
		waitDiverged(c, leader)

		restartEmpty(c, leader)
		c.WaitVoters(3)
		waitDiverged(c, noNode)
	})
}
