package history

import (
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// After returns the changes after a log index, oldest first, without their records. isComplete
// is false if the journals do not reach back far enough.
func After(view View, index uint64) (list []ChangeEntry, isComplete bool) {
	if index > view.Index() {
		return nil, false
	}
	entries, ok := complete(view).Since(index)
	if !ok {
		return nil, false
	}
	return entriesOf(view, entries), true
}

// Since returns the changes since an earlier view, like After. Below feature level 4, some changes
// are not in the journals; they are found by comparing the views.
func Since(view, before View) (list []ChangeEntry, isComplete bool) {
	entries, ok := complete(view).Since(before.Index())
	if !ok {
		return nil, false
	}
	list = entriesOf(view, entries)
	current, ok := view.(*store.View)
	earlier, hasEarlier := before.(*store.View)
	if !ok || !hasEarlier {
		return list, true
	}
	zones, _ := current.ZonesSince(earlier)
	for _, z := range zones {
		if entry, ok := current.LastDiff(z); !ok || entry.To != z.Serial {
			list = append(list, serialOnlyEntry(view, z))
		}
	}
	return list, true
}

// serialOnlyEntry describes a change that was too large for the journal, so that only the new
// serial is known.
func serialOnlyEntry(view View, z record.Zone) ChangeEntry {
	return ChangeEntry{Zone: z.Apex.String(), Index: view.Index(), Time: time.Now().UTC(), To: z.Serial, Partial: true}
}

func entriesOf(view View, entries []store.JournalEntry) []ChangeEntry {
	list := make([]ChangeEntry, 0, len(entries))
	for _, entry := range entries {
		if d, ok := entry.Diff(); ok {
			e := visibleChange(view, entry.Zone, &d, false)
			e.Again = entry.Again
			list = append(list, e)
		}
	}
	return list
}
