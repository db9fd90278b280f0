package plan

import (
	"cmp"
	"net/netip"
	"slices"

	"go4.org/netipx"
)

// maxSetPrefixes is the maximum number of prefixes in a set passed to minimalPrefixes. 64 prefixes
// with exceptions expand to about 2000.
const maxSetPrefixes = 4096

// trieNode is a prefix in a binary trie. Either it belongs to one view, or it has two halves.
type trieNode struct {
	view  int // of a leaf; 0 is the default view
	half  [2]*trieNode
	costs []int // minimum number of prefixes for the subtree, by enclosing view
}

// minimalPrefixes returns the fewest prefixes that map each address to its set by longest-prefix
// match. The sets must be disjoint. Element i+1 of the result belongs to sets[i]; element 0 lists
// the exceptions that belong to no set.
func minimalPrefixes(sets []*netipx.IPSet) [][]netip.Prefix {
	out := make([][]netip.Prefix, len(sets)+1)
	for _, all := range []netip.Prefix{netip.PrefixFrom(netip.IPv4Unspecified(), 0), netip.PrefixFrom(netip.IPv6Unspecified(), 0)} {
		root := new(trieNode)
		for i, set := range sets {
			for _, p := range set.Prefixes() {
				if p.Addr().BitLen() == all.Addr().BitLen() {
					root.insert(p, i+1)
				}
			}
		}
		root.computeCosts(len(sets) + 1)
		root.emit(all, 0, out)
	}
	return out
}

func (n *trieNode) insert(p netip.Prefix, view int) {
	addr := p.Addr().AsSlice()
	for bit := range p.Bits() {
		if n.half[0] == nil {
			n.half = [2]*trieNode{{}, {}}
		}
		n = n.half[addr[bit/8]>>(7-bit%8)&1]
	}
	n.view = view
}

// computeCosts sets costs in the subtree.
func (n *trieNode) computeCosts(views int) {
	n.costs = make([]int, views)
	if n.half[0] == nil {
		for enclosing := range n.costs {
			if enclosing != n.view {
				n.costs[enclosing] = 1
			}
		}
		return
	}
	for _, half := range n.half {
		half.computeCosts(views)
	}
	for enclosing := range n.costs {
		n.costs[enclosing] = n.half[0].costs[enclosing] + n.half[1].costs[enclosing]
	}
	best := 1 + slices.Min(n.costs)
	for enclosing := range n.costs {
		n.costs[enclosing] = min(n.costs[enclosing], best)
	}
}

// emit appends the prefixes for the subtree at a prefix to out, given the enclosing view.
func (n *trieNode) emit(at netip.Prefix, enclosing int, out [][]netip.Prefix) {
	if n.half[0] == nil {
		if n.view != enclosing {
			out[n.view] = append(out[n.view], at)
		}
		return
	}
	if n.half[0].costs[enclosing]+n.half[1].costs[enclosing] > n.costs[enclosing] {
		for view := range n.costs {
			if n.half[0].costs[view]+n.half[1].costs[view]+1 == n.costs[enclosing] {
				out[view] = append(out[view], at)
				enclosing = view
				break
			}
		}
	}
	addr := at.Addr().AsSlice()
	for i, half := range n.half {
		addr[at.Bits()/8] |= byte(i) << (7 - at.Bits()%8)
		a, _ := netip.AddrFromSlice(addr)
		half.emit(netip.PrefixFrom(a, at.Bits()+1), enclosing, out)
	}
}

// compareSize compares sets by their number of IPv4 addresses, then IPv6 addresses.
func compareSize(a, b *netipx.IPSet) int {
	share := func(set *netipx.IPSet, ipv4 bool) (sum float64) {
		for _, p := range set.Prefixes() {
			if p.Addr().Is4() == ipv4 {
				sum += 1 / float64(uint64(1)<<min(p.Bits(), 63))
			}
		}
		return sum
	}
	return cmp.Or(cmp.Compare(share(a, true), share(b, true)), cmp.Compare(share(a, false), share(b, false)))
}
