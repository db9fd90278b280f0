package oddrecords

import (
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

func typeOf(t uint16) record.Type { return record.Type(t) }

var (
	algorithms = []byte{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 12, 13, 14, 15, 16, 17, 23, 252, 253, 254, 255}
	privateDNS = []piece{
		{"of a private algorithm with a name", append([]byte("\x07example\x00"), fill(8)...)},
		{"that is a name only", []byte("\x07example\x00")},
		{"of a private algorithm with an OID", append([]byte{6, 6, 4, 1, 2, 3, 4}, fill(8)...)},
	}
	keys = append(sizes(0, 1, 2, 3, 4, 16, 31, 32, 33, 57, 64, 65, 96, 128, 129, 256, 1000),
		piece{"an RSA key", append([]byte{3, 1, 0, 1}, fill(128)...)}, piece{"an RSA key without modulus", []byte{3, 1, 0, 1}},
		piece{"an RSA key with a truncated exponent", []byte{200, 1, 0, 1}},
		piece{"an RSA key without exponent", append([]byte{0, 0, 0}, fill(64)...)})
	digests = append(sizes(0, 1, 19, 20, 21, 31, 32, 33, 47, 48, 49, 64), privateDNS...)
	hashes  = []byte{0, 1, 2, 3, 4, 5, 6, 128, 254, 255}
)

// combinations returns RDATA that consists of head, an algorithm number and a filler, for all
// combinations.
func combinations(head []byte, numbers []byte, filling []piece) (all []piece) {
	for _, n := range numbers {
		for _, f := range filling {
			all = append(all, piece{
				"algorithm " + string('0'+rune(n)/100) + string('0'+rune(n)/10%10) + string('0'+rune(n)%10) + ", data " + f.desc,
				slices.Concat(head, []byte{n}, f.data),
			})
		}
	}
	return all
}

// security contains the types for DNSSEC, keys and certificates.
var security = []layout{
	key(25, 256), key(48, 257), key(57, 0), key(60, 257), // KEY, DNSKEY, RKEY, CDNSKEY
	signature(24), signature(46), // SIG, RRSIG
	digest(43), digest(59), digest(32768), digest(32769), // DS, CDS, TA, DLV
	// NXT.
	{
		t: 30,
		fields: []field{
			nameField("next"),
			octets("types", []byte{0x40},
				append(sizes(0, 1, 16, 17), piece{"with a zero at the end", []byte{0x40, 0}}, piece{"of type 0", []byte{0xc0}})...),
		},
	},
	// NSEC.
	{t: 47, fields: []field{nameField("next"), typeBitmap("types")}, owners: []string{"@", "*"}},
	{t: 50, fields: []field{ // NSEC3
		u8("hash", 1, 0, 2, 255),
		u8("flags", 0, 1, 2, 255),
		u16("iterations", 0, 1, 100, 101, 150, 500, 2500, 2501, 65535),
		octets("salt", []byte{0}, piece{"of 4 octets", append([]byte{4}, fill(4)...)},
			piece{"of 255 octets", append([]byte{255}, fill(255)...)}, piece{"truncated", []byte{200, 1}}),
		octets("next", append([]byte{20}, fill(20)...), piece{"empty", []byte{0}}, piece{"of 1 octet", []byte{1, 1}},
			piece{"of 21 octets", append([]byte{21}, fill(21)...)}, piece{"of 255 octets", append([]byte{255}, fill(255)...)}),
		typeBitmap("types"),
	}, owners: []string{"2t7b4g4vsa5smi47k61mv5bv1a22bojr", "2T7B4G4VSA5SMI47K61MV5BV1A22BOJR", "2t7b4g4v", "*", "@"}},
	{t: 51, fields: []field{ // NSEC3PARAM
		u8("hash", 1, 0, 2, 255),
		u8("flags", 0, 1, 2, 255),
		u16("iterations", 0, 1, 100, 101, 150, 500, 2500, 2501, 65535),
		octets("salt", []byte{0}, piece{"of 4 octets", append([]byte{4}, fill(4)...)},
			piece{"of 255 octets", append([]byte{255}, fill(255)...)}, piece{"truncated", []byte{200, 1}}),
	}, owners: []string{"@", "*"}},
	// CERT.
	{
		t: 37,
		fields: []field{
			u16("type", 1, 0, 2, 3, 4, 5, 6, 7, 8, 9, 252, 253, 254, 255, 256, 65535),
			u16("tag", 12345, limits16...),
			u8("algorithm", 8, algorithms...),
			octets("certificate", fill(24), append(sizes(0, 1, 1000), privateDNS...)...),
		},
	},
	// SSHFP.
	{
		t: 44,
		fields: []field{
			u8("algorithm", 1, 0, 2, 3, 4, 5, 6, 7, 255),
			u8("digest type", 1, 0, 2, 3, 255),
			octets("fingerprint", fill(20), sizes(0, 1, 19, 21, 31, 32, 33)...),
		},
		whole: combinations([]byte{4}, []byte{0, 1, 2, 3}, sizes(20, 32, 48)),
	},
	// IPSECKEY.
	{
		t: 45,
		fields: []field{
			u8("precedence", 10, 0, 255),
			octets("gateway", []byte{1, 2, 192, 0, 2, 1}, gateways(true)...),
			octets("key", fill(20), sizes(0, 1, 255, 1000)...),
		},
		whole: []piece{
			{"nothing", []byte{10, 0, 0}},
			{"a gateway without key", []byte{10, 1, 0, 192, 0, 2, 1}},
			{"a gateway without key of algorithm 2", []byte{10, 1, 2, 192, 0, 2, 1}},
		},
	},
	{t: 52, fields: certificate},
	{t: 53, fields: certificate}, // TLSA, SMIMEA
	// HIP.
	{t: 55, fields: []field{
		octets("lengths", []byte{16, 2, 0, 20}, piece{"of no tag", []byte{0, 2, 0, 36}},
			piece{"of no key", []byte{36, 2, 0, 0}}, piece{"exceeding the RDATA", []byte{16, 2, 0, 200}},
			piece{"algorithm 0", []byte{16, 0, 0, 20}}, piece{"algorithm 255", []byte{16, 255, 0, 20}}),
		octets("tag and key", fill(36)),
		octets("servers", nil, piece{"one", []byte("\x03rvs\x00")}, piece{"root", []byte{0}},
			piece{"two", []byte("\x03rvs\x00\x04rvs2\x00")}, piece{"60", []byte(strings.Repeat("\x01a\x00", 60))},
			piece{"61", []byte(strings.Repeat("\x01a\x00", 61))}, piece{"62", []byte(strings.Repeat("\x01a\x00", 62))},
			piece{"65", []byte(strings.Repeat("\x01a\x00", 65))}, piece{"truncated", []byte("\x03rv")},
			piece{"a pointer", []byte{0xff, 0xff}}),
	}},
	// OPENPGPKEY.
	{t: 61, fields: []field{octets("key", fill(20), sizes(0, 1, 3, 4000)...)}},
	// CSYNC.
	{t: 62, fields: []field{u32("serial", 1, 0, 1<<32-1), u16("flags", 3, 0, 1, 2, 4, 65535), typeBitmap("types")}, owners: []string{"@"}},
	// ZONEMD.
	{
		t: 63,
		fields: []field{
			u32("serial", 1, 0, 1<<32-1),
			u8("scheme", 1, 0, 2, 240, 255),
			u8("hash", 1, 0, 2, 3, 240, 255),
			octets("digest", fill(48), sizes(0, 1, 11, 12, 47, 49, 64)...),
		},
		owners: []string{"@"},
		whole:  combinations([]byte{0, 0, 0, 1, 1}, []byte{0, 1, 2, 3, 240}, sizes(1, 12, 47, 48, 64, 65)),
	},
	{t: 260, fields: []field{u8("precedence", 10, 0, 255), octets("relay", []byte{1, 192, 0, 2, 1}, gateways(false)...)}}, // AMTRELAY
}

func key(t uint16, flags uint16) layout {
	return layout{
		t: typeOf(t),
		fields: []field{
			u16("flags", flags, 0, 1, 128, 256, 257, 384, 385, 512, 0x4000, 0x8000, 0xc000, 0xc100, 0x1000, 65535),
			u8("protocol", 3, 0, 1, 2, 4, 255),
			u8("algorithm", 8, algorithms...),
			octets("key", append([]byte{3, 1, 0, 1}, fill(128)...), keys...),
		},
		whole: append(combinations([]byte{1, 1, 3}, algorithms,
			append(sizes(1, 32, 33, 64), append(privateDNS, piece{"an RSA key", append([]byte{3, 1, 0, 1}, fill(128)...)})...)),
			piece{"delete request", []byte{0, 0, 3, 0, 0}}, piece{"without key", []byte{0xc0, 0, 3, 8}}),
		owners: []string{"@", "*"},
	}
}

func digest(t uint16) layout {
	return layout{
		t: typeOf(t),
		fields: []field{
			u16("tag", 12345, limits16...), u8("algorithm", 13, algorithms...), u8("digest type", 2, hashes...),
			octets("digest", fill(32), digests...),
		},
		whole:  append(combinations([]byte{0, 1, 13}, hashes, sizes(1, 20, 32, 48)), piece{"delete request", []byte{0, 0, 0, 0, 0}}),
		owners: []string{"@", "*"},
	}
}

func signature(t uint16) layout {
	return layout{t: typeOf(t), fields: []field{
		u16("covered", 1, 0, 46, 250, 255, 41, 65400, 65535),
		u8("algorithm", 8, algorithms...),
		u8("labels", 2, 0, 1, 3, 127, 128, 255),
		u32("original TTL", 60, 0, 1<<31, 1<<32-1),
		u32("expiration", 2000000000, 0, 1<<32-1),
		u32("inception", 1000000000, 0, 1<<32-1),
		u16("tag", 12345, limits16...),
		nameField("signer"),
		octets("signature", fill(64), append(sizes(0, 1, 2, 40, 41, 63, 65, 96, 114, 128, 256), privateDNS...)...),
	}}
}

var certificate = []field{
	u8("usage", 3, 0, 1, 2, 4, 255),
	u8("selector", 1, 0, 2, 255),
	u8("matching", 1, 0, 2, 3, 255),
	octets("data", fill(32), sizes(0, 1, 31, 33, 64, 3000)...),
}

// gateways returns gateway fields for IPSECKEY (RFC 4025 section 2.5) if algorithm is set, and
// otherwise for AMTRELAY (RFC 8777 section 4.2).
func gateways(algorithm bool) (all []piece) {
	add := func(what string, kind byte, gateway ...byte) {
		head := []byte{kind}
		if algorithm {
			head = append(head, 2)
		}
		all = append(all, piece{what, append(head, gateway...)})
	}

	add("none", 0)
	add("IPv4", 1, 192, 0, 2, 1)
	add("IPv6", 2, fill(16)...)
	add("named", 3, []byte("\x02gw\x07example\x00")...)
	add("root", 3, 0)
	add("a pointer", 3, 0xff, 0xff)
	add("of type 4", 4, 1, 2, 3, 4)
	add("of type 127", 127, 1, 2, 3, 4)
	add("with the high bit, IPv4", 0x81, 192, 0, 2, 1)
	add("with the high bit, named", 0x83, []byte("\x02gw\x07example\x00")...)
	add("with the high bit, none", 0x80)
	add("of type 255", 255, 1)

	if algorithm {
		for _, a := range []byte{0, 1, 3, 4, 255} {
			all = append(all, piece{"algorithm " + string('0'+rune(a%10)), []byte{1, a, 192, 0, 2, 1}},
				piece{"none, algorithm " + string('0'+rune(a%10)), []byte{0, a}})
		}
	}
	return all
}
