package history

import (
	"fmt"
	"iter"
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
func newWarnings(view store.Reader, apex record.Name, d *store.Diff) (warnings, repeated []string) {
	if d.Start || d.Deleted {
		return nil, nil
	}
	z, ok := view.ZoneOf(apex)
	if !ok || !z.Apex.Equal(apex) {
		return nil, nil
	}

	content := zoneContent{sets: map[nameAndType]record.RRset{}}
	for set := range draft.GeneratedIn(view, z.Apex).Without(z.Apex, view.RRsets(z.ID, "")) {
		if len(content.order) == maxCheckedRRsets {
			return nil, nil
		}
		content.sets[nameAndTypeOf(&set)] = set
		content.order = append(content.order, nameAndTypeOf(&set))
	}

	isKnown := map[string]bool{}
	for _, f := range zonefile.ContentFindings(z.Apex, content.all()) {
		isKnown[f.What] = true
	}

	content.apply(d)
	for _, f := range zonefile.ContentFindings(z.Apex, content.all()) {
		if !isKnown[f.What] {
			isKnown[f.What] = true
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

// zoneContent is a copy of the RRsets of a zone, to which a diff can be applied.
type zoneContent struct {
	sets  map[nameAndType]record.RRset
	order []nameAndType
}

// nameAndType identifies an RRset of a zoneContent.
type nameAndType struct {
	name record.Name // in lower case
	t    record.Type
}

func nameAndTypeOf(set *record.RRset) nameAndType { return nameAndType{set.Name.Lower(), set.Type} }

// all iterates over the RRsets that have records.
func (c *zoneContent) all() iter.Seq[record.RRset] {
	return func(yield func(record.RRset) bool) {
		for _, id := range c.order {
			if set := c.sets[id]; len(set.Data) > 0 && !yield(set) {
				return
			}
		}
	}
}

// apply removes and adds the records of a diff.
func (c *zoneContent) apply(d *store.Diff) {
	for _, removed := range d.Removed {
		id := nameAndTypeOf(&removed)
		set := c.sets[id]
		isRemoved := func(data []byte) bool {
			return slices.ContainsFunc(removed.Data, func(other []byte) bool { return record.EqualRData(set.Type, data, other) })
		}
		set.Data = slices.DeleteFunc(slices.Clone(set.Data), isRemoved)
		c.sets[id] = set
	}

	for _, added := range d.Added {
		id := nameAndTypeOf(&added)
		set, exists := c.sets[id]
		if !exists {
			c.order = append(c.order, id)
		}
		added.Data = append(slices.Clone(set.Data), added.Data...)
		c.sets[id] = added
	}
}
