package store

import (
	"github.com/eider-dns/eider/store/internal/threshold"
	"github.com/eider-dns/eider/store/names"
)

// backgroundIndexMinKeys is the number of keys from which on the hash index of names is built in
// the background after a start, so that changes do not wait. Indexing fewer takes at most 50 ms.
const backgroundIndexMinKeys = 100_000

// sweepBuckets is the number of buckets that are swept while changes wait, in less than 1 ms.
const sweepBuckets = 1 << 11

// buildFullIndex builds the index of a state that was read from a file, and then reclaims memory.
func (s *Store) buildFullIndex(w *names.Whole) {
	s.background.Go(func() {
		w.Build(s.stopping.Load)
		s.useFullIndex(w)
		s.ReleaseMemory()
	})
}

// useFullIndex makes views use the new index, if it is still valid.
func (s *Store) useFullIndex(w *names.Whole) {
	s.machineMu.Lock()
	defer s.machineMu.Unlock()
	if s.indexer.Take(s.machine.Tree().Root, w) {
		s.republish()
	}
}

// indexLarge indexes the records of a large zone in the background and adds them to the index. The
// entries of replaced records are removed first, so that memory never holds both.
func (s *Store) indexLarge(l *names.Large) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		l.Drop()
		return
	}
	s.background.Go(func() {
		for s.sweepIndex() && !s.stopping.Load() {
		}
		l.Build(s.stopping.Load)
		s.useLargeIndex(l)
		for s.sweepIndex() && !s.stopping.Load() {
		}
	})
}

// useLargeIndex adds the index of a large zone to the index, if it is still valid.
func (s *Store) useLargeIndex(l *names.Large) {
	s.machineMu.Lock()
	defer s.machineMu.Unlock()
	if s.indexer.TakeBuilt(s.machine.Tree().Root, l) {
		s.republish()
	}
}

// sweepIndex frees some unused memory of the index, such as entries of deleted zones, and reports
// whether there may be more.
func (s *Store) sweepIndex() (more bool) {
	s.machineMu.Lock()
	defer s.machineMu.Unlock()
	more = s.indexer.Sweep(threshold.Select(sweepBuckets, 8))
	s.republish()
	return more
}
