package consensus_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/clustertest"
	"github.com/eider-dns/eider/cluster/internal/memnet"
	"github.com/eider-dns/eider/store/record"
)

func propose(t *testing.T, n *cluster.Node, count int) []record.Change {
	t.Helper()
	changes := make([]record.Change, count)
	for i := range changes {
		changes[i] = newChange()
	}
	ctx, cancel := context.WithTimeout(context.Background(), clustertest.Patience)
	defer cancel()
	results, err := n.Propose(ctx, changes)
	if err != nil || len(results) != count {
		t.Fatalf("propose %d changes: %d results, %v", count, len(results), err)
	}
	return changes
}

func follower(c *clustertest.Cluster) int { return (c.WaitLeader() + 1) % len(c.Config.Nodes) }

func TestOrderAndCoalescing(t *testing.T) { inVirtualTime(t, testOrderAndCoalescing) }

func testOrderAndCoalescing(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	at := c.Node(follower(c))
	changes := make([]record.Change, 10_000)
	for i := range changes {
		changes[i] = newChange()
	}
	changes[5000].Pre = []record.Precondition{{Kind: record.PreZoneAbsent, Owner: record.Root}}
	ctx, cancel := context.WithTimeout(context.Background(), clustertest.Patience)
	defer cancel()
	before := at.Applied()
	results, err := at.Propose(ctx, changes)
	if err != nil || len(results) != len(changes) {
		t.Fatalf("%d results, %v", len(results), err)
	}
	last := uint64(0)
	for i, r := range results {
		want := record.OK
		if i == 5000 {
			want = record.Refused
		}
		if r.Status != want {
			t.Fatalf("change %d: %v (%s), want %v", i, r.Status, r.Reason, want)
		}
		if r.Index < last {
			t.Fatalf("change %d was applied at index %d, the previous one at %d", i, r.Index, last)
		}
		last = r.Index
	}
	if entries := at.Applied() - before; entries > 100 {
		t.Errorf("10,000 changes took %d entries", entries)
	}
}

func TestConcurrentCallersOnAllNodes(t *testing.T) { inVirtualTime(t, testConcurrentCallersOnAllNodes) }

func testConcurrentCallersOnAllNodes(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	c.WaitLeader()
	var all sync.WaitGroup
	for i := range 90 {
		all.Go(func() {
			if r, err := c.Node(i%3).Propose(context.Background(), []record.Change{newChange()}); err != nil || r[0].Status != record.OK {
				t.Errorf("the change returned %+v, %v; want OK", r, err)
			}
		})
	}
	all.Wait()
	c.WaitEqual()
	if n := c.Ledger(0).Count(); n != 90 {
		t.Errorf("%d changes applied, 90 were proposed", n)
	}
}

// Clients retry their changes with the same IDs across leader changes. Each change must be made
// exactly once.
func TestLeaderKillsApplyEachChangeOnce(t *testing.T) {
	inVirtualTime(t, testLeaderKillsApplyEachChangeOnce)
}

func testLeaderKillsApplyEachChangeOnce(t *testing.T) {
	network := memnet.New()
	c := clustertest.Start(t, clustertest.Options{Network: network})
	ctx, cancel := context.WithCancel(context.Background())
	var mu sync.Mutex
	var acked []record.RequestID
	var writers sync.WaitGroup
	defer writers.Wait()
	defer cancel()
	for w := range 6 {
		writers.Go(func() {
			for ctx.Err() == nil {
				x := newChange()
				for !t.Failed() {
					n := c.Node(w % 3)
					if n == nil {
						n = c.Node((w + 1) % 3)
					}
					if n == nil {
						time.Sleep(time.Millisecond)
						continue
					}
					one, done := context.WithTimeout(context.Background(), 2*time.Second)
					_, err := n.Propose(one, []record.Change{x})
					done()
					if err == nil {
						mu.Lock()
						acked = append(acked, x.ID)
						mu.Unlock()
						break
					}
					if !errors.Is(err, cluster.ErrNoLeader) && !errors.Is(err, cluster.ErrUnknown) {
						t.Errorf("the error wraps neither ErrNoLeader nor ErrUnknown: %v", err)
					}
					time.Sleep(time.Millisecond) // a stopping node refuses at once
				}
			}
		})
	}
	for range 3 {
		leader := c.WaitLeader()
		mark := c.Node((leader + 1) % 3).Applied()
		wait, done := context.WithTimeout(context.Background(), clustertest.Patience)
		if err := c.Node((leader+1)%3).WaitApplied(wait, mark+50); err != nil {
			t.Error(err)
		}
		done()
		// The followers receive entries whose callers get no result, and must therefore retry.
		for i := range 3 {
			network.SetLink(memnet.Host(i), memnet.Host(leader), memnet.Link{IsDown: true})
		}
		time.Sleep(100 * time.Millisecond)
		c.Kill(leader)
		network.Heal()
		c.WaitLeader()
		c.Restart(leader)
	}
	cancel()
	writers.Wait()
	c.WaitLeader()
	c.WaitEqual()
	for _, id := range acked {
		if !c.Ledger(0).Has(id) {
			t.Errorf("an acknowledged change is lost")
		}
	}
	if applied := c.Ledger(0).Count(); applied != len(acked) {
		t.Errorf("%d changes were applied for %d requests", applied, len(acked))
	}
	if c.Ledger(0).Twice() == 0 {
		t.Error("no retry was recognized as one")
	}
}

// Without a majority, changes fail and must not be made later.
func TestNodeWithoutQuorumRefusesChanges(t *testing.T) {
	inVirtualTime(t, testNodeWithoutQuorumRefusesChanges)
}

func testNodeWithoutQuorumRefusesChanges(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	leader := c.WaitLeader()
	propose(t, c.Node(leader), 1)
	c.WaitEqual()
	c.Kill((leader + 1) % 3)
	c.Kill((leader + 2) % 3)
	n := c.Node(leader)
	c.Until("the leader steps down", func() error {
		if n.Status().State == "leader" {
			return errors.New("it is still the leader")
		}
		return nil
	})
	x := newChange()
	ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
	defer cancel()
	start := time.Now()
	_, err := n.Propose(ctx, []record.Change{x})
	if !errors.Is(err, cluster.ErrNoLeader) || errors.Is(err, cluster.ErrUnknown) {
		t.Fatalf("got %v, want ErrNoLeader", err)
	}
	if took := time.Since(start); took >= clustertest.Patience { // the timeout without a deadline
		t.Errorf("failed after %v, but the deadline was 300ms", took)
	}
	if c.Ledger(leader).Has(x.ID) {
		t.Error("the refused change is visible")
	}
	c.Restart((leader + 1) % 3)
	propose(t, n, 1)
	if c.Ledger(leader).Has(x.ID) {
		t.Error("a change was made after ErrNoLeader")
	}
	c.Restart((leader + 2) % 3)
}

func TestIsolatedLeaderRefusesImmediately(t *testing.T) {
	inVirtualTime(t, testIsolatedLeaderRefusesImmediately)
}

func testIsolatedLeaderRefusesImmediately(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	leader := c.WaitLeader()
	old := c.Node(leader)
	c.Partition([]int{leader}, []int{(leader + 1) % 3, (leader + 2) % 3})
	x := newChange()
	ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
	defer cancel()
	_, err := old.Propose(ctx, []record.Change{x})
	if err == nil {
		t.Fatal("an isolated leader accepted a change")
	}
	if errors.Is(err, cluster.ErrNoLeader) == errors.Is(err, cluster.ErrUnknown) {
		t.Errorf("the error must wrap either ErrNoLeader or ErrUnknown: %v", err)
	}
	refused := errors.Is(err, cluster.ErrNoLeader)
	propose(t, c.Node((leader+1)%3), 3) // the majority continues
	c.Heal()
	c.WaitLeader()
	c.WaitEqual()
	if refused && c.Ledger(leader).Has(x.ID) {
		t.Error("a change was made after ErrNoLeader")
	}
}

// A result means that the called node has applied the change. A node that can send a change to the
// leader but receives nothing from it cannot return a result, although the change is made.
func TestNoResultBeforeApplying(t *testing.T) { inVirtualTime(t, testNoResultBeforeApplying) }

func testNoResultBeforeApplying(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	leader := c.WaitLeader()
	isolated := (leader + 1) % 3
	propose(t, c.Node(isolated), 1) // it now knows the leader and has a connection to it
	c.Cut(leader, isolated)
	proposed := newChange()
	ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
	defer cancel()
	results, err := c.Node(isolated).Propose(ctx, []record.Change{proposed})
	if applied := c.Ledger(isolated).Has(proposed.ID); (len(results) > 0 && !applied) || (err == nil && !applied) {
		t.Errorf("result before the change was applied: %v, %v", results, err)
	}
	if err != nil && errors.Is(err, cluster.ErrUnknown) == errors.Is(err, cluster.ErrNoLeader) {
		t.Errorf("the error must wrap either ErrNoLeader or ErrUnknown: %v", err)
	}
	c.Heal()
	c.WaitEqual()
	if errors.Is(err, cluster.ErrNoLeader) && c.Ledger(isolated).Has(proposed.ID) {
		t.Errorf("got %v, want ErrUnknown: the leader received the change", err)
	}
}

// shortLogTuning makes nodes remove entries from the log after a few dozen.
var shortLogTuning = cluster.Tuning{KeepEntries: 10, TrailingEntries: 10, SnapshotEntries: 20}

func TestFollowerBehindTruncatedLog(t *testing.T) { inVirtualTime(t, testFollowerBehindTruncatedLog) }

func testFollowerBehindTruncatedLog(t *testing.T) {
	c := startCluster(t, clustertest.Options{Tuning: shortLogTuning})
	stopped := follower(c)
	propose(t, c.Node(stopped), 1)
	lastIndex := c.Node(stopped).Status().LastIndex
	c.Kill(stopped)
	leader := c.WaitLeader()
	for range 60 {
		propose(t, c.Node(leader), 1)
	}
	c.Until("the logs of the other nodes are trimmed", func() error {
		for i := range 3 {
			if i == stopped {
				continue
			}
			if s := c.Node(i).Status(); s.FirstIndex < lastIndex+10 {
				return fmt.Errorf("node %d has entries %d to %d, safe %d, durable %d", i, s.FirstIndex, s.LastIndex, s.Safe, s.Durable)
			}
		}
		return nil
	})
	c.Restart(stopped)
	c.WaitLeader()
	propose(t, c.Node(stopped), 1) // may be part of the snapshot
	propose(t, c.Node(stopped), 1) // after the snapshot
	c.WaitEqual()
	if n := c.Ledger(stopped).Count(); n != 63 {
		t.Errorf("%d changes, want 63", n)
	}
	// Entries that the snapshot covers are removed, since they were not compared (Raft section 7).
	if s := c.Node(stopped).Status(); s.FirstIndex <= lastIndex {
		t.Errorf("the log starts at %d, but ended at %d before the snapshot", s.FirstIndex, lastIndex)
	}
	c.Kill(stopped) // after installing a snapshot, a restart uses it
	c.Restart(stopped)
	c.WaitLeader()
	propose(t, c.Node(stopped), 1)
}

// When a node is readmitted, two snapshots may be on their way. If the older one arrives last, the
// node must ignore it.
func TestOlderSnapshotIsRejected(t *testing.T) { inVirtualTime(t, testOlderSnapshotIsRejected) }

func testOlderSnapshotIsRejected(t *testing.T) {
	c := startCluster(t, clustertest.Options{Tuning: shortLogTuning})
	leader := c.WaitLeader()
	at := (leader + 1) % 3
	for range 30 {
		propose(t, c.Node(leader), 1)
	}
	c.Until("the leader has a snapshot", func() error {
		if c.Checkpoint(leader).Index == 0 {
			return errors.New("none")
		}
		return nil
	})
	old := c.Checkpoint(leader).Index
	send, err := c.Node(leader).OldSnapshot()
	if err != nil {
		t.Fatal(err)
	}
	c.Kill(at)
	for range 60 {
		propose(t, c.Node(leader), 1)
	}
	c.Until("the leader's log starts after the old snapshot", func() error {
		if s := c.Node(leader).Status(); s.FirstIndex <= old+10 {
			return fmt.Errorf("it starts at %d", s.FirstIndex)
		}
		return nil
	})
	c.Wipe(at)
	c.Restart(at)
	propose(t, c.Node(at), 1)
	// With its short log, the leader may send another snapshot, which takes the place of this one.
	c.Until("the node has received the old snapshot", func() error { return send(c.Node(at)) })
	if s := c.Node(at).Status(); s.Applied <= old {
		t.Errorf("applied index %d, old snapshot %d", s.Applied, old)
	}
	propose(t, c.Node(at), 5)
	c.WaitEqual()
}

func TestSizes(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ nodes, voters int }{{1, 1}, {5, 5}, {12, 5}} {
		runInVirtualTime(t, fmt.Sprintf("nodes=%d,voters=%d", tt.nodes, tt.voters), func(t *testing.T) {
			c := startCluster(t, clustertest.Options{Nodes: tt.nodes, Voters: tt.voters})
			c.WaitLeader()
			for i := range tt.nodes {
				propose(t, c.Node(i), 1)
			}
			c.WaitVoters(tt.voters)
		})
	}
}

func TestProposalsDuringTransfers(t *testing.T) { inVirtualTime(t, testProposalsDuringTransfers) }

func testProposalsDuringTransfers(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	c.WaitLeader()
	ctx, cancel := context.WithCancel(context.Background())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer cancel()
	for i := range 3 {
		writers.Go(func() {
			for ctx.Err() == nil {
				if _, err := c.Node(i).Propose(ctx, []record.Change{newChange()}); err != nil && ctx.Err() == nil {
					t.Errorf("node %d: %v", i, err)
				}
			}
		})
	}
	for i := range 4 {
		c.Lead(i % 3)
	}
}
