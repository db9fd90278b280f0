package consensus_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/store/record"
)

// revertDisk lets nodes 0 and 1 acknowledge 5 changes after a first one, in a term that is at least
// terms later. It then reverts the disk of node 1, stops node 0, and returns its term.
func revertDisk(t *testing.T, c *clustertest.Cluster, terms int) uint64 {
	t.Helper()
	waitStatus(c, 0, "the cluster is founded", func(consensus.Status) bool { return c.Ledger(0).Setting(record.SettingMembers) != nil })
	propose(t, c.Node(0), 1)
	c.WaitEqual()

	c.Kill(2)
	c.Kill(1)
	earlier := t.TempDir()
	require.NoError(t, os.CopyFS(earlier, os.DirFS(c.Dir(1))))

	c.Restart(1)
	for range terms {
		c.Lead(1 - c.WaitLeader())
	}
	for range 5 {
		propose(t, c.Node(0), 1)
	}

	c.Kill(1)
	term := c.Node(0).Status().Term
	c.Kill(0)
	c.Wipe(1)
	require.NoError(t, os.CopyFS(c.Dir(1), os.DirFS(earlier)))

	c.Restart(1)
	c.Restart(2)
	return term
}

// passTerm holds elections among nodes 1 and 2, until node 0 can no longer win one.
func passTerm(c *clustertest.Cluster, term uint64) {
	for c.Node(c.WaitLeader()).Status().Term <= term {
		c.Lead(3 - c.WaitLeader())
	}
}

// restartUnnoticed starts node 0 so that it can compare nothing before Raft runs.
func restartUnnoticed(c *clustertest.Cluster) {
	c.Partition([]int{1, 2})
	c.Restart(0)
	waitStatus(c, 0, "Raft runs", func(st consensus.Status) bool { return st.Term > 0 })
	c.Heal()
}

// requireKept waits until node 0 reports its changes, and stops it.
func requireKept(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	waitStatus(c, 0, "the loss is reported", func(st consensus.Status) bool {
		return st.HoldsLostChanges && st.Diverged > 0 && st.State == "failed"
	})
	assert.Equal(t, 6, c.Ledger(0).Count())
	c.Kill(0)
}

func TestNodeKeepsChangesThatARevertedDiskHasLost(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		passTerm(c, revertDisk(t, c, 0))

		c.Restart(0)
		requireKept(t, c)

		// It still keeps them after a restart without its peers.
		c.Kill(1)
		c.Kill(2)
		c.Restart(0)
		requireKept(t, c)

		// A recovery makes them the state of the cluster.
		require.NoError(t, consensus.RecoverDisk(c.Dir(0), datadir.LogDir(c.Dir(0)), c.Checkpoint(0), discardLog))
		c.Restart(0)
		propose(t, c.Node(0), 1)
	})
}

func TestSnapshotDoesNotReplaceLostChanges(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{
			LogStore: config.LogWAL, Tuning: consensus.Tuning{SnapshotEntries: 2, TrailingEntries: 2, KeepEntries: 2},
		})
		passTerm(c, revertDisk(t, c, 0))

		for range 10 { // more terms than the nodes compare when they meet
			c.Lead(3 - c.WaitLeader())
			propose(t, c.Node(1), 1)
		}

		for i := 1; i <= 2; i++ {
			waitStatus(c, i, "the log is trimmed", func(st consensus.Status) bool { return st.FirstIndex > 20 })
			c.Kill(i)
			c.Restart(i)
		}

		c.Restart(0)
		requireKept(t, c)
	})
}

func TestMajorityContinuesIfTheNodeWithLostChangesIsElected(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		revertDisk(t, c, 6)
		propose(t, c.Node(1), 1)
		c.WaitEqual()

		restartUnnoticed(c)
		_ = c.Node(0).StartElection() // it may already have stopped

		requireKept(t, c)
		propose(t, c.Node(1), 1)
	})
}

func TestConflictWaitsForAMajority(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		revertDisk(t, c, 6)
		propose(t, c.Node(1), 1)
		c.WaitEqual()

		c.Kill(2)
		c.Restart(0)
		waitStatus(c, 0, "the node waits", func(st consensus.Status) bool { return strings.Contains(st.Reason, "waits until a majority") })

		c.Restart(2)
		requireKept(t, c)
		propose(t, c.Node(1), 1)
	})
}

// Both logs have entries with the same indexes and terms, so Raft replaces none.
func TestRepeatedTermDoesNotHideLostChanges(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{LogStore: config.LogWAL})
		revertDisk(t, c, 0)
		for range 5 {
			propose(t, c.Node(1), 1)
		}
		c.WaitEqual()

		restartUnnoticed(c)
		requireKept(t, c)
	})
}
