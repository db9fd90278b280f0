package operator

import (
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// ClaimsOf returns the owners and leases of the records of an RRset.
func ClaimsOf(view Reader, apex, name record.Name, t record.Type) record.Claims {
	return Complete(view).ClaimsOf(apex, name, t)
}

// Claims iterates over the RRsets of a zone that have owners or leases, in canonical order,
// starting at the name from, which may be empty.
func Claims(view Reader, apex, from record.Name) iter.Seq[store.ClaimedSet] {
	return Complete(view).Claims(apex, from)
}

// HasClaims reports whether any record of a zone has an owner or a lease.
func HasClaims(view Reader, apex record.Name) bool {
	for range Claims(view, apex, "") {
		return true
	}
	return false
}

// LeaseEnd returns the end of the lease of a record, or the zero time if the record is permanent.
func LeaseEnd(c record.Claim) time.Time {
	if c.Expires == 0 {
		return time.Time{}
	}
	return time.Unix(c.Expires, 0).UTC()
}

// DescribeClaim returns the owner and the end of the lease of a record as text for a comment. It is
// empty if the record has neither.
func DescribeClaim(id record.OwnerID, expires time.Time) string {
	var words []string
	if id != "" {
		words = append(words, ownerKey+"="+string(id))
	}
	if !expires.IsZero() {
		words = append(words, expiresKey+"="+expires.Format(time.RFC3339))
	}
	return strings.Join(words, " ")
}

// claimComments returns the comments that describe the claims of an RRset in a zone file: one if
// they are the same for all its records, otherwise one for each claim.
func claimComments(set *record.RRset, claims record.Claims) (texts []string) {
	claims = slices.DeleteFunc(claims, func(c record.Claim) bool { return !record.HasRData(set.Type, set.Data, c.RData) }) // disabled
	differs := func(c record.Claim) bool { return !c.SameTerms(claims[0]) || c.Expires != claims[0].Expires }
	if len(claims) > 0 && len(claims) == len(set.Data) && !slices.ContainsFunc(claims, differs) {
		return []string{markOf(claims[0])}
	}
	for _, c := range claims {
		texts = append(texts, markOf(c)+" for "+zonefile.FormatRData(set.Type, c.RData))
	}
	return texts
}

// CountOwned returns the number of records of an owner in all zones.
func CountOwned(view Reader, id record.OwnerID) (records int) {
	for z := range view.Zones() {
		for set := range Claims(view, z.Apex, "") {
			records += len(set.Claims.OwnedBy(id))
		}
	}
	return records
}

// markOf returns a claim as a zonefile.Mark without data.
func markOf(c record.Claim) string {
	text := DescribeClaim(c.Owner, LeaseEnd(c))
	if c.Shared && c.Owner != "" {
		text += " " + zonefile.SharedMark
	}
	return text
}
