package reverse

import (
	"iter"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// host is a name with an A or AAAA record, and the apex of the zone that stores the record. Both
// are in lower case.
type host struct{ name, zone record.Name }

// addressIndex lists the hosts of each address, in no particular order.
type addressIndex map[netip.Addr][]host

// removals collects the hosts to remove from an addressIndex, so that the list of an address with
// many hosts is only read once.
type removals map[netip.Addr]map[host]bool

func (r removals) add(addr netip.Addr, h host) {
	if r[addr] == nil {
		r[addr] = map[host]bool{}
	}
	r[addr][h] = true
}

func (x addressIndex) remove(r removals) {
	for addr, removed := range r {
		x[addr] = slices.DeleteFunc(x[addr], func(h host) bool { return removed[h] })
		if len(x[addr]) == 0 {
			delete(x, addr)
		}
	}
}

// addressesIn iterates over the addresses of an A or AAAA RRset, which may be nil. It omits
// IPv4-mapped addresses: they are not used on the wire, and resolvers look them up as IPv4.
func addressesIn(set record.Set) iter.Seq[netip.Addr] {
	return func(yield func(netip.Addr) bool) {
		if set == nil {
			return
		}
		for it := set.Data(); it.Next(); {
			if addr, ok := netip.AddrFromSlice(it.RData()); ok && !addr.Is4In6() && !yield(addr) {
				return
			}
		}
	}
}
