package store

import (
	"bytes"
	"errors"

	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/dbfile"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/util/disk"
)

// Snapshot copies the file to a temporary file. The read transaction only lasts for the copy, since
// the reader may be a slow network. Damage is only detected as far as the copy requires, and
// returned as ErrDamaged; Verify checks the copy completely.
func (s *Store) Snapshot() (*Copy, error) {
	s.fileMu.Lock()
	defer s.fileMu.Unlock()
	if err := s.checkWritable(); errors.Is(err, ErrClosed) {
		return nil, err
	}
	return s.file.Snapshot()
}

// SnapshotSize returns the size in bytes that the result of Snapshot would have. It waits for no checkpoint.
func (s *Store) SnapshotSize() (int64, error) { return s.file.SnapshotSize() }

// SnapshotOfMemory is like Snapshot for the current state, without a checkpoint.
func (s *Store) SnapshotOfMemory() (*Copy, error) {
	if err := s.checkWritable(); err != nil {
		return nil, err
	}
	state, _ := s.currentState()
	return s.file.SnapshotOf(state)
}

// SnapshotOf is like Snapshot for the state after the changes of a preview so far.
func (s *Store) SnapshotOf(p *Preview) (*Copy, error) {
	root, entries, at := p.State()
	return s.file.SnapshotOf(dbfile.State{Root: root, Entries: entries, At: at})
}

// Verify reads the whole file at path and checks its pages, checksums and values, their number and
// their sum. It does not use bbolt, which exits on some kinds of damage (package boltfile), so any
// file is safe. It returns ErrLocked if a process has the file open.
func Verify(path string) (Meta, error) {
	m, _, err := Examine(path)
	return m, err
}

// Verify checks a file on the disk of the store.
func (s *Store) Verify(path string) (Meta, error) {
	f, err := readFileInfo(s.options.Disk, path)
	return f.Meta, err
}

// Examine is like Verify, and also returns the number of zones.
func Examine(path string) (Meta, int, error) {
	f, err := Inspect(path)
	return f.Meta, f.Zones, err
}

// FileInfo is the result of Inspect.
type FileInfo struct {
	Meta
	Zones   int
	Cluster [16]byte // the cluster of the state; zero: none yet
}

// Inspect is like Verify, and also returns the number of zones and the cluster ID.
func Inspect(path string) (FileInfo, error) { return readFileInfo(nil, path) }

func readFileInfo(d disk.Disk, path string) (f FileInfo, err error) {
	f.Meta, err = dbfile.Verify(d, path, func(key, val []byte) error {
		switch {
		case key[0] == keyformat.Zone:
			f.Zones++
		case bytes.Equal(key, codec.ClusterKey):
			copy(f.Cluster[:], val)
		}
		return codec.Check(key, val)
	})
	if err != nil {
		return FileInfo{}, err
	}
	return f, nil
}
