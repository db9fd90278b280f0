package oddrecords

import (
	"bytes"
	"slices"
	"strings"
)

// layouts contains all types, grouped by purpose.
var layouts = slices.Concat(hosts, services, security, pointers, unknown())

// limits16 contains the limits of 16-bit fields.
var limits16 = []uint16{0, 65535}

// hosts contains the types for addresses, host information and text.
var hosts = []layout{
	{t: 1, fields: []field{octets("address", []byte{192, 0, 2, 1}, sizes(3, 5, 16)...)}, owners: unusualOwners},
	{t: 28, fields: []field{octets("address", fill(16), sizes(4, 15, 17)...)}, owners: []string{"*"}},
	{t: 10, fields: []field{octets("data", fill(4), sizes(0, 1, 255, 65000)...)}}, // NULL
	// WKS.
	{
		t: 11,
		fields: []field{
			octets("address", []byte{192, 0, 2, 1}, sizes(3)...),
			u8("protocol", 6, 0, 17, 255),
			octets("ports", []byte{0, 0, 0, 0x40},
				append(sizes(0, 1, 8192, 8193), piece{"with a zero at the end", []byte{0x40, 0}})...),
		},
	},
	// HINFO.
	{t: 13, fields: []field{text("cpu", "PC"), text("os", "Linux")}},
	// TXT.
	{t: 16, fields: []field{text("text", "v=spf1 -all"), octets("more", nil, texts()...)}, owners: []string{"*"}},
	// X25.
	{t: 19, fields: []field{text("address", "311061700956", "1", "123", "1234", "12a4", "-1234", "1234 ", strings.Repeat("1", 254))}},
	{t: 20, fields: []field{text("address", "150862028003217", "1", "+49", "15a"), octets("subaddress", str("004"), // ISDN
		piece{"missing", nil}, piece{"empty", []byte{0}}, piece{"not a number", str("x-y")}, piece{"twice", []byte("\x011\x012")})}},
	{t: 22, fields: []field{octets("address", []byte{0x47, 0, 5, 0x80}, sizes(1, 2, 20, 21, 255, 256)...)}}, // NSAP
	{t: 27, fields: []field{ // GPOS
		text("longitude", "-32.6882", "0", "180", "180.1", "-180", "-180.1", "181", "1e2", "+1", "1.", ".5", "x", " 1", "1 ", "-", "00012"),
		text("latitude", "-16.8652", "90", "90.1", "-90", "-91", "1e1", "+1", "x", "."),
		text("altitude", "10.0", "-10", "1e3", "x", "99999999", "10m"),
	}},
	{t: 29, fields: []field{ // LOC
		u8("version", 0, 1, 255),
		u8("size", 0x12, 0, 0x10, 0x01, 0x99, 0x9a, 0xa1, 0x0a, 0xff),
		u8("horizontal precision", 0x16, 0, 0x09, 0x9a, 0xa0, 0x0f),
		u8("vertical precision", 0x13, 0, 0x9a, 0xa0, 0x0b),
		u32("latitude", 1<<31+1000, 0, 1<<31, 1<<31+324000000, 1<<31+324000001, 1<<31-324000000, 1<<31-324000001, 1<<32-1),
		u32("longitude", 1<<31+1000, 0, 1<<31, 1<<31+648000000, 1<<31+648000001, 1<<31-648000000, 1<<31-648000001, 1<<32-1),
		u32("altitude", 10000000, 0, 1<<31, 1<<32-1),
	}},
	{t: 31, fields: []field{octets("data", fill(4), sizes(1, 255)...)}}, // EID
	{t: 32, fields: []field{octets("data", fill(4), sizes(1, 255)...)}}, // NIMLOC
	// ATMA.
	{
		t:     34,
		whole: []piece{{"E.164 of digits", []byte("\x014969")}, {"E.164 of letters", []byte("\x01abcd")}, {"E.164 of nothing", []byte{1}}},
		fields: []field{
			u8("format", 0, 1, 2, 255),
			octets("address", fill(20),
				append(sizes(0, 1, 19, 21), piece{"of letters", []byte("abc")}, piece{"of digits", []byte("4969")})...),
		},
	},
	// A6.
	{
		t: 38,
		fields: []field{
			u8("prefix length", 64, 0, 1, 127, 128, 129, 255),
			octets("suffix", append(make([]byte, 7), 9), sizes(0, 7, 8, 9, 16)...),
			nameField("prefix name"),
		},
		whole: []piece{
			{"128 bits of prefix and a name", []byte("\x80\x04host\x00")},
			{"no prefix and a name", append(append([]byte{0}, fill(16)...), 0)},
			{"no prefix", append([]byte{0}, fill(16)...)},
			{"bits of the prefix in the suffix", append([]byte{60}, append([]byte{0xff}, append(fill(8), 0)...)...)},
		},
	},
	{t: 40, fields: []field{u8("coding", 1, 0, 2, 255), u8("subcoding", 1, 0, 255), octets("data", fill(3), sizes(0, 1)...)}}, // SINK
	{t: 42, fields: []field{octets("items", []byte{0, 1, 24, 3, 192, 0, 2}, prefixes()...)}},                                  // APL
	{t: 49, fields: []field{octets("data", append([]byte{0, 1, 1}, fill(32)...), sizes(1, 2, 3, 35, 300)...)}},                // DHCID
	{t: 56, fields: []field{text("status", "ok"), octets("more", nil, texts()...)}},                                           // NINFO
	{t: 99, fields: []field{text("text", "v=spf1 -all"), octets("more", nil, texts()...)}},                                    // SPF
	{t: 100, fields: []field{octets("data", fill(4), sizes(1)...)}},                                                           // UINFO
	{t: 101, fields: []field{u32("number", 1, 0)}},                                                                            // UID
	{t: 102, fields: []field{u32("number", 1, 0)}},                                                                            // GID
	{t: 103, fields: []field{octets("data", fill(4), sizes(1)...)}},                                                           // UNSPEC
	{t: 104, fields: []field{u16("preference", 10, limits16...), octets("node", fill(8), sizes(7, 9)...)}},                    // NID
	{t: 105, fields: []field{u16("preference", 10, limits16...), octets("locator", fill(4), sizes(3, 5)...)}},                 // L32
	{t: 106, fields: []field{u16("preference", 10, limits16...), octets("locator", fill(8), sizes(7, 9)...)}},                 // L64
	{t: 108, fields: []field{octets("address", fill(6), sizes(5, 7, 8)...)}},                                                  // EUI48
	{t: 109, fields: []field{octets("address", fill(8), sizes(6, 7, 9)...)}},                                                  // EUI64
	{t: 258, fields: []field{text("text", "app-name:x"), octets("more", nil, texts()...)}},                                    // AVC
	{t: 259, fields: []field{ // DOA
		u32("enterprise", 0, 1<<32-1), u32("type", 1, 0), u8("location", 1, 0, 2, 3, 4, 255),
		text("media type", "text/plain"), octets("data", fill(5), sizes(0, 1)...),
	}},
	{t: 261, fields: []field{text("text", "qnamemin"), octets("more", str("exterr=15-17"), texts()...)}}, // RESINFO
	{t: 262, fields: []field{text("text", "ETH"), octets("more", nil, texts()...)}},                      // WALLET
}

// unusualOwners contains names that some implementations cannot print, parse or store.
var unusualOwners = []string{
	"*", "@", "a\\.", "\\.", "x.a\\.", "x.\\.", "x.$a", "*.odd", "odd.*", "*.*", "a\\.b", "a\\032b", "\\034a\\034", "a\\;b", "\\;a",
	"\\(a", "a\\)", "\\$a", "\\$ORIGIN", "\\$TTL", "\\@", "a\\\\b", "\\000", "a\\000b", "\\009a", "\\010a", "a\\013",
	"\\127", "\\228", "\\255", "'a", "a'b", "#a", "a=b", "a,b", "a/b", "a_b", "-a", "a-", "--", "_", "1", "IN", "A", "300",
	"\\042a", "a\\042", "+", "~", "a|b", "{a}", "[a]", "\\037", "?", "!", "&", "<a>", "a:b", "`", "^", "UPPER", strings.Repeat("o", 63),
	strings.Repeat("o", 63) + "." + strings.Repeat("p", 63) + "." + strings.Repeat("q", 63), strings.Repeat("o.", 100) + "o",
}

// texts returns data that follows a first character-string.
func texts() []piece {
	return []piece{
		{"one more", str("abc")},
		{"an empty one", []byte{0}},
		{"thirty", []byte(strings.Repeat("\x03abc", 30))},
		{"truncated", []byte("\x05abc")},
		{"of 4 KiB", []byte(strings.Repeat(string(str(strings.Repeat("t", 255))), 16))},
		{"of 60 KiB", []byte(strings.Repeat(string(str(strings.Repeat("t", 255))), 240))},
		{"63", []byte(strings.Repeat("\x01a", 63))},
		{"64", []byte(strings.Repeat("\x01a", 64))},
		{"of maximum size", []byte(strings.Repeat(string(str(strings.Repeat("t", 255))), 255) + strings.Repeat("\x01a", 120))},
	}
}

// prefixes returns lists of APL items (RFC 3123 section 4).
func prefixes() []piece {
	return []piece{
		{"none", nil},
		{"the whole IPv4", []byte{0, 1, 0, 0}},
		{"negated", []byte{0, 1, 24, 0x83, 192, 0, 2}},
		{"IPv6", []byte{0, 2, 32, 4, 0x20, 1, 0xd, 0xb8}},
		{"with a zero at the end", []byte{0, 1, 24, 4, 192, 0, 2, 0}},
		{"shorter than its prefix", []byte{0, 1, 24, 1, 10}},
		{"longer than its prefix", []byte{0, 1, 8, 3, 10, 1, 2}},
		{"IPv4 prefix 32", []byte{0, 1, 32, 4, 192, 0, 2, 1}},
		{"IPv4 prefix 33", []byte{0, 1, 33, 4, 192, 0, 2, 1}},
		{"IPv4 of 5 octets", []byte{0, 1, 32, 5, 192, 0, 2, 1, 9}},
		{"IPv6 prefix 128", append([]byte{0, 2, 128, 16}, fill(16)...)},
		{"IPv6 prefix 129", append([]byte{0, 2, 129, 16}, fill(16)...)},
		{"IPv6 of 17 octets", append([]byte{0, 2, 128, 17}, fill(17)...)},
		{"family 0", []byte{0, 0, 8, 1, 10}},
		{"family 3", []byte{0, 3, 8, 1, 10}},
		{"family 65535", []byte{255, 255, 255, 2, 1, 2}},
		{"two", []byte{0, 1, 8, 1, 10, 0, 1, 8, 1, 11}},
		{"duplicate", []byte{0, 1, 8, 1, 10, 0, 1, 8, 1, 10}},
		{"truncated", []byte{0, 1, 24, 3, 192, 0}},
		{"bits beyond the prefix", []byte{0, 1, 23, 3, 192, 0, 3}},
		{"64", bytes.Repeat([]byte{0, 1, 8, 1, 10}, 64)},
		{"65", bytes.Repeat([]byte{0, 1, 8, 1, 10}, 65)},
	}
}

// pointers contains the types that refer to other names.
var pointers = []layout{
	{t: 2, fields: []field{nameField("server")}, owners: []string{"*", "*.odd", "odd.*", "@"}}, // NS
	{t: 3, fields: []field{nameField("host")}},
	{t: 4, fields: []field{nameField("host")}},                                              // MD, MF
	{t: 5, fields: []field{nameField("target")}, owners: []string{"*"}, whole: selfTargets}, // CNAME
	{t: 7, fields: []field{nameField("host")}},
	{t: 8, fields: []field{nameField("mailbox")}},
	{t: 9, fields: []field{nameField("mailbox")}},                                                                   // MB, MG, MR
	{t: 12, fields: []field{nameField("target")}, owners: []string{"*"}},                                            // PTR
	{t: 14, fields: []field{nameField("responsible"), nameField("errors")}},                                         // MINFO
	{t: 15, fields: []field{u16("preference", 10, limits16...), nameField("exchange")}, owners: []string{"*", "@"}}, // MX
	{t: 17, fields: []field{nameField("mailbox"), nameField("text")}},                                               // RP
	{t: 18, fields: []field{u16("subtype", 1, limits16...), nameField("host")}},                                     // AFSDB
	{t: 21, fields: []field{u16("preference", 10, limits16...), nameField("host")}},                                 // RT
	{t: 23, fields: []field{nameField("owner")}},                                                                    // NSAP-PTR
	{t: 26, fields: []field{u16("preference", 10, limits16...), nameField("map822"), nameField("mapx400")}},         // PX
	// SRV.
	{
		t:      33,
		fields: []field{u16("priority", 0, 65535), u16("weight", 0, 65535), u16("port", 443, limits16...), nameField("target")},
		owners: []string{"*", "_sip._udp"},
	},
	{
		t: 35,
		fields: []field{ // NAPTR
			u16("order", 100, limits16...),
			u16("preference", 10, limits16...),
			text("flags", "u", "", "s", "S", "up", "0", "9", "-", "u u", "!"),
			text("services", "E2U+sip", "", "e2u", "a b", "+", "E2U+sip:x"),
			text("regexp", "!^.*$!sip:info@example.org!", expressions...),
			nameField("replacement"),
		},
		whole: []piece{
			{"neither regexp nor replacement", []byte("\x00\x01\x00\x01\x01u\x00\x00\x00")},
			{"regexp and replacement", []byte("\x00\x01\x00\x01\x01u\x00\x08!^.*$!x!\x01a\x00")},
			{"replacement only", []byte("\x00\x01\x00\x01\x01s\x00\x00\x01a\x00")},
		},
	},
	{t: 36, fields: []field{u16("preference", 10, limits16...), nameField("exchanger")}},                   // KX
	{t: 39, fields: []field{nameField("target")}, owners: []string{"*", "*.odd", "@"}, whole: selfTargets}, // DNAME
	{t: 58, fields: []field{nameField("previous"), nameField("next")}},                                     // TALINK
	{t: 107, fields: []field{u16("preference", 10, limits16...), nameField("fqdn")}},                       // LP
	// URI.
	{
		t: 256,
		fields: []field{u16("priority", 10, limits16...), u16("weight", 1, limits16...), octets("target", []byte("https://example.org/"),
			piece{"empty", nil}, piece{"of one octet", []byte("x")}, piece{"in quotes", []byte(`"x"`)},
			piece{"with a backslash", []byte(`a\b`)},
			piece{"with spaces and zeros", []byte("a b\x00\xff")}, piece{"long", []byte(strings.Repeat("u", 1000))})},
	},
}

// selfTargets contains targets at or near the owner.
var selfTargets = []piece{
	{"the owner", []byte("\x03odd" + Here)},
	{"below the owner", []byte("\x01a\x03odd" + Here)},
	{"the apex", []byte(Here)},
	{"the wildcard", []byte("\x01*" + Here)},
}

// expressions contains values for the regexp field of NAPTR (RFC 3402 section 3.2).
var expressions = []string{
	"!^.*$!x!i", "!^.*$!x!ii", "!^.*$!x!g", "!^.*$!x", "!^.*$", "!", "!!", "!!!", "!!x!", "!a!!", "!a!b!c!",
	"!(a)!\\1!", "!a!\\1!", "!(a)!\\2!", "!(a)(b)!\\2\\1!", "!(a!x!", "!a)!x!", "![a!x!", "!*a!x!",
	"!a{2}!x!", "!a{2,1}!x!", "!a\\!b!x!", "!a!b\\!c!", "1a1b1", "0a0b0", "\\a\\b\\", "iaibi", "/a/b/", " a b ",
	"!a!b!\x00", "!a|b!x!", "!a||b!x!", "!()!x!", "!a!\\0!", "!a!\\9!", "!(a)!\\a!", "!a\\!x!",
	"!^(\\+44)(.*)$!\\1\\2!", "!a**!x!", "!a+?!x!", "![[:alpha:]]!x!", "![[:foo:]]!x!", "![b-a]!x!", "!\\1!x!",
	"!(a)\\1!x!", "x", "!\xc3\xa4!x!", "!a{256}!x!", "!a{,2}!x!", "!^*!x!", "!|a!x!", "!a!x!I",
}

// unknown returns unassigned types and types that are newer than most servers.
func unknown() (all []layout) {
	// 66: DSYNC
	for _, t := range []uint16{
		53 + 13, 67, 68, 110, 127, 263, 264, 265, 1000, 32767, 32770, 40000, 65280, 65400, 65401, 65402, 65533, 65534,
	} {
		all = append(all, layout{
			t:      typeOf(t),
			fields: []field{octets("data", fill(9), append(sizes(0, 1, 400), piece{"like a pointer", []byte{0xff, 0xff}})...)},
		})
	}
	return all
}
