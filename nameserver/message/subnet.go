package message

import (
	"encoding/binary"
	"net/netip"
)

// Format of the client subnet option: family[2], source prefix length[1], scope prefix length[1]
// and the significant bytes of the address (RFC 7871 section 6).
const (
	subnetFixed = 4
	MaxSubnet   = subnetFixed + 16

	familyIPv4, familyIPv6 = 1, 2
)

// ParseSubnet parses the option of a query. known is false if the address family is unsupported; ok
// is false if the option is malformed and the query must get FORMERR.
func ParseSubnet(b []byte) (client netip.Addr, length int, known, ok bool) {
	if len(b) < subnetFixed {
		return client, 0, false, false
	}
	length = int(b[2])
	var full [16]byte
	width := 32
	switch binary.BigEndian.Uint16(b) {
	case familyIPv4:
	case familyIPv6:
		width = 128
	default:
		return client, 0, false, true
	}
	given := b[subnetFixed:]
	if b[3] != 0 || length > width || len(given) != (length+7)/8 {
		return client, 0, true, false
	}
	copy(full[:], given)
	client = netip.AddrFrom16(full)
	if width == 32 {
		client = netip.AddrFrom4([4]byte(full[:4]))
	}
	if rest := length % 8; rest != 0 && given[len(given)-1]<<rest != 0 {
		return client, 0, true, false
	}
	return client, length, true, true
}
