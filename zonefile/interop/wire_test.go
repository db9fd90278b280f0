package interop

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile/oddrecords"
)

func svcParam(key uint16, value string) string {
	return string([]byte{byte(key >> 8), byte(key), 0, byte(len(value))}) + value
}

func TestCheck(t *testing.T) {
	const service = "\x00\x01\x00"
	h2 := svcParam(1, "\x02h2")
	naptr := func(expression string) string {
		return "\x00\x01\x00\x01\x01u\x00" + string([]byte{byte(len(expression))}) + expression + "\x00"
	}

	tests := []struct {
		rule string
		typ  record.Type
		data string
		want string // part of the error; empty if the record is valid
	}{
		{rule: "RFC 9460 7.1.1: no-default-alpn with alpn", typ: 64, data: service + h2 + svcParam(2, ""), want: ""},
		{
			rule: "RFC 9460 7.1.1: no-default-alpn without alpn",
			typ:  64,
			data: service + svcParam(2, ""),
			want: "alpn together with no-default-alpn",
		},
		{rule: "RFC 9460 7.1.1: empty protocol", typ: 65, data: service + svcParam(1, "\x02h2\x00"), want: "none of them empty"},
		{rule: "RFC 9460 8: missing mandatory key", typ: 65, data: service + svcParam(0, "\x00\x03") + h2, want: "got no key3"},
		{
			rule: "RFC 9460 8: unsorted mandatory keys",
			typ:  65,
			data: service + svcParam(0, "\x00\x03\x00\x01") + h2 + svcParam(3, "\x01\xbb"),
			want: "ascending order",
		},
		{rule: "RFC 9460 8: mandatory lists itself", typ: 65, data: service + svcParam(0, "\x00\x00"), want: "other keys"},
		{rule: "RFC 9460 2.2: unsorted keys", typ: 64, data: service + svcParam(3, "\x01\xbb") + h2, want: "got key1 after key3"},
		{rule: "RFC 9460 2.2: duplicate key", typ: 64, data: service + h2 + h2, want: "got key1 after key1"},
		{rule: "RFC 9460 2.4.2: an alias", typ: 64, data: "\x00\x00\x01a\x00", want: ""},
		{rule: "RFC 9461 5: a template with the variable dns", typ: 64, data: service + svcParam(7, "/dns-query{?dns}"), want: ""},
		{
			rule: "RFC 9461 5: template without the variable dns",
			typ:  64,
			data: service + svcParam(7, "/dns-query"),
			want: "/dns-query{?dns}",
		},
		{rule: "RFC 6570 2.1: invalid escape", typ: 64, data: service + svcParam(7, "/%4{?dns}"), want: "dohpath"},
		{rule: "RFC 8659 4.1: alphanumeric tag", typ: 257, data: "\x00\x05issue;", want: ""},
		{rule: "RFC 8659 4.1: tag with a hyphen", typ: 257, data: "\x00\x03a-bx", want: `got "a-b"`},
		{rule: "RFC 3402 3.2: an expression", typ: 35, data: naptr("!^.*$!sip:info@example.org!"), want: ""},
		{rule: "RFC 3402 3.2: with a group and flags", typ: 35, data: naptr(`!^\+44(.*)$!tel:\1!i`), want: ""},
		{rule: "RFC 3402 3.2: empty expression", typ: 35, data: naptr(""), want: ""},
		{rule: "RFC 3402 3.2: missing final delimiter", typ: 35, data: naptr("!^.*$!x"), want: "an expression"},
		{rule: "RFC 3402 3.2: reference to a missing group", typ: 35, data: naptr(`!a!\1!`), want: "an expression"},
		{rule: "RFC 3402 3.2: unknown flag", typ: 35, data: naptr(`!a!b!g`), want: "an expression"},
		{rule: "RFC 1183 3.1: at least four digits", typ: 19, data: "\x03123", want: "4 digits"},
		{
			rule: "RFC 1876 2: latitude out of range",
			typ:  29,
			data: "\x00\x12\x16\x13" + "\xff\xff\xff\xff" + "\x80\x00\x00\x00" + "\x00\x98\x96\x80",
			want: "at most 90 degrees",
		},
		{
			rule: "RFC 1876 2: invalid size",
			typ:  29,
			data: "\x00\x1a\x16\x13" + "\x80\x00\x00\x00" + "\x80\x00\x00\x00" + "\x00\x98\x96\x80",
			want: "got 0x1a",
		},
		{rule: "RFC 4025 2.4: algorithm 0", typ: 45, data: "\x0a\x00\x00key", want: "other than 0"},
		{rule: "RFC 3123 4: trailing zeros", typ: 42, data: "\x00\x01\x18\x04\xc0\x00\x02\x00", want: "zeros"},
		{rule: "RFC 4034 4.1.2: unsorted windows", typ: 47, data: "\x00\x01\x01\x40\x00\x01\x40", want: "ascending order"},
		{rule: "RFC 4034 4.1.2: trailing zeros in a window", typ: 62, data: "\x00\x00\x00\x01\x00\x03\x00\x02\x40\x00", want: "zeros"},
		{
			rule: "RFC 4509 2.1: SHA-256 has 32 bytes",
			typ:  43,
			data: "\x00\x01\x0d\x02" + strings.Repeat("d", 20),
			want: "32 bytes for digest type 2, got 20",
		},
		{rule: "RFC 5155 10.3: at most 2500 iterations", typ: 51, data: "\x01\x00\x09\xc5\x00", want: "2500, got 2501"},
		{rule: "RFC 2874 3.1: truncated address", typ: 38, data: "\x40\x01\x02\x03\x04\x05\x06\x07", want: "8 bytes, got 7"},
		{rule: "RFC 2874 3.1.1: padding that is not zero", typ: 38, data: "\x7f\x02\x00", want: "without bits of the prefix"},
		{rule: "RFC 2874 3.1.1: padding of zeros", typ: 38, data: "\x7f\x01\x00", want: ""},
		{rule: "RFC 5155 3.2: wrong SHA-1 length", typ: 50, data: "\x01\x00\x00\x00\x00\x01h", want: "20 bytes"},
		{rule: "RFC 1035 3.4.1: trailing bytes", typ: 1, data: "\xc0\x00\x02\x01\x00", want: "1 extra bytes"},
		{rule: "RFC 3597: unknown type", typ: 65300, want: ""},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			err := CheckRData(tt.typ, []byte(tt.data))

			if tt.want == "" {
				assert.NoError(t, err)
				return
			}
			var wireErr *Error
			require.ErrorAs(t, err, &wireErr)
			assert.ErrorIs(t, err, record.ErrRData)
			assert.ErrorContains(t, err, tt.want)
		})
	}
}

// Valid records that only PowerDNS rejects are accepted with a warning.
func TestCheckPowerDNS(t *testing.T) {
	const service, h2 = "\x00\x01\x00", "\x00\x01\x00\x03\x02h2"
	tests := []struct {
		rule, owner string
		typ         record.Type
		data        string
		want        string // part of the warning; empty for none
	}{
		{rule: "RFC 1035 5.1: leading $", owner: `\$a.example.org`, typ: 1, data: "\xc0\x00\x02\x01", want: "begin with $"},
		{rule: "RFC 1035 5.1: $ within a name", owner: `a\$.example.org`, typ: 1, data: "\xc0\x00\x02\x01", want: ""},
		{
			rule:  "RFC 2181 11: a dot at the end of a label",
			owner: `x.a\..example.org`,
			typ:   1,
			data:  "\xc0\x00\x02\x01",
			want:  "end with a dot",
		},
		{rule: "RFC 2181 11: a dot within a label", owner: `a\.b.example.org`, typ: 1, data: "\xc0\x00\x02\x01", want: ""},
		{rule: "RFC 6895 3.1: private use", owner: "example.org", typ: 65400, data: "x", want: "ADDR, ALIAS and LUA"},
		{rule: "RFC 6895 3.1: other private use", owner: "example.org", typ: 65399, data: "x", want: ""},
		{rule: "RFC 8659 4.1: an empty value", owner: "example.org", typ: 257, data: "\x00\x05issue", want: `";"`},
		{rule: "RFC 8659 4.1: a value", owner: "example.org", typ: 257, data: "\x00\x05issue;", want: ""},
		{rule: "RFC 9460 2.4.2: an alias with parameters", owner: "example.org", typ: 64, data: "\x00\x00\x01a\x00" + h2, want: "an alias"},
		{
			rule:  "RFC 9460 7.1: binary protocol ID",
			owner: "example.org",
			typ:   65,
			data:  service + svcParam(1, "\x02a\xff"),
			want:  "printable",
		},
		{rule: "RFC 9460 7.1: printable protocol ID", owner: "example.org", typ: 65, data: service + h2, want: ""},
		{rule: "RFC 9460 2.2: parenthesis in a value", owner: "example.org", typ: 65, data: service + svcParam(667, "("), want: "key667"},
		{rule: "RFC 4025 2.4: newer algorithm", owner: "example.org", typ: 45, data: "\x0a\x00\x04key", want: "got 4"},
		{rule: "RFC 5155 10.3: many iterations", owner: "example.org", typ: 51, data: "\x01\x00\x00\x65\x00", want: "at most 100, got 101"},
		{rule: "RFC 3123 4: another family", owner: "example.org", typ: 42, data: "\x00\x03\x18\x02\xc0\x01", want: "got 3"},
		{rule: "RFC 2874 3.1: an A6", owner: "example.org", typ: 38, data: "\x80\x01a\x00", want: "AAAA"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			owner := record.MustName(tt.owner)
			assert.NoError(t, Check(owner, tt.typ, []byte(tt.data)), "Check rejects the record")

			warning := CheckPowerDNS(owner, tt.typ, []byte(tt.data))

			if tt.want == "" {
				assert.Nil(t, warning)
				return
			}
			require.NotNil(t, warning)
			assert.ErrorContains(t, warning, tt.want)
		})
	}
}

func TestCheckOwner(t *testing.T) {
	tests := []struct {
		owner string
		typ   record.Type
		ok    bool
	}{
		{owner: "*.example.org", typ: record.TypeNS, ok: false},
		{owner: "*.example.org", typ: record.TypeDNAME, ok: true},
		{owner: "a.*.example.org", typ: record.TypeNS, ok: true},
		{owner: "2t7b4g4vsa5smi47k61mv5bv1a22bojr.example.org", typ: record.TypeNSEC3, ok: true},
		{owner: "odd.example.org", typ: record.TypeNSEC3, ok: false}, // invalid base32hex
		{owner: `\$a.example.org`, typ: record.TypeA, ok: true},
		{owner: `a\$.example.org`, typ: record.TypeA, ok: true},
		{owner: `x.a\..example.org`, typ: record.TypeA, ok: true},
		{owner: `a\.b.example.org`, typ: record.TypeA, ok: true},
		{owner: ".", typ: record.TypeNS, ok: true},
	}

	for _, tt := range tests {
		assert.Equal(t, tt.ok, CheckOwner(record.MustName(tt.owner), tt.typ) == nil, "CheckOwner(%s, %v)", tt.owner, tt.typ)
	}
}

// CheckRData terminates for any input. Accepted rdata can be canonicalized and is then still
// accepted.
func FuzzCheck(f *testing.F) {
	for _, form := range oddrecords.All() {
		if len(form.Data) < 1000 {
			f.Add(uint16(form.Type), form.Data)
		}
	}

	f.Fuzz(func(t *testing.T, typ uint16, data []byte) {
		_, hasRule := rules[record.Type(typ)]
		if CheckRData(record.Type(typ), data) != nil || !hasRule {
			return
		}

		canonical := bytes.Clone(data)
		require.NoError(t, record.CanonicalRData(record.Type(typ), canonical))
		require.NoError(t, CheckRData(record.Type(typ), canonical))

		CheckPowerDNS(record.Root, record.Type(typ), data)
	})
}
