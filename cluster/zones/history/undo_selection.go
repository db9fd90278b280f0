package history

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// This file finds the changes for the undo of a period, an author or a list of numbers. A change has
// a "part", an entry in the journal, for each zone that it affected. Parts are selected separately, so
// a change can be undone in some of its zones.
//
// Select reads the journals from the newest entry back. It thus meets an undo before the change that
// was undone, and knows at each change whether that is still in effect.
//
// Journals drop old entries. ZonesWithShortHistory (short_history.go) and ZonesWithDroppedParts name the
// zones in which the selection may be incomplete for that reason.

// Selection describes changes that are undone together. Empty fields match all changes.
type Selection struct {
	Since, Until time.Time
	Zone         record.Name // of a change with several zones, only this part is selected
	Author       string      // the whole author, without the reason
	Numbers      []uint64    // sorted
	// FromChange is Selected.FromChange of the selection that has found the Numbers, or 0.
	FromChange uint64

	// MayUndo reports whether the caller may see and undo a part of a change.
	MayUndo func(*store.JournalEntry) bool
	// IsAutomatic reports whether an author is the cluster itself.
	IsAutomatic func(author string) bool
}

// Selected is the result of Select. It shares memory with the view.
type Selected struct {
	Changes  []*Change // newest first
	LeftOut  LeftOut
	Canceled []uint64 // the numbers of the changes that LeftOut.Canceled counts
	Authors  []string // of the changes that only Selection.Author has excluded

	// FromChange is the number of the first change of the period, if the selection has all authors and no
	// end. Its undo then returns to the state before that change. Otherwise it is 0.
	FromChange uint64

	journal   []scannedEntry      // newest first
	status    undoStatus          // from all of these entries
	omissions map[string][]string // by Attribution.Undoes: the zones in which an undo had to leave records alone
}

// unknownZone stands for the zone of an omission that an undo does not list.
const unknownZone = ""

// LeftOut counts the changes that match a Selection, but are not undone.
type LeftOut struct {
	Automatic    int `json:"automatic"` // made by the cluster, or only of records that it generates
	Undos        int `json:"undos"`
	Undone       int `json:"undone"`
	Canceled     int `json:"canceled,omitempty"` // by each other, such as the deletion of a zone and its return
	PartlyUndone int `json:"partly_undone"`      // their undos had to leave records alone
}

// scannedEntry is an entry of the journals, with its change if that is selected.
type scannedEntry struct {
	store.JournalEntry
	next     *scannedEntry // the following entry of the same zone, or nil
	selected *Change

	startsZone  bool // the zone did not exist before
	isUndeleted bool // the entry has deleted the zone, and the next one has restored it
	isCanceled  bool // see undo_canceled.go

	repetition *store.JournalEntry // of a deletion: the undo of the return, which has retained the zone in its place
}

// Select returns the changes of users that match a selection and are still in effect. It omits undos,
// so that a repetition does not reverse the first run.
func Select(view store.Reader, s *Selection) *Selected {
	out := &Selected{status: newUndoStatus(view), omissions: map[string][]string{}}
	numbers := map[uint64]bool{}
	oldest := uint64(0)
	if len(s.Numbers) > 0 {
		oldest = cmp.Or(s.FromChange, slices.Min(s.Numbers))
	}
	for _, number := range s.Numbers {
		numbers[number] = true
	}

	// Collect the entries that may matter. Those after s.Until are included, since they may be undos.
	for entry := range view.Recent("") {
		if entry.Change() < oldest || time.Unix(0, entry.Time).Add(maxClockSkew).Before(s.Since) {
			break
		}
		out.journal = append(out.journal, scannedEntry{JournalEntry: entry})
		if s.Author == "" && s.Until.IsZero() && s.covers(&entry) {
			out.FromChange = entry.Change()
		}
	}

	// Earlier entries were only read in case of a clock skew, and decoding them would take long in a busy zone.
	for len(out.journal) > 0 && time.Unix(0, out.journal[len(out.journal)-1].Time).Before(s.Since) {
		out.journal = out.journal[:len(out.journal)-1]
	}

	// Link each entry to the next newer one of its zone.
	following := map[record.Name]*scannedEntry{}
	for i := range out.journal {
		entry := &out.journal[i]
		zone := entry.Zone.Lower()
		entry.next = following[zone]
		following[zone] = entry
	}
	out.markCanceled(view, s)

	// Go through the changes. The parts of one change are adjacent.
	authors := map[string]bool{}
	for rest := out.journal; len(rest) > 0; {
		number := rest[0].Change()
		count := 1
		for count < len(rest) && rest[count].Change() == number {
			count++
		}
		parts := rest[:count]
		rest = rest[count:]

		out.addUndos(parts)
		if len(numbers) == 0 || numbers[number] {
			out.consider(view, s, parts, authors)
		}
	}

	if out.FromChange != 0 && len(s.Numbers) == 0 {
		out.omitRestored(view, s)
	}

	out.Authors = slices.Sorted(maps.Keys(authors))
	return out
}

// addUndos remembers what the parts of a change have undone.
func (sel *Selected) addUndos(parts []scannedEntry) {
	// An undo that has deleted a zone is no longer in effect after the return of the zone.
	if slices.ContainsFunc(parts, func(part scannedEntry) bool { return part.isUndeleted }) {
		return
	}

	for i := range parts {
		sel.status.addLater(parts[i].Zone, parts[i].Change(), &parts[i].Attribution)
	}

	a := &parts[0].Attribution
	if !a.Partly || sel.status.undone(parts[0].Change(), a) == statusUndone {
		return
	}

	// Partly is also set if the undo only covered some zones of its change.
	details := decodeDetails(a.Details)
	for _, left := range details.Left {
		sel.omissions[a.Undoes] = append(sel.omissions[a.Undoes], left.Zone)
	}
	if a.Details == "" || details.More > 0 {
		sel.omissions[a.Undoes] = append(sel.omissions[a.Undoes], unknownZone)
	}
}

// hasOmissionsIn reports whether the undo of a part of a change had to leave records of its zone alone.
func (sel *Selected) hasOmissionsIn(part *store.JournalEntry) bool {
	zones := slices.Concat(sel.omissions[record.ChangeRef(part.Change())], sel.omissions[part.Attribution.UnconfirmedID])
	return slices.Contains(zones, part.Zone.String()) || slices.Contains(zones, unknownZone)
}

// consider selects the change with these parts, or counts why it is left out. It adds the author to
// others if only that does not match.
func (sel *Selected) consider(view store.Reader, s *Selection, parts []scannedEntry, others map[string]bool) {
	number := parts[0].Change()
	a := &parts[0].Attribution
	isMatch := func(part scannedEntry) bool { return s.covers(&part.JournalEntry) }
	if !slices.ContainsFunc(parts, isMatch) {
		return
	}

	isAutomatic := s.IsAutomatic(a.Author)
	switch {
	case !s.hasAuthor(a.Author):
		if !isAutomatic {
			others[a.Author] = true
		}
		return
	case a.Undoes != "":
		sel.LeftOut.Undos++
		return
	case isAutomatic:
		sel.LeftOut.Automatic++
		return
	}

	_, isComplete := view.ChangeParts(number)
	change := &Change{Number: number, Attribution: *a, isPartial: !isComplete, hasDroppedParts: !isComplete}
	wasUndone := false
	hasOmissions := false
	isCanceled := false
	for i := range slices.Backward(parts) {
		part := &parts[i]
		switch {
		case isOnlyGenerated(view, &part.JournalEntry): // nothing to undo; the change does not become partial
		case !isMatch(*part):
			change.isPartial = true
		case sel.status.isUndoneIn(part.Zone, number, a) || s.isRestoredWithoutEntry(view, part):
			change.isPartial = true
			wasUndone = true
			hasOmissions = hasOmissions || sel.hasOmissionsIn(&part.JournalEntry)
		case part.isCanceled:
			change.isPartial = true
			isCanceled = true
		default:
			change.Parts = append(change.Parts, part.JournalEntry)
			part.selected = change
			if part.repetition != nil {
				change.repetitions = append(change.repetitions, *part.repetition)
			}
		}
	}

	switch {
	case len(change.Parts) > 0:
		sel.Changes = append(sel.Changes, change)
	case hasOmissions:
		sel.LeftOut.PartlyUndone++
	case wasUndone:
		sel.LeftOut.Undone++
	case isCanceled:
		sel.LeftOut.Canceled++
		sel.Canceled = append(sel.Canceled, number)
	default:
		sel.LeftOut.Automatic++
	}
}

func (s *Selection) hasAuthor(author string) bool {
	return s.Author == "" || author == s.Author || author == record.EscapeAuthor(s.Author)
}

// isRequested reports whether the caller wants a part of a change to have no effect.
func (s *Selection) isRequested(part *store.JournalEntry) bool {
	_, isListed := slices.BinarySearch(s.Numbers, part.Change())
	if len(s.Numbers) > 0 && s.FromChange == 0 && !isListed {
		return false
	}
	return s.covers(part) && s.hasAuthor(part.Attribution.Author)
}

// covers reports whether a part of a change is in the period and the zone, and open to the caller.
func (s *Selection) covers(part *store.JournalEntry) bool {
	at := time.Unix(0, part.Time)
	if at.Before(s.Since) || (!s.Until.IsZero() && !at.Before(s.Until)) {
		return false
	}
	return (s.Zone == "" || part.Zone.Equal(s.Zone)) && s.MayUndo(part)
}

// isRestoredWithoutEntry reports whether a part of a change deleted a zone that has returned without an
// entry in the journal. A secondary zone does so, since it keeps its serial. Its undo is then not in the
// history.
func (s *Selection) isRestoredWithoutEntry(view store.Reader, part *scannedEntry) bool {
	if d, ok := part.Diff(); !ok || !d.Deleted {
		return false
	}

	if isRetained(view, part) {
		return false
	}

	// The retained version may also have expired.
	if part.next == nil {
		_, exists := record.ZoneAt(view, part.Zone)
		return exists
	}

	// Any other entry is the return itself, which can be undone like any change.
	isSecondDeletion := !part.next.Again
	return isSecondDeletion || s.IsAutomatic(part.next.Attribution.Author)
}

// isOnlyGenerated reports whether a part of a change altered nothing but the serial and generated
// records, such as the entry of a new zone in a catalog.
func isOnlyGenerated(view store.Reader, part *store.JournalEntry) bool {
	d, ok := part.Diff()
	if !ok || isAboutWholeZone(part, &d) {
		return false
	}
	if d.ChangesSOA() || len(d.Attributes) > 0 {
		return false
	}

	classes := record.NewClassifier(view, part.Zone)
	isWritten := func(set record.RRset) bool {
		return set.Type != record.TypeSOA && !classes.GeneratesRRset(set.Name, set.Type)
	}
	return !slices.ContainsFunc(d.Removed, isWritten) && !slices.ContainsFunc(d.Added, isWritten)
}

// isAboutWholeZone reports whether a diff has created, replaced, deleted or restored its zone.
func isAboutWholeZone(entry *store.JournalEntry, d *store.Diff) bool {
	return d.Start || d.Deleted || entry.Again
}

// EarlierUndo reports whether a change of Selection.Numbers has an undo in the history, and whether that
// had to leave records alone. The change itself need not be in the history any more.
func (sel *Selected) EarlierUndo(number uint64) (exists, hasOmissions bool) {
	ref := record.ChangeRef(number)
	return sel.status.partly[ref] != nil, len(sel.omissions[ref]) > 0
}

// ZonesWithDroppedParts returns the zones whose journals may have dropped a part of a selected change
// that affected several zones. The undo of such a change only covers its other parts.
func (sel *Selected) ZonesWithDroppedParts(view store.Reader) []record.Name {
	incomplete := slices.DeleteFunc(slices.Clone(sel.Changes), func(c *Change) bool { return !c.hasDroppedParts })
	if len(incomplete) == 0 {
		return nil
	}

	newest := time.Unix(0, incomplete[0].Parts[0].Time)
	oldest := time.Unix(0, incomplete[len(incomplete)-1].Parts[0].Time)
	period := Selection{Since: oldest, Until: newest.Add(time.Nanosecond)}
	return period.ZonesWithShortHistory(view)
}
