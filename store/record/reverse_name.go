package record

import (
	"encoding/hex"
	"net/netip"
	"slices"
	"strconv"
	"strings"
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

// ReverseAddress is the inverse of ReverseName. It also accepts the names in classless zones, such as
// 5.0/25.2.0.192.in-addr.arpa (RFC 2317), without checking their ranges.
func (n Name) ReverseAddress() (addr netip.Addr, ok bool) {
	if !n.IsReverse() {
		return addr, false
	}

	var labels []string
	for rest := n; rest.Labels() > ReverseIPv4.Labels(); rest = rest.Parent() {
		labels = append(labels, string(rest[1:1+rest[0]]))
	}

	// The second label of a classless name, such as 0/25, is no part of the address.
	if len(labels) == 5 && strings.ContainsAny(labels[1], "/-") {
		labels = slices.Delete(labels, 1, 2)
		n = n[:1+n[0]] + n.Parent().Parent()
	}

	// Parse the labels as an IPv4 address and as the nibbles of an IPv6 address. The final comparison
	// rejects the wrong tree and other spellings.
	slices.Reverse(labels)
	addr, _ = netip.ParseAddr(strings.Join(labels, "."))
	if raw, err := hex.DecodeString(strings.Join(labels, "")); err == nil && len(raw) == 16 {
		addr = netip.AddrFrom16([16]byte(raw))
	}
	return addr, addr.IsValid() && n.Equal(ReverseName(addr))
}
