package store

import (
	"slices"

	"github.com/eider-dns/eider/store/apply"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/view"
)

// Apply applies the changes of a batch of entries, in order, and publishes one View of the result.
// It returns a result for every change of every entry, and nil for an entry at or before Applied,
// which it skips.
//
// The result depends only on the entries and the state. Apply refuses invalid changes and never
// panics on an entry: a change that makes the code panic is refused. Call it from one goroutine,
// after Load.
func (s *Store) Apply(batch []Entry) [][]record.Result {
	s.machineMu.Lock()
	defer s.machineMu.Unlock()

	at, loaded := s.position()
	if !loaded {
		panic("store: Apply called before Load returned")
	}
	results, changes := s.machine.Apply(batch, &at, s.indexer)

	s.mu.Lock()
	defer s.mu.Unlock()
	if at.Index > s.applied.Index { // a checkpoint may have advanced it further
		s.applied.Index = at.Index
		s.applied.Term = at.Term
	}
	s.applied.Chain = at.Chain
	s.applied.Format = at.Format
	s.applied.Level = at.Level

	s.dirtyChanges += changes
	s.publish(s.applied.Index, false)
	return results
}

// position is Current, and reports whether the store is loaded.
func (s *Store) position() (at Meta, loaded bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.applied, s.loaded
}

// publish publishes the state of the state machine. replaced means that it does not derive from the
// current view. The caller holds machineMu and mu.
func (s *Store) publish(index uint64, replaced bool) {
	t := s.machine.Tree()
	counters := s.machine.Counters()
	s.requestCount.Store(counters.NextRequest)
	s.signedZones.Store(counters.Signed)

	s.views.Publish(view.State{
		Index:    index,
		Root:     t.Root,
		Entries:  t.Entries,
		Names:    s.indexer.Freeze(),
		Settings: s.machine.Settings(),
		Level:    s.applied.Level,
	}, replaced)
}

// republish publishes a View of the current tree and index. Its content equals that of the
// previous View. The caller holds machineMu.
func (s *Store) republish() {
	s.mu.Lock()
	defer s.mu.Unlock()

	state := s.state()
	state.Root = s.machine.Tree().Root
	state.Names = s.indexer.Freeze()
	s.views.Republish(state)
}

// reportPanic counts and reports a change that panicked.
func (s *Store) reportPanic(reason string, stack []byte) {
	s.panics.Add(1)
	if s.options.Panicked != nil {
		s.options.Panicked(reason, stack)
	}
}

// Panics returns the number of changes since Open that were refused because the code panicked. Any
// goroutine may call it.
func (s *Store) Panics() uint64 { return s.panics.Load() }

// SignedZones returns the number of zones with the setting record.ZoneDNSSEC. It is 0 until the store is loaded.
func (s *Store) SignedZones() int { return int(s.signedZones.Load()) }

// PreviewEntry applies changes to a copy of the state, as the next entry would at that time, in
// Unix nanoseconds. It returns their effect on signed zones. It skips changes that cannot affect
// these. Apply is blocked in the meantime. The caller must ensure that no entry is in flight.
func (s *Store) PreviewEntry(changes [][]byte, time int64) (*PreviewedEntry, error) {
	if s.signedZones.Load() == 0 && !slices.ContainsFunc(changes, apply.MayStartSigning) {
		return &PreviewedEntry{Changes: len(changes)}, nil
	}

	s.machineMu.Lock()
	defer s.machineMu.Unlock()
	at, loaded := s.position()
	if !loaded {
		return nil, ErrNotLoaded
	}
	return s.machine.PreviewEntry(changes, time, &at, s.indexer), nil
}
