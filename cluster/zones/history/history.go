// Package history describes the changes of zones: when and by whom they were made, the differences
// between two serials, and the change that restores an earlier serial.
//
// A ChangeEntry is the representation of a change for users and programs. The package finds
// differences through the journal or by comparing retained versions of a zone. Records that the
// cluster generates, such as signatures, are not attributed to users.
//
// The package does not depend on users, interfaces or the way in which changes are made: its
// callers propose the change for a rollback.
package history

import (
	"iter"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// historySince is View.History from the last version before a log index on. It may start earlier.
func historySince(view store.Reader, apex record.Name, index uint64) iter.Seq[store.Diff] {
	switch v := view.(type) {
	case *store.View:
		return v.HistorySince(apex, index, false)
	case securedView:
		return v.historySince(apex, index)
	}
	return view.History(apex)
}

// visibleChange returns a difference as it is shown to users, without signatures and other records
// generated for them.
func visibleChange(view store.Reader, apex record.Name, d *store.Diff, withRecords bool) ChangeEntry {
	if generated := draft.GeneratedIn(view, apex); generated.Signatures {
		out := *d
		out.Removed = slices.Collect(generated.Without(apex, slices.Values(d.Removed)))
		out.Added = slices.Collect(generated.Without(apex, slices.Values(d.Added)))
		d = &out
	}
	return newChangeEntry(apex, d, withRecords)
}

// setAgain marks a change that follows the deletion of its zone. The journal has the same diff for an
// undelete and for a new zone with the same records, but only an undelete removes the retained version.
func (e *ChangeEntry) setAgain(view store.Reader, apex record.Name, again bool) {
	isDeleted := func(zv store.ZoneVersion) bool { return zv.Deleted && zv.Serial == e.From }
	e.Again = again
	e.Recreated = again && slices.ContainsFunc(view.RetainedOf(apex), isDeleted)
}

// PreviewEntries describes the differences of a preview in the same form as AppliedEntries, without
// generated records, which a preview does not contain.
func PreviewEntries(view store.Reader, zones []store.ZoneDiff) []ChangeEntry {
	entries := make([]ChangeEntry, 0, len(zones))
	for i := range zones {
		e := visibleChange(view, zones[i].Zone, &zones[i].Diff, true)
		e.Index = 0 // there is no log entry
		e.Partial = zones[i].Cut
		if !e.Partial {
			e.Warnings, e.Repeated = newWarnings(view, zones[i].Zone, &zones[i].Diff)
		}
		entries = append(entries, e)
	}
	return entries
}

// AppliedEntries returns the effect of a change on each zone, as far as the journals contain it.
func AppliedEntries(view store.Reader, res record.Result) (out []ChangeEntry) {
	for _, z := range res.Zones {
		if d, ok := view.DiffAt(z.Zone, res.Index, z.Serial); ok {
			out = append(out, visibleChange(view, z.Zone, &d, true))
		}
	}
	return out
}

// AppliedAttributeEntries is AppliedEntries for a change that altered only attributes. Its result
// names no zone, so it is identified by its log index and its author. If the log entry has several
// such changes of that author, it returns nothing.
func AppliedAttributeEntries(view store.Reader, index uint64, author string) (out []ChangeEntry) {
	for entry := range view.Recent("") {
		if entry.Index < index {
			break
		}
		if entry.Index > index || !entry.AttributesOnly() || entry.Attribution.Author != record.Author(author) {
			continue
		}
		d, ok := entry.Diff()
		if !ok || (len(out) > 0 && out[0].Change != d.Change) {
			return nil
		}
		out = append(out, visibleChange(view, entry.Zone, &d, true))
	}
	slices.Reverse(out)
	return out
}
