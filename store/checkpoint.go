package store

import (
	"bytes"
	"context"

	"github.com/eider-dns/eider/store/file"
)

// LogPosition is a position in the Raft log that the cluster has reached without further changes
// for the store. Raft's own entries are not passed to the store.
type LogPosition struct {
	Index, Term uint64
	ConfigIndex uint64
	Config      []byte
}

// Fold writes a checkpoint: it writes the changes since the last one to the file, in one synced
// transaction with the index, the term and the configuration. A later position w advances the index
// and term, but never reverts the configuration. Fold may run concurrently with Apply and blocks
// neither writers nor readers.
//
// If the commit fails, no data is lost and all changes remain dirty. The file is opened again,
// since bbolt's handle is unreliable after a failed sync, and the error is returned.
func (s *Store) Fold(w LogPosition) error {
	s.fileMu.Lock()
	defer s.fileMu.Unlock()
	if err := s.checkWritable(); err != nil {
		return err
	}
	s.mu.Lock()
	if w.ConfigIndex > s.applied.ConfigIndex {
		s.applied.ConfigIndex = w.ConfigIndex
		s.applied.Config = bytes.Clone(w.Config)
	}
	s.mu.Unlock()
	s.Advance(w.Index, w.Term)

	to, changes := s.currentState()
	written, err := s.file.Fold(to)
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.dirtyChanges -= changes
	idle := s.dirtyChanges == 0
	s.mu.Unlock()
	s.reclaimMemory(to.Root, to.Entries, written, idle)
	return nil
}

// KeyCount returns the number of keys in a checkpoint of the current state.
func (s *Store) KeyCount() uint64 {
	state, _ := s.currentState()
	return uint64(state.Entries)
}

// currentState returns the current state for the file, and the number of changes since the last
// checkpoint.
func (s *Store) currentState() (to file.State, changes int) {
	s.mu.Lock() // the view and its position must match
	defer s.mu.Unlock()
	state := s.state()
	return file.State{Root: state.Root, Entries: state.Entries, At: s.applied}, s.dirtyChanges
}

// Scrub reads all keys of the file in a transaction that blocks nothing. It verifies their
// checksums, order, number and sum, and returns ErrDamaged if any is wrong. Queries are not
// affected, since they read memory. It does not check unused pages, and may read pages from the
// cache of the system instead of the disk. Finally, it checks the path and the structure of the file,
// while checkpoints wait.
func (s *Store) Scrub(ctx context.Context) error {
	if err := s.file.Scrub(ctx); err != nil {
		return err
	}
	s.fileMu.Lock()
	defer s.fileMu.Unlock()
	return s.file.CheckStructure()
}

// Rewrite writes a new file from memory, which contains all data of the file and was verified when
// it was read. The new file replaces the old one; before that, keep is called with the path of the
// old one. Queries and changes continue, checkpoints wait. After an error, the store continues with
// the old file.
func (s *Store) Rewrite(keep func(path string)) error {
	s.fileMu.Lock()
	defer s.fileMu.Unlock()
	if err := s.checkWritable(); err != nil {
		return err
	}
	to, changes := s.currentState()
	if file.Sum(to.Root, func() bool { return true }) != s.file.ExpectedSum()(to.Root) {
		s.MarkMemoryDamaged() // the new file hides the difference
	}
	if err := s.file.Rewrite(to, keep); err != nil {
		return err
	}
	s.mu.Lock()
	s.dirtyChanges -= changes
	s.mu.Unlock()
	return nil
}

// checkWritable returns ErrClosed or ErrNotLoaded if the file cannot be written.
func (s *Store) checkWritable() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return ErrClosed
	case !s.loaded:
		return ErrNotLoaded
	}
	return nil
}
