package consensus_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/eider-dns/eider/cluster/clustertest"
)

// waitDiverged waits until node i, and no other, reports that it has diverged. If i is -1, no node
// may have diverged.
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
	inVirtualTime(t, testDivergedNodeIsDetectedAndRejoins)
}

func testDivergedNodeIsDetectedAndRejoins(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	f := follower(c)
	propose(t, c.Node(f), 1)
	c.WaitEqual()
	waitDiverged(c, -1)
	c.Ledger(f).Spoil()
	waitDiverged(c, f)
	if st := c.Node(f).Status(); st.StalenessMS < 0 {
		t.Errorf("the diverged node does not report its staleness: %d", st.StalenessMS)
	}
	// The hash chain detects the difference even after identical entries and a change of the
	// leader.
	for range 3 {
		propose(t, c.Node(f), 1)
	}
	leader := f
	c.Until("a node that has not diverged is the leader", func() error {
		leader = c.WaitLeader()
		if leader == f {
			return fmt.Errorf("node %d is the leader", f)
		}
		return nil
	})
	c.Kill(leader)
	c.Until("another node is the leader", func() error {
		if n := c.Node(3 - f - leader); n.IsLeader() || c.Node(f).IsLeader() {
			return nil
		}
		return fmt.Errorf("there is no leader")
	})
	c.Restart(leader)
	waitDiverged(c, f)
	c.Kill(f)
	c.Wipe(f)
	c.Restart(f)
	c.WaitVoters(3)
	waitDiverged(c, -1)
}

// If the state of the leader differs from that of the other nodes, it transfers leadership to the
// majority.
func TestDivergedLeaderStepsDown(t *testing.T) { inVirtualTime(t, testDivergedLeaderStepsDown) }

func testDivergedLeaderStepsDown(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	leader := c.WaitLeader()
	propose(t, c.Node(leader), 1)
	c.WaitEqual()
	c.Ledger(leader).Spoil()
	c.Until("another node is the leader", func() error {
		if l := c.WaitLeader(); l == leader {
			return fmt.Errorf("node %d is the leader", l)
		}
		return nil
	})
	waitDiverged(c, leader)
	c.Kill(leader)
	if err := os.RemoveAll(filepath.Clean(c.Dir(leader))); err != nil {
		t.Fatal(err)
	}
	c.Restart(leader)
	c.WaitVoters(3)
	waitDiverged(c, -1)
}
