package views

import (
	"net/netip"

	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/store/record"
)

// PoolSource is a snapshot of the store with an RRset for each address of weighted pools.
type PoolSource interface {
	lookup.Reader
	// HasShares reports whether there may be weighted pools. It is called for each query.
	HasShares() bool
	// Share returns the RRset with the one address that a client gets for a name, or nil if all
	// clients of the view get the same.
	Share(zone uint32, key []byte, view string, t record.Type, from netip.Addr) record.Set
}

// PoolReader shows the zones as one client sees them, with a single address from each weighted
// pool. One goroutine may use it at a time, for any number of queries.
type PoolReader struct {
	lookup.Reader // the data that all clients of the view see
	pools         PoolSource
	view          string
	from          netip.Addr
	qtype         record.Type
}

// Reset makes r read from all, the records that all clients of a view share, for a query of the
// given type from the client at from. It returns false if weighted pools do not affect such
// queries.
func (r *PoolReader) Reset(all lookup.Reader, pools PoolSource, view string, from netip.Addr, qtype record.Type) bool {
	isAffectedType := qtype.IsGenerated() || qtype == record.TypeANY || qtype == record.TypeRRSIG
	if !from.IsValid() || !isAffectedType {
		return false
	}

	r.Reader = all
	r.pools = pools
	r.view = view
	r.from = from
	r.qtype = qtype
	return true
}

// Node returns all RRsets of a name, with the addresses selected for this client. Other methods
// need no changes, since queries for addresses are answered from Node.
func (r *PoolReader) Node(zone uint32, key []byte, dst []record.TypeSet) (sets []record.TypeSet, exists bool) {
	start := len(dst)
	sets, exists = r.Reader.Node(zone, key, dst)
	for i := start; i < len(sets); i++ {
		t := sets[i].Type
		if !t.IsGenerated() || (r.qtype.IsGenerated() && t != r.qtype) {
			continue
		}
		if selected := r.pools.Share(zone, key, r.view, t, r.from); selected != nil {
			sets[i].Set = selected
		}
	}
	return sets, exists
}
