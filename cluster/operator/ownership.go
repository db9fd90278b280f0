package operator

import (
	"slices"
	"strings"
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
	var words []string
	if id != "" {
		words = append(words, ownerKey+"="+string(id))
	}
	if !expires.IsZero() {
		words = append(words, expiresKey+"="+expires.Format(time.RFC3339))
	}
	return strings.Join(words, " ")
}

// ownershipComments returns the comments that describe the owners and leases of an RRset in a zone
// file: one for each record that has either. It names the record unless that is the only one.
func ownershipComments(set *record.RRset, ownerships record.Ownerships) (texts []string) {
	isDisabled := func(c record.Ownership) bool { return !record.HasRData(set.Type, set.Data, c.RData) }
	ownerships = slices.DeleteFunc(ownerships, isDisabled)
	if len(ownerships) == 1 && len(set.Data) == 1 {
		return []string{markOf(ownerships[0])}
	}
	for _, c := range ownerships {
		texts = append(texts, markOf(c)+" for "+zonefile.FormatRData(set.Type, c.RData))
	}
	return texts
}

// CountOwned returns the number of records of an owner in all zones.
func CountOwned(view store.Reader, id record.OwnerID) (records int) {
	for z := range view.Zones() {
		for set := range view.Ownerships(z.Apex, "") {
			records += len(set.Ownerships.OwnedBy(id))
		}
	}
	return records
}

// markOf returns an owner and a lease as a zonefile.Mark without data.
func markOf(c record.Ownership) string {
	text := DescribeOwnership(c.Owner, LeaseEnd(c))
	if c.Shared && c.Owner != "" {
		text += " " + zonefile.SharedMark
	}
	return text
}
