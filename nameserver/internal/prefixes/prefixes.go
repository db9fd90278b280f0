// Package prefixes maps IP addresses to values by longest prefix match.
//
// It is used for access lists and client views. A table is compiled once into sorted ranges and
// never changes, so a lookup is a binary search without locks or allocations, whatever the number
// of prefixes.
package prefixes

import (
	"cmp"
	"encoding/binary"
	"math/bits"
	"net/netip"
	"slices"
)

// Table maps addresses to values.
type Table[V comparable] struct{ v4, v6 familyTable[V] }

// familyTable contains one address family.
type familyTable[V comparable] struct {
	ranges []addrRange[V] // sorted by first address; the first range starts at the lowest address
	// index[i] is the number of ranges whose first 16 bits are less than i. It is nil for short
	// lists.
	index []uint32
}

// minIndexed is the number of ranges from which the index is used. Shorter lists fit into the CPU
// cache.
const minIndexed = 1 << 12

func newFamilyTable[V comparable](ranges []addrRange[V], first func(addrRange[V]) uint16) familyTable[V] {
	s := familyTable[V]{ranges: slices.Clip(ranges)}
	if len(ranges) < minIndexed {
		return s
	}
	s.index = make([]uint32, 1<<16+1)
	for _, r := range ranges {
		s.index[int(first(r))+1]++
	}
	for i := range len(s.index) - 1 {
		s.index[i+1] += s.index[i]
	}
	return s
}

// first16Of4 and first16Of6 return the first 16 bits of a range.
func first16Of4[V comparable](r addrRange[V]) uint16 { return uint16(r.lo >> 16) }
func first16Of6[V comparable](r addrRange[V]) uint16 { return uint16(r.hi >> 48) }

// Entry assigns a value to the addresses of a prefix, except for those in a longer one.
type Entry[V comparable] struct {
	Prefix netip.Prefix // host bits are ignored, as are invalid prefixes
	Value  V
}

// addrRange starts at an address, stored in two halves, and ends before the next range.
type addrRange[V comparable] struct {
	hi, lo uint64
	value  V
}

func (r addrRange[V]) compare(o addrRange[V]) int {
	return cmp.Or(cmp.Compare(r.hi, o.hi), cmp.Compare(r.lo, o.lo))
}

// New compiles a table. If two entries have the same prefix, the last one wins. Addresses without
// an entry get the value otherwise.
func New[V comparable](entries []Entry[V], otherwise V) *Table[V] {
	var families [2][]Entry[V]
	for _, e := range entries {
		e.Prefix = e.Prefix.Masked()
		if !e.Prefix.IsValid() {
			continue
		}
		family := 0
		if e.Prefix.Addr().Is4() {
			family = 1
		}
		families[family] = append(families[family], e)
	}
	return newTable(buildRanges(families[1], otherwise, netip.IPv4Unspecified()),
		buildRanges(families[0], otherwise, netip.IPv6Unspecified()))
}

func newTable[V comparable](v4, v6 []addrRange[V]) *Table[V] {
	return &Table[V]{v4: newFamilyTable(v4, first16Of4[V]), v6: newFamilyTable(v6, first16Of6[V])}
}

// Builder builds a table from values in the order of their addresses, in linear time. Addresses for
// which no value is set get the zero value.
type Builder[V comparable] struct{ v4, v6 []addrRange[V] }

// From sets the value of all addresses from a on. Calls for one address family must be in ascending
// order.
func (b *Builder[V]) From(a netip.Addr, value V) {
	list := &b.v6
	if a.Is4() {
		list = &b.v4
	}
	if n := len(*list); n > 0 && (*list)[n-1].value == value {
		return
	}
	r := rangeAt[V](a)
	r.value = value
	*list = append(*list, r)
}

// Table returns the completed table.
func (b *Builder[V]) Table() *Table[V] {
	for _, list := range []*[]addrRange[V]{&b.v4, &b.v6} {
		if len(*list) == 0 {
			*list = []addrRange[V]{{}}
		}
	}
	return newTable(b.v4, b.v6)
}

// FromLists compiles two lists: addresses in include get true, those in exclude get false. If both
// contain the same prefix, exclude wins. Addresses in neither list get the value otherwise.
func FromLists(include, exclude []netip.Prefix, otherwise bool) *Table[bool] {
	var entries []Entry[bool]
	for _, p := range include {
		entries = append(entries, Entry[bool]{p, true})
	}
	for _, p := range exclude {
		entries = append(entries, Entry[bool]{p, false})
	}
	return New(entries, otherwise)
}

// buildRanges converts prefixes to ranges. It visits them in ascending order and keeps a stack of
// those that contain the current one.
func buildRanges[V comparable](entries []Entry[V], otherwise V, lowest netip.Addr) []addrRange[V] {
	slices.SortStableFunc(entries, func(a, b Entry[V]) int {
		return cmp.Or(a.Prefix.Addr().Compare(b.Prefix.Addr()), cmp.Compare(a.Prefix.Bits(), b.Prefix.Bits()))
	})

	out := []addrRange[V]{{value: otherwise}}
	startRange := func(a netip.Addr, value V) {
		r := rangeAt[V](a)
		r.value = value
		if last := len(out) - 1; out[last].compare(r) == 0 {
			out = out[:last] // the previous range is empty
		}
		if last := len(out) - 1; last < 0 || out[last].value != value {
			out = append(out, r)
		}
	}

	var enclosing []Entry[V]
	endInnermost := func() {
		last := lastAddr(enclosing[len(enclosing)-1].Prefix)
		enclosing = enclosing[:len(enclosing)-1]

		value := otherwise
		if len(enclosing) > 0 {
			value = enclosing[len(enclosing)-1].Value
		}
		if next := last.Next(); next.IsValid() {
			startRange(next, value)
		}
	}

	startRange(lowest, otherwise)
	for _, e := range entries {
		for len(enclosing) > 0 && !enclosing[len(enclosing)-1].Prefix.Contains(e.Prefix.Addr()) {
			endInnermost()
		}
		enclosing = append(enclosing, e)
		startRange(e.Prefix.Addr(), e.Value)
	}

	for len(enclosing) > 0 {
		endInnermost()
	}
	return out
}

// lastAddr returns the highest address of a prefix.
func lastAddr(p netip.Prefix) netip.Addr {
	b := p.Addr().AsSlice()
	for bit := p.Bits(); bit < 8*len(b); bit++ {
		b[bit/8] |= 0x80 >> (bit % 8)
	}
	last, _ := netip.AddrFromSlice(b)
	return last
}

func rangeAt[V comparable](a netip.Addr) addrRange[V] {
	b := a.As16()
	return addrRange[V]{hi: binary.BigEndian.Uint64(b[:8]), lo: binary.BigEndian.Uint64(b[8:])}
}

// Of returns the value of an address. It neither allocates nor locks.
func (t *Table[V]) Of(a netip.Addr) V {
	ranges, i, _ := t.find(a)
	return ranges[i].value
}

// LookupWithScope returns the value of an address, and the length of the shortest surrounding
// prefix in which all addresses have this value. It neither allocates nor locks.
func (t *Table[V]) LookupWithScope(a netip.Addr) (value V, length int) {
	ranges, i, r := t.find(a)
	first := ranges[i]
	if i > 0 { // the preceding address has another value
		lo, borrow := bits.Sub64(first.lo, 1, 0)
		length = r.commonBits(addrRange[V]{hi: first.hi - borrow, lo: lo}) + 1
	}
	if i+1 < len(ranges) {
		length = max(length, r.commonBits(ranges[i+1])+1)
	}
	if a.Unmap().Is4() {
		length = max(0, length-96)
	}
	return ranges[i].value, length
}

// commonBits returns the number of leading bits that two addresses share.
func (r addrRange[V]) commonBits(o addrRange[V]) int {
	if n := bits.LeadingZeros64(r.hi ^ o.hi); n < 64 {
		return n
	}
	return 64 + bits.LeadingZeros64(r.lo^o.lo)
}

// find returns the ranges of an address's family, the index of the range that contains it, and the
// address itself.
func (t *Table[V]) find(a netip.Addr) (ranges []addrRange[V], i int, r addrRange[V]) {
	r = rangeAt[V](a)
	s := &t.v6
	first := first16Of6(r)
	if a.Unmap().Is4() {
		s = &t.v4
		first = first16Of4(r)
	}

	low := 0 // the first range starts at the lowest address
	high := len(s.ranges)
	if s.index != nil {
		low = max(0, int(s.index[first])-1)
		high = int(s.index[int(first)+1])
	}

	for high-low > 1 {
		middle := int(uint(low+high) / 2)
		if m := &s.ranges[middle]; m.hi < r.hi || (m.hi == r.hi && m.lo <= r.lo) {
			low = middle
		} else {
			high = middle
		}
	}
	return s.ranges, low, r
}
