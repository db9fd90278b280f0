package history

import (
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// laterChanges describes the changes of a zone after the one that is undone.
type laterChanges struct {
	authors map[string][]*record.Attribution // by rrsetKey, oldest first
	expired map[string]bool                  // by rrsetKey and rdata: whether the first change of ownership was the end of a lease
	added   map[recordID]bool                // by changes that are in effect
	status  undoStatus

	expiredComments map[string]bool // by rrsetKey: whether its comments first changed by the end of a lease
}

func (vs *versions) changesAfter(i int) laterChanges {
	later := laterChanges{
		authors: map[string][]*record.Attribution{}, expired: map[string]bool{}, expiredComments: map[string]bool{},
		added: map[recordID]bool{}, status: newUndoStatus(vs.view),
	}

	// A separate pass, since addRecords must know whether an even later change has undone an entry.
	for _, v := range slices.Backward(vs.list[i+1:]) {
		if v.entry != nil {
			later.status.addLater(vs.zone.Apex, v.entry.Change, &v.entry.Attribution)
		}
	}

	for _, v := range vs.list[i+1:] {
		d := v.entry
		if d == nil {
			continue
		}

		later.addRecords(d, vs.zone.Serial)
		later.addComments(d)
		later.addAuthorsOfRecords(d)
		later.addAttributes(d)
	}
	return later
}

// addAuthorsOfRecords remembers a change as an author of the RRsets whose records it has altered.
func (l *laterChanges) addAuthorsOfRecords(d *store.Diff) {
	for _, set := range slices.Concat(d.Removed, d.Added) {
		isOnlySerial := set.Type == record.TypeSOA && !d.ChangesSOA()
		if isOnlySerial {
			continue
		}

		key := rrsetKey(set.Name, set.Type)
		l.authors[key] = append(l.authors[key], &d.Attribution)
	}
}

// addAttributes remembers a change as an author of the RRsets whose attributes it has altered, and
// which of their leases had ended by then.
func (l *laterChanges) addAttributes(d *store.Diff) {
	for _, a := range d.Attributes {
		key := rrsetKey(a.Name, a.Type)
		l.authors[key] = append(l.authors[key], &d.Attribution)

		for _, c := range a.Removed.Ownerships {
			if _, known := l.expired[key+string(c.RData)]; !known {
				l.expired[key+string(c.RData)] = hasEnded(c, d)
			}
		}
	}
}

// recordID identifies a record regardless of its TTL.
type recordID struct {
	name record.Name // in lower case
	rrsetID
	data string
}

// recordsOf returns the records of the RRsets in a diff. The SOA record gets the given serial, as in
// every zoneState.
func recordsOf(sets []record.RRset, serial uint32) map[recordID]bool {
	records := map[recordID]bool{}
	for _, set := range sets {
		for _, data := range set.Data {
			id := rrsetID{t: set.Type}
			if set.Type == record.TypeSOA {
				data = record.WithSerial(data, serial)
			}
			if v, ok := record.SplitInView(data); ok && set.Type == record.TypeView {
				id = rrsetID{v.View, v.Type}
				data = v.RData
			}
			records[recordID{set.Name.Lower(), id, string(data)}] = true
		}
	}
	return records
}

// addRecords remembers the records that a change has added, unless it is an undo or was undone.
func (l *laterChanges) addRecords(d *store.Diff, serial uint32) {
	if d.Attribution.Undoes != "" || l.status.undone(d.Change, &d.Attribution) == statusUndone {
		return
	}
	removed := recordsOf(d.Removed, serial) // a new TTL removes and adds all records
	for id := range recordsOf(d.Added, serial) {
		l.added[id] = l.added[id] || !removed[id]
	}
}

func hasEnded(c record.Ownership, d *store.Diff) bool {
	return c.Expires != 0 && c.Expires <= d.Time/1e9
}

// addComments remembers the comments that a change has altered. Those of generated addresses go with
// the lease of their source, which has another type.
func (l *laterChanges) addComments(d *store.Diff) {
	expiredAt := map[record.Name]bool{}
	for _, a := range d.Attributes {
		if slices.ContainsFunc(a.Removed.Ownerships, func(c record.Ownership) bool { return hasEnded(c, d) }) {
			expiredAt[a.Name] = true
		}
	}
	for _, a := range d.Attributes {
		key := rrsetKey(a.Name, a.Type)
		if _, known := l.expiredComments[key]; !known && !slices.Equal(a.Removed.Annotation.Comments, a.Added.Annotation.Comments) {
			l.expiredComments[key] = expiredAt[a.Name]
		}
	}
}
