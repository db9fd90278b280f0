package operator

import (
	"iter"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// HasOwnerships reports whether any record of a zone has an owner or a lease.
func HasOwnerships(view store.Reader, apex record.Name) bool {
	for range view.Ownerships(apex, "") {
		return true
	}
	return false
}

// LeaseEnd returns the end of the lease of a record, or the zero time if the record is permanent.
func LeaseEnd(c record.Ownership) time.Time {
	if c.Expires == 0 {
		return time.Time{}
	}
	return time.Unix(c.Expires, 0).UTC()
}

// DescribeOwnership returns the owner and the end of the lease of a record as text for a comment. It is
// empty if the record has neither.
func DescribeOwnership(id record.OwnerID, expires time.Time) string {
	mark := zonefile.Mark{Owner: id}
	if !expires.IsZero() {
		mark.Expires = expires.Unix()
	}
	return mark.String()
}

// CountOwned returns the number of records of an owner in all zones.
func CountOwned(view store.Reader, id record.OwnerID) int {
	return CountByOwner(view, view.Zones())[id]
}

// CountByOwner returns the number of records of each owner in some zones.
func CountByOwner(view store.Reader, zones iter.Seq[record.Zone]) map[record.OwnerID]int {
	records := map[record.OwnerID]int{}
	for z := range zones {
		for set := range view.Ownerships(z.Apex, "") {
			for _, ownership := range set.Ownerships {
				records[ownership.Owner]++
			}
		}
	}
	return records
}
