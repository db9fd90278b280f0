package history

import (
	"maps"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Some changes of a period cancel each other, and undoing them one by one would do harm:
//
//   - A zone was deleted and undeleted. The undo of the return would delete the live zone, and that of
//     the deletion would fail, since the version that it has retained is gone.
//   - A zone was created and deleted. The undos would serve it again for a moment.
//
// Both are recognized from the order of the entries, so they need no mark in the history.
//
// Undos can cancel a change, too. Say that change 1 adds a record, change 2 removes it, and the undo of an
// older change brings it back. The undo of the period finds nothing to do for 2, so that 2 gets no mark, and
// removes the record for 1. A repetition must not add it again for 2.

// markCanceled sets the flags of the entries of the journal, which must be linked.
func (sel *Selected) markCanceled(view store.Reader, s *Selection) {
	created := map[record.Name][]*scannedEntry{} // by zone: its entries since a requested creation
	canceledBy := map[string]*scannedEntry{}     // deletions, by the record.ChangeRef of the return

	for i := range slices.Backward(sel.journal) {
		entry := &sel.journal[i]
		d, ok := entry.Diff()
		entry.startsZone = ok && startsZone(view, &entry.JournalEntry, &d)
		if !ok || entry.isCanceled {
			continue
		}

		zone := entry.Zone.Lower()
		if created[zone] != nil || (entry.startsZone && s.isRequested(&entry.JournalEntry)) {
			created[zone] = append(created[zone], entry)
		}

		switch {
		case !d.Deleted:
		case !isRetained(view, entry) && entry.next != nil && entry.next.Again:
			entry.isUndeleted = true

			// If only the return is in the period, the zone did not exist at its start.
			entry.isCanceled = s.covers(&entry.JournalEntry)
			entry.next.isCanceled = entry.isCanceled
			canceledBy[record.ChangeRef(entry.next.Change())] = entry
		case s.isRestoredWithoutEntry(view, entry):
		default:
			// The undo of a return puts the earlier deletion into effect again.
			if earlier := canceledBy[entry.Attribution.Undoes]; earlier != nil && earlier.Zone.Equal(zone) {
				earlier.isCanceled = false
				earlier.repetition = &entry.JournalEntry
			}

			for _, e := range created[zone] {
				e.isCanceled = true
			}
			delete(created, zone)
		}
	}
}

// omitRestored leaves out the selected changes whose names undos have already returned to their state
// at the start of the period.
func (sel *Selected) omitRestored(view store.Reader, s *Selection) {
	byZone := map[record.Name][]*scannedEntry{}
	for i := range slices.Backward(sel.journal) {
		if entry := &sel.journal[i]; s.covers(&entry.JournalEntry) {
			byZone[entry.Zone.Lower()] = append(byZone[entry.Zone.Lower()], entry)
		}
	}

	isRestored := map[*Change]bool{}
	for _, entries := range byZone {
		for entry := range restoredEntries(view, entries) {
			isRestored[entry.selected] = true
			sel.Canceled = append(sel.Canceled, entry.selected.Number)
			entry.selected = nil
		}
	}

	sel.LeftOut.Canceled += len(isRestored)
	sel.Changes = slices.DeleteFunc(sel.Changes, func(c *Change) bool { return isRestored[c] })
}

// restoredEntries takes the entries of one zone in the period, oldest first. It returns the selected ones
// that need no undo, with their names.
func restoredEntries(view store.Reader, entries []*scannedEntry) map[*scannedEntry]nameSet {
	zone, exists := record.ZoneAt(view, entries[0].Zone)
	hasUndo := slices.ContainsFunc(entries, func(e *scannedEntry) bool { return e.Attribution.Undoes != "" })
	if !exists || !hasUndo {
		return nil
	}
	comparison, ok := compareWithStateBefore(view, zone, entries[0])
	if !ok {
		return nil
	}

	open := slices.DeleteFunc(slices.Collect(maps.Keys(comparison.names)), comparison.isSame) // names that need undos
	restored := map[*scannedEntry]nameSet{}
	byName := map[record.Name][]*scannedEntry{}
	for _, entry := range entries {
		if entry.selected == nil {
			continue
		}
		changed, isSimple := footprintOf(&entry.JournalEntry)
		if !isSimple || len(changed.cuts) > 0 {
			return nil
		}

		names := changed.names
		if _, isPending := entry.selected.Unconfirmed(view); isPending || len(entry.selected.Parts) > 1 {
			open = slices.AppendSeq(open, maps.Keys(names))
			continue
		}

		restored[entry] = names
		for name := range names {
			byName[name] = append(byName[name], entry)
		}
	}

	// The undo of a change alters all of its names, which then need the undos of their other changes.
	for ; len(open) > 0; open = open[1:] {
		for _, entry := range byName[open[0]] {
			open = slices.AppendSeq(open, maps.Keys(restored[entry]))
			delete(restored, entry)
		}
		delete(byName, open[0])
	}
	return restored
}

// isRetained reports whether the cluster still has the version of a zone that an entry has deleted. A
// zone that follows a lost version counts as undeleted, since no undo could replace it.
func isRetained(view store.Reader, deletion *scannedEntry) bool {
	return slices.ContainsFunc(view.RetainedOf(deletion.Zone), func(version store.ZoneVersion) bool {
		return version.Deleted && version.Index == deletion.Index
	})
}

// startsZone reports whether a zone did not exist before an entry.
func startsZone(view store.Reader, entry *store.JournalEntry, d *store.Diff) bool {
	isReplaced := func(zv store.ZoneVersion) bool { return !zv.Deleted && zv.Serial == 0 && zv.Index == entry.Index }
	isFirst := d.Start && d.From == 0 && !slices.ContainsFunc(view.RetainedOf(entry.Zone), isReplaced) // 0 is also a serial
	return entry.Again || isFirst
}
