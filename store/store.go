// Package store contains the state of a node: the RRsets of all zones, their journals, open loads
// and the results of recent requests.
//
// It opens and closes the store, tracks the applied index and connects the other packages. Data
// enters only by Apply (package apply) and is read only by a View, which never changes (package
// view). Checkpoint writes the state to the file on disk (package dbfile).
//
// The package must not depend on Raft or a DNS library. Reading works without a quorum.
//
// The state has three forms. The state machine changes a tree in memory. The current View is a frozen
// version of that tree, published after each batch of entries. The file lags behind until the next
// checkpoint; the changes that it lacks are "dirty".
package store

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/eider-dns/eider/store/apply"
	"github.com/eider-dns/eider/store/internal/dbfile"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/disk"
	"github.com/eider-dns/eider/store/view"
)

// Errors that callers branch on.
var (
	// ErrLocked means that another process has the file open.
	ErrLocked = dbfile.ErrLocked
	// ErrDamaged is wrapped by all errors about damaged files.
	ErrDamaged = dbfile.ErrDamaged
	// ErrFormat means that the file has a format that this release does not support.
	ErrFormat = dbfile.ErrFormat
	// ErrOlder means that the file passed to Replace is older than the store.
	ErrOlder = errors.New("the file is older than this store")
	// ErrClosed means that the store was closed.
	ErrClosed = errors.New("the store is closed")
	// ErrNotLoaded means that Load has not returned yet.
	ErrNotLoaded = view.ErrNotLoaded
)

// Meta is the log position of a state, and the size of its file.
type Meta = dbfile.Meta

// Copy is a copy of the store's file, open for reading. Close deletes it.
type Copy = dbfile.Copy

// Options of a store. The zero value is suitable for a node.
type Options struct {
	// NoSync disables syncs after checkpoints, for tests and benchmarks.
	NoSync bool
	// LowMemory keeps the pages of the file out of the resident set, which makes checkpoints slower.
	LowMemory bool
	// ReadOnly opens an existing file without write access. Checkpoints of changes then fail.
	ReadOnly bool
	// Disk is the disk of the file. nil means the disk of the system. bbolt does not use it for
	// writes.
	Disk disk.Disk
	// Attach returns the value of Attached for a new View. It is called before the View is
	// published, so both always match. It runs under the locks of the store, so it must neither block
	// nor call the store. It may be nil.
	Attach func(v *View) any
	// Panicked is called when Apply refuses a change because of a panic, which is a bug. It runs on
	// the goroutine of the state machine. It may be nil.
	Panicked func(reason string, stack []byte)
}

// Store is the state of a node. View may be called from any goroutine. Apply, SetConfiguration,
// Advance, Load and Replace must be called from one goroutine, that of the state machine. Checkpoint,
// Snapshot and the other methods may run concurrently. README.md has the order of the locks.
type Store struct {
	path         string
	options      Options
	views        view.Publisher // holds the current View; publishing requires mu
	requestCount atomic.Uint64  // see Requests
	signedZones  atomic.Uint32  // number of signed zones in the current View
	panics       atomic.Uint64

	// The state machine and the index of names.
	machineMu sync.Mutex // guards both; held by Apply, PreviewEntry, and those that move or index their memory
	machine   apply.Machine
	indexer   *nameindex.Indexer

	// The number of tree pages from which on a zone is indexed in the background, and the function
	// that does so (indexLarge, except in tests).
	largeZoneMinPages int
	startLargeIndex   func(l *nameindex.Large)
	// The number of keys from which on a state that was read from a file is indexed in the
	// background, and the function that does so (buildFullIndex, except in tests).
	backgroundMinKeys int
	startFullIndex    func(w *nameindex.Whole)

	mu           sync.Mutex // guards the following fields, held briefly
	applied      Meta       // position of the current view: index, term and configuration
	dirtyChanges int        // number of changes applied since the last checkpoint
	loaded       bool
	closed       bool
	// isMemoryDamaged is replaced with the state, so that a scan of the previous one cannot set it.
	isMemoryDamaged *atomic.Bool

	fileMu     sync.Mutex // held while the whole file is read or written
	file       *dbfile.File
	background sync.WaitGroup // goroutines that Close waits for
	stopping   atomic.Bool    // tells them to stop

	// Number of keys written since memory was last reclaimed, and total number of keys then;
	// guarded by fileMu.
	writtenSinceReclaim, keysAtReclaim int
	reclaimMu                          sync.Mutex // held while memory is reclaimed
}

// View returns the current state, or an empty one while that is withheld. It costs one atomic load and never
// blocks. Close it after use.
func (s *Store) View() *View { return s.views.Acquire() }

// LatestView is like View, but also returns a withheld state. It is for the parts that replicate it.
func (s *Store) LatestView() *View { return s.views.Latest() }

// SetWithheld hides the state from View, or shows it again. A store that is filled from the log passes
// through past states, which no client may see.
func (s *Store) SetWithheld(isWithheld bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if isWithheld {
		s.views.Withhold()
	} else {
		s.views.Release()
	}
}

// state returns the data of the current view. The store must be loaded.
func (s *Store) state() view.State { return view.StateOf(s.LatestView()) }

// Requests returns the number of results that were ever stored for requests, and the number that the
// store keeps (MaxRequests). One change may count as several (record.Result.Slots). The first number
// matches the current view.
func (s *Store) Requests() (applied uint64, stored int) {
	return s.requestCount.Load(), MaxRequests
}

// Applied returns the index of the last entry that is visible in views (Meta.Applied).
func (s *Store) Applied() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.applied.Applied()
}

// Current returns the position of the current view: index, term and configuration. Unlike Applied,
// its index includes entries that only concern Raft (Advance). After Load, Entries and Sum are zero.
func (s *Store) Current() Meta {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.applied
}

// Path returns the path of the file.
func (s *Store) Path() string { return s.path }

// Durable returns the position of the file, from which the node starts after a power failure.
func (s *Store) Durable() Meta { return s.file.Durable() }

// Dirty returns the number of changes since the last checkpoint.
func (s *Store) Dirty() (changes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.dirtyChanges
}

// SetConfiguration stores the cluster configuration of the entry at index, unless a later one is
// known. The store does not interpret it.
func (s *Store) SetConfiguration(index, term uint64, conf []byte) {
	s.mu.Lock()
	if index > s.applied.ConfigIndex {
		s.applied.ConfigIndex = index
		s.applied.Config = append([]byte(nil), conf...)
		s.dirtyChanges++
	}
	s.mu.Unlock()

	s.Advance(index, term)
}

// Advance moves the position in the log to index, past entries that are not passed to the store.
// They do not affect Applied.
func (s *Store) Advance(index, term uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if index <= s.applied.Index {
		return
	}

	s.applied.Index = index
	s.applied.Term = term

	if !s.loaded {
		return
	}
	if state := s.state(); s.applied.Applied() > state.Index {
		state.Index = s.applied.Applied()
		s.views.Republish(state)
	}
}

// Close closes the file without a checkpoint. Open views stay valid. Close waits for those that
// read from the file.
func (s *Store) Close() error {
	s.fileMu.Lock()
	defer s.fileMu.Unlock()

	s.mu.Lock()
	wasClosed := s.closed
	loaded := s.loaded
	s.closed = true
	s.stopping.Store(true)
	s.mu.Unlock()
	if wasClosed {
		return nil
	}

	if !loaded {
		s.views.Publish(*view.EmptyState(s.applied.Applied()), true)
	}
	err := s.file.Close()
	s.background.Wait()
	return err
}

// Cluster returns the id of the cluster whose entries led to the current state. It is zero before
// the first entry.
func (s *Store) Cluster() (id [16]byte) {
	v := s.LatestView()
	defer v.Close()
	copy(id[:], v.Setting(record.SettingCluster))
	return id
}
