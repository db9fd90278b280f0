package history

import (
	"iter"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// SecuredHistory keeps the history of a view available while its changes are undone. Each undo adds a
// diff to the journals, which may then drop the oldest changes: those that are undone last.
type SecuredHistory struct {
	start   store.Reader
	deleted map[record.Name][]store.JournalEntry // of the zones that do not exist in start, newest first; nil: not read yet
	later   map[record.Name][]store.Diff         // after start, oldest first

	undone    map[string]bool // the values of Attribution.Undoes after start
	readUntil uint64          // log index up to which undone is complete
}

// Secure returns the history of a view, which must stay open while the result is used. That view and
// those for With must be resident.
func Secure(view store.Reader) *SecuredHistory {
	return &SecuredHistory{
		start: view, later: map[record.Name][]store.Diff{},
		undone: map[string]bool{}, readUntil: view.Index(),
	}
}

// With returns a later view whose method History also has the secured diffs.
func (s *SecuredHistory) With(current store.Reader) store.Reader { return securedView{current, s} }

// HasUndo reports whether a change was undone between the secured view and a later one.
func (s *SecuredHistory) HasUndo(current store.Reader, c *Change) bool {
	for entry := range current.Recent("") {
		if entry.Index <= s.readUntil {
			break
		}
		for _, ref := range undoneRefs(&entry.Attribution) {
			s.undone[ref] = true
		}
	}
	s.readUntil = max(s.readUntil, current.Index())

	remains := func(number uint64) bool { return !s.undone[record.ChangeRef(number)] }
	return s.undone[c.Attribution.UnconfirmedID] || !slices.ContainsFunc(c.Numbers(), remains)
}

// securedDiffs is historySince for the secured view.
func (s *SecuredHistory) securedDiffs(apex record.Name, index uint64) iter.Seq[store.Diff] {
	if _, exists := s.start.FindZone(apex); exists {
		return historySince(s.start, apex, index)
	}

	// Only the journal of all zones has the changes of a deleted one.
	if s.deleted == nil {
		s.deleted = map[record.Name][]store.JournalEntry{}
		for entry := range s.start.Recent("") {
			if _, exists := s.start.FindZone(entry.Zone); !exists {
				s.deleted[entry.Zone.Lower()] = append(s.deleted[entry.Zone.Lower()], entry)
			}
		}
	}

	return func(yield func(store.Diff) bool) {
		for _, entry := range slices.Backward(s.deleted[apex.Lower()]) {
			if d, ok := entry.Diff(); ok && !yield(d) {
				return
			}
		}
	}
}

// laterDiffs returns the diffs of a zone after the secured view. It keeps them, since a short journal
// drops even these.
func (s *SecuredHistory) laterDiffs(current store.Reader, apex record.Name) []store.Diff {
	diffs := s.later[apex.Lower()]
	known := s.start.Index()
	if len(diffs) > 0 {
		known = diffs[len(diffs)-1].Index
	}

	for d := range historySince(current, apex, known+1) {
		if d.Index > known {
			diffs = append(diffs, d)
		}
	}
	s.later[apex.Lower()] = diffs
	return diffs
}

// securedView is a view with a SecuredHistory.
type securedView struct {
	store.Reader
	secured *SecuredHistory
}

func (v securedView) History(apex record.Name) iter.Seq[store.Diff] { return v.historySince(apex, 0) }

func (v securedView) historySince(apex record.Name, index uint64) iter.Seq[store.Diff] {
	return func(yield func(store.Diff) bool) {
		for d := range v.secured.securedDiffs(apex, index) {
			if !yield(d) {
				return
			}
		}
		for _, d := range v.secured.laterDiffs(v.Reader, apex) {
			if !yield(d) {
				return
			}
		}
	}
}

// withoutSecuredHistory returns the view behind a securedView, which may have more methods than a store.Reader.
func withoutSecuredHistory(view store.Reader) store.Reader {
	if v, ok := view.(securedView); ok {
		return v.Reader
	}
	return view
}
