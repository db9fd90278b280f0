package history

import (
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// maxCheckedRRsets is the maximum number of RRsets of a zone that a preview checks before and after
// the change. This takes 20 ms.
const maxCheckedRRsets = 10_000

// newWarnings returns the warnings of `eider zone check` that a difference would add, and those
// of them whose cause is also a finding of the change. It skips larger zones.
func newWarnings(view View, apex record.Name, d *store.Diff) (warnings, repeated []string) {
	z, ok := view.ZoneOf(apex)
	if !ok || !z.Apex.Equal(apex) || d.Start || d.Deleted {
		return nil, nil
	}
	type rrsetID struct {
		owner record.Name
		t     record.Type
	}
	idOf := func(set *record.RRset) rrsetID { return rrsetID{set.Owner.Lower(), set.Type} }
	sets := map[rrsetID]record.RRset{}
	order := []rrsetID{}
	for set := range draft.GeneratedIn(view, z.Apex).Without(z.Apex, view.RRsets(z.ID, "")) {
		if len(order) == maxCheckedRRsets {
			return nil, nil
		}
		sets[idOf(&set)], order = set, append(order, idOf(&set))
	}
	content := func(sets map[rrsetID]record.RRset) iter.Seq[record.RRset] {
		return func(yield func(record.RRset) bool) {
			for _, p := range order {
				if set := sets[p]; len(set.Data) > 0 && !yield(set) {
					return
				}
			}
		}
	}
	before := zonefile.CheckContent(z.Apex, content(sets))
	next := maps.Clone(sets)
	for _, removed := range d.Removed {
		set := next[idOf(&removed)]
		set.Data = slices.DeleteFunc(slices.Clone(set.Data), func(data []byte) bool {
			return slices.ContainsFunc(removed.Data, func(removedData []byte) bool {
				return record.EqualRData(set.Type, data, removedData)
			})
		})
		next[idOf(&removed)] = set
	}
	for _, added := range d.Added {
		set, exists := next[idOf(&added)]
		if !exists {
			order = append(order, idOf(&added))
		}
		added.Data = append(slices.Clone(set.Data), added.Data...)
		next[idOf(&added)] = added
	}
	for _, f := range zonefile.ContentFindings(z.Apex, content(next)) {
		if !slices.Contains(before, f.What) && !slices.Contains(warnings, f.What) {
			warnings = append(warnings, f.What)
		}
		if f.IsInZoneShow {
			repeated = append(repeated, f.What)
		}
	}
	if more := len(warnings) - maxWarnings; more > 0 {
		return append(warnings[:maxWarnings], fmt.Sprintf("and %d more warnings", more)), repeated
	}
	return warnings, repeated
}

// maxWarnings is the maximum number of warnings per zone in a preview.
const maxWarnings = 20
