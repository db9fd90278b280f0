package history

import (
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

// markCanceled sets the flags of the entries of the journal, which must be linked.
func (out *Selected) markCanceled(view View, s *Selection) {
	created := map[record.Name][]*scannedEntry{} // by zone: its entries since a requested creation

	for i := range slices.Backward(out.journal) {
		entry := &out.journal[i]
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
		case s.isRestoredWithoutEntry(view, entry):
		default:
			for _, e := range created[zone] {
				e.isCanceled = true
			}
			delete(created, zone)
		}
	}
}

// isRetained reports whether the cluster still has the version of a zone that an entry has deleted. A
// zone that follows a lost version counts as undeleted, since no undo could replace it.
func isRetained(view View, deletion *scannedEntry) bool {
	return slices.ContainsFunc(view.KeptOf(deletion.Zone), func(version store.ZoneVersion) bool {
		return version.Deleted && version.Index == deletion.Index
	})
}

// startsZone reports whether a zone did not exist before an entry.
func startsZone(view View, entry *store.JournalEntry, d *store.Diff) bool {
	isReplaced := func(k store.ZoneVersion) bool { return !k.Deleted && k.Serial == 0 && k.Index == entry.Index }
	isFirst := d.Start && d.From == 0 && !slices.ContainsFunc(view.KeptOf(entry.Zone), isReplaced) // 0 is also a serial
	return entry.Again || isFirst
}
