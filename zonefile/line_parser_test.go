package zonefile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// RFC 1035 5.1: @ is the origin, and names without a final dot are relative to it.
func TestParseRRWithOrigin(t *testing.T) {
	o := LineOptions{Origin: record.MustName("example.org.")}
	tests := map[string]string{
		"www CNAME host":       "www.example.org. 3600 IN CNAME host.example.org.",
		"@ MX 10 mail.a.b.":    "example.org. 3600 IN MX 10 mail.a.b.",
		"a.b. SRV 0 0 1 @":     "a.b. 3600 IN SRV 0 0 1 example.org.",
		"www HTTPS 1 web":      "www.example.org. 3600 IN HTTPS 1 web.example.org.",
		`www MX ["mail", 10]`:  "www.example.org. 3600 IN MX 10 mail.example.org.",
		"www RP admin texts.x": "www.example.org. 3600 IN RP admin.example.org. texts.x.example.org.",
	}

	for line, want := range tests {
		t.Run(line, func(t *testing.T) {
			rr, err := ParseRR(line, o)

			require.NoError(t, err)
			assert.Equal(t, want, strings.ReplaceAll(FormatRR(rr), "\t", " "))
		})
	}
}

func TestParseTargetWithOrigin(t *testing.T) {
	o := LineOptions{Origin: record.MustName("example.org.")}

	target, err := o.ParseTarget("www CNAME host")

	require.NoError(t, err)
	assert.Equal(t, record.MustName("www.example.org."), target.Name)
	assert.Equal(t, string(record.MustName("host.example.org.")), string(target.Data))
}

func TestParseRR(t *testing.T) {
	long := strings.Repeat("x", 300)
	tests := []struct{ rule, line, want string }{
		{
			rule: "names are absolute without the final dot, in the rdata too",
			line: "www.example.org CNAME web.example.org",
			want: "www.example.org. 3600 IN CNAME web.example.org.",
		},
		{
			rule: "names with a final dot",
			line: "www.example.org. CNAME web.example.org.",
			want: "www.example.org. 3600 IN CNAME web.example.org.",
		},
		{rule: "names are absolute in rare types", line: "a.b RP c.d e.f", want: "a.b. 3600 IN RP c.d. e.f."},
		{rule: "case is preserved", line: "WwW.Example.org CNAME Web.Example.org", want: "WwW.Example.org. 3600 IN CNAME Web.Example.org."},
		{rule: "TTL and class in either order, type in any case", line: "a.b 1h30m in a 192.0.2.1", want: "a.b. 5400 IN A 192.0.2.1"},
		{rule: "class before TTL", line: "a.b IN 60 A 192.0.2.1", want: "a.b. 60 IN A 192.0.2.1"},
		{rule: "tabs, spaces and a carriage return", line: "\ta.b \t A\t192.0.2.1 \t\r", want: "a.b. 3600 IN A 192.0.2.1"},
		{rule: "an MX as in a master file", line: "a.b MX 5 c.d", want: "a.b. 3600 IN MX 5 c.d."},
		{rule: "an MX in the legacy format", line: `m.com MX ["a.com", 5]`, want: "m.com. 3600 IN MX 5 a.com."},
		{rule: "an MX as a list in the other order", line: `m.com MX [5, "a.com."]`, want: "m.com. 3600 IN MX 5 a.com."},
		{rule: "a list and a comment", line: `m.com MX ["a.com", 5] # old`, want: "m.com. 3600 IN MX 5 a.com."},
		{rule: "a CAA as a list", line: `a.b CAA [0, "issue", "ca.example; x=1"]`, want: `a.b. 3600 IN CAA 0 issue "ca.example; x=1"`},
		{
			rule: "an SOA with a list of times",
			line: `a.b SOA ["n.b", "m.b", [1, 2, 3, 4, 5]]`,
			want: "a.b. 3600 IN SOA n.b. m.b. 1 2 3 4 5",
		},
		{
			rule: "an incomplete SOA in the legacy format",
			line: `a.b SOA ["n.b", "m.b"]`,
			want: "a.b. 3600 IN SOA n.b. m.b. 1 7200 900 1209600 300",
		},
		{
			rule: "an unquoted TXT is one string",
			line: "a.b TXT hello this is  some text  ",
			want: `a.b. 3600 IN TXT "hello this is  some text"`,
		},
		{rule: "backslashes and quotes are literal in an unquoted TXT", line: `a.b TXT c:\d "e"`, want: `a.b. 3600 IN TXT "c:\\d \"e\""`},
		{
			rule: "comments in an unquoted TXT need white space",
			line: "a.b TXT v=DKIM1; k=a#b; p= # key",
			want: `a.b. 3600 IN TXT "v=DKIM1; k=a#b; p="`,
		},
		{
			rule: "an unquoted TXT is split after 255 bytes",
			line: "a.b TXT " + long,
			want: `a.b. 3600 IN TXT "` + long[:255] + `" "` + long[255:] + `"`,
		},
		{
			rule: "a quoted TXT is split after 255 bytes",
			line: `a.b TXT "` + long + `"`,
			want: `a.b. 3600 IN TXT "` + long[:255] + `" "` + long[255:] + `"`,
		},
		{rule: "quoted strings stay separate", line: `a.b TXT "one" "t;w#o" # c`, want: `a.b. 3600 IN TXT "one" "t;w#o"`},
		{rule: "texts in a list are literal", line: `a.b TXT ["one\\two", "three"]`, want: `a.b. 3600 IN TXT "one\\two" "three"`},
		{rule: "; starts a comment anywhere else", line: "a.b A 192.0.2.1;comment", want: "a.b. 3600 IN A 192.0.2.1"},
		{rule: "# at the start of a word starts a comment", line: "a.b A 192.0.2.1 # comment", want: "a.b. 3600 IN A 192.0.2.1"},
		{rule: "# within a word is part of it", line: "a#b.c A 192.0.2.1", want: "a#b.c. 3600 IN A 192.0.2.1"},
		{rule: "RFC 3597: an unknown type", line: `a.b TYPE65280 \# 3 01 0203`, want: `a.b. 3600 IN TYPE65280 \# 3 010203`},
		{rule: "RFC 3597: a known type", line: `a.b TXT \# 3 02 6162`, want: `a.b. 3600 IN TXT "ab"`},
		{rule: "RFC 1035 5.1: escapes in names", line: `a\.b.c\032d A 192.0.2.1`, want: `a\.b.c\032d. 3600 IN A 192.0.2.1`},
		{rule: "the root", line: ". NS a.", want: ". 3600 IN NS a."},
		{
			rule: "RFC 1876: LOC",
			line: "a.b LOC 52 22 23.000 N 4 53 32.000 E -2.00m",
			want: "a.b. 3600 IN LOC 52 22 23.000 N 04 53 32.000 E -2m 1m 10000m 10m",
		},
		{rule: "an escaped byte at the start of an owner", line: `\035a.b A 192.0.2.1`, want: `\035a.b. 3600 IN A 192.0.2.1`},
		{
			rule: "RFC 4291: an IPv4-mapped address is an AAAA",
			line: "a.b AAAA ::ffff:192.0.2.1",
			want: "a.b. 3600 IN AAAA ::ffff:192.0.2.1",
		},
		{
			rule: "RFC 4034 4.1.2: types in any order are one bitmap",
			line: "a.b NSEC c.d TYPE65280 MX A MX",
			want: "a.b. 3600 IN NSEC c.d. A MX TYPE65280",
		},
		{
			rule: "RFC 4034 2.2: an algorithm by its mnemonic",
			line: "a.b DNSKEY 256 3 rsasha256 AAEC",
			want: "a.b. 3600 IN DNSKEY 256 3 8 AAEC",
		},
		{
			rule: "RFC 8777 4.2.2: the D bit of an AMTRELAY",
			line: "a.b AMTRELAY 10 1 1 192.0.2.1",
			want: "a.b. 3600 IN AMTRELAY 10 1 1 192.0.2.1",
		},
		{rule: "RFC 8777 4.2.3: a relay by its name", line: "a.b AMTRELAY 10 1 3 c.d.", want: "a.b. 3600 IN AMTRELAY 10 1 3 c.d."},
		{
			rule: "RFC 8777 4.2.2: the D bit in the generic form",
			line: `a.b AMTRELAY \# 6 0a81c0000201`,
			want: "a.b. 3600 IN AMTRELAY 10 1 1 192.0.2.1",
		},
		{rule: "X25 in quotes", line: `a.b X25 "311061700956"`, want: "a.b. 3600 IN X25 311061700956"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			rr, err := ParseRR(tt.line, LineOptions{})

			require.NoError(t, err)
			assert.Equal(t, tt.want, strings.ReplaceAll(FormatRR(rr), "\t", " "))
		})
	}
}

func TestParseRRTTL(t *testing.T) {
	with, err := ParseRR("a.b 5 A 192.0.2.1", LineOptions{DefaultTTL: 77})
	require.NoError(t, err)
	assert.True(t, with.HasTTL, "with a TTL")
	assert.EqualValues(t, 5, with.TTL)

	without, err := ParseRR("a.b A 192.0.2.1", LineOptions{DefaultTTL: 77})
	require.NoError(t, err)
	assert.False(t, without.HasTTL)
	assert.EqualValues(t, 77, without.TTL)
}

func TestParseRRErrors(t *testing.T) {
	tests := []struct{ line, want string }{
		{line: "", want: "column 1: expected an owner name, got nothing; for example: www.example.org 3600 A 192.0.2.1"},
		{line: "# only a comment", want: "column 17: expected an owner name, got nothing; for example: www.example.org 3600 A 192.0.2.1"},
		{line: "a.b", want: "column 4: expected a type, got the end of the line; for example: www.example.org 3600 A 192.0.2.1"},
		{line: "a.b A", want: "column 6: expected an IPv4 address, got the end of the record; for example: A 192.0.2.1"},
		{line: "a.b A 1.2.3", want: `column 7: expected an IPv4 address, got "1.2.3"`},
		{line: "a.b A 1.2.3.04", want: `column 7: expected an IPv4 address, got "1.2.3.04"`},
		{line: "a.b A 1.2.3.4 5", want: `column 15: expected the end of the record, got "5"; for example: A 192.0.2.1`},
		{line: "a.b AAAA fe80::1%eth0", want: `column 10: expected an IPv6 address, got "fe80::1%eth0"`},
		{line: "a.b MX a.b", want: `column 8: expected a preference from 0 to 65535, got "a.b"`},
		{line: "a.b MX 65536 a.b", want: `column 8: expected a preference from 0 to 65535, got "65536"`},
		{line: "a.b FOO bar", want: `column 5: expected a TTL, class IN or a type such as A, MX or TYPE65280, got "FOO"`},
		{line: "a.b ANAME c.d", want: `column 5: unsupported type "ANAME": use ALIAS instead`},
		{line: "a.b nothing", want: `column 5: NOTHING hides a name from a view; write the name as NAME@VIEW`},
		{
			line: "a.b POOL c.d",
			want: `column 10: invalid address "c.d"; for example: POOL 192.0.2.10 192.0.2.11 else 198.51.100.7 check=https:/health`,
		},
		{line: "a.b CH A 1.2.3.4", want: `column 5: expected class IN, got "CH"; other classes are not supported`},
		{line: "a.b CLASS42 A 1.2.3.4", want: `column 5: expected class IN, got "CLASS42"; other classes are not supported`},
		{line: "a.b IN IN A 1.2.3.4", want: `column 8: expected a TTL, class IN or a type such as A, MX or TYPE65280, got "IN"`},
		{line: "a.b 2147483648 A 1.2.3.4", want: `column 5: expected a TTL of at most 2147483647 seconds, got "2147483648"`},
		{line: "a.b 4000w A 1.2.3.4", want: `column 5: expected a TTL of at most 2147483647 seconds, got "4000w"`},
		{line: "a.b 1x A 1.2.3.4", want: `column 5: expected a TTL in seconds or with units, such as 3600 or 1h30m, got "1x"`},
		{line: "a.b AXFR x", want: `column 5: expected a data type, got "AXFR", which is a query type or meta-type`},
		{line: "a..b A 1.2.3.4", want: `column 1: expected an owner name, got "a..b", which has an empty label`},
		{line: "@ A 1.2.3.4", want: `column 1: expected an owner name, got @, but no origin is set`},
		{
			line: strings.Repeat("x", 64) + ".b A 1.2.3.4",
			want: "column 1: expected labels of at most 63 bytes in an owner name, got one of 64",
		},
		{line: strings.Repeat("x.", 128) + " A 1.2.3.4", want: "column 1: expected an owner name of at most 255 bytes, got one of 257"},
		{line: `a\25 A 1.2.3.4`, want: `column 1: expected \ and a character or \DDD up to \255 in an owner name, got "a\\25"`},
		{line: `a.b TXT "open`, want: "column 9: expected the closing quote on the same line"},
		{line: `a.b TXT "a\300"`, want: `column 9: expected \ and a character or \DDD up to \255 in the text, got "a\\300"`},
		{line: "a.b TXT", want: `column 8: expected a text, got the end of the record; for example: TXT "v=spf1 -all"`},
		{line: "a.b TXT # nothing", want: `column 8: expected a text, got the end of the record; for example: TXT "v=spf1 -all"`},
		{line: "a.b MX (5 a.b", want: "column 14: expected a ), got the end of the line; write the whole record on one line"},
		{
			line: `a.b MX ["a.b"`,
			want: `column 8: expected a JSON list of strings and numbers, such as ["mail.example.org.", 5]: EOF at byte 6; ` +
				`put a text that starts with [ in quotes`,
		},
		{line: `a.b MX [null]`, want: `column 8: expected a JSON list of strings and numbers, such as ["mail.example.org.", 5]: got <nil>`},
		{
			line: `a.b MX [{"a": 1}]`,
			want: `column 8: expected a JSON list of strings and numbers, such as ["mail.example.org.", 5]: got an object`,
		},
		{line: `a.b A \# 3 010203`, want: `column 7: expected rdata such as A 192.0.2.1: invalid A record: it needs 4 bytes and has 3`},
		{line: `a.b A \# 4 0102`, want: `column 10: expected 8 hexadecimal digits after a length of 4, got 4`},
		{line: `a.b A \# 4 0102zz04`, want: `column 12: expected hexadecimal digits, got "0102zz04"`},
		{
			line: "a.b TYPE65280 foo",
			want: `column 15: expected \# and the rdata in hexadecimal, as TYPE65280 has no text form (RFC 3597): \# 4 0a000001, got "foo"`,
		},
		{line: "a.b DS 1 2 x abcd", want: `column 12: expected the number or name of a digest type, got "x"`},
		{
			line: "a.b SSHFP 1",
			want: `column 12: expected a fingerprint type from 0 to 255, got the end of the record; ` +
				`for example: SSHFP 1 1 123456789abcdef67890123456789abcdef67890`,
		},
		{line: "a.b UINFO x y", want: `column 13: expected the end of the record, got "y"; for example: UINFO "account info"`},
		{
			line: `a.b HINFO "PC" "Linux" "more"`,
			want: `column 24: expected the end of the record, got "more"; for example: HINFO "PC" "Linux"`,
		},
		{
			line: `a.b HINFO "PC Linux"`,
			want: `column 19: expected the operating system, got the end of the record; for example: HINFO "PC" "Linux"`,
		},
		{
			line: `a.b ISDN "1" "2" "3"`,
			want: `column 18: expected the end of the record, got "3"; for example: ISDN "150862028003217" "004"`,
		},
		{
			line: "a.b LOC 1 2 3 N 1 2 3 E 1m 1m 1m 1m 1m",
			want: `column 37: expected the end of the record, got "1m"; for example: LOC 52 22 23.000 N 4 53 32.000 E -2.00m 1m 10000m 10m`,
		},
		{line: "a.b LOC 1 2 3 N", want: "column 16: expected a longitude such as 4 53 32.000 E, got the end of the record"},
		{
			line: "a.b SVCB 1 . key1=h2",
			want: `column 14: expected a value in wire format after keyNNNNN, or the parameter's name, got "key1=h2"`,
		},
		{
			line: "a.b DS",
			want: "column 7: expected a key tag from 0 to 65535, got the end of the record; " +
				"for example: DS 60485 5 1 2BB183AF5F22588179A53B0A98631FAD1A292118",
		},
		{line: "a.b A 1.2.3.4\nx.y A 1.2.3.4", want: "column 14: expected one line of text"},
	}

	for _, tt := range tests {
		t.Run(tt.line, func(t *testing.T) {
			_, err := ParseRR(tt.line, LineOptions{})

			assert.EqualError(t, err, tt.want)
		})
	}
}

func TestParseTarget(t *testing.T) {
	tests := []struct{ rule, line, want string }{
		{rule: "a record", line: "a.b A 192.0.2.1", want: "a.b. A 192.0.2.1"},
		{rule: "a record copied from a zone file", line: "a.b. 300 IN A 192.0.2.1 ; old", want: "a.b. A 192.0.2.1"},
		{rule: "an RRset", line: "a.b TXT", want: "a.b. TXT"},
		{rule: "an RRset and a comment", line: "a.b MX # all", want: "a.b. MX"},
		{rule: "a name", line: "a.b", want: "a.b."},
		{rule: "a name and a comment", line: "a.b ; all", want: "a.b."},
		{rule: "all types by ANY", line: "a.b ANY", want: "a.b."},
		{rule: "empty rdata", line: `a.b TYPE65280 \# 0`, want: `a.b. TYPE65280 \# 0`},
		{rule: "a JSON list", line: `a.b MX ["c.d", 5]`, want: "a.b. MX 5 c.d."},
		{rule: "the rest of the line", line: "a.b TXT one two", want: `a.b. TXT "one two"`},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			got, err := ParseTarget(tt.line)
			require.NoError(t, err)

			text := got.Name.String()
			if got.HasType {
				text += " " + TypeString(got.Type)
			}
			if got.HasData {
				text += " " + FormatRData(got.Type, got.Data)
			}
			assert.Equal(t, tt.want, text)
			assert.Equal(t, got.Data != nil, got.HasData)
			if !got.HasType {
				assert.Zero(t, got.Type)
			}
		})
	}
}

func TestParseTargetErrors(t *testing.T) {
	tests := map[string]string{
		"":          "column 1: expected an owner name, got nothing; for example: www.example.org A 192.0.2.1",
		"a.b 300":   "column 8: expected a type, got the end of the line; for example: www.example.org A 192.0.2.1",
		"a.b ANY x": `column 9: expected the end of the line after ANY, got "x"`,
		"a.b TXT #abc": `column 9: expected a text in quotes, or nothing for all TXT records of the name, ` +
			`got "#abc", which may be a text or a comment`,
		"a.b A 1.2.3":  `column 7: expected an IPv4 address, got "1.2.3"`,
		"a.b NONSENSE": `column 5: expected a TTL, class IN or a type such as A, MX or TYPE65280, got "NONSENSE"`,
	}

	for line, want := range tests {
		t.Run(line, func(t *testing.T) {
			_, err := ParseTarget(line)

			assert.EqualError(t, err, want)
		})
	}
}

// All notations of a record are equal, so a line can remove a record that was loaded from a file.
func TestNotationsOfARecordAreEqual(t *testing.T) {
	for _, same := range [][]string{
		{"a.b MX 5 M.Example", `A.B. 60 IN MX ["m.example.", 5]`, "a.b MX 5 \\077.example.", `a.b MX \# 13 0005 016d 076578616d706c65 00`},
		{"a.b AAAA 2001:db8:0:0::1", "a.b AAAA 2001:DB8::0001"},
		{"a.b TXT one two", `a.b TXT "one two"`, `a.b TXT "one\032two"`, `a.b TXT ["one two"]`},
		{"a.b SOA n.b m.b 1 1h 15m 2w 5m", `a.b SOA ["N.b", "M.b", 1, 3600, 900, 1209600, 300]`},
		{"a.b NSEC3PARAM 1 0 12 AABB", "a.b NSEC3PARAM 1 0 12 aabb"},
	} {
		first, err := ParseRR(same[0], LineOptions{})
		require.NoError(t, err)

		for _, line := range same[1:] {
			rr, err := ParseRR(line, LineOptions{})
			require.NoError(t, err, "%s and %s", same[0], line)
			assert.True(t, record.EqualRData(rr.Type, rr.Data, first.Data), "%s and %s", same[0], line)
			assert.True(t, rr.Name.Equal(first.Name), "%s and %s", same[0], line)
		}
	}
}

func TestEveryTypeNameIsParsed(t *testing.T) {
	for v := range 65536 {
		typ := record.Type(v)
		got, ok := ParseType(TypeString(typ))
		require.True(t, ok, "type %d", v)
		require.Equal(t, typ, got, "type %d", v)

		// The numbers of local types are rejected.
		got, ok = ParseType(fmt.Sprintf("type%d", v))
		require.Equal(t, !typ.Local(), ok, "type%d", v)
		if ok {
			require.Equal(t, typ, got, "type%d", v)
		}
	}
}

func TestInvalidTypeNamesAreRejected(t *testing.T) {
	for _, s := range []string{"", "TYPE", "TYPE65536", "TYPE-1", "TYPE1x", "None", "FOO", strings.Repeat("A", 100)} {
		_, ok := ParseType(s)
		assert.False(t, ok, "%q", s)
	}
}

func TestTypeNameMayHaveAHyphen(t *testing.T) {
	got, ok := ParseType("nsap-ptr")

	require.True(t, ok)
	assert.EqualValues(t, 23, got)
}

func TestLinesAreLimitedToMaxLine(t *testing.T) {
	const line = "a.test. A 192.0.2.1 ;"
	longest := line + strings.Repeat("x", MaxLine-len(line))

	_, err := ParseRR(longest, LineOptions{})
	assert.NoError(t, err)

	_, err = ParseRR(longest+"x", LineOptions{})
	assert.Error(t, err)
}
