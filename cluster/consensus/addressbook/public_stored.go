package addressbook

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
)

// Limits of Stored, which shares the table of members with more important data.
const (
	maxStoredBytes = 6 << 10 // of Members, approximately
	maxFormerAddrs = 32
)

// Stored is the replicated record of public addresses. It omits loopback addresses.
type Stored struct {
	Members map[string][]netip.AddrPort `json:"members,omitempty"`
	Former  []FormerAddr                `json:"former,omitempty"` // oldest first
}

// FormerAddr is an address that was public, and is no longer.
type FormerAddr struct {
	Node     string     `json:"node"`
	Addr     netip.Addr `json:"addr"`
	Restored bool       `json:"restored,omitempty"` // from a backup, so Node may never have been a member
}

// WithRestored returns the record with the address that a node has in a backup, unless it is known.
func (s Stored) WithRestored(node string, addr netip.Addr) Stored {
	s.Former = append(slices.Clip(s.Former), FormerAddr{Node: node, Addr: addr.WithZone(""), Restored: true})
	return s.with(s.Members)
}

// with returns the record for the current public addresses of all members.
func (s Stored) with(public map[string][]netip.AddrPort) (next Stored) {
	isListed := map[netip.Addr]bool{}
	size := 0
	for _, id := range slices.Sorted(maps.Keys(public)) {
		addrs := slices.DeleteFunc(slices.Clone(public[id]), func(at netip.AddrPort) bool { return at.Addr().IsLoopback() })
		for _, at := range addrs {
			isListed[at.Addr()] = true
		}

		if need := len(fmt.Sprintf("%q:%q,", id, addrs)); len(addrs) > 0 && size+need <= maxStoredBytes {
			if next.Members == nil {
				next.Members = map[string][]netip.AddrPort{}
			}
			next.Members[id] = addrs
			size += need
		}
	}

	candidates := slices.Clone(s.Former)
	for _, id := range slices.Sorted(maps.Keys(s.Members)) {
		for _, at := range s.Members[id] {
			candidates = append(candidates, FormerAddr{Node: id, Addr: at.Addr()})
		}
	}

	for _, f := range candidates {
		if !isListed[f.Addr] {
			next.Former = append(next.Former, f)
			isListed[f.Addr] = true
		}
	}
	next.Former = next.Former[max(0, len(next.Former)-maxFormerAddrs):]
	return next
}
