package interop

import (
	"github.com/eider-dns/eider/store/record"
)

// Each rule lists the fields of a type's rdata as steps. A step checks the field at the start of its
// argument, and returns the bytes after that field. So nil, nil means that it has accepted all the
// remaining bytes. The functions in this file are the steps for fields that need more than a length.

// preference matches the first field of NID, L32 and L64.
var preference = fixed(2, "a preference")

// addressRules covers the types for addresses, locations and descriptions of hosts. The keys are the
// type numbers of IANA. texts(0) allows any number of texts.
var addressRules = map[record.Type]rule{
	1:  {"A", "RFC 1035 section 3.4.1", []step{fixed(4, "an address")}},
	28: {"AAAA", "RFC 3596 section 2.2", []step{fixed(16, "an address")}},
	10: {"NULL", "RFC 1035 section 3.3.10", []step{remainder(1, "data")}}, // Knot DNS rejects empty rdata
	11: {"WKS", "RFC 1035 section 3.4.2", []step{fixed(4, "an address"), fixed(1, "a protocol"), portBitmap}},
	13: {"HINFO", "RFC 1035 section 3.3.2", []step{text("the hardware", nil), text("the operating system", nil)}},
	16: {"TXT", "RFC 1035 section 3.3.14", []step{texts(0)}},
	19: {
		"X25", "RFC 1183 section 3.1",
		[]step{text("an address of at least 4 digits", func(s []byte) bool { return len(s) >= 4 && isDigits(s) })},
	},
	20:  {"ISDN", "RFC 1183 section 3.2", []step{text("an ISDN address", nil), optional(text("a subaddress", nil))}},
	22:  {"NSAP", "RFC 1706 section 5", []step{remainder(1, "an address")}},
	27:  {"GPOS", "RFC 1712 section 3", []step{text("a longitude", nil), text("a latitude", nil), text("an altitude", nil)}},
	29:  {"LOC", "RFC 1876 section 2", []step{location}},
	31:  {"EID", "draft-ietf-nimrod-dns-02 section 3", []step{remainder(1, "an identifier")}},
	32:  {"NIMLOC", "draft-ietf-nimrod-dns-02 section 3", []step{remainder(1, "a locator")}},
	34:  {"ATMA", "af-saa-0069 section 5", []step{atmAddress}},
	38:  {"A6", "RFC 6563 section 3.1", []step{a6Address}},
	40:  {"SINK", "draft-eastlake-kitchen-sink-02 section 2", []step{remainder(3, "a meaning, a coding and a subcoding")}},
	42:  {"APL", "RFC 3123 section 4", []step{prefixes}},
	49:  {"DHCID", "RFC 4701 section 3", []step{remainder(1, "an identifier")}},
	56:  {"NINFO", "draft-reid-dnsext-zs-01 section 2", []step{texts(0)}},
	67:  {"HHIT", "RFC 9886 section 5.1", []step{remainder(1, "data")}},
	68:  {"BRID", "RFC 9886 section 5.2", []step{remainder(1, "data")}},
	99:  {"SPF", "RFC 4408 section 3.1.1", []step{texts(64)}}, // limit of NSD
	104: {"NID", "RFC 6742 section 2.1", []step{preference, fixed(8, "a node identifier")}},
	105: {"L32", "RFC 6742 section 2.2", []step{preference, fixed(4, "a locator")}},
	106: {"L64", "RFC 6742 section 2.3", []step{preference, fixed(8, "a locator")}},
	108: {"EUI48", "RFC 7043 section 3.1", []step{fixed(6, "an address")}},
	109: {"EUI64", "RFC 7043 section 4.1", []step{fixed(8, "an address")}},
	258: {"AVC", "RFC 1035 section 3.3.14", []step{texts(0)}},
	259: {
		"DOA", "draft-durand-doa-over-dns-02 section 3.1",
		[]step{fixed(9, "an enterprise, a type and a location"), text("a media type", nil), remainder(0, "data")},
	},
	261: {"RESINFO", "RFC 9606 section 4", []step{texts(0)}},
	262: {"WALLET", "RFC 1035 section 3.3.14", []step{texts(0)}},
}

// portBitmap matches the service bitmap of a WKS, without trailing zeros. It has one bit for each
// port, so 65,536 ports take 8192 bytes.
func portBitmap(b []byte) ([]byte, *Error) {
	if len(b) > 8192 || (len(b) > 0 && b[len(b)-1] == 0) {
		return nil, expected("a bitmap of at most 8192 bytes without trailing zeros")
	}
	return nil, nil
}

// location matches a LOC. Only the values of version 0 are checked. Its 16 bytes are:
//
//	version[1], size[1], horizontal precision[1], vertical precision[1], latitude[4], longitude[4], altitude[4]
func location(b []byte) ([]byte, *Error) {
	if len(b) < 16 {
		return nil, malformed("16 bytes, got %d", len(b))
	}
	if b[0] != 0 {
		return b[16:], nil
	}

	// Each of these lengths is digit * 10^power centimeters, with four bits for each number.
	for i, what := range [...]string{"size", "horizontal precision", "vertical precision"} {
		n := b[1+i]
		digit := n >> 4
		power := n & 15
		isValid := digit >= 1 && digit <= 9 && power <= 9
		if n != 0 && !isValid {
			return nil, expected("a %s encoded as a digit from 1 to 9 and a power of ten, got 0x%02x", what, n)
		}
	}

	// Latitude and longitude are in thousandths of an arc second, 3,600,000 per degree, and offset by 2^31.
	for i, limit := range [...]int64{90, 180} {
		n := int64(u16(b[4+4*i:]))<<16 | int64(u16(b[6+4*i:]))
		n -= 1 << 31
		if n > limit*3600000 || -n > limit*3600000 {
			return nil, expected("a %s of at most %d degrees", [...]string{"latitude", "longitude"}[i], limit)
		}
	}
	return b[16:], nil
}

// atmAddress matches an ATMA: a format and an address, which consists of digits in format 1.
func atmAddress(b []byte) ([]byte, *Error) {
	if len(b) < 2 || (b[0] == 1 && !isDigits(b[1:])) {
		return nil, expected("an address, which must consist of digits in format 1")
	}
	return nil, nil
}

// maxPrefixes is the maximum number of APL items in NSD.
const maxPrefixes = 64

// prefixes matches the items of an APL. Each item is:
//
//	family[2], prefix length in bits[1], negation flag (0x80) and size of the address[1], address[size]
//
// The lengths are checked against the family only for IPv4 (1) and IPv6 (2).
func prefixes(b []byte) ([]byte, *Error) {
	for n := 0; len(b) > 0; n++ {
		if n == maxPrefixes {
			return nil, expected("at most %d prefixes", maxPrefixes)
		}
		if len(b) < 4 || len(b) < 4+int(b[3]&0x7f) {
			return nil, malformed("complete prefixes, got a truncated one")
		}

		family := u16(b)
		size := int(b[3] & 0x7f) // without the negation flag
		maxBytes, known := map[uint16]int{1: 4, 2: 16}[family]
		switch {
		case known && (int(b[2]) > 8*maxBytes || size > maxBytes):
			return nil, expected("a prefix of at most %d bits, got /%d in %d bytes", 8*maxBytes, b[2], size)
		case size > 0 && b[3+size] == 0: // the last byte of the address
			return nil, expected("prefixes without trailing zeros")
		}
		b = b[4+size:]
	}
	return nil, nil
}

// a6Address matches an A6 (RFC 2874 section 3.1): prefix length, address suffix and, unless the
// length is 0, prefix name.
func a6Address(b []byte) ([]byte, *Error) {
	if len(b) == 0 || b[0] > 128 {
		return nil, expected("a prefix of at most 128 bits")
	}

	// The suffix has the 128-b[0] bits after the prefix, rounded up to bytes: (128-b[0]+7)/8.
	rest, f := fixed((135-int(b[0]))/8, "an address suffix")(b[1:])
	if f != nil || b[0] == 0 {
		return rest, f
	}

	// The first byte of the suffix is padded with leading zeros.
	if padding := b[0] % 8; padding > 0 && b[1]>>(8-padding) != 0 {
		return nil, expected("an address suffix without bits of the prefix")
	}
	return name("the name of the prefix")(rest)
}
