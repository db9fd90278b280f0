package raftlog

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// ErrEntryDamaged means that an entry of the log cannot be read as it was written.
var ErrEntryDamaged = errors.New("damaged entry in the log")

// ReadEntry is like GetLog, but verifies what it reads from disk. The error is raft.ErrLogNotFound
// for an index outside the log. Any other wraps ErrEntryDamaged. LookAtEnds must have been called.
func (l *Store) ReadEntry(index uint64, e *raft.Log) error {
	if cache, ok := l.LogStore.(*cachedLog); ok && cache.get(index, e) {
		return nil
	}
	err := l.GetLog(index, e)
	if errors.Is(err, raft.ErrLogNotFound) && l.contains(index) {
		l.deleteMu.Lock() // the entry may just have been deleted
		defer l.deleteMu.Unlock()
		if !l.contains(index) {
			return err
		}
		if err = l.GetLog(index, e); errors.Is(err, raft.ErrLogNotFound) {
			err = errors.New("it is missing")
		}
	}
	switch {
	case errors.Is(err, raft.ErrLogNotFound):
		return err
	case err == nil && e.Index != index:
		err = fmt.Errorf("it has index %d", e.Index)
	case err == nil:
		err = VerifyEntry(e)
	}
	if err != nil {
		return fmt.Errorf("%w at index %d: %w", ErrEntryDamaged, index, err)
	}
	return nil
}

func (l *Store) contains(index uint64) bool {
	first, last := l.Ends()
	return first > 0 && first <= index && index <= last.Index
}
