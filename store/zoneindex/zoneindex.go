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
func (x *Index[T]) Follow(view *store.View) {
	if !x.mu.TryLock() {
		return
	}
	defer x.mu.Unlock()

	if x.results != nil {
		x.noteChanges(view)
	}
}

func (x *Index[T]) noteChanges(view *store.View) {
	isKnown := x.watcher.Changed(view, func(apex record.Name) {
		if len(x.changed) <= maxChanged {
			x.changed[apex] = true
		}
	})
	if !isKnown || len(x.changed) > maxChanged {
		x.forget()
	}
}

func (x *Index[T]) forget() {
	x.watcher = store.ZoneWatcher{Serials: true}
	x.results = nil
	x.changed = nil
	x.sorted = nil
}

// Search returns the results for a view, in the canonical order of their zones. The caller must not
// modify them.
func (x *Index[T]) Search(view *store.View, q Query[T]) []T {
	x.mu.Lock()
	defer x.mu.Unlock()

	if x.results != nil {
		x.noteChanges(view)
	}
	if x.results == nil || x.basis != q.Basis {
		x.examineAll(view, q)
		return x.sorted
	}

	needsSorting := false
	for apex := range x.changed {
		_, hadResult := x.results[apex]
		delete(x.results, apex)

		zone, exists := view.FindZone(apex)
		isSearched := exists && (q.AllZones || view.ZoneSetting(apex, q.Setting) != nil)
		hasResult := isSearched && x.examine(zone, q)
		needsSorting = needsSorting || hadResult || hasResult
	}
	if len(x.changed) > 0 {
		x.changed = map[record.Name]bool{} // clear would keep the size of the largest change
	}

	if needsSorting {
		x.sortResults()
	}
	return x.sorted
}

func (x *Index[T]) examineAll(view *store.View, q Query[T]) {
	x.forget()
	x.watcher.Changed(view, nil) // the first call reports no zones
	x.basis = q.Basis
	x.results = map[record.Name]T{}
	x.changed = map[record.Name]bool{}

	if q.AllZones {
		for zone := range view.Zones() {
			x.examine(zone, q)
		}
	} else {
		for zone := range view.ZoneSettings(q.Setting) {
			x.examine(zone, q)
		}
	}
	x.sortResults()
}

// examine stores the result for a zone, and reports whether it has one.
func (x *Index[T]) examine(zone record.Zone, q Query[T]) bool {
	result, ok := q.Examine(zone)
	if ok {
		x.results[zone.Apex.Lower()] = result
	}
	return ok
}

// sortResults replaces sorted, which earlier callers may still read.
func (x *Index[T]) sortResults() {
	var first, second [record.MaxKey]byte
	canonical := func(a, b record.Name) int { return bytes.Compare(a.AppendKey(first[:0]), b.AppendKey(second[:0])) }

	x.sorted = make([]T, 0, len(x.results))
	for _, apex := range slices.SortedFunc(maps.Keys(x.results), canonical) {
		x.sorted = append(x.sorted, x.results[apex])
	}
}
