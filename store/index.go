package store

import "github.com/eider-dns/eider/store/names"

// indexInBackgroundFrom is the number of keys from which on changes do not wait for the index after
// a start. Indexing fewer takes at most 50 ms.
const indexInBackgroundFrom = 100_000

// sweepBuckets is the number of buckets that are swept while changes wait, in less than 1 ms.
const sweepBuckets = 1 << 11

// indexWhole builds the index of a state that was read from a file, and then reclaims memory.
func (s *Store) indexWhole(w *names.Whole) {
	s.closings.Go(func() {
		w.Build(s.ending.Load)
		s.useWholeIndex(w)
		s.releaseAfterRead()
	})
}

// useWholeIndex makes views use the new index, if it is still valid.
func (s *Store) useWholeIndex(w *names.Whole) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if s.indexer.Take(s.machine.Tree().Root, w) {
		s.publishAgain()
	}
}

// indexLarge builds the index of large content in the background and adds it to the index. The
// entries of replaced content are removed first, so that memory never holds both.
func (s *Store) indexLarge(l *names.Large) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		l.Drop()
		return
	}
	s.closings.Go(func() {
		for s.sweepIndex() && !s.ending.Load() {
		}
		l.Build(s.ending.Load)
		s.useLargeIndex(l)
	})
}

// useLargeIndex adds the index of large content to the index, if it is still valid.
func (s *Store) useLargeIndex(l *names.Large) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if s.indexer.TakeBuilt(s.machine.Tree().Root, l) {
		s.publishAgain()
	}
}

// sweepIndex removes some entries of deleted content from the index and reports whether there may
// be more.
func (s *Store) sweepIndex() (more bool) {
	s.writing.Lock()
	defer s.writing.Unlock()
	more = s.indexer.Sweep(sweepBuckets)
	s.publishAgain()
	return more
}
