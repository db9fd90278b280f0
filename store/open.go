package store

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/dbfile"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/threshold"
)

// Open opens or creates the file at path. It returns immediately: Views read from the file until
// Load is called. It returns ErrLocked if another process has the file open for a second, and
// ErrDamaged if the file is damaged.
func Open(path string, o Options) (*Store, error) {
	f, err := dbfile.Open(path, dbfile.Options{
		Disk:      o.Disk,
		NoSync:    o.NoSync,
		LowMemory: o.LowMemory,
		ReadOnly:  o.ReadOnly,
		Check:     codec.Check,
		InUse:     codec.ContentInUse,
	})
	if err != nil {
		return nil, err
	}

	fileView, at, err := f.View()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open store file %s: %w", path, err), f.Close())
	}

	// The second value of each threshold is for tests, which reach that code with few names.
	s := &Store{
		path:              path,
		options:           o,
		file:              f,
		applied:           at,
		largeZoneMinPages: threshold.Select(nameindex.LargeFrom, 2),
		backgroundMinKeys: threshold.Select(backgroundIndexMinKeys, 100),
	}
	s.startLargeIndex = s.indexLarge
	s.startFullIndex = s.buildFullIndex
	s.views.Attach = o.Attach
	s.machine.Panicked = s.reportPanic

	s.views.PublishFile(at.Applied(), fileView)
	return s, nil
}

// Load reads the file into memory, which takes a second or two for millions of RRsets. Views read
// from the file in the meantime, and from memory afterwards. If a value is damaged, Load returns
// ErrDamaged with its key. The store then continues to answer from the file, and Apply must not be
// called.
func (s *Store) Load(ctx context.Context) error {
	s.fileMu.Lock()
	defer s.fileMu.Unlock()
	if err := s.checkWritable(); !errors.Is(err, ErrNotLoaded) {
		return err // ErrClosed, or nil if the store is loaded already
	}

	t, at, err := s.file.Load(ctx, nil)
	if err != nil {
		return err
	}
	s.install(t, at)
	return nil
}

// Replace verifies the file at path, a Snapshot of another node, and replaces the store's file with
// it. Views show the new state afterwards; until then, queries use the old one. After an error
// before the rename, the store is unchanged. A file that is older than the store is refused with
// ErrOlder. Call it from the goroutine that calls Apply.
func (s *Store) Replace(path string) error {
	meta, err := s.Verify(path)
	if err != nil {
		return err
	}
	if at := s.Current().Index; meta.Index < at {
		return fmt.Errorf("cannot replace the store at index %d with %s at index %d: %w", at, path, meta.Index, ErrOlder)
	}

	s.fileMu.Lock()
	defer s.fileMu.Unlock()
	if err := s.checkWritable(); errors.Is(err, ErrClosed) {
		return err
	}
	t, at, err := s.file.Replace(path, nil)
	if err != nil {
		return err
	}

	s.mu.Lock()
	s.applied.ConfigIndex = 0 // installState then uses the configuration of the file
	s.applied.Config = nil
	s.mu.Unlock()
	s.install(t, at)

	// Until the rename is synced, a crash may bring the old file back.
	return s.file.SyncName()
}

// install makes a tree that was read from a file the state of the store, and reclaims memory. With
// many names, their index is built afterwards. The caller holds fileMu.
func (s *Store) install(t btree.Tree, at Meta) {
	s.writtenSinceReclaim = 0
	s.keysAtReclaim = t.Entries

	if t.Entries >= s.backgroundMinKeys {
		indexer, whole := nameindex.Later(t.Freeze())
		s.installState(t, at, indexer)
		s.startFullIndex(whole)
		return
	}

	s.installState(t, at, nameindex.Of(t.Root))
	if t.Entries >= reclaimMinKeys {
		s.background.Go(s.ReleaseMemory)
	}
}

// installState replaces the state in memory. It keeps a newer cluster configuration.
func (s *Store) installState(t btree.Tree, at Meta, indexer *nameindex.Indexer) {
	s.machineMu.Lock()
	defer s.machineMu.Unlock()
	s.machine.Restore(t)
	s.indexer = indexer
	s.indexer.MakeLarge(s.largeZoneMinPages, s.startLargeIndex)

	s.mu.Lock()
	defer s.mu.Unlock()

	previous := s.applied
	s.applied = at
	s.applied.Entries = 0 // the counts describe a file, and are not maintained in memory
	s.applied.Sum = 0
	s.dirtyChanges = 0
	if previous.ConfigIndex > at.ConfigIndex {
		s.applied.Config = previous.Config
		s.applied.ConfigIndex = previous.ConfigIndex
		s.dirtyChanges++
	}

	s.loaded = true
	s.isMemoryDamaged = new(atomic.Bool)
	s.publish(s.applied.Applied(), true)
}
