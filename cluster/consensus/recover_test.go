package consensus_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// snapshotEveryEntry makes nodes write a checkpoint after every change.
var snapshotEveryEntry = consensus.Tuning{SnapshotEntries: 1}

// startStaleNode makes two of three nodes commit changes that the third one never receives. It then
// stops the two nodes after their next checkpoint, starts the third one, and returns its index.
func startStaleNode(t *testing.T, c *clustertest.Cluster) (last int) {
	t.Helper()
	last = follower(c)
	others := []int{(last + 1) % 3, (last + 2) % 3}
	waitUntil(c, "the table of members is initialized", func() bool { return c.Node(last).Members(t.Context()).Founding != "" })
	propose(t, c.Node(last), 5)
	c.WaitEqual()

	c.Kill(last)
	propose(t, c.Node(others[0]), 20)
	c.WaitEqual()

	for _, i := range others {
		c.WaitDurable(i)
	}
	for _, i := range others {
		c.Stop(i)
	}

	c.Restart(last)
	return last
}

func recoverNode(t *testing.T, c *clustertest.Cluster, i int) {
	t.Helper()
	c.Until("the remaining node is recovered", func() error {
		ctx, cancel := context.WithTimeout(context.Background(), clustertest.Patience)
		defer cancel()
		_, err := c.Node(i).Recover(ctx, true)
		return err
	})

	waitUntil(c, "it is the leader", c.Node(i).IsLeader)
}

// waitReason waits until node i is in a state, for a reason that contains a text.
func waitReason(c *clustertest.Cluster, i int, state, text string) {
	waitNode(c, i, "is "+state+": "+text, func(s consensus.Status) bool { return s.State == state && strings.Contains(s.Reason, text) })
}

// A node that has lost its log keeps its checkpoint and asks to be readmitted. If the cluster was
// recovered without it, the checkpoint may contain changes that no other node has, at indexes with
// different entries.
func TestCheckpointFromBeforeRecoveryIsRejected(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Tuning: snapshotEveryEntry})
		recovered := startStaleNode(t, c)
		recoverNode(t, c, recovered)
		propose(t, c.Node(recovered), 3)
		returning := (recovered + 1) % 3
		require.NoError(t, os.Remove(filepath.Join(c.Dir(returning), "raft.db")))

		c.Restart(returning)
		waitReason(c, returning, "joining", "recovered without it")

		propose(t, c.Node(recovered), 30) // more than the checkpoint contains
		c.Kill(returning)
		for i := range 3 {
			if i != recovered {
				c.Wipe(i)
				c.Restart(i)
			}
		}

		c.WaitVoters(3)
		c.WaitEqual()
	})
}

// A node that has learned that the cluster was recovered without it does not start again, even if
// the recovered node is down. Otherwise, two of three nodes would continue the old epoch. If its
// state is not part of the recovered history, it requests a restart with an empty disk.
func TestSupersededNodesStayHaltedAfterRestart(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Tuning: snapshotEveryEntry})
		recovered := startStaleNode(t, c)
		recoverNode(t, c, recovered)
		others := []int{(recovered + 1) % 3, (recovered + 2) % 3}

		for _, i := range others {
			c.Restart(i)
		}
		for _, i := range others {
			waitReason(c, i, "failed", "left behind by a recovery")
			waitNode(c, i, "names the epoch", func(s consensus.Status) bool { return s.LeftBehind == 1 })
			waitUntil(c, "the node requests a restart", func() bool { return isClosed(c.Node(i).RestartRequired()) })
		}

		onAllNodes(c, c.Kill)
		for _, i := range others {
			c.Restart(i)
		}
		for _, i := range others {
			waitReason(c, i, "joining", "waits for a leader")
		}

		for _, i := range others {
			c.Kill(i)
			c.Wipe(i)
		}

		// It must lead first, or two empty nodes of three would bootstrap a new cluster.
		c.Restart(recovered)
		waitNode(c, recovered, "leads", func(s consensus.Status) bool { return s.State == "leader" })
		for _, i := range others {
			c.Restart(i)
		}
		c.WaitVoters(3)
	})
}

// Two conflicting recoveries may have yielded to each other if their states changed when they met.
// Exactly one of them resumes automatically.
func TestMutuallyYieldedRecoveries(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Tuning: snapshotEveryEntry})
		c.WaitVoters(3)
		onAllNodes(c, c.Stop)

		for i := range 2 {
			c.Restart(i)
			recoverNode(t, c, i)
			c.Stop(i)
		}
		require.NoError(t, consensus.YieldToEachOther(c.Dir(0), c.Dir(1)))

		c.Restart(0)
		c.Restart(1)
		c.Until("one node is the leader and the other one yields", func() error {
			a := c.Node(0).Status()
			b := c.Node(1).Status()
			if b.State == "leader" {
				a, b = b, a
			}
			if a.State != "leader" || b.State != "failed" || !strings.Contains(b.Reason, "recovered twice") {
				return fmt.Errorf("one is %s (%s), the other %s (%s)", a.State, a.Reason, b.State, b.Reason)
			}

			return nil
		})

		for i := range 2 {
			c.Kill(i)
		}
		c.Wipe(1) // the two histories cannot be compared
	})
}

// The cluster can be recovered from a checkpoint if the log of that disk was damaged and moved
// away.
func TestRecoverFromCheckpointWithoutLog(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Tuning: snapshotEveryEntry})
		survivor := follower(c)
		propose(t, c.Node(survivor), 20)
		c.WaitDurable(survivor)
		onAllNodes(c, c.Stop)
		log := filepath.Join(c.Dir(survivor), "raft.db")
		require.NoError(t, os.Remove(log))

		at := c.Checkpoint(survivor)
		require.NotZero(t, at.Index, "no checkpoint found")

		d, err := consensus.InspectDisk(c.Dir(survivor), datadir.LogDir(c.Dir(survivor)), at)
		require.NoError(t, err)
		require.Equal(t, at.Index, d.LastIndex)

		require.NoError(t, consensus.RecoverDisk(c.Dir(survivor), datadir.LogDir(c.Dir(survivor)), at, discardLog))
		c.Restart(survivor)

		waitNode(c, survivor, "leads at epoch 1", func(s consensus.Status) bool { return s.State == "leader" && s.Epoch == 1 })
		assert.GreaterOrEqual(t, c.Ledger(survivor).Count(), 20)

		propose(t, c.Node(survivor), 3)
	})
}

// RecoverDisk must not change a disk with damaged files.
func TestRecoverRejectsDamagedFiles(t *testing.T) {
	t.Parallel()
	tests := []struct {
		rule, file, want string
		damage           func(b []byte)
	}{
		{
			rule: "identity with a wrong checksum",
			file: "identity.json",
			want: "checksum",
			damage: func(b []byte) {
				b[strings.Index(string(b), `"epoch": `)+9] = '7'
			},
		},
		{rule: "log with damaged pages", file: "raft.db", want: "move it away", damage: func(b []byte) { clear(b[2*os.Getpagesize():]) }},
	}

	for _, tt := range tests {
		runInVirtualTime(t, tt.rule, func(t *testing.T) {
			c := startCluster(t, clustertest.Options{Nodes: 1})
			propose(t, c.Node(c.WaitLeader()), 3)
			c.Stop(0)

			path := filepath.Join(c.Dir(0), tt.file)
			b, err := os.ReadFile(path)
			require.NoError(t, err)
			tt.damage(b)
			require.NoError(t, os.WriteFile(path, b, 0o600))

			err = consensus.RecoverDisk(c.Dir(0), datadir.LogDir(c.Dir(0)), c.Checkpoint(0), discardLog)

			assert.ErrorContains(t, err, tt.want)
		})
	}
}

func TestInvitationWithoutQuorumSuggestsRecovery(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Tuning: snapshotEveryEntry})
		last := follower(c)
		waitUntil(c, "the feature level is set", func() bool { return c.Node(last).ClusterLevel() >= consensus.FeatureLevel })

		c.Kill((last + 1) % 3)
		c.Kill((last + 2) % 3)
		waitNode(c, last, "has forgotten the leader", func(s consensus.Status) bool { return s.Leader == "" })

		err := c.Node(last).RecordInvitation(t.Context())
		assert.ErrorContains(t, err, "eider cluster recover")
	})
}

// waitRecoveryRefused waits until node i refuses a recovery with a text.
func waitRecoveryRefused(t *testing.T, c *clustertest.Cluster, i int, want string) {
	t.Helper()
	c.Until("the refusal contains: "+want, func() error {
		_, err := c.Node(i).Recover(t.Context(), false)
		require.Error(t, err, "node %d was recovered", i)
		if !strings.Contains(err.Error(), want) {
			return err
		}
		return nil
	})
}

func TestRecoverySeesADiskWhoseAdmissionItHasMissed(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{Nodes: 5})
		c.Stop(4)
		replaceDisk(t, c, 3)
		propose(t, c.Node(3), 1)

		for i := range 3 {
			c.Kill(i)
		}
		time.Sleep(10 * time.Second) // node 3 may have led
		c.Restart(4)

		waitRecoveryRefused(t, c, 4, "node 3 has more recent state")
		c.Kill(4)
	})
}

func TestRecoverySeesANodeWithoutRaft(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Tuning: snapshotEveryEntry})
		stale := startStaleNode(t, c)
		newer := (stale + 1) % 3

		require.NoError(t, os.Remove(filepath.Join(c.Dir(newer), raftlog.File)))
		c.Restart(newer)

		waitRecoveryRefused(t, c, stale, fmt.Sprintf("node %d has more recent state", newer))
		c.Kill(newer)
	})
}

func TestEmptyNodeRecommendsTheNodeWithData(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{})
		c.Kill(0)
		c.Kill(1)
		time.Sleep(10 * time.Second)

		c.Wipe(0)
		c.Restart(0)

		waitRecoveryRefused(t, c, 0, "it has no data; recover node 2 instead")
		c.Kill(0)
	})
}

func TestRemovedDiskIsNeitherRecommendedNorInformed(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{})
		c.Lead(0)
		c.Kill(2)
		_, err := c.Node(0).ChangeMembers(t.Context(), consensus.MemberOp{Kind: consensus.MemberRemove, ID: "2"})
		require.NoError(t, err)
		c.Kill(1)
		c.Restart(2)

		for i, want := range map[int]int{0: 3, 2: 1} {
			disks := c.Node(i).Disks(t.Context())
			require.Len(t, disks, want, "node %d", i)
			assert.Contains(t, disks[want-1].Error, "removed", "node %d", i)
		}

		c.Kill(2)
	})
}

func TestRunningNodeOfAnEarlierEpochIsReported(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{})
		c.Kill(1)
		c.Kill(2)
		recoverNode(t, c, 0)

		id := readIdentity(t, c.Dir(1))
		id.LostFrom = 2 // such a node never asks to rejoin
		require.NoError(t, id.Write(filepath.Join(c.Dir(1), datadir.IdentityFile)))
		c.Restart(1)
		isReported := func(s consensus.Status) bool {
			return strings.Contains(strings.Join(s.RefusedHosts, ""), "still at epoch 0")
		}
		waitNode(c, 0, "reports node 1", isReported)

		restartEmpty(c, 1)
		time.Sleep(time.Minute)
		waitNode(c, 0, "has admitted node 1", func(s consensus.Status) bool { return !isReported(s) && s.Voters+s.NonVoters == 2 })
	})
}

func TestOnlyVoterWithConflictingEntriesIsReported(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{})
		c.Stop(0)

		// The log has the entries of a recovery, but the identity has the previous epoch.
		id := readIdentity(t, c.Dir(0))
		require.NoError(t, consensus.RecoverDisk(c.Dir(0), datadir.LogDir(c.Dir(0)), c.Checkpoint(0), discardLog))
		id.StartMark = readIdentity(t, c.Dir(0)).StartMark
		require.NoError(t, id.Write(filepath.Join(c.Dir(0), datadir.IdentityFile)))

		c.Partition([]int{1, 2})
		c.Restart(0)
		propose(t, c.Node(0), 1)
		propose(t, c.Node(1), 1)
		propose(t, c.Node(2), 1)

		c.Heal()
		time.Sleep(time.Minute)
		waitNode(c, 0, "reports the conflict", func(s consensus.Status) bool { return s.HoldsLostChanges || s.SecondCluster != "" })
		c.Kill(0)
	})
}

func TestOriginalRejoinsAfterACopyWasRecoveredWithItsLog(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startWithRaftDirs(t, snapshotEveryEntry)
		copied := t.TempDir()
		require.NoError(t, os.CopyFS(copied, os.DirFS(c.Dir(0))))
		require.NoError(t, consensus.RecoverDisk(copied, c.Dir(0)+"-log", c.Checkpoint(0), discardLog))

		onAllNodes(c, c.Restart)
		propose(t, c.Node(1), 1)
		c.WaitEqual()
	})
}
