package consensus_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/cluster/consensus/clustertest/memnet"
	"github.com/eider-dns/eider/store/record"
)

func propose(t *testing.T, n *consensus.Node, count int) []record.Change {
	t.Helper()
	changes := make([]record.Change, count)
	for i := range changes {
		changes[i] = newChange()
	}
	ctx, cancel := context.WithTimeout(context.Background(), clustertest.Patience)
	defer cancel()

	results, err := n.Propose(ctx, changes)
	require.NoError(t, err)
	require.Len(t, results, count)
	return changes
}

// assertDefiniteOrUnknown checks that a failed proposal says whether its change can still be made.
func assertDefiniteOrUnknown(t *testing.T, err error) {
	t.Helper()
	if errors.Is(err, consensus.ErrNoLeader) {
		assert.NotErrorIs(t, err, consensus.ErrUnknown)
	} else {
		assert.ErrorIs(t, err, consensus.ErrUnknown)
	}
}

func follower(c *clustertest.Cluster) int { return (c.WaitLeader() + 1) % len(c.Config.Nodes) }

func TestOrderAndCoalescing(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const refused = 5000
		c := startCluster(t, clustertest.Options{})
		node := c.Node(follower(c))
		changes := make([]record.Change, 10_000)
		for i := range changes {
			changes[i] = newChange()
		}
		changes[refused].Pre = []record.Precondition{{Kind: record.PreZoneAbsent, Name: record.Root}}
		ctx, cancel := context.WithTimeout(context.Background(), clustertest.Patience)
		defer cancel()

		before := node.Applied()
		results, err := node.Propose(ctx, changes)
		require.NoError(t, err)
		require.Len(t, results, len(changes))

		last := uint64(0)
		for i, r := range results {
			want := record.OK
			if i == refused {
				want = record.Refused
			}
			require.Equal(t, want, r.Status, "change %d", i)
			require.GreaterOrEqual(t, r.Index, last, "change %d", i)

			last = r.Index
		}
		assert.LessOrEqual(t, node.Applied()-before, uint64(100), "number of log entries")
	})
}

func TestConcurrentCallersOnAllNodes(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		c.WaitLeader()
		var all sync.WaitGroup

		for i := range 90 {
			all.Go(func() {
				r, err := c.Node(i%3).Propose(context.Background(), []record.Change{newChange()})
				if assert.NoError(t, err) {
					assert.Equal(t, record.OK, r[0].Status)
				}
			})
		}

		all.Wait()
		c.WaitEqual()
		assert.Equal(t, 90, c.Ledger(0).Count())
	})
}

// proposeUntilAcknowledged retries a change at a node, or at the next one while that is down.
// It gives up if the test has failed.
func proposeUntilAcknowledged(t *testing.T, c *clustertest.Cluster, at int, change record.Change) {
	for !t.Failed() {
		n := c.Node(at % 3)
		if n == nil {
			n = c.Node((at + 1) % 3)
		}
		if n == nil {
			time.Sleep(time.Millisecond)
			continue
		}

		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		_, err := n.Propose(ctx, []record.Change{change})
		cancel()
		if err == nil {
			return
		}

		if !errors.Is(err, consensus.ErrNoLeader) {
			assert.ErrorIs(t, err, consensus.ErrUnknown, "the error wraps neither ErrNoLeader nor ErrUnknown")
		}
		time.Sleep(time.Millisecond) // a stopping node refuses at once
	}
}

// Clients retry their changes with the same IDs across leader changes. Each change must be made
// exactly once.
func TestLeaderKillsApplyEachChangeOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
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
					change := newChange()
					proposeUntilAcknowledged(t, c, w, change)

					mu.Lock()
					acked = append(acked, change.ID)
					mu.Unlock()
				}
			})
		}

		for range 3 {
			leader := c.WaitLeader()
			mark := c.Node((leader + 1) % 3).Applied()
			wait, done := context.WithTimeout(context.Background(), clustertest.Patience)
			assert.NoError(t, c.Node((leader+1)%3).WaitApplied(wait, mark+50))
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
			assert.True(t, c.Ledger(0).Has(id), "an acknowledged change is lost")
		}
		assert.Equal(t, len(acked), c.Ledger(0).Count())
		assert.NotZero(t, c.Ledger(0).Twice(), "no retry was recognized as one")
	})
}

// Without a majority, changes fail and must not be made later.
func TestNodeWithoutQuorumRefusesChanges(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		leader := c.WaitLeader()
		propose(t, c.Node(leader), 1)
		c.WaitEqual()

		c.Kill((leader + 1) % 3)
		c.Kill((leader + 2) % 3)
		n := c.Node(leader)
		waitNode(c, leader, "steps down", func(s consensus.Status) bool { return s.State != "leader" })

		change := newChange()
		ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
		defer cancel()

		start := time.Now()
		_, err := n.Propose(ctx, []record.Change{change})
		require.ErrorIs(t, err, consensus.ErrNoLeader)
		require.NotErrorIs(t, err, consensus.ErrUnknown)
		assert.Less(t, time.Since(start), clustertest.Patience, "the deadline was ignored")
		assert.False(t, c.Ledger(leader).Has(change.ID), "the refused change is visible")

		c.Restart((leader + 1) % 3)
		propose(t, n, 1)
		assert.False(t, c.Ledger(leader).Has(change.ID), "a change was made after ErrNoLeader")

		c.Restart((leader + 2) % 3)
	})
}

func TestIsolatedLeaderRefusesImmediately(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		leader := c.WaitLeader()
		old := c.Node(leader)

		c.Partition([]int{leader}, []int{(leader + 1) % 3, (leader + 2) % 3})
		change := newChange()
		ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
		defer cancel()

		_, err := old.Propose(ctx, []record.Change{change})
		require.Error(t, err, "an isolated leader accepted a change")
		assertDefiniteOrUnknown(t, err)

		refused := errors.Is(err, consensus.ErrNoLeader)
		propose(t, c.Node((leader+1)%3), 3) // the majority continues
		c.Heal()
		c.WaitLeader()
		c.WaitEqual()
		if refused {
			assert.False(t, c.Ledger(leader).Has(change.ID), "a change was made after ErrNoLeader")
		}
	})
}

// A result means that the called node has applied the change. A node that can send a change to the
// leader but receives nothing from it cannot return a result, although the change is made.
func TestNoResultBeforeApplying(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		leader := c.WaitLeader()
		isolated := (leader + 1) % 3
		propose(t, c.Node(isolated), 1) // it now knows the leader and has a connection to it

		c.Cut(leader, isolated)
		proposed := newChange()
		ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
		defer cancel()

		results, err := c.Node(isolated).Propose(ctx, []record.Change{proposed})
		if err == nil || len(results) > 0 {
			assert.True(t, c.Ledger(isolated).Has(proposed.ID), "result before the change was applied")
		}
		if err != nil {
			assertDefiniteOrUnknown(t, err)
		}

		c.Heal()
		c.WaitEqual()
		if errors.Is(err, consensus.ErrNoLeader) {
			assert.False(t, c.Ledger(isolated).Has(proposed.ID), "a change was made after ErrNoLeader")
		}
	})
}

// shortLogTuning makes nodes remove entries from the log after a few dozen.
var shortLogTuning = consensus.Tuning{KeepEntries: 10, TrailingEntries: 10, SnapshotEntries: 20}

func TestFollowerBehindTruncatedLog(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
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
		assert.Equal(t, 63, c.Ledger(stopped).Count())

		// Entries that the snapshot covers are removed, since they were not compared (Raft section 7).
		assert.Greater(t, c.Node(stopped).Status().FirstIndex, lastIndex)

		c.Kill(stopped) // after installing a snapshot, a restart uses it
		c.Restart(stopped)
		c.WaitLeader()
		propose(t, c.Node(stopped), 1)
	})
}

// When a node is readmitted, two snapshots may be on their way. If the older one arrives last, the
// node must ignore it.
func TestOlderSnapshotIsRejected(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Tuning: shortLogTuning})
		leader := c.WaitLeader()
		at := (leader + 1) % 3
		for range 30 {
			propose(t, c.Node(leader), 1)
		}
		waitUntil(c, "the leader has a snapshot", func() bool { return c.Checkpoint(leader).Index > 0 })

		old := c.Checkpoint(leader).Index
		send, err := c.Node(leader).OldSnapshot()
		require.NoError(t, err)

		c.Kill(at)
		for range 60 {
			propose(t, c.Node(leader), 1)
		}
		waitNode(c, leader, "has trimmed its log beyond the old snapshot", func(s consensus.Status) bool { return s.FirstIndex > old+10 })

		c.Wipe(at)
		c.Restart(at)
		propose(t, c.Node(at), 1)

		// With its short log, the leader may send another snapshot, which takes the place of this one.
		c.Until("the node has received the old snapshot", func() error { return send(c.Node(at)) })
		assert.Greater(t, c.Node(at).Status().Applied, old)

		propose(t, c.Node(at), 5)
		c.WaitEqual()
	})
}

func TestSizes(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ nodes, voters int }{{nodes: 1, voters: 1}, {nodes: 5, voters: 5}, {nodes: 12, voters: 5}} {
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

func TestProposalsDuringTransfers(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		c.WaitLeader()
		ctx, cancel := context.WithCancel(context.Background())
		var writers sync.WaitGroup
		defer writers.Wait()
		defer cancel()

		for i := range 3 {
			writers.Go(func() {
				for ctx.Err() == nil {
					_, err := c.Node(i).Propose(ctx, []record.Change{newChange()})
					if ctx.Err() == nil {
						assert.NoError(t, err, "node %d", i)
					}
				}
			})
		}

		for i := range 4 {
			c.Lead(i % 3)
		}
	})
}
