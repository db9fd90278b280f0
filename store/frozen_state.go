package store

import (
	"context"
	"io"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/store/internal/dbfile"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/view"
)

const (
	// A scan pauses after scanStep keys or names for as long as they took, at most maxScanPause. A
	// step takes about a millisecond.
	scanStep     = 4096
	maxScanPause = 5 * time.Millisecond
)

// frozenState implements record.FrozenState.
type frozenState struct {
	store     *Store
	state     view.State
	at        Meta
	isDamaged *atomic.Bool // Store.isMemoryDamaged at that time
}

// Freeze returns the current state, for a comparison with other nodes. The store must be loaded.
func (s *Store) Freeze() record.FrozenState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return &frozenState{store: s, state: s.state(), at: s.applied, isDamaged: s.isMemoryDamaged}
}

// IsMemoryDamaged reports whether the state in memory was found to contradict the file or the index
// of names. That remains so until a state is read from a file, even if the file is rewritten.
func (s *Store) IsMemoryDamaged() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.loaded && s.isMemoryDamaged.Load()
}

// MarkMemoryDamaged makes IsMemoryDamaged true. The store must be loaded.
func (s *Store) MarkMemoryDamaged() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isMemoryDamaged.Store(true)
}

func (f *frozenState) Chain() record.Chain { return f.at.Chain }

func (f *frozenState) Checksum(ctx context.Context) (sum uint64, isDamaged bool, err error) {
	// Damaged memory can make the scan panic or fault. That is a finding, and must not end the process.
	// The inner call takes effect now, and the deferred one restores the previous setting.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if recover() != nil { // a wrong length or offset in a page
			f.isDamaged.Store(true)
			isDamaged = true
			err = nil
		}
	}()

	expected := f.store.expectedSum(f.state)
	proceed := pacedScan(ctx)
	sum = dbfile.Sum(f.state.Root, proceed)
	indexErr := f.state.Names.Verify(f.state.Root, proceed)
	if err := ctx.Err(); err != nil {
		return 0, false, err
	}

	if sum != expected || indexErr != nil {
		f.isDamaged.Store(true)
	}
	return sum, f.isDamaged.Load(), nil
}

func (f *frozenState) Export() (io.ReadSeekCloser, error) {
	c, err := f.store.file.SnapshotOf(dbfile.State{Root: f.state.Root, Entries: f.state.Entries, At: f.at})
	if err != nil {
		return nil, err
	}
	return c, nil
}

// expectedSum returns the checksum that a state has according to the file.
func (s *Store) expectedSum(state view.State) uint64 {
	s.fileMu.Lock()
	expected := s.file.ExpectedSum()
	s.fileMu.Unlock()
	return expected(state.Root)
}

// pacedScan returns a function that a scan calls for each item. It pauses, and returns false once
// ctx is done.
func pacedScan(ctx context.Context) func() bool {
	items := 0
	stepStart := time.Now()
	isDone := false

	return func() bool {
		items++
		if items%scanStep == 0 && !isDone {
			time.Sleep(min(time.Since(stepStart), maxScanPause))
			stepStart = time.Now()
			isDone = ctx.Err() != nil
		}
		return !isDone
	}
}
