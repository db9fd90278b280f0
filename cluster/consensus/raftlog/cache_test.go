package raftlog

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The cache returns the same entries as the underlying log after any sequence of writes and
// deletions, and does not exceed its size.
func TestCachedLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testCachedLog)
}

// requireConsistentRing checks the positions and the total size of the cached entries.
func requireConsistentRing(t *testing.T, c *cachedLog, step int) {
	t.Helper()

	size := 0
	for i, e := range c.ring {
		if e == nil {
			continue
		}
		size += len(e.Data)

		// Assertions for each entry in each step would take seconds.
		isInRange := c.oldest <= e.Index && e.Index < c.next
		require.True(t, isInRange, "step %d", step)
		require.Equal(t, uint64(i), e.Index%cacheEntries, "step %d", step)
	}

	require.Equal(t, c.size, size, "step %d", step)
	require.LessOrEqual(t, size, cacheBytes, "step %d", step)
}

func testCachedLog(t *testing.T) {
	const largest = 64 << 10
	inner := raft.NewInmemStore()
	c := newCachedLog(inner)
	rnd := rand.New(rand.NewPCG(1, 2))
	first := uint64(1)
	next := uint64(1)

	store := func(index uint64, n, size int) {
		var logs []*raft.Log
		for i := range n {
			logs = append(logs, &raft.Log{Index: index + uint64(i), Term: rnd.Uint64(), Data: make([]byte, size)})
		}
		require.NoError(t, c.StoreLogs(logs))
		next = index + uint64(n)
	}

	for step := range 2000 {
		switch rnd.IntN(20) {
		case 0: // replace uncommitted entries
			if next > first+10 {
				from := next - 1 - rnd.Uint64N(9)
				require.NoError(t, c.DeleteRange(from, next-1))
				store(from, 1, 10)
			}
		case 1: // trim the log
			if next > first+300 {
				require.NoError(t, c.DeleteRange(first, first+99))
				first += 100
			}
		case 2, 3:
			store(next, 1+rnd.IntN(64), largest)
		default:
			store(next, 1+rnd.IntN(64), rnd.IntN(200))
		}

		requireConsistentRing(t, c, step)

		for range 20 {
			var got, want raft.Log
			index := first + rnd.Uint64N(next-first+2)
			err := c.GetLog(index, &got)
			wantErr := inner.GetLog(index, &want)
			require.Equal(t, wantErr == nil, err == nil, "step %d", step)
			require.Equal(t, want.Term, got.Term, "step %d", step)
			require.Equal(t, want.Index, got.Index, "step %d", step)
		}
	}
	assert.GreaterOrEqual(t, next-c.oldest, uint64(100))

	// An entry that exceeds the limit is the only one in the cache.
	store(next, 1, cacheBytes+1)
	assert.Equal(t, next-1, c.oldest)

	store(next, 1, 1)
	assert.Equal(t, 1, c.size, "after a small entry")
}

// After a load, the cache shrinks as soon as no more entries arrive. All entries remain readable.
func TestIdleCacheShrinks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const entries, size = 100, 64 << 10
		c := newCachedLog(raft.NewInmemStore())
		cached := func() int {
			synctest.Wait()
			c.mu.RLock()
			defer c.mu.RUnlock()
			return c.size
		}

		for i := range uint64(entries) {
			require.NoError(t, c.StoreLog(&raft.Log{Index: i + 1, Data: make([]byte, size)}))
			time.Sleep(cacheIdleTime / 2)
		}
		assert.Equal(t, entries*size, cached(), "during the load")

		time.Sleep(cacheIdleTime)
		assert.Equal(t, idleCacheBytes, cached(), "after the load")

		for i := range uint64(entries) {
			var l raft.Log
			require.NoError(t, c.GetLog(i+1, &l), "entry %d", i+1)
			assert.Len(t, l.Data, size, "entry %d", i+1)
		}
	})
}
