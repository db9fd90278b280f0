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
	// Memory is compacted if the holes have at least compactMinBytes, and at least the used memory
	// divided by compactDivisor.
	compactMinBytes = 32 << 20
	compactDivisor  = 4
	// compactBlockSize is the size of a block in bytes, a multiple of a huge page. Smaller blocks
	// would be placed in the holes.
	compactBlockSize = 4 << 20
	// compactStepBytes is the maximum number of bytes moved in one step, except for a single larger
	// value.
	compactStepBytes = tree.NodeSize
)

// heapUsage returns the number of unused and of used bytes in the spans of the heap.
func heapUsage() (free, used uint64) {
	m := []metrics.Sample{{Name: "/memory/classes/heap/unused:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(m)
	return m[0].Value.Uint64(), m[1].Value.Uint64()
}

// compact moves all tree pages and index buckets. Views do not change. Apply waits for fractions of
// a millisecond. The caller holds fileMu.
func (s *Store) compact() {
	// Each collection frees the previous copies.
	s.moveAll(new(largeBlocks))
	runtime.GC()

	s.moveAll(separateBlocks{})
	runtime.GC()
}

// moveAll moves all tree pages and index buckets in small steps, and publishes the result.
func (s *Store) moveAll(to allocator) {
	var key []byte
	for more := true; more; {
		to.prepare()
		key, more = s.compactPages(key, to)
	}

	for chunk, more := 0, true; more; chunk++ {
		to.prepare()
		more = s.compactBuckets(chunk, to)
	}

	s.publishMoved()
}

// publishMoved publishes a View of the moved memory.
func (s *Store) publishMoved() {
	s.machineMu.Lock()
	defer s.machineMu.Unlock()
	s.republish()
}

// compactPages moves the pages of the node that contains key, and returns the first key after it.
func (s *Store) compactPages(key []byte, to allocator) (next []byte, more bool) {
	s.machineMu.Lock()
	defer s.machineMu.Unlock()
	before := s.machine.Tree().Root
	next, more = s.machine.Tree().MovePages(key, to.move)

	// If the file has this state, it adopts the moved root, which has the same keys and values.
	s.file.Moved(before, s.machine.Tree().Freeze())
	return next, more
}

// compactBuckets moves the buckets of one chunk of the index, and reports whether more chunks follow.
func (s *Store) compactBuckets(chunk int, to allocator) (more bool) {
	s.machineMu.Lock()
	defer s.machineMu.Unlock()
	return s.indexer.MoveBuckets(chunk, to.move)
}

// allocator provides the memory to which pages and buckets are moved.
type allocator interface {
	prepare()             // called before each step
	move(b []byte) []byte // returns a copy of b
}

// separateBlocks allocates each copy separately.
type separateBlocks struct{}

func (separateBlocks) prepare() {}

func (separateBlocks) move(b []byte) []byte { return append(make([]byte, 0, tree.Lined(len(b))), b...) }

// largeBlocks places copies one after the other.
type largeBlocks struct{ rest []byte }

// prepare allocates memory before a step starts, since clearing a block takes longer than filling
// it.
func (k *largeBlocks) prepare() {
	if len(k.rest) < compactStepBytes {
		k.rest = make([]byte, compactBlockSize)
	}
}

func (k *largeBlocks) move(b []byte) []byte {
	room := tree.Lined(len(b)) // whole cache lines
	if len(k.rest) < room {
		return separateBlocks{}.move(b)
	}

	moved := k.rest[:len(b):room]
	k.rest = k.rest[room:]
	copy(moved, b)
	return moved
}
