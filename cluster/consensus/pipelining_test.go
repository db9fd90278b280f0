package consensus_test

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/store/record"
)

// With slow responses, a change does not wait for the previous ones: the leader appends and sends
// it while none is committed. Without responses, a leader steps down after its lease, so a busy
// host may need several attempts.
func TestChangesArePipelined(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const changes = 4
		c := startCluster(t, clustertest.Options{Timeouts: defaultTimeouts})

		for start := time.Now(); time.Since(start) < clustertest.Patience; {
			at := c.WaitLeader()
			leader := c.Node(at)
			propose(t, leader, 1)

			for i := range 3 {
				if i != at {
					c.Hold(at, i)
				}
			}

			before := leader.Status()
			var proposing sync.WaitGroup
			appended := uint64(0)
			indexes := make([]uint64, changes)

			for ; appended < changes && leader.IsLeader(); appended++ {
				index := &indexes[appended]
				proposing.Go(func() {
					results, err := leader.Propose(t.Context(), []record.Change{newChange()})
					if assert.NoError(t, err) {
						*index = results[0].Index
					}
				})

				for leader.IsLeader() && leader.Status().LastIndex <= before.LastIndex+appended {
					time.Sleep(time.Millisecond)
				}
			}

			after := leader.Status()
			c.Heal()
			proposing.Wait()

			if after.Term == before.Term && after.LastIndex >= before.LastIndex+changes {
				// Not before.LastIndex: followers may have acknowledged an entry of the node itself that
				// the leader was still writing then.
				if appended == changes {
					assert.Less(t, after.Commit, slices.Min(indexes), "a change was committed without a response")
				}
				return
			}
		}

		assert.Fail(t, "no change was appended before the previous one was committed")
	})
}
