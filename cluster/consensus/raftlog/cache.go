package raftlog

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// cacheEntries is the maximum number of entries kept in memory for followers.
	cacheEntries = 512
	// cacheBytes is the default maximum size of their data. During a bulk load, each entry has 64
	// KiB, and the last ones would remain in memory until as many new entries arrived.
	cacheBytes = 8 << 20
	// idleCacheBytes is the size to which the cache shrinks if no entry arrives for cacheIdleTime.
	idleCacheBytes = 512 << 10
	cacheIdleTime  = time.Second
)

// cachedLog keeps the newest entries in memory, like raft.LogCache, but also limits their size.
type cachedLog struct {
	raft.LogStore

	maxBytes int

	mu     sync.RWMutex
	ring   [cacheEntries]*raft.Log
	oldest uint64 // lowest index in ring, without gaps
	next   uint64 // index after the newest entry
	size   int
	idle   *time.Timer // calls shrink; nil until the cache is large
}

func newCachedLog(log raft.LogStore) *cachedLog {
	return &cachedLog{LogStore: log, maxBytes: cacheBytes}
}

// IsMonotonic implements raft.MonotonicLogStore by asking the underlying log.
func (c *cachedLog) IsMonotonic() bool {
	m, ok := c.LogStore.(raft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}

func (c *cachedLog) GetLog(index uint64, log *raft.Log) error {
	if c.get(index, log) {
		return nil
	}
	return c.LogStore.GetLog(index, log)
}

// get reads an entry from memory, and reports whether it is there.
func (c *cachedLog) get(index uint64, log *raft.Log) bool {
	c.mu.RLock()
	e := c.ring[index%cacheEntries]
	c.mu.RUnlock()
	if e == nil || e.Index != index {
		return false
	}
	*log = *e
	return true
}

func (c *cachedLog) StoreLog(log *raft.Log) error { return c.StoreLogs([]*raft.Log{log}) }

func (c *cachedLog) StoreLogs(logs []*raft.Log) error {
	if err := c.LogStore.StoreLogs(logs); err != nil {
		return err // already has all the context
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, l := range logs {
		c.add(l)
	}
	switch {
	case c.size <= idleCacheBytes:
	case c.idle == nil:
		c.idle = time.AfterFunc(cacheIdleTime, c.shrink)
	default:
		c.idle.Reset(cacheIdleTime)
	}
	return nil
}

// shrink evicts the oldest entries. Followers that still need them get them from the disk.
func (c *cachedLog) shrink() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for ; c.size > idleCacheBytes; c.oldest++ {
		c.evict(c.oldest)
	}
}

func (c *cachedLog) DeleteRange(low, high uint64) error {
	c.mu.Lock()
	c.clear()
	c.mu.Unlock()
	return c.LogStore.DeleteRange(low, high)
}

func (c *cachedLog) add(l *raft.Log) {
	if l.Index != c.next { // after a snapshot, or replacing uncommitted entries
		c.clear()
		c.oldest = l.Index
	}
	c.next = l.Index + 1
	c.size += len(l.Data)
	for c.next-c.oldest > cacheEntries || (c.size > c.maxBytes && c.oldest < l.Index) {
		c.evict(c.oldest)
		c.oldest++
	}
	c.ring[l.Index%cacheEntries] = l
}

func (c *cachedLog) evict(index uint64) {
	slot := &c.ring[index%cacheEntries]
	c.size -= len((*slot).Data)
	*slot = nil
}

func (c *cachedLog) clear() {
	clear(c.ring[:])
	c.oldest = 0
	c.next = 0
	c.size = 0
}
