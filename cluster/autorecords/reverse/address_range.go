package reverse

import (
	"net/netip"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// addressRange describes the addresses whose PTR records belong in a reverse zone.
type addressRange struct {
	apex   record.Name  // in lower case
	prefix netip.Prefix // the enclosing /24 if the zone is classless

	classless   bool // RFC 2317
	first, last byte // of a classless zone: the range of the last byte of its addresses
}

// rangeOf returns the addresses of the zone with that apex, or false if it is not a reverse zone.
func rangeOf(apex record.Name) (r addressRange, ok bool) {
	r.apex = apex.Lower()
	if r.prefix, ok = prefixOf(r.apex); ok || !r.apex.In(record.ReverseIPv4) {
		return r, ok
	}

	// The apex may be one label below that of a /24, such as 0/26.2.0.192.in-addr.arpa.
	if r.prefix, ok = prefixOf(r.apex.Parent()); !ok || r.prefix.Bits() != 24 {
		return r, false
	}
	r.classless = true
	r.first, r.last, ok = parseClassless(firstLabel(r.apex))
	return r, ok
}

// ClasslessParent returns the /24 that contains a classless zone (RFC 2317), or false for other zones.
func ClasslessParent(apex record.Name) (netip.Prefix, bool) {
	r, ok := rangeOf(apex)
	return r.prefix, ok && r.classless
}

func firstLabel(name record.Name) string { return string(name[1 : 1+name[0]]) }

// prefixOf returns the network of a name in lower case (RFC 1035 section 3.5, RFC 3596 section 2.5).
func prefixOf(name record.Name) (netip.Prefix, bool) {
	addrBytes := 4
	base := 10
	labelBits := 8
	if name.In(record.ReverseIPv6) {
		addrBytes = 16
		base = 16
		labelBits = 4
	} else if !name.In(record.ReverseIPv4) {
		return netip.Prefix{}, false
	}

	// Both in-addr.arpa and ip6.arpa have two labels.
	bits := (name.Labels() - record.ReverseIPv4.Labels()) * labelBits
	if bits > 8*addrBytes {
		return netip.Prefix{}, false
	}

	// The first label contains the last bits of the prefix.
	var raw [16]byte
	for bit := bits - labelBits; bit >= 0; bit, name = bit-labelBits, name.Parent() {
		value, ok := parseNumber(firstLabel(name), base, labelBits)
		if !ok {
			return netip.Prefix{}, false
		}
		raw[bit/8] |= value << (8 - labelBits - bit%8)
	}

	addr, _ := netip.AddrFromSlice(raw[:addrBytes])
	return netip.PrefixFrom(addr, bits), true
}

// parseNumber parses a number of at most 8 bits without leading zeros.
func parseNumber(text string, base, bits int) (byte, bool) {
	n, err := strconv.ParseUint(text, base, bits)
	return byte(n), err == nil && (len(text) == 1 || text[0] != '0')
}

// parseClassless parses the first label of a classless zone: FIRST/LENGTH, FIRST-LENGTH or
// FIRST-LAST. If both readings of a hyphen are valid, 25 to 30 are lengths.
func parseClassless(label string) (first, last byte, ok bool) {
	at := strings.IndexAny(label, "/-")
	if at < 0 {
		return 0, 0, false
	}
	first, firstOK := parseNumber(label[:at], 10, 8)
	second, secondOK := parseNumber(label[at+1:], 10, 8)
	if !firstOK || !secondOK {
		return 0, 0, false
	}

	isRange := label[at] == '-' && first <= second
	isLength := second >= 25 && second <= 32
	if isLength && (!isRange || second <= 30) {
		if hosts := byte(1)<<(32-second) - 1; first&hosts == 0 { // hosts masks the bits after the prefix
			return first, first | hosts, true
		}
	}
	return first, second, isRange
}

func (r *addressRange) contains(addr netip.Addr) bool {
	if !r.prefix.Contains(addr) {
		return false
	}
	if !r.classless {
		return true
	}

	lastByte := addr.As4()[3]
	return lastByte >= r.first && lastByte <= r.last
}

// nameOf returns the name of the PTR record of an address in the range.
func (r *addressRange) nameOf(addr netip.Addr) record.Name {
	name := record.ReverseName(addr)
	if r.classless {
		return name[:1+name[0]] + r.apex // the first label, with its length byte
	}
	return name
}

// addressOf is the inverse of nameOf for a name in lower case at or below the apex. It returns
// false if the name belongs to no address in the range.
func (r *addressRange) addressOf(name record.Name) (netip.Addr, bool) {
	if !r.classless {
		p, ok := prefixOf(name)
		return p.Addr(), ok && p.IsSingleIP()
	}

	raw := r.prefix.Addr().As4()
	ok := false
	raw[3], ok = parseNumber(firstLabel(name), 10, 8)
	addr := netip.AddrFrom4(raw)
	return addr, ok && name.Parent() == r.apex && r.contains(addr)
}
