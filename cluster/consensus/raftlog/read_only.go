package raftlog

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"github.com/eider-dns/eider/cluster/consensus/raftlog/segments"
	"github.com/eider-dns/eider/store/util/boltfile"
)

// ReadOnly is a log that is only read.
type ReadOnly struct {
	raft.LogStore
	bolt     *boltStore
	segments *segments.Log
}

// OpenReadOnly opens the log of a stopped node.
func OpenReadOnly(dir string) (*ReadOnly, error) {
	path := filepath.Join(dir, File)
	if _, err := os.Stat(path); err != nil {
		return nil, err
	}
	bolt, err := openBolt(dir, bbolt.Options{ReadOnly: true})
	if errors.Is(err, boltfile.ErrLocked) {
		return nil,
			fmt.Errorf("%s is in use; stop the node, or query it while it is running (-c and -n, or --socket, and no directory)", path)
	}
	if err != nil {
		return nil, err
	}
	ro := &ReadOnly{LogStore: bolt, bolt: bolt}
	tag, _, err := readTag(bolt)
	if err == nil && tag.wal {
		if ro.segments, err = openSegments(dir, tag, true); err == nil {
			ro.LogStore = ro.segments
		}
	}
	if err != nil {
		return nil, errors.Join(err, bolt.Close())
	}
	return ro, nil
}

// Gap is like Store.Gap. term is that of the entry at after.
func (ro *ReadOnly) Gap(after, term uint64) (uint64, error) {
	missing, _, err := findGap(ro.LogStore, ro.bolt, after, term)
	return missing, err
}

// Close closes the files.
func (ro *ReadOnly) Close() error {
	if ro.segments != nil {
		return errors.Join(ro.segments.Close(), ro.bolt.Close())
	}
	return ro.bolt.Close()
}

// ErrEntryDamaged means that an entry of the log cannot be read as it was written.
var ErrEntryDamaged = errors.New("damaged entry in the log")

// ReadEntry is like GetLog, but verifies what it reads from disk. The error is raft.ErrLogNotFound
// for an index outside the log. Any other wraps ErrEntryDamaged. ReadEnds must have been called.
func (st *Store) ReadEntry(index uint64, e *raft.Log) error {
	if cache, ok := st.LogStore.(*cachedLog); ok && cache.get(index, e) {
		return nil
	}
	err := st.GetLog(index, e)
	if errors.Is(err, raft.ErrLogNotFound) && st.contains(index) {
		st.deleteMu.Lock() // the entry may just have been deleted
		defer st.deleteMu.Unlock()
		if !st.contains(index) {
			return err
		}
		if err = st.GetLog(index, e); errors.Is(err, raft.ErrLogNotFound) {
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

func (st *Store) contains(index uint64) bool {
	first, last := st.Ends()
	return first > 0 && first <= index && index <= last.Index
}
