package history

import (
	"iter"
	"maps"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// changedRRsets returns the RRsets in a difference, without those that change with each serial.
func changedRRsets(apex record.Name, d *store.Diff) map[string]record.RRset {
	sets := make(map[string]record.RRset)
	for set := range allRRsets(d) {
		if !set.Owner.Equal(apex) || !ChangesWithSerial(set.Type.String()) || soaChanged(d, set.Type) {
			sets[rrsetKey(set)] = set
		}
	}
	return sets
}

func allRRsets(d *store.Diff) iter.Seq[record.RRset] {
	return func(yield func(record.RRset) bool) {
		for _, sets := range [2][]record.RRset{d.Removed, d.Added} {
			for _, set := range sets {
				if !yield(set) {
					return
				}
			}
		}
	}
}

// soaChanged reports whether more than the serial of the SOA record changed.
func soaChanged(d *store.Diff, t record.Type) bool {
	if t != record.TypeSOA {
		return false
	}
	var before, after record.RRset
	for _, set := range d.Removed {
		if set.Type == t {
			before = set
		}
	}
	for _, set := range d.Added {
		if set.Type == t {
			after = set
		}
	}
	return len(before.Data) != 1 || len(after.Data) != 1 || before.TTL != after.TTL || string(record.WithSerial(before.Data[0], 1)) != string(record.WithSerial(after.Data[0], 1))
}

// lastAuthors returns the attribution of the last change of each RRset of a zone that changed after
// a log entry.
func lastAuthors(view View, apex record.Name, index uint64) map[string]record.Attribution {
	authors := make(map[string]record.Attribution)
	all, ok := recentEntries(view, apex)
	if !ok {
		return authors
	}
	for entry := range all {
		if entry.Index <= index {
			break
		}
		d, _ := entry.Diff()
		for set := range allRRsets(&d) {
			name := rrsetKey(set)
			if _, known := authors[name]; !known {
				authors[name] = entry.Attribution
			}
		}
	}
	return authors
}

// rrsetIndex contains changed RRsets by rrsetKey, and their types by owner.
type rrsetIndex struct {
	sets  map[string]record.RRset
	types map[string][]record.Type
}

func newRRsetIndex(sets map[string]record.RRset) rrsetIndex {
	t := rrsetIndex{sets, make(map[string][]record.Type)}
	for _, name := range slices.Sorted(maps.Keys(sets)) {
		set := sets[name]
		key := string(set.Owner.Key())
		t.types[key] = append(t.types[key], set.Type)
	}
	return t
}

func conflicts(set record.RRset, own, others rrsetIndex) bool {
	if _, changedByOthers := others.sets[rrsetKey(set)]; changedByOthers {
		return true
	}
	key := set.Owner.Key()
	otherTypes := others.types[string(key)]
	return len(otherTypes) > 0 && (slices.Contains(own.types[string(key)], record.TypeCNAME) || slices.Contains(otherTypes, record.TypeCNAME))
}

// withoutGenerated returns a difference without generated records.
func withoutGenerated(generated draft.Generated, apex record.Name, d *store.Diff) *store.Diff {
	if !generated.Signatures {
		return d
	}
	out := *d
	out.Removed = slices.Collect(generated.Without(apex, slices.Values(d.Removed)))
	out.Added = slices.Collect(generated.Without(apex, slices.Values(d.Added)))
	return &out
}
