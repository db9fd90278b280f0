package operator

import (
	"iter"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// claimReader is a Reader that has the owners and leases of records.
type claimReader interface {
	ClaimsOf(apex, name record.Name, t record.Type) record.Claims
	Claims(apex, from record.Name) iter.Seq[store.ClaimedSet]
}

var _ claimReader = (*store.View)(nil)

// ClaimsOf returns the owners and leases of the records of an RRset.
func ClaimsOf(view Reader, apex, name record.Name, t record.Type) record.Claims {
	if v, ok := view.(claimReader); ok {
		return v.ClaimsOf(apex, name, t)
	}
	return nil
}

// Claims iterates over the RRsets of a zone that have owners or leases, in canonical order,
// starting at the name from, which may be empty.
func Claims(view Reader, apex, from record.Name) iter.Seq[store.ClaimedSet] {
	if v, ok := view.(claimReader); ok {
		return v.Claims(apex, from)
	}
	return func(func(store.ClaimedSet) bool) {}
}
