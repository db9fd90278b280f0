package consensus_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
)

func TestRestartWithoutQuorumRestoresAppliedState(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		at := follower(c)
		propose(t, c.Node(at), 500)

		onAllNodes(c, c.Kill)
		c.Restart(at)

		assert.Equal(t, 500, c.Ledger(at).Count())
		s := c.Node(at).Status()
		assert.Empty(t, s.Leader)
		assert.NotZero(t, s.Applied)
		assert.NotZero(t, s.StalenessMS) // -1 if it was killed before it stored its last contact

		c.Restart((at + 1) % 3)
		propose(t, c.Node(at), 1)
		c.Restart((at + 2) % 3)
	})
}

func TestOneOfNRestarts(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		at := follower(c)

		c.Stop(at)
		propose(t, c.Node(c.WaitLeader()), 10)
		c.Restart(at)

		c.WaitLeader()
		propose(t, c.Node(at), 1)
	})
}

// When a leader has shut down, another one has taken over, and its checkpoint contains everything
// it had applied. The shutdown only waits briefly for both, so single attempts may fail on a busy
// host.
func TestShutdownTransfersLeadership(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Timeouts: defaultTimeouts})
		c.Until("a clean shutdown transfers leadership and writes a checkpoint", func() error {
			leader := c.WaitLeader()
			propose(t, c.Node(leader), 10)
			applied := c.Node(leader).Applied()

			c.Stop(leader)
			hasSuccessor := c.Node((leader+1)%3).IsLeader() || c.Node((leader+2)%3).IsLeader()
			checkpoint := c.Checkpoint(leader).Index
			c.Restart(leader)

			if !hasSuccessor || checkpoint < applied {
				return fmt.Errorf("new leader: %t; checkpoint at index %d, applied %d", hasSuccessor, checkpoint, applied)
			}

			return nil
		})
	})
}

// After a failed write, Raft is closed and opened again, while the process keeps answering queries.
func TestFailedLogRestartsRaft(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		leader := c.WaitLeader()
		propose(t, c.Node(leader), 5)

		c.Node(leader).FailLog()

		waitUntil(c, "the node steps down", func() bool { return !c.Node(leader).IsLeader() })
		propose(t, c.Node((leader+1)%3), 5)
		c.WaitLeader()
		propose(t, c.Node(leader), 1)
	})
}

// A single node does not wait for the heartbeat timeout.
func TestSingleNodeLeadsImmediately(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		patient := defaultTimeouts
		patient.Heartbeat = clustertest.Patience
		patient.Election = clustertest.Patience
		start := time.Now()

		c := startCluster(t, clustertest.Options{Nodes: 1, Timeouts: patient})
		propose(t, c.Node(0), 1)

		assert.LessOrEqual(t, time.Since(start), patient.Heartbeat)
	})
}

func TestForeignDataDirectory(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		c.WaitLeader()
		c.Kill(0)

		err := c.TryRestart(0, func(own *config.Config) { own.Nodes[0].ID = "7" })
		assert.ErrorIs(t, err, consensus.ErrForeign, "another id")

		err = c.TryRestart(0, func(own *config.Config) { own.Cluster = "another" })
		assert.ErrorIs(t, err, consensus.ErrForeign, "another cluster")

		c.Restart(0)
		c.WaitVoters(3)
	})
}

func TestSecondProcessOnSameDirectory(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Nodes: 1})
		c.WaitLeader()
		m, err := clustertest.NewLedger(t.TempDir())
		require.NoError(t, err)

		_, err = consensus.Open(context.Background(),
			consensus.Options{ID: "0", Config: c.Config, StateMachine: m.StateMachine, Snapshots: m.Snapshots, Dir: c.Dir(0)})

		require.Error(t, err, "started two nodes with the same directory")
	})
}

// If the log is lost, its votes are lost, too, and the node must be readmitted. Until then, it
// reports that it is a non-voter, although it was a voter according to its checkpoint.
func TestNodeWithLostLogRejoins(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Tuning: snapshotEveryEntry})
		at := follower(c)
		propose(t, c.Node(at), 5)
		c.WaitDurable(at)

		c.Stop(at)
		propose(t, c.Node((at+1)%3), 50)
		require.NoError(t, os.Remove(filepath.Join(c.Dir(at), "raft.db")))

		c.Restart(at)
		waitNode(c, at, "reports that it is a voter", func(s consensus.Status) bool { return s.Voter })
		isListedAsVoter := func(m consensus.Member) bool { return m.ID == c.Config.Nodes[at].ID && m.Voter }
		assert.True(t, slices.ContainsFunc(c.Node(at).Members(t.Context()).Nodes, isListedAsVoter), "it is no voter for the leader")

		c.WaitVoters(3)
		propose(t, c.Node(at), 1)
	})
}

// The only node of a cluster cannot be readmitted. It continues from its checkpoint.
func TestSingleNodeWithLostLogResumes(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Nodes: 1, Tuning: snapshotEveryEntry})
		propose(t, c.Node(0), 5)
		c.WaitDurable(0)
		term := c.Node(0).Status().Term
		c.Stop(0)
		require.NoError(t, os.Remove(filepath.Join(c.Dir(0), "raft.db")))

		c.Restart(0)
		propose(t, c.Node(0), 1)
		assert.Greater(t, c.Node(0).Status().Term, term)
		assert.Equal(t, 6, c.Ledger(0).Count())
	})
}

// If the checkpoint is older than the start of the log, Raft would panic. Therefore, the node is
// readmitted, and moves the log to quarantine. (In segments, such a short log is a single file,
// which is restored completely.)
func TestGapBetweenCheckpointAndLog(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{LogStore: config.LogBolt, Tuning: shortLogTuning})
		leader := c.WaitLeader()
		at := (leader + 1) % 3
		c.Until("the log is trimmed", func() error {
			propose(t, c.Node(leader), 1)
			if s := c.Node(at).Status(); s.FirstIndex < 10 {
				return fmt.Errorf("it starts at %d", s.FirstIndex)
			}
			return nil
		})

		c.Stop(at)
		require.NoError(t, os.RemoveAll(filepath.Join(c.Dir(at), "snapshots")))
		c.Restart(at)
		propose(t, c.Node(at), 1)

		s := c.Node(at).Status()
		require.Len(t, s.Quarantined, 1)
		assert.Equal(t, "raft.db", s.Quarantined[0].File)
		assert.Contains(t, s.Quarantined[0].Why, "does not match the checkpoint")

		c.WaitVoters(3)
		propose(t, c.Node(at), 1)
	})
}
