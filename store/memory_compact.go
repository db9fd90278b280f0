package store

import (
	"runtime"
	"runtime/metrics"

	"github.com/eider-dns/eider/store/tree"
)

// Loading a million names leaves holes in memory: it allocates and frees gigabytes of pages and
// buckets. The Go runtime can only return spans without any object, and few of them are empty.
// Compaction therefore moves all pages: first into large blocks, which empties the spans, and from
// there into new allocations, since one page would keep a whole block alive.

const (
	// compactFrom is the minimum number of bytes in holes, and compactShare the minimum part of the
	// used memory, for a compaction.
	compactFrom  = 32 << 20
	compactShare = 4
	// compactBlock is the size of a block in bytes, a multiple of a huge page. Smaller blocks would
	// be placed in the holes.
	compactBlock = 4 << 20
	// compactStep is the maximum number of bytes moved in one step, except for a single larger
	// value.
	compactStep = tree.NodeSize
)

// heapUsage returns the number of unused and of used bytes in the spans of the heap.
func heapUsage() (free, used uint64) {
	m := []metrics.Sample{{Name: "/memory/classes/heap/unused:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(m)
	return m[0].Value.Uint64(), m[1].Value.Uint64()
}

// compact moves all pages and buckets. Views do not change. Apply waits for fractions of a
// millisecond. The caller holds folding.
func (s *Store) compact() {
	var b largeBlocks
	for _, to := range []allocator{&b, separateBlocks{}} {
		for key, more := []byte(nil), true; more; {
			to.ready()
			key, more = s.compactPages(key, to)
		}
		for c, more := 0, true; more; c++ {
			to.ready()
			more = s.compactBuckets(c, to)
		}
		b = largeBlocks{}
		s.publishMoved()
		runtime.GC()
	}
}

// publishMoved publishes a View of the moved memory.
func (s *Store) publishMoved() {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.publishAgain()
}

// compactPages moves the pages of the node that contains key, and returns the first key after it.
func (s *Store) compactPages(key []byte, to allocator) (next []byte, more bool) {
	s.writing.Lock()
	defer s.writing.Unlock()
	before := s.machine.Tree().Root
	next, more = s.machine.Tree().MovePages(key, to.move)
	s.file.Moved(before, s.machine.Tree().Freeze())
	return next, more
}

// compactBuckets moves the buckets of chunk c of the index.
func (s *Store) compactBuckets(c int, to allocator) (more bool) {
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.indexer.MoveBuckets(c, to.move)
}

// allocator returns the new location of b.
type allocator interface {
	ready() // called before each step
	move(b []byte) []byte
}

// separateBlocks allocates each copy separately.
type separateBlocks struct{}

func (separateBlocks) ready() {}

func (separateBlocks) move(b []byte) []byte { return append(make([]byte, 0, tree.Lined(len(b))), b...) }

// largeBlocks places copies one after the other.
type largeBlocks struct{ rest []byte }

// ready allocates memory before a step starts, since clearing a block takes longer than filling it.
func (k *largeBlocks) ready() {
	if len(k.rest) < compactStep {
		k.rest = make([]byte, compactBlock)
	}
}

func (k *largeBlocks) move(b []byte) []byte {
	room := tree.Lined(len(b))
	if len(k.rest) < room {
		return separateBlocks{}.move(b)
	}
	q := k.rest[:len(b):room]
	k.rest = k.rest[room:]
	copy(q, b)
	return q
}
