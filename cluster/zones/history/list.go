package history

import (
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// This file turns the journals of the store into ChangeEntry values, one for each change and zone:
//
//	List           newest first   the changes that match a Filter
//	OfZone         newest first   the changes of one zone, with their records
//	After, Since   oldest first   what has happened since a log index or an earlier view
//
// List and OfZone also tell whether a change was undone. Going back in time, they meet an undo before
// the change that it has reversed, and remember it in an undoStatus.

// Filter selects changes. Empty fields match all changes.
type Filter struct {
	Since time.Time   // proposed at this time or later
	Until time.Time   // proposed before this time
	Zone  record.Name // changes of this zone
	Name  record.Name // changes of records with this name, including loading and deleting its zone
	Type  record.Type // changes of records with this type
	By    string      // author, reason or owner contains this text, ignoring case
	Limit uint32      // maximum number of changes
	Diff  bool        // include all records

	Before uint64 // changes of log entries before this index; 0: all
	All    bool   // include events (Timeline)

	NoRoutine bool // omit the changes of authors that record.IsRoutineAuthor accepts
}

// inZone reports whether a zone is f.Zone, and its changes may affect f.Name.
func (f *Filter) inZone(apex record.Name) bool {
	if f.Zone != "" && !apex.Equal(f.Zone) {
		return false
	}
	return f.Name == "" || f.Name.In(apex)
}

// isTooLate reports whether f.Before or f.Until excludes a change.
func (f *Filter) isTooLate(index uint64, at int64) bool {
	if f.Before > 0 && index >= f.Before {
		return true
	}
	return !f.Until.IsZero() && !time.Unix(0, at).Before(f.Until)
}

// matchesAuthor reports whether the attribution of a change contains f.By, and f.NoRoutine allows it.
func (f *Filter) matchesAuthor(a *record.Attribution) bool {
	if f.NoRoutine && record.IsRoutineAuthor(a.Author) {
		return false
	}
	if f.By == "" {
		return true
	}

	contains := func(text string) bool { return strings.Contains(strings.ToLower(text), strings.ToLower(f.By)) }
	if contains(withDetails(*a).String()) || contains(string(a.Owner)) || contains(a.UnconfirmedID) {
		return true
	}

	// Authors are stored as escaped ASCII. An owner ID encodes a principal differently, so a filter for
	// that owner is compared with the author.
	escaped := record.EscapeAuthor(strings.Replace(f.By, record.OwnerPrincipal, "principal ", 1))
	return strings.Contains(strings.ToLower(a.Author), strings.ToLower(escaped))
}

// matches reports whether a change affected records with f.Name and f.Type.
func (f *Filter) matches(d *store.Diff) bool {
	if f.Name == "" && f.Type == 0 {
		return true
	}

	affectsAllNames := d.Deleted || (d.Start && d.Like == 0)
	if f.Name != "" && affectsAllNames {
		return true
	}

	isMatch := func(set record.RRset) bool {
		hasName := f.Name == "" || set.Name.Equal(f.Name)
		hasType := f.Type == 0 || set.Type == f.Type || hasTypeInView(&set, f.Type)
		return hasName && hasType
	}
	return slices.ContainsFunc(d.Removed, isMatch) || slices.ContainsFunc(d.Added, isMatch) ||
		slices.ContainsFunc(d.Attributes, func(a store.AttributeDiff) bool { return isMatch(record.RRset{Name: a.Name, Type: a.Type}) })
}

// hasTypeInView reports whether an RRset contains records of a type for the clients of a view.
func hasTypeInView(set *record.RRset, t record.Type) bool {
	return set.Type == record.TypeView && slices.ContainsFunc(set.Data, func(data []byte) bool {
		v, ok := record.SplitInView(data)
		return ok && v.Type == t
	})
}

// maxClockSkew is the maximum time by which a change may appear to be older than the previous one,
// after a node with a different clock became the leader.
const maxClockSkew = time.Hour

// List returns the latest changes of zones, newest first, including the archived ones. It returns an
// error if the zone is unknown.
func List(view store.Reader, f Filter) (iter.Seq[ChangeEntry], error) {
	journalZone := f.Zone
	if f.Zone != "" {
		if _, ok := record.ZoneAt(view, f.Zone); !ok {
			if _, ok := LastDeleted(view, f.Zone); !ok {
				return nil, ZoneNotFoundError(view, f.Zone)
			}
			journalZone = "" // changes of deleted zones are only in the journal of all zones
		}
	}

	// Views that access rules restrict get no archived changes: they need the journal to hide those of a
	// former zone of the same name.
	entries := view.Recent(journalZone)
	if stored, ok := view.(*store.View); ok {
		entries = stored.RecentAndArchived(journalZone)
	}

	return func(yield func(ChangeEntry) bool) {
		count := uint32(0)
		status := newUndoStatus(view)
		for entry := range entries {
			// An undo that the filter excludes still determines the status of an earlier change.
			status.addLater(entry.Zone, entry.Change(), &entry.Attribution)

			if at := time.Unix(0, entry.Time); at.Before(f.Since) {
				if at.Add(maxClockSkew).Before(f.Since) {
					return
				}
				continue
			}
			if f.isTooLate(entry.Index, entry.Time) || !f.inZone(entry.Zone) || !f.matchesAuthor(&entry.Attribution) {
				continue
			}
			d, ok := entry.Diff()
			if !ok || !f.matches(&d) {
				continue
			}

			d.Attribution = entry.Attribution // the view may have filtered it
			e := visibleChange(view, entry.Zone, &d, f.Diff)
			e.setAgain(view, entry.Zone, entry.Again)
			status.setStatus(&e, &entry.Attribution)
			if entry.Archived {
				e.Archived = true
				e.Change = 0
			}
			if !yield(e) {
				return
			}

			count++
			if count == f.Limit {
				return
			}
		}
	}, nil
}

// maxSearchedChanges is the number of changes of a zone that are searched for the last one of an
// RRset.
const maxSearchedChanges = 200

// LastChange returns the author and time of the last change of an RRset. They are zero if the
// latest changes of the zone did not affect it.
func LastChange(view store.Reader, owner record.Name, t record.Type) (by string, at time.Time) {
	z, ok := record.ZoneFor(view, owner, t)
	if !ok {
		return "", at
	}
	return LastChangeIn(view, z.Apex, owner, t)
}

// LastChangeIn is LastChange for an RRset of the given zone.
func LastChangeIn(view store.Reader, apex, owner record.Name, t record.Type) (by string, at time.Time) {
	if apex == "" {
		return "", at
	}
	n := 0
	for entry := range view.Recent(apex) {
		d, _ := entry.Diff()
		for _, sets := range [2][]record.RRset{d.Removed, d.Added} {
			for i := range sets {
				if sets[i].Type == t && sets[i].Name.Equal(owner) {
					return entry.Attribution.String(), time.Unix(0, entry.Time).UTC()
				}
			}
		}
		for i := range d.Attributes {
			if a := &d.Attributes[i]; a.Type == t && a.Name.Equal(owner) {
				return entry.Attribution.String(), time.Unix(0, entry.Time).UTC()
			}
		}
		n++
		if n == maxSearchedChanges {
			break
		}
	}
	return "", at
}

// After returns the changes after a log index, oldest first, without their records. isComplete
// is false if the journals do not reach back far enough.
func After(view store.Reader, index uint64) (list []ChangeEntry, isComplete bool) {
	if index > view.Index() {
		return nil, false
	}
	entries, ok := view.Since(index)
	if !ok {
		return nil, false
	}
	return entriesOf(view, entries), true
}

// Since returns the changes since an earlier view, like After. Below feature level 4, some changes
// are not in the journals; they are found by comparing the views.
func Since(view, before store.Reader) (list []ChangeEntry, isComplete bool) {
	entries, ok := view.Since(before.Index())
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
func serialOnlyEntry(view store.Reader, z record.Zone) ChangeEntry {
	return ChangeEntry{Zone: z.Apex.String(), Index: view.Index(), Time: time.Now().UTC(), To: z.Serial, Partial: true}
}

func entriesOf(view store.Reader, entries []store.JournalEntry) []ChangeEntry {
	list := make([]ChangeEntry, 0, len(entries))
	for _, entry := range entries {
		if d, ok := entry.Diff(); ok {
			e := visibleChange(view, entry.Zone, &d, false)
			e.setAgain(view, entry.Zone, entry.Again)
			list = append(list, e)
		}
	}
	return list
}

// OfZone returns the latest changes of a zone with all records, newest first. limit 0 returns all
// changes in the journal. signed includes the changes of the cluster's signer.
func OfZone(view store.Reader, apex record.Name, limit int, signed bool) iter.Seq[ChangeEntry] {
	diffs := view.History(apex)
	if stored, ok := view.(*store.View); ok {
		diffs = stored.HistorySince(apex, indexOfLatest(stored, apex, limit), signed)
	} else if signed {
		diffs = view.SignedHistory(apex)
	}

	// The journal comes oldest first. Keep its last limit diffs, and trim only at twice that number, so
	// that the list is not moved for each diff.
	var latest []store.Diff              // at most the journal of one zone
	followsDeletion := map[uint64]bool{} // by log index
	isDeleted := false
	for d := range diffs {
		if isDeleted {
			followsDeletion[d.Index] = true
		}
		isDeleted = d.Deleted

		latest = append(latest, d)
		if limit > 0 && len(latest) >= 2*limit {
			latest = append(latest[:0], latest[len(latest)-limit:]...)
		}
	}
	if limit > 0 && len(latest) > limit {
		latest = latest[len(latest)-limit:]
	}

	return func(yield func(ChangeEntry) bool) {
		status := newUndoStatus(view)
		for i := len(latest) - 1; i >= 0; i-- {
			d := &latest[i]
			e := visibleChange(view, apex, d, true)
			e.setAgain(view, apex, !d.Deleted && followsDeletion[d.Index])
			status.setStatus(&e, &d.Attribution)
			status.addLater(apex, d.Change, &d.Attribution)
			if !yield(e) {
				return
			}
		}
	}
}

// indexOfLatest returns the log index of the oldest of the last count changes of a zone. It returns 0 if
// count is 0, or if the journal has fewer.
func indexOfLatest(view *store.View, apex record.Name, count int) uint64 {
	for entry := range view.Recent(apex) {
		count--
		if count == 0 {
			return entry.Index
		}
	}
	return 0
}
