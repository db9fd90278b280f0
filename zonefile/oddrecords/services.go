package oddrecords

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
)

// services contains the types for service binding and CA authorization.
var services = []layout{svcbLayout(64), svcbLayout(65), {t: 257, fields: []field{ // SVCB, HTTPS, CAA
	u8("flags", 0, 1, 127, 128, 129, 255),
	text("tag", "issue", "i", "ISSUE", "issuewild", "iodef", "issuemail", "issuevmc", "contactemail", "contactphone", "a-b", "a b", "a_b",
		"\xc3\xa4", "\x00", strings.Repeat("a", 15), strings.Repeat("a", 16), strings.Repeat("1", 255), "ab1", "A1"),
	octets("value", []byte("ca.example.net"), piece{"empty", nil}, piece{"a semicolon", []byte(";")},
		piece{"with a parameter", []byte("ca.example.net; account=230123")},
		piece{"with a broken parameter", []byte("ca.example.net; =x")}, piece{"with a quote", []byte(`a"b`)},
		piece{"with a backslash", []byte(`a\b`)}, piece{"with a zero and 255", []byte("a\x00\xff")},
		piece{"with a newline", []byte("a\nb")}, piece{"with a space", []byte("a b")},
		piece{"of 255 octets", fill(255)}, piece{"of 256 octets", fill(256)},
		piece{"of 5000 octets", bytes.Repeat([]byte{'v'}, 5000)}, piece{"a mailbox", []byte("mailto:a@example.org")}),
}, owners: []string{"@", "*"}}}

// param is a SvcParam in wire form (RFC 9460 section 2.2).
func param(key uint16, value ...byte) []byte {
	b := binary.BigEndian.AppendUint16(nil, key)
	return append(binary.BigEndian.AppendUint16(b, uint16(len(value))), value...)
}

// The keys of SvcParams.
const (
	mandatory = iota
	alpn
	noDefaultALPN
	port
	ipv4hint
	ech
	ipv6hint
	dohpath
	ohttp
	groups // tls-supported-groups
)

func svcbLayout(t uint16) layout {
	h2 := param(alpn, 2, 'h', '2')
	all := func(what string, params ...[]byte) piece { return piece{what, slices.Concat(params...)} }
	raw := func(what string, value ...byte) piece { return piece{what, value} }
	params := []piece{
		all("none"),
		all("alpn empty", param(alpn)),
		all("alpn with an empty id", param(alpn, 0)),
		all("alpn with an empty id after another", param(alpn, 2, 'h', '2', 0)),
		all("alpn truncated", param(alpn, 3, 'h', '2')),
		all("alpn of 255 octets", param(alpn, str(strings.Repeat("a", 255))...)),
		all("alpn twice h2", param(alpn, 2, 'h', '2', 2, 'h', '2')),
		all("alpn with comma, backslash, quote and zero", param(alpn, 5, ',', '\\', '"', 0, ' ')),
		all("alpn twice", h2, h2),
		all("no-default-alpn only", param(noDefaultALPN)),
		all("no-default-alpn with alpn", h2, param(noDefaultALPN)),
		all("no-default-alpn with a value", h2, param(noDefaultALPN, 1)),
		all("port", param(port, 1, 187)),
		all("port 0", param(port, 0, 0)),
		all("port of one octet", param(port, 1)),
		all("port of three octets", param(port, 0, 1, 187)),
		all("port empty", param(port)),
		all("ipv4hint", param(ipv4hint, 192, 0, 2, 1)),
		all("two ipv4hints", param(ipv4hint, 192, 0, 2, 1, 192, 0, 2, 2)),
		all("ipv4hint empty", param(ipv4hint)),
		all("ipv4hint of 3 octets", param(ipv4hint, 192, 0, 2)),
		all("ipv4hint of 5 octets", param(ipv4hint, 192, 0, 2, 1, 1)),
		all("ipv4hint with an address twice", param(ipv4hint, 192, 0, 2, 1, 192, 0, 2, 1)),
		all("ipv6hint", param(ipv6hint, fill(16)...)),
		all("ipv6hint empty", param(ipv6hint)),
		all("ipv6hint of 15 octets", param(ipv6hint, fill(15)...)),
		all("ipv6hint of 17 octets", param(ipv6hint, fill(17)...)),
		all("ipv6hint of an IPv4 address", param(ipv6hint, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 255, 255, 192, 0, 2, 1)),
		all("ech", param(ech, fill(20)...)),
		all("ech empty", param(ech)),
		all("ech of one octet", param(ech, 1)),
		all("dohpath", h2, param(dohpath, []byte("/dns-query{?dns}")...)),
		all("dohpath without alpn", param(dohpath, []byte("/dns-query{?dns}")...)),
		all("dohpath without variable", h2, param(dohpath, []byte("/dns-query")...)),
		all("dohpath not from the root", h2, param(dohpath, []byte("dns-query{?dns}")...)),
		all("dohpath empty", h2, param(dohpath)),
		all("dohpath with another variable", h2, param(dohpath, []byte("/q{?name}")...)),
		all("dohpath with dns among others", h2, param(dohpath, []byte("/q{?a,dns}")...)),
		all("dohpath with dns as a path", h2, param(dohpath, []byte("/q/{dns}")...)),
		all("dohpath with an open brace", h2, param(dohpath, []byte("/q{?dns")...)),
		all("dohpath not in UTF-8", h2, param(dohpath, []byte("/q\xff{?dns}")...)),
		all("dohpath with a space", h2, param(dohpath, []byte("/q {?dns}")...)),
		all("dohpath with an octet 0", h2, param(dohpath, []byte("/q\x00{?dns}")...)),
		all("dohpath absolute", h2, param(dohpath, []byte("https://x/q{?dns}")...)),
		all("dohpath with other operators", h2, param(dohpath, []byte("/q{&dns}")...)),
		all("dohpath with dns:3", h2, param(dohpath, []byte("/q{?dns:3}")...)),
		all("dohpath with dns*", h2, param(dohpath, []byte("/q{?dns*}")...)),
		all("dohpath in UTF-8", h2, param(dohpath, []byte("/\xc3\xa4{?dns}")...)),
		all("ohttp", h2, param(ohttp)),
		all("ohttp with a value", h2, param(ohttp, 1)),
		all("groups", param(groups, 0, 29, 0, 23)),
		all("groups empty", param(groups)),
		all("groups of odd length", param(groups, 0, 29, 0)),
		all("groups with a duplicate", param(groups, 0, 29, 0, 29)),
		all("mandatory alpn", param(mandatory, 0, 1), h2),
		all("mandatory of an absent key", param(mandatory, 0, 3), h2),
		all("mandatory out of order", param(mandatory, 0, 3, 0, 1), h2, param(port, 1, 187)),
		all("mandatory in order", param(mandatory, 0, 1, 0, 3), h2, param(port, 1, 187)),
		all("mandatory with a duplicate", param(mandatory, 0, 1, 0, 1), h2),
		all("mandatory of itself", param(mandatory, 0, 0), h2),
		all("mandatory empty", param(mandatory), h2),
		all("mandatory of odd length", param(mandatory, 0, 1, 0), h2),
		all("mandatory only", param(mandatory, 0, 1)),
		all("mandatory of an automatically mandatory key", param(mandatory, 0, 2), h2, param(noDefaultALPN)),
		all("mandatory of an unknown key", param(mandatory, 1, 0), param(256, 1)),
		all("keys out of order", param(port, 1, 187), h2),
		all("port twice", param(port, 1, 187), param(port, 1, 188)),
		all("an unknown key", param(667, []byte("hello")...)),
		all("an unknown key without value", param(667)),
		all("an unknown key twice", param(667), param(667)),
		all("an unknown key with odd octets", param(667, []byte("\"\\ ,;\x00\xff\n(")...)),
		all("key 65534", param(65534, 1)),
		all("key 65535", param(65535, 1)),
		all("key 65535 without value", param(65535)),
		all("key 65280", param(65280, 1)),
		all("key 10", param(10, 1)),
		all("key 11", param(11, 1)),
		all("of 30 keys", slices.Concat(manyParams(30)...)),
		raw("truncated in the key", 0),
		raw("truncated after the key", 0, 1),
		raw("truncated in the length", 0, 1, 0),
		raw("truncated in the value", 0, 1, 0, 3, 2, 'h'),
	}
	for _, c := range []byte{',', '\\', '"', 0, ' ', ';', '(', '\n', '=', 0xff, '1'} {
		params = append(params, all(fmt.Sprintf("alpn with octet %d", c), param(alpn, 2, 'a', c)),
			all(fmt.Sprintf("an unknown key with octet %d", c), param(667, 'a', c)),
			all(fmt.Sprintf("an unknown key with octet %d only", c), param(667, c)))
	}
	for _, n := range []int{59, 60, 61, 62, 63, 64, 65} {
		params = append(params, all(fmt.Sprintf("%d keys", n), manyParams(n)...))
	}
	l := layout{
		t:      typeOf(t),
		fields: []field{u16("priority", 1, limits16...), nameField("target"), octets("params", h2, params...)},
		owners: []string{"@", "*", "_8443._foo"},
	}
	l.whole = append(l.whole, []piece{
		{"alias to root", []byte{0, 0, 0}},
		{"alias", []byte("\x00\x00\x03svc\x00")},
		{"alias with params", append([]byte("\x00\x00\x03svc\x00"), h2...)},
		{"alias to root with params", append([]byte{0, 0, 0}, h2...)},
		{"alias with broken params", append([]byte("\x00\x00\x03svc\x00"), param(port)...)},
		{"service at root", []byte{0, 1, 0}},
		{"alias with an unknown key", append([]byte("\x00\x00\x03svc\x00"), param(667, 1)...)},
	}...)
	return l
}

func manyParams(n int) (out [][]byte) {
	for i := range n {
		out = append(out, param(uint16(1000+i), 1))
	}
	return out
}
