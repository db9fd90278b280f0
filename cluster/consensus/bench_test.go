package consensus_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/store/record"
)

// proposeWhileLeft proposes single changes until the shared counter is used up.
func proposeWhileLeft(b *testing.B, node *consensus.Node, left *atomic.Int64) {
	for left.Add(-1) >= 0 {
		if _, err := node.Propose(context.Background(), []record.Change{newChange()}); err != nil {
			b.Error(err)
			return
		}
	}
}

// BenchmarkPropose measures single changes in a cluster of three nodes in this process. Each node
// has its own synced log. The callers use the leader or all nodes.
func BenchmarkPropose(b *testing.B) {
	for _, callers := range []int{1, 16, 256} {
		for _, at := range []string{"leader", "spread"} {
			b.Run(fmt.Sprintf("callers=%d/at=%s", callers, at), func(b *testing.B) {
				c := clustertest.Start(b, clustertest.Options{Timeouts: defaultTimeouts})
				leader := c.WaitLeader()
				var left atomic.Int64
				left.Store(int64(b.N))
				b.ReportAllocs()
				b.ResetTimer()

				var all sync.WaitGroup
				for i := range callers {
					node := c.Node(leader)
					if at == "spread" {
						node = c.Node(i % 3)
					}
					all.Go(func() { proposeWhileLeft(b, node, &left) })
				}
				all.Wait()

				b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "changes/s")
			})
		}
	}
}

// BenchmarkProposeBulk measures batches of 1,000 changes that one caller proposes on a follower.
func BenchmarkProposeBulk(b *testing.B) {
	c := clustertest.Start(b, clustertest.Options{Timeouts: defaultTimeouts})
	node := c.Node((c.WaitLeader() + 1) % 3)
	batch := make([]record.Change, 1000)
	b.ResetTimer()

	for range b.N {
		for i := range batch {
			batch[i] = newChange()
		}
		if _, err := node.Propose(context.Background(), batch); err != nil {
			b.Fatal(err)
		}
	}

	b.ReportMetric(float64(b.N*len(batch))/b.Elapsed().Seconds(), "changes/s")
}

// BenchmarkWriteGap stops the leader and measures the time until another node accepts a change,
// with the default timeouts.
func BenchmarkWriteGap(b *testing.B) {
	c := clustertest.Start(b, clustertest.Options{Timeouts: defaultTimeouts})
	gaps := make([]time.Duration, 0, b.N)

	for range b.N {
		leader := c.WaitLeader()
		c.WaitVoters(3)
		c.WaitEqual()
		survivor := c.Node((leader + 1) % 3)

		start := time.Now()
		c.Kill(leader)
		if _, err := survivor.Propose(context.Background(), []record.Change{newChange()}); err != nil {
			b.Fatal(err)
		}

		gaps = append(gaps, time.Since(start))
		c.Restart(leader)
	}

	slices.Sort(gaps)
	b.ReportMetric(gaps[len(gaps)/2].Seconds(), "median-s")
	b.ReportMetric(gaps[len(gaps)-1].Seconds(), "worst-s")
}
