package consensus_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/store/record"
)

// storeMax sets v to index if index is greater.
func storeMax(v *atomic.Uint64, index uint64) {
	for old := v.Load(); old < index && !v.CompareAndSwap(old, index); old = v.Load() {
	}
}

// On every node, a linearizable read includes all changes that were acknowledged on any node before
// it started, even while leadership changes.
func TestReadIndexCoversAcknowledgedChanges(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		c.WaitLeader()
		ctx, cancel := context.WithCancel(context.Background())
		var acknowledged atomic.Uint64
		var reads atomic.Int64
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()

		keepWriting := func(i int) {
			for ctx.Err() == nil {
				if results, err := c.Node(i).Propose(ctx, []record.Change{newChange()}); err == nil {
					storeMax(&acknowledged, results[0].Index)
				}
			}
		}

		keepReading := func(i int) {
			for ctx.Err() == nil {
				want := acknowledged.Load()
				index, err := c.Node(i).ReadIndex(ctx)
				if ctx.Err() != nil || !assert.NoError(t, err, "node %d", i) {
					return
				}

				assert.GreaterOrEqual(t, index, want, "node %d", i)
				assert.GreaterOrEqual(t, c.Ledger(i).Applied(), want, "node %d", i)
				reads.Add(1)
			}
		}

		for i := range 3 {
			running.Go(func() { keepWriting(i) })
			for range 4 {
				running.Go(func() { keepReading(i) })
			}
		}

		for i := range 3 {
			before := reads.Load()
			waitUntil(c, "100 reads succeed", func() bool { return reads.Load() >= before+100 })
			c.Lead(i)
		}
	})
}

func TestReadsAppendNoEntries(t *testing.T) {
	t.Parallel()
	for _, o := range []clustertest.Options{{Nodes: 1}, {Nodes: 2, Voters: 1}, {Nodes: 4, Voters: 3}} {
		runInVirtualTime(t, fmt.Sprint(o.Nodes, " nodes"), func(t *testing.T) {
			c := startCluster(t, o)
			propose(t, c.Node(0), 1)

			c.Until("the log stays the same during reads", func() error { // a new cluster appends entries of its own
				before := c.Node(0).Status().LastIndex
				var reading sync.WaitGroup
				for i := range 100 {
					reading.Go(func() {
						_, err := c.Node(i % o.Nodes).ReadIndex(t.Context())
						assert.NoError(t, err)
					})
				}

				reading.Wait()
				if entries := c.Node(0).Status().LastIndex - before; entries > 0 {
					return fmt.Errorf("%d entries were appended", entries)
				}
				return nil
			})
		})
	}
}

// The former leader still has its lease, and a non-voter still answers it.
func TestDeposedLeaderConfirmsNoRead(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Nodes: 4, Voters: 3, Timeouts: config.Timeouts{
			Propose: clustertest.Patience, Heartbeat: 3 * time.Second, Election: 3 * time.Second, LeaderLease: 3 * time.Second,
			Commit: 50 * time.Millisecond,
		}})

		old := c.WaitLeader()
		propose(t, c.Node(old), 1)
		c.WaitEqual()
		next := (old + 1) % 3

		for _, other := range []int{next, (old + 2) % 3} {
			for _, isolated := range []int{old, 3} {
				c.Hold(isolated, other)
				c.Hold(other, isolated)
			}
		}

		c.Until("another node leads", func() error {
			if c.Node(next).IsLeader() {
				return nil
			}
			return errors.Join(errors.New("not yet"), c.Node(next).StartElection())
		})

		propose(t, c.Node(next), 1)

		for _, i := range []int{old, 3} {
			ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
			_, err := c.Node(i).ReadIndex(ctx)
			cancel()
			assert.ErrorIs(t, err, consensus.ErrUnconfirmed, "node %d", i)
		}
	})
}

// An isolated leader must not confirm reads, since the other nodes may have accepted changes.
func TestIsolatedLeaderConfirmsNoRead(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		leader := c.WaitLeader()
		old := c.Node(leader)
		c.Partition([]int{leader}, []int{(leader + 1) % 3, (leader + 2) % 3})

		for range 20 {
			ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
			_, err := old.ReadIndex(ctx)
			cancel()
			require.ErrorIs(t, err, consensus.ErrUnconfirmed, "read on an isolated leader")
		}

		propose(t, c.Node((leader+1)%3), 3)
		want := c.Ledger((leader + 1) % 3).Applied()
		c.Heal()

		c.Until("the former leader confirms reads again", func() error {
			index, err := old.ReadIndex(context.Background())
			if err == nil {
				require.GreaterOrEqual(t, index, want)
			}
			return err
		})
	})
}

// Older releases append a barrier for each read, which the state machine does not see. Snapshots
// remove them like other entries.
func TestBarrierEntriesAreTruncated(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const kept = 10
		c := startCluster(t, clustertest.Options{
			Nodes:  1,
			Tuning: consensus.Tuning{SnapshotEntries: kept, TrailingEntries: kept, KeepEntries: kept},
		})

		node := c.Node(c.WaitLeader())
		propose(t, node, 1)

		c.Until("the log is trimmed although there are only barriers", func() error {
			for range kept {
				if err := node.AppendBarrier(); err != nil {
					return err
				}
			}

			if s := node.Status(); s.LastIndex < 10*kept || s.FirstIndex < 5*kept {
				return fmt.Errorf("it has entries %d to %d", s.FirstIndex, s.LastIndex)
			}
			return nil
		})
	})
}

// A checkpoint may end at an entry that the state machine does not see, such as a barrier. A
// leader that starts from such a checkpoint must not make other nodes wait for this index.
func TestReadsAfterLeaderRestart(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		for range 3 { // the first new leader may append other entries
			leader := c.WaitLeader()
			propose(t, c.Node(leader), 1)
			c.Until("a barrier is committed", func() error {
				leader = c.WaitLeader()
				return c.Node(leader).AppendBarrier()
			})

			c.Stop(leader)
			c.Restart(leader)
			c.Lead(leader)

			for i := range 3 {
				_, err := c.Node(i).ReadIndex(t.Context())
				require.NoError(t, err, "node %d", i)
			}
		}
	})
}
