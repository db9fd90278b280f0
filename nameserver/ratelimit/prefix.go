package ratelimit

import (
	"encoding/binary"
	"net/netip"
)

// ClientPrefix returns the /24 or /56 of an address as a number.
func ClientPrefix(a netip.Addr) uint64 {
	if a.Is4() || a.Is4In6() {
		b := a.As4()
		// Distinct from IPv6: ff00::/8 is multicast, which is never a source address.
		return 0xff<<56 | uint64(binary.BigEndian.Uint32(b[:])>>8)
	}
	b := a.As16()
	return binary.BigEndian.Uint64(b[:8]) &^ 0xff
}

// ClientNetwork returns the prefix whose connections and requests count as those of one client: an
// IPv4 address, or the /56 of an IPv6 subscriber.
func ClientNetwork(a netip.Addr) netip.Prefix {
	p, _ := a.Prefix(min(a.BitLen(), 56))
	return p
}

// PrefixOf is the inverse of ClientPrefix.
func PrefixOf(p uint64) netip.Prefix {
	if p>>56 == 0xff {
		var b [4]byte
		binary.BigEndian.PutUint32(b[:], uint32(p)<<8)
		return netip.PrefixFrom(netip.AddrFrom4(b), 24)
	}
	var b [16]byte
	binary.BigEndian.PutUint64(b[:], p)
	return netip.PrefixFrom(netip.AddrFrom16(b), 56)
}

// PrefixesOf applies PrefixOf to a list.
func PrefixesOf(list []uint64) []netip.Prefix {
	out := make([]netip.Prefix, len(list))
	for i, p := range list {
		out[i] = PrefixOf(p)
	}
	return out
}
