package reverse

import (
	"fmt"
	"iter"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// zone is a reverse zone with the setting Auto.
type zone struct {
	addressRange
	retry retryState
}

// zoneSet contains all zones with the setting Auto.
type zoneSet struct {
	byApex   map[record.Name]*zone
	byPrefix map[netip.Prefix][]*zone
	lengths  []int // of the keys of byPrefix
}

// readZones returns the zones of a view. It reuses those of previous.
func readZones(v *store.View, previous zoneSet) zoneSet {
	s := zoneSet{byApex: map[record.Name]*zone{}, byPrefix: map[netip.Prefix][]*zone{}}
	for stored, value := range v.ZoneSettings(record.ZoneReverse) {
		r, ok := rangeOf(stored.Apex)
		if !ok || string(value) != Auto {
			continue
		}

		z := previous.byApex[r.apex]
		if z == nil {
			z = &zone{addressRange: r}
		}
		s.byApex[r.apex] = z
		s.byPrefix[r.prefix] = append(s.byPrefix[r.prefix], z)
		if !slices.Contains(s.lengths, r.prefix.Bits()) {
			s.lengths = append(s.lengths, r.prefix.Bits())
		}
	}
	return s
}

// containing iterates over the zones whose range contains an address.
func (s *zoneSet) containing(addr netip.Addr) iter.Seq[*zone] {
	return func(yield func(*zone) bool) {
		for _, bits := range s.lengths {
			prefix, err := addr.Prefix(bits)
			if err != nil {
				continue // a length of the other address family
			}
			for _, z := range s.byPrefix[prefix] {
				if z.contains(addr) && !yield(z) {
					return
				}
			}
		}
	}
}

// covers reports whether any zone contains an address.
func (s *zoneSet) covers(addr netip.Addr) bool {
	for range s.containing(addr) {
		return true
	}
	return false
}

// enclosing iterates over the zones whose apex is at or above a name in lower case.
func (s *zoneSet) enclosing(name record.Name) iter.Seq[*zone] {
	return func(yield func(*zone) bool) {
		for ; name != record.Root; name = name.Parent() {
			if z := s.byApex[name]; z != nil && !yield(z) {
				return
			}
		}
	}
}

// ZonesOf returns the reverse zones that cover exactly a network. If the prefix ends within a label,
// these are all zones of the next longer prefix, or for less than an IPv4 /24 the classless zone
// FIRST-LAST (RFC 2317). The network must have more than one address.
func ZonesOf(network netip.Prefix) (zones []record.Name) {
	addr := network.Masked().Addr()
	step := 4
	if addr.Is4() {
		step = 8
	}
	raw := addr.AsSlice()
	bits := network.Bits()
	if addr.Is4() && bits > 24 {
		label := fmt.Sprintf("%d-%d", raw[3], raw[3]|0xff>>(bits-24))
		return []record.Name{ZonesOf(netip.PrefixFrom(addr, 24))[0].Below(label)}
	}
	zoneBits := (bits + step - 1) / step * step
	for range 1 << (zoneBits - bits) {
		first, _ := netip.AddrFromSlice(raw)
		apex := new(addressRange).nameOf(first)
		for range (addr.BitLen() - zoneBits) / step {
			apex = apex.Parent()
		}
		zones = append(zones, apex)
		raw[(zoneBits-1)/8] += 1 << (zoneBits % 8)
	}
	return zones
}

// NameIn returns the name of the PTR record of an address in the zone with that apex, or false if
// the address does not belong in that zone.
func NameIn(apex record.Name, addr netip.Addr) (record.Name, bool) {
	r, ok := rangeOf(apex)
	if !ok || !r.contains(addr) {
		return "", false
	}
	return r.nameOf(addr), true
}
