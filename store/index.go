package store

import (
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/threshold"
)

// Queries find names through a hash index (package nameindex). Two builds of it may take too long for
// Apply to wait, and run in the background: that of all zones after a file was read (nameindex.Whole),
// and that of one large zone (nameindex.Large). Sweeping frees the entries of zones that are gone.

// backgroundIndexMinKeys is the number of keys from which on the hash index of names is built in
// the background after a start, so that changes do not wait. Indexing fewer takes at most 50 ms.
const backgroundIndexMinKeys = 100_000

// sweepBuckets is the number of buckets that are swept while changes wait, in less than 1 ms.
const sweepBuckets = 1 << 11

// buildFullIndex builds the index of a state that was read from a file, and then reclaims memory.
func (s *Store) buildFullIndex(whole *nameindex.Whole) {
	s.background.Go(func() {
		whole.Build(s.stopping.Load)
		s.useFullIndex(whole)
		s.ReleaseMemory()
	})
}

// useFullIndex makes views use the new index, if it is still valid.
func (s *Store) useFullIndex(whole *nameindex.Whole) {
	s.machineMu.Lock()
	defer s.machineMu.Unlock()
	if s.indexer.Take(s.machine.Tree().Root, whole) {
		s.republish()
	}
}

// indexLarge indexes the records of a large zone in the background and adds them to the index. The
// entries of replaced records are removed first, so that memory never holds both.
func (s *Store) indexLarge(large *nameindex.Large) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		large.Drop()
		return
	}

	s.background.Go(func() {
		s.sweepWholeIndex()
		large.Build(s.stopping.Load)
		s.useLargeIndex(large)
		s.sweepWholeIndex()
	})
}

// useLargeIndex adds the index of a large zone to the index, if it is still valid.
func (s *Store) useLargeIndex(large *nameindex.Large) {
	s.machineMu.Lock()
	defer s.machineMu.Unlock()
	if s.indexer.TakeBuilt(s.machine.Tree().Root, large) {
		s.republish()
	}
}

// sweepWholeIndex calls sweepIndex until it is done or the store is closed. Changes are applied
// between the steps.
func (s *Store) sweepWholeIndex() {
	for {
		if more := s.sweepIndex(); !more || s.stopping.Load() {
			return
		}
	}
}

// sweepIndex frees some unused memory of the index, such as entries of deleted zones, and reports
// whether there may be more.
func (s *Store) sweepIndex() (more bool) {
	s.machineMu.Lock()
	defer s.machineMu.Unlock()
	more = s.indexer.Sweep(threshold.Select(sweepBuckets, 8)) // 8 is for tests with few names
	s.republish()
	return more
}
