package history

import (
	"time"

	"github.com/eider-dns/eider/store/record"
)

// maxSearchedChanges is the number of changes of a zone that are searched for the last one of an
// RRset.
const maxSearchedChanges = 200

// LastChange returns the author and time of the last change of an RRset. They are zero if the
// latest changes of the zone did not affect it.
func LastChange(view View, owner record.Name, t record.Type) (by string, at time.Time) {
	z, ok := record.ZoneFor(view, owner, t)
	if !ok {
		return "", at
	}
	return LastChangeIn(view, z.Apex, owner, t)
}

// LastChangeIn is LastChange for an RRset of the given zone.
func LastChangeIn(view View, apex, owner record.Name, t record.Type) (by string, at time.Time) {
	if apex == "" {
		return "", at
	}
	n := 0
	for entry := range complete(view).Recent(apex) {
		d, _ := entry.Diff()
		for _, sets := range [2][]record.RRset{d.Removed, d.Added} {
			for i := range sets {
				if sets[i].Type == t && sets[i].Owner.Equal(owner) {
					return entry.Attribution.String(), time.Unix(0, entry.Time).UTC()
				}
			}
		}
		for i := range d.Attributes {
			if a := &d.Attributes[i]; a.Type == t && a.Owner.Equal(owner) {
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
