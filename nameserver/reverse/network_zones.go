package reverse

import (
	"fmt"
	"net/netip"

	"github.com/eider-dns/eider/store/record"
)

// ZonesOf returns the reverse zones that cover exactly a network. If the prefix ends within a label,
// these are all zones of the next longer prefix, or for less than an IPv4 /24 the classless zone
// FIRST-LAST (RFC 2317). The network must have more than one address.
func ZonesOf(network netip.Prefix) (zones []record.Name) {
	addr, step := network.Masked().Addr(), 4
	if addr.Is4() {
		step = 8
	}
	raw, bits := addr.AsSlice(), network.Bits()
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
