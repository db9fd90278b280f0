package raftlog

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// The cache returns the same entries as the underlying log after any sequence of writes and
// deletions, and does not exceed its size.
func TestCachedLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testCachedLog)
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
		if err := c.StoreLogs(logs); err != nil {
			t.Fatal(err)
		}
		next = index + uint64(n)
	}
	for step := range 2000 {
		switch rnd.IntN(20) {
		case 0: // replace uncommitted entries
			if next > first+10 {
				from := next - 1 - rnd.Uint64N(9)
				if err := c.DeleteRange(from, next-1); err != nil {
					t.Fatal(err)
				}
				store(from, 1, 10)
			}
		case 1: // trim the log
			if next > first+300 {
				if err := c.DeleteRange(first, first+99); err != nil {
					t.Fatal(err)
				}
				first += 100
			}
		case 2, 3:
			store(next, 1+rnd.IntN(64), largest)
		default:
			store(next, 1+rnd.IntN(64), rnd.IntN(200))
		}
		size := 0
		for i, e := range c.ring {
			if e == nil {
				continue
			}
			size += len(e.Data)
			if e.Index%cacheEntries != uint64(i) || e.Index < c.oldest || e.Index >= c.next {
				t.Fatalf("step %d: entry %d in slot %d, range %d to %d", step, e.Index, i, c.oldest, c.next)
			}
		}
		if size != c.size || size > cacheBytes {
			t.Fatalf("step %d: %d bytes, counted %d, limit %d", step, size, c.size, cacheBytes)
		}
		for range 20 {
			var got, want raft.Log
			index := first + rnd.Uint64N(next-first+2)
			err := c.GetLog(index, &got)
			wantErr := inner.GetLog(index, &want)
			if (err == nil) != (wantErr == nil) || got.Term != want.Term || got.Index != want.Index {
				t.Fatalf("step %d: entry %d is %v (%v), in the underlying log %v (%v)", step, index, got.Index, err, want.Index, wantErr)
			}
		}
	}
	if next-c.oldest < 100 {
		t.Errorf("only %d entries are cached", next-c.oldest)
	}
	// An entry that exceeds the limit is the only one in the cache.
	store(next, 1, cacheBytes+1)
	if c.oldest != next-1 {
		t.Errorf("entries from %d on are cached in addition to the large one %d", c.oldest, next-1)
	}
	store(next, 1, 1)
	if c.size != 1 {
		t.Errorf("%d bytes are cached after a small entry", c.size)
	}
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
			if err := c.StoreLog(&raft.Log{Index: i + 1, Data: make([]byte, size)}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(cacheIdleTime / 2)
		}
		if got := cached(); got != entries*size {
			t.Errorf("%d bytes are cached during the load", got)
		}
		time.Sleep(cacheIdleTime)
		if got := cached(); got != idleCacheBytes {
			t.Errorf("%d bytes are cached after the load", got)
		}
		for i := range uint64(entries) {
			var l raft.Log
			if err := c.GetLog(i+1, &l); err != nil || len(l.Data) != size {
				t.Errorf("entry %d has %d bytes: %v", i+1, len(l.Data), err)
			}
		}
	})
}
