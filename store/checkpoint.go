package store

import (
	"bytes"
	"context"

	"github.com/eider-dns/eider/store/internal/dbfile"
)

// LogPosition is a position in the Raft log that the cluster has reached without further changes
// for the store. Raft's own entries are not passed to the store.
type LogPosition struct {
	Index, Term uint64
	ConfigIndex uint64
	Config      []byte
}

// Checkpoint writes a checkpoint: it writes the changes since the last one to the file, in one synced
// transaction with the index, the term and the configuration. If reached is later than the position
// of the store, it advances the index and term; it never reverts the configuration. Checkpoint may run
// concurrently with Apply and blocks neither writers nor readers.
//
// If the commit fails, no data is lost and all changes remain dirty. The file is opened again,
// since bbolt's handle is unreliable after a failed sync, and the error is returned.
func (s *Store) Checkpoint(reached LogPosition) error {
	s.fileMu.Lock()
	defer s.fileMu.Unlock()
	if err := s.checkWritable(); err != nil {
		return err
	}

	s.adoptConfiguration(reached)
	s.Advance(reached.Index, reached.Term)

	state, changes := s.currentState()
	writtenKeys, err := s.file.Checkpoint(state)
	if err != nil {
		return err
	}

	isIdle := s.markWritten(changes) == 0
	s.reclaimMemory(state.Entries, writtenKeys, isIdle)
	return nil
}

// adoptConfiguration stores the cluster configuration of a position, unless a later one is known.
func (s *Store) adoptConfiguration(reached LogPosition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if reached.ConfigIndex > s.applied.ConfigIndex {
		s.applied.ConfigIndex = reached.ConfigIndex
		s.applied.Config = bytes.Clone(reached.Config)
	}
}

// markWritten records that the file now contains this number of dirty changes. It returns the number
// of those that remain, since they were applied during the write.
func (s *Store) markWritten(changes int) (remaining int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dirtyChanges -= changes
	return s.dirtyChanges
}

// KeyCount returns the number of keys in a checkpoint of the current state.
func (s *Store) KeyCount() uint64 {
	state, _ := s.currentState()
	return uint64(state.Entries)
}

// currentState returns the current state for the file, and the number of changes since the last
// checkpoint.
func (s *Store) currentState() (to dbfile.State, changes int) {
	s.mu.Lock() // the view and its position must match
	defer s.mu.Unlock()
	state := s.state()
	return dbfile.State{Root: state.Root, Entries: state.Entries, At: s.applied}, s.dirtyChanges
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

	state, changes := s.currentState()

	// Verify memory against the old file while that is still possible.
	neverPause := func() bool { return true }
	actualSum := dbfile.Sum(state.Root, neverPause)
	expectedSumOf := s.file.ExpectedSum()
	if actualSum != expectedSumOf(state.Root) {
		s.MarkMemoryDamaged() // the new file hides the difference
	}

	if err := s.file.Rewrite(state, keep); err != nil {
		return err
	}
	s.markWritten(changes)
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
