// Package zoneindex keeps the results of a search through all zones current. After the first search, it
// examines only the zones that have changed.
//
// It must not depend on what is searched for, or on when.
package zoneindex

import (
	"bytes"
	"maps"
	"slices"
	"sync"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// maxChanged limits the changed zones that an Index remembers between two searches. Beyond it, the
// next search examines all zones.
const maxChanged = 100_000

// Query describes a search. Only Basis and Examine may differ between the searches of one Index.
type Query[T any] struct {
	// Setting limits the search to the zones that have it, unless AllZones is set.
	Setting  record.ZoneSetting
	AllZones bool

	// Examine returns the result for a zone, or false if it has none. The result may depend only on the
	// settings and the serial of that zone, and on whatever Basis identifies.
	Examine func(zone record.Zone) (result T, ok bool)
	// Basis makes the search examine all zones if it differs from that of the previous search.
	Basis string
}

// Index contains the results of a Query. The zero value is empty. It is safe for concurrent use.
//
// It keeps the last view that it has seen in memory. So call Follow regularly, unless searches are frequent.
type Index[T any] struct {
	mu      sync.Mutex
	watcher store.ZoneWatcher
	basis   string
	results map[record.Name]T    // by apex in lower case; nil if the next search examines all zones
	changed map[record.Name]bool // since the last search
	sorted  []T                  // the values of results
}

// Follow notes the zones that have changed, and releases the previous view. It does not wait for a
// running search.
func (idx *Index[T]) Follow(view *store.View) {
	if !idx.mu.TryLock() {
		return
	}
	defer idx.mu.Unlock()

	if idx.results != nil {
		idx.noteChanges(view)
	}
}

func (idx *Index[T]) noteChanges(view *store.View) {
	isKnown := idx.watcher.Changed(view, func(apex record.Name) {
		if len(idx.changed) <= maxChanged {
			idx.changed[apex] = true
		}
	})
	if !isKnown || len(idx.changed) > maxChanged {
		idx.forget()
	}
}

func (idx *Index[T]) forget() {
	idx.watcher = store.ZoneWatcher{Serials: true}
	idx.results = nil
	idx.changed = nil
	idx.sorted = nil
}

// Search returns the results for a view, in the canonical order of their zones. The caller must not
// modify them.
func (idx *Index[T]) Search(view *store.View, q Query[T]) []T {
	idx.mu.Lock()
	defer idx.mu.Unlock()

	if idx.results != nil {
		idx.noteChanges(view)
	}
	if idx.results == nil || idx.basis != q.Basis {
		idx.examineAll(view, q)
		return idx.sorted
	}

	needsSorting := false
	for apex := range idx.changed {
		_, hadResult := idx.results[apex]
		delete(idx.results, apex)

		zone, exists := view.FindZone(apex)
		isSearched := exists && (q.AllZones || view.ZoneSetting(apex, q.Setting) != nil)
		hasResult := isSearched && idx.examine(zone, q)
		needsSorting = needsSorting || hadResult || hasResult
	}
	if len(idx.changed) > 0 {
		idx.changed = map[record.Name]bool{} // clear would keep the size of the largest change
	}

	if needsSorting {
		idx.sortResults()
	}
	return idx.sorted
}

func (idx *Index[T]) examineAll(view *store.View, q Query[T]) {
	idx.forget()
	idx.watcher.Changed(view, nil) // the first call reports no zones
	idx.basis = q.Basis
	idx.results = map[record.Name]T{}
	idx.changed = map[record.Name]bool{}

	if q.AllZones {
		for zone := range view.Zones() {
			idx.examine(zone, q)
		}
	} else {
		for zone := range view.ZoneSettings(q.Setting) {
			idx.examine(zone, q)
		}
	}
	idx.sortResults()
}

// examine stores the result for a zone, and reports whether it has one.
func (idx *Index[T]) examine(zone record.Zone, q Query[T]) bool {
	result, ok := q.Examine(zone)
	if ok {
		idx.results[zone.Apex.Lower()] = result
	}
	return ok
}

// sortResults replaces sorted, which earlier callers may still read.
func (idx *Index[T]) sortResults() {
	var first, second [record.MaxKey]byte
	canonical := func(a, b record.Name) int { return bytes.Compare(a.AppendKey(first[:0]), b.AppendKey(second[:0])) }

	idx.sorted = make([]T, 0, len(idx.results))
	for _, apex := range slices.SortedFunc(maps.Keys(idx.results), canonical) {
		idx.sorted = append(idx.sorted, idx.results[apex])
	}
}
