package history

import (
	"maps"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// The undo of a period can succeed for each change, and still not restore the records of its start:
// it leaves out undos, also those of earlier changes. So the result is compared with that state.

// Differences names the zones and RRsets that are not as they were before the first change of the
// period. view must have the history of the selection, and may be a later one. Only zones for which
// isOpen is true are compared.
func (sel *Selected) Differences(view store.Reader, s *Selection, isOpen func(record.Name) bool) (subjects []string) {
	first := map[record.Name]*scannedEntry{}
	hasUserChange := map[record.Name]bool{}
	for i := range sel.journal {
		entry := &sel.journal[i]
		if !s.covers(&entry.JournalEntry) {
			continue
		}

		zone := entry.Zone.Lower()
		first[zone] = entry
		if a := &entry.Attribution; a.Undoes != "" || !s.IsAutomatic(a.Author) {
			hasUserChange[zone] = true
		}
	}

	for _, zone := range slices.Sorted(maps.Keys(hasUserChange)) {
		if isOpen(zone) {
			subjects = append(subjects, differencesBefore(view, first[zone])...)
		}
	}
	return subjects
}

// differencesBefore compares a zone with its state before an entry.
func differencesBefore(view store.Reader, entry *scannedEntry) []string {
	zone, exists := record.ZoneAt(view, entry.Zone)
	switch {
	case exists && entry.startsZone:
		return []string{"the zone " + entry.Zone.String() + ", which did not exist"}
	case !exists && !entry.startsZone:
		return []string{"the zone " + entry.Zone.String() + ", which is deleted"}
	case !exists || view.ZoneSetting(zone.Apex, record.ZoneSecondary) != nil:
		return nil
	}

	c, ok := compareWithStateBefore(view, zone, entry)
	if !ok {
		return []string{"possibly the zone " + entry.Zone.String() + ", which cannot be compared"}
	}

	var subjects []string
	for _, name := range slices.Sorted(maps.Keys(c.names)) {
		was := c.past.at(name)
		is := c.current.at(name)
		for _, id := range rrsetsOf(was, is) {
			if !sameWritten(id.t, lasting(was[id]), lasting(is[id])) {
				subjects = append(subjects, id.describe(name))
			}
		}
	}
	return subjects
}

// zoneComparison has two states of a zone, and the names at which they may differ.
type zoneComparison struct {
	past, current *zoneState
	names         nameSet
}

// compareWithStateBefore returns false if the state before an entry is no longer available.
func compareWithStateBefore(view store.Reader, zone record.Zone, entry *scannedEntry) (c zoneComparison, ok bool) {
	vs := versionsSince(view, zone, entry.Index)
	after := slices.IndexFunc(vs.list, func(v version) bool { return v.entry != nil && v.entry.Change >= entry.Change() })
	if after <= 0 {
		return c, false
	}
	past, err := vs.stateAt(after-1, "")
	if err != nil {
		return c, false
	}

	c = zoneComparison{past: past, current: vs.storedState(len(vs.list) - 1), names: nameSet{}}
	if past.base.ID != zone.ID {
		return c, c.names.addDifference(past, c.current) == nil
	}
	c.names.addChanged(past)
	return c, true
}

// isSame reports whether a name differs only in generated records.
func (c zoneComparison) isSame(name record.Name) bool {
	was := c.past.at(name)
	is := c.current.at(name)
	return !slices.ContainsFunc(rrsetsOf(was, is), func(id rrsetID) bool { return !sameWritten(id.t, was[id], is[id]) })
}

// lasting returns an RRset without the records that come and go without a user: leased and generated
// records, and the addresses of nodes.
func lasting(s rrsetState) rrsetState {
	s.records = slices.DeleteFunc(slices.Clone(s.records), func(r recordState) bool {
		isNodeAddress := r.Owner == record.OwnerNodes || r.Owner == record.OwnerHTTPS
		return r.Expires != 0 || r.generated || isNodeAddress
	})
	if len(s.records) == 0 {
		return rrsetState{}
	}
	return s
}

// sameWritten reports whether two states of an RRset differ only in generated records.
func sameWritten(t record.Type, a, b rrsetState) bool {
	differs := func(data []byte) bool { return !a.written(t, data).same(b.written(t, data)) }
	if slices.ContainsFunc(rdataOf(t, &a, &b), differs) {
		return false
	}
	return (!a.hasWritten() || a.ttl == b.ttl) && slices.Equal(a.comments, b.comments)
}
