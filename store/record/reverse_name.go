package record

import (
	"net/netip"
	"slices"
	"strconv"
)

// The reverse trees (RFC 1035 section 3.5, RFC 3596 section 2.5).
const (
	ReverseIPv4 Name = "\x07in-addr\x04arpa\x00"
	ReverseIPv6 Name = "\x03ip6\x04arpa\x00"
)

// IsReverse reports whether a name is at or below in-addr.arpa or ip6.arpa.
func (n Name) IsReverse() bool { return n.In(ReverseIPv4) || n.In(ReverseIPv6) }

// ReverseName returns the name of the PTR record of an address.
func ReverseName(addr netip.Addr) Name {
	var wire []byte
	appendLabel := func(n byte, base int) {
		label := strconv.FormatUint(uint64(n), base)
		wire = append(append(wire, byte(len(label))), label...)
	}
	for _, b := range slices.Backward(addr.AsSlice()) {
		if addr.Is4() {
			appendLabel(b, 10)
		} else {
			appendLabel(b&0xf, 16)
			appendLabel(b>>4, 16)
		}
	}
	if addr.Is4() {
		return Name(wire) + ReverseIPv4
	}
	return Name(wire) + ReverseIPv6
}
