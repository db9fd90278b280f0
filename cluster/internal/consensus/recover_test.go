package consensus_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/clustertest"
	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/internal/consensus"
	"github.com/eider-dns/eider/cluster/raftlog"
)

// snapshotEveryEntry makes nodes write a checkpoint after every change.
var snapshotEveryEntry = cluster.Tuning{SnapshotEntries: 1}

// startStaleNode makes two of three nodes commit changes that the third one never receives. It then
// stops the two nodes after their next checkpoint, starts the third one, and returns its index.
func startStaleNode(t *testing.T, c *clustertest.Cluster) (last int) {
	t.Helper()
	last = follower(c)
	c.Until("the table of members is initialized", func() error {
		if c.Node(last).Members(context.Background()).Founding == "" {
			return errors.New("not yet")
		}
		return nil
	})
	propose(t, c.Node(last), 5)
	c.WaitEqual()
	c.Kill(last)
	other := (last + 1) % 3
	propose(t, c.Node(other), 20)
	c.WaitEqual()
	for i := range 3 {
		if i != last {
			c.WaitDurable(i)
		}
	}
	for i := range 3 {
		if i != last {
			c.Stop(i)
		}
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
	c.Until("it is the leader", func() error {
		if !c.Node(i).IsLeader() {
			return errors.New("not yet")
		}
		return nil
	})
}

// A node that has lost its log keeps its checkpoint and asks to be readmitted. If the cluster was
// recovered without it, the checkpoint may contain changes that no other node has, at indexes with
// different entries.
func TestCheckpointFromBeforeRecoveryIsRejected(t *testing.T) {
	inVirtualTime(t, testCheckpointFromBeforeRecoveryIsRejected)
}

func testCheckpointFromBeforeRecoveryIsRejected(t *testing.T) {
	c := startCluster(t, clustertest.Options{Tuning: snapshotEveryEntry})
	recovered := startStaleNode(t, c)
	recoverNode(t, c, recovered)
	propose(t, c.Node(recovered), 3)
	returning := (recovered + 1) % 3
	if err := os.Remove(filepath.Join(c.Dir(returning), "raft.db")); err != nil {
		t.Fatal(err)
	}
	c.Restart(returning)
	c.Until("the node reports why it is rejected", func() error {
		if s := c.Node(returning).Status(); s.State != "joining" || !strings.Contains(s.Reason, "recovered without it") {
			return fmt.Errorf("it is %s: %s", s.State, s.Reason)
		}
		return nil
	})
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
}

// A node that has learned that the cluster was recovered without it does not start again, even if
// the recovered node is down. Otherwise, two of three nodes would continue the old epoch. If its
// state is not part of the recovered history, it requests a restart with an empty disk.
func TestSupersededNodesStayHaltedAfterRestart(t *testing.T) {
	inVirtualTime(t, testSupersededNodesStayHaltedAfterRestart)
}

func testSupersededNodesStayHaltedAfterRestart(t *testing.T) {
	c := startCluster(t, clustertest.Options{Tuning: snapshotEveryEntry})
	recovered := startStaleNode(t, c)
	recoverNode(t, c, recovered)
	var others []int
	for i := range 3 {
		if i != recovered {
			others = append(others, i)
			c.Restart(i)
		}
	}
	allSuperseded := func() error {
		for _, i := range others {
			s := c.Node(i).Status()
			if s.State != "failed" || s.LeftBehind != 1 || !strings.Contains(s.Reason, "left behind by a recovery") {
				return fmt.Errorf("node %d is %s: %s", i, s.State, s.Reason)
			}
		}
		return nil
	}
	c.Until("both nodes report it", allSuperseded)
	for _, i := range others {
		c.Until("the node requests a restart", func() error {
			select {
			case <-c.Node(i).Anew():
				return nil
			default:
				return errors.New("not yet")
			}
		})
	}
	for i := range 3 {
		c.Kill(i)
	}
	for _, i := range others {
		c.Restart(i)
	}
	c.Until("both nodes wait for admission", func() error {
		for _, i := range others {
			if s := c.Node(i).Status(); s.State != "joining" || !strings.Contains(s.Reason, "waits for a leader") {
				return fmt.Errorf("node %d is %s: %s", i, s.State, s.Reason)
			}
		}
		return nil
	})
	for _, i := range others {
		c.Kill(i)
		c.Wipe(i)
	}
	c.Restart(recovered)
	c.Until("the recovered node is the leader", func() error { // otherwise, two empty nodes of three would bootstrap a new cluster
		if s := c.Node(recovered).Status(); s.State != "leader" {
			return fmt.Errorf("it is %s: %s", s.State, s.Reason)
		}
		return nil
	})
	for _, i := range others {
		c.Restart(i)
	}
	c.WaitVoters(3)
}

// Two conflicting recoveries may have yielded to each other if their states changed when they met.
// Exactly one of them resumes automatically.
func TestMutuallyYieldedRecoveries(t *testing.T) { inVirtualTime(t, testMutuallyYieldedRecoveries) }

func testMutuallyYieldedRecoveries(t *testing.T) {
	c := startCluster(t, clustertest.Options{Tuning: snapshotEveryEntry})
	c.WaitVoters(3)
	for i := range 3 {
		c.Stop(i)
	}
	for i := range 2 {
		c.Restart(i)
		recoverNode(t, c, i)
		c.Stop(i)
	}
	if err := consensus.YieldToEachOther(c.Dir(0), c.Dir(1)); err != nil {
		t.Fatal(err)
	}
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
}

// The cluster can be recovered from a checkpoint if the log of that disk was damaged and moved
// away.
func TestRecoverFromCheckpointWithoutLog(t *testing.T) {
	inVirtualTime(t, testRecoverFromCheckpointWithoutLog)
}

func testRecoverFromCheckpointWithoutLog(t *testing.T) {
	c := startCluster(t, clustertest.Options{Tuning: snapshotEveryEntry})
	survivor := follower(c)
	propose(t, c.Node(survivor), 20)
	c.WaitDurable(survivor)
	for i := range 3 {
		c.Stop(i)
	}
	log := filepath.Join(c.Dir(survivor), "raft.db")
	if err := os.Remove(log); err != nil {
		t.Fatal(err)
	}
	at := c.Checkpoint(survivor)
	if at.Index == 0 {
		t.Fatal("no checkpoint found")
	}
	if d, err := cluster.InspectDisk(c.Dir(survivor), at); err != nil || d.LastIndex != at.Index {
		t.Fatalf("InspectDisk returned %+v, %v", d, err)
	}
	if err := cluster.RecoverDisk(c.Dir(survivor), at, slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	c.Restart(survivor)
	c.Until("the node is the leader", func() error {
		if s := c.Node(survivor).Status(); s.State != "leader" || s.Epoch != 1 {
			return fmt.Errorf("it is %s at epoch %d: %s", s.State, s.Epoch, s.Reason)
		}
		return nil
	})
	if got := c.Ledger(survivor).Count(); got < 20 {
		t.Errorf("%d of 20 changes remain", got)
	}
	propose(t, c.Node(survivor), 3)
}

// RecoverDisk must not change a disk with damaged files.
func TestRecoverRejectsDamagedFiles(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		rule, file, want string
		do               func(b []byte)
	}{
		{"identity with a wrong checksum", "identity.json", "checksum", func(b []byte) {
			b[strings.Index(string(b), `"epoch": `)+9] = '7'
		}},
		{"log with damaged pages", "raft.db", "move it away", func(b []byte) { clear(b[2*os.Getpagesize():]) }},
	} {
		runInVirtualTime(t, tt.rule, func(t *testing.T) {
			c := startCluster(t, clustertest.Options{Nodes: 1})
			propose(t, c.Node(c.WaitLeader()), 3)
			c.Stop(0)
			path := filepath.Join(c.Dir(0), tt.file)
			b, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			tt.do(b)
			if err := os.WriteFile(path, b, 0o600); err != nil {
				t.Fatal(err)
			}
			err = cluster.RecoverDisk(c.Dir(0), c.Checkpoint(0), slog.New(slog.DiscardHandler))
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("recovered a damaged disk: %v", err)
			}
		})
	}
}

func TestInvitationWithoutQuorumSuggestsRecovery(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Tuning: snapshotEveryEntry})
		last := follower(c)
		c.Until("the feature level is set", func() error {
			if c.Node(last).ClusterLevel() < cluster.FeatureLevel {
				return errors.New("not yet")
			}
			return nil
		})
		c.Kill((last + 1) % 3)
		c.Kill((last + 2) % 3)
		c.Until("the leader is forgotten", func() error {
			if c.Node(last).Status().Leader != "" {
				return errors.New("not yet")
			}
			return nil
		})
		if err := c.Node(last).RecordInvitation(t.Context()); err == nil || !strings.Contains(err.Error(), "eider cluster recover") {
			t.Errorf("got %v, want the advice to recover", err)
		}
	})
}

// waitRecoveryRefused waits until node i refuses a recovery with a text.
func waitRecoveryRefused(t *testing.T, c *clustertest.Cluster, i int, want string) {
	t.Helper()
	c.Until("the refusal contains: "+want, func() error {
		_, err := c.Node(i).Recover(t.Context(), false)
		if err == nil {
			t.Fatalf("node %d was recovered", i)
		}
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
		check(t, os.Remove(filepath.Join(c.Dir(newer), raftlog.File)))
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
		_, err := c.Node(0).ChangeMembers(t.Context(), cluster.MemberOp{Kind: cluster.MemberRemove, ID: "2"})
		check(t, err)
		c.Kill(1)
		c.Restart(2)

		for i, want := range map[int]int{0: 3, 2: 1} {
			if disks := c.Node(i).Disks(t.Context()); len(disks) != want || !strings.Contains(disks[want-1].Error, "removed") {
				t.Errorf("node %d shows %+v", i, disks)
			}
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
		check(t, id.Write(filepath.Join(c.Dir(1), datadir.IdentityFile)))
		c.Restart(1)
		isReported := func(s cluster.Status) bool {
			return strings.Contains(strings.Join(s.RefusedHosts, ""), "still at epoch 0")
		}
		waitNode(c, 0, "reports node 1", isReported)

		c.Kill(1)
		c.Wipe(1)
		c.Restart(1)
		time.Sleep(time.Minute)
		waitNode(c, 0, "has admitted node 1", func(s cluster.Status) bool { return !isReported(s) && s.Voters+s.NonVoters == 2 })
	})
}

func TestOnlyVoterWithConflictingEntriesIsReported(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{})
		c.Stop(0)

		// The log has the entries of a recovery, but the identity has the previous epoch.
		id := readIdentity(t, c.Dir(0))
		check(t, cluster.RecoverDisk(c.Dir(0), c.Checkpoint(0), discardLog))
		id.StartMark = readIdentity(t, c.Dir(0)).StartMark
		check(t, id.Write(filepath.Join(c.Dir(0), datadir.IdentityFile)))
		c.Partition([]int{1, 2})
		c.Restart(0)
		propose(t, c.Node(0), 1)
		propose(t, c.Node(1), 1)
		propose(t, c.Node(2), 1)

		c.Heal()
		time.Sleep(time.Minute)
		waitNode(c, 0, "reports the conflict", func(s cluster.Status) bool { return s.HoldsLostChanges || s.SecondCluster != "" })
		c.Kill(0)
	})
}

func TestOriginalRejoinsAfterACopyWasRecoveredWithItsLog(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startWithRaftDirs(t, snapshotEveryEntry)
		copied := t.TempDir()
		check(t, os.CopyFS(copied, os.DirFS(c.Dir(0))))
		check(t, cluster.RecoverDiskWithLog(copied, c.Dir(0)+"-log", c.Checkpoint(0), discardLog))
		for i := range 3 {
			c.Restart(i)
		}
		propose(t, c.Node(1), 1)
		c.WaitEqual()
	})
}
