package checks

import (
	"encoding/binary"
	"net/netip"
	"slices"
)

// Prefixes of IPv6 addresses that contain an IPv4 address.
var (
	ipv4Compatible = netip.MustParsePrefix("::/96")           // RFC 4291 section 2.5.5.1
	ipv4Translated = netip.MustParsePrefix("::ffff:0:0:0/96") // RFC 2765, SIIT
	nat64          = netip.MustParsePrefix("64:ff9b::/96")    // RFC 6052
	localNAT64     = netip.MustParsePrefix("64:ff9b:1::/48")  // RFC 8215
	sixToFour      = netip.MustParsePrefix("2002::/16")       // RFC 3056
	teredo         = netip.MustParsePrefix("2001::/32")       // RFC 4380

	thisNetwork = netip.MustParsePrefix("0.0.0.0/8")
)

// embeddedAddresses returns all addresses to which a connection to a may lead: a itself and the
// IPv4 address that it contains. Like the kernel, it treats an IPv4-mapped address as an IPv4
// address.
func embeddedAddresses(a netip.Addr) []netip.Addr {
	a = a.Unmap()
	out := []netip.Addr{a}
	if a.Is4() || a.IsLoopback() || a.IsUnspecified() {
		return out
	}
	b := a.As16()
	add := func(positions ...int) {
		var v4 [4]byte
		for i, o := range positions {
			v4[i] = b[o]
		}
		if f := netip.AddrFrom4(v4); !slices.Contains(out, f) {
			out = append(out, f)
		}
	}
	switch {
	case ipv4Compatible.Contains(a), ipv4Translated.Contains(a), nat64.Contains(a):
		add(12, 13, 14, 15)
	case localNAT64.Contains(a): // operators choose the position (RFC 6052 section 2.2)
		add(6, 7, 9, 10)
		add(7, 9, 10, 11)
		add(9, 10, 11, 12)
		add(12, 13, 14, 15)
		out = slices.DeleteFunc(out, thisNetwork.Contains) // not the chosen position
	case sixToFour.Contains(a):
		add(2, 3, 4, 5)
	case teredo.Contains(a):
		add(4, 5, 6, 7) // the Teredo server
		client := binary.BigEndian.AppendUint32(nil, ^binary.BigEndian.Uint32(b[12:]))
		out = append(out, netip.AddrFrom4([4]byte(client)))
	}
	if binary.BigEndian.Uint32(b[8:])&^(1<<25) == 0x5efe { // ISATAP (RFC 5214 section 6.1)
		add(12, 13, 14, 15)
	}
	return out
}
