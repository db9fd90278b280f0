package history

import (
	"maps"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// The undo of a period can succeed for each change, and still not restore the records of its start:
// it leaves out undos, also those of earlier changes. So the result is compared with that state.

// Differences names the zones and RRsets that are not as they were before the first change of the
// period. view must have the history of the selection, and may be a later one. Only zones for which
// isOpen is true are compared.
func (out *Selected) Differences(view View, s *Selection, isOpen func(record.Name) bool) (subjects []string) {
	first := map[record.Name]*scannedEntry{}
	hasUserChange := map[record.Name]bool{}
	for i := range out.journal {
		entry := &out.journal[i]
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
func differencesBefore(view View, entry *scannedEntry) []string {
	zone, exists := record.ZoneAt(view, entry.Zone)
	switch {
	case exists && entry.startsZone:
		return []string{"the zone " + entry.Zone.String() + ", which did not exist"}
	case !exists && !entry.startsZone:
		return []string{"the zone " + entry.Zone.String() + ", which is deleted"}
	case !exists || view.ZoneSetting(zone.Apex, record.ZoneSecondary) != nil:
		return nil
	}

	s := versionsOf(view, zone)
	after := slices.IndexFunc(s.list, func(v version) bool { return v.entry != nil && v.entry.Change >= entry.Change() })
	if after > 0 {
		if subjects, err := s.changedRRsets(after - 1); err == nil {
			return subjects
		}
	}
	return []string{"possibly the zone " + entry.Zone.String() + ", which cannot be compared"}
}

// changedRRsets names the RRsets whose lasting records differ between a version and the current one.
func (s *versions) changedRRsets(i int) (subjects []string, err error) {
	past, err := s.stateAt(i, "")
	if err != nil {
		return nil, err
	}
	current := s.storedState(len(s.list) - 1)

	names := nameSet{}
	if past.base.ID == current.base.ID {
		names.addChanged(past)
	} else if err := names.addDifference(past, current); err != nil {
		return nil, err
	}

	for _, name := range slices.Sorted(maps.Keys(names)) {
		was := past.at(name)
		is := current.at(name)
		for _, id := range rrsetsOf(was, is) {
			if !sameWritten(id.t, lasting(was[id]), lasting(is[id])) {
				subjects = append(subjects, id.describe(name))
			}
		}
	}
	return subjects, nil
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
