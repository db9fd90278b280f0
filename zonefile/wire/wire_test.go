package wire

import (
	"errors"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest/odd"
	"github.com/eider-dns/eider/store/record"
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
	for _, tt := range []struct {
		rule string
		t    record.Type
		data string
		want string // part of the error; empty if the record is valid
	}{
		{"RFC 9460 7.1.1: no-default-alpn with alpn", 64, service + h2 + svcParam(2, ""), ""},
		{"RFC 9460 7.1.1: no-default-alpn without alpn", 64, service + svcParam(2, ""), "alpn together with no-default-alpn"},
		{"RFC 9460 7.1.1: empty protocol", 65, service + svcParam(1, "\x02h2\x00"), "none of them empty"},
		{"RFC 9460 8: missing mandatory key", 65, service + svcParam(0, "\x00\x03") + h2, "got no key3"},
		{
			"RFC 9460 8: unsorted mandatory keys", 65,
			service + svcParam(0, "\x00\x03\x00\x01") + h2 + svcParam(3, "\x01\xbb"), "ascending order",
		},
		{"RFC 9460 8: mandatory lists itself", 65, service + svcParam(0, "\x00\x00"), "other keys"},
		{"RFC 9460 2.2: unsorted keys", 64, service + svcParam(3, "\x01\xbb") + h2, "got key1 after key3"},
		{"RFC 9460 2.2: duplicate key", 64, service + h2 + h2, "got key1 after key1"},
		{"RFC 9460 2.4.2: an alias", 64, "\x00\x00\x01a\x00", ""},
		{"RFC 9461 5: a template with the variable dns", 64, service + svcParam(7, "/dns-query{?dns}"), ""},
		{"RFC 9461 5: template without the variable dns", 64, service + svcParam(7, "/dns-query"), "/dns-query{?dns}"},
		{"RFC 6570 2.1: invalid escape", 64, service + svcParam(7, "/%4{?dns}"), "dohpath"},
		{"RFC 8659 4.1: alphanumeric tag", 257, "\x00\x05issue;", ""},
		{"RFC 8659 4.1: tag with a hyphen", 257, "\x00\x03a-bx", `got "a-b"`},
		{"RFC 3402 3.2: an expression", 35, naptr("!^.*$!sip:info@example.org!"), ""},
		{"RFC 3402 3.2: with a group and flags", 35, naptr(`!^\+44(.*)$!tel:\1!i`), ""},
		{"RFC 3402 3.2: empty expression", 35, naptr(""), ""},
		{"RFC 3402 3.2: missing final delimiter", 35, naptr("!^.*$!x"), "an expression"},
		{"RFC 3402 3.2: reference to a missing group", 35, naptr(`!a!\1!`), "an expression"},
		{"RFC 3402 3.2: unknown flag", 35, naptr(`!a!b!g`), "an expression"},
		{"RFC 1183 3.1: at least four digits", 19, "\x03123", "4 digits"},
		{
			"RFC 1876 2: latitude out of range", 29,
			"\x00\x12\x16\x13" + "\xff\xff\xff\xff" + "\x80\x00\x00\x00" + "\x00\x98\x96\x80", "at most 90 degrees",
		},
		{"RFC 1876 2: invalid size", 29, "\x00\x1a\x16\x13" + "\x80\x00\x00\x00" + "\x80\x00\x00\x00" + "\x00\x98\x96\x80", "got 0x1a"},
		{"RFC 4025 2.4: algorithm 0", 45, "\x0a\x00\x00key", "other than 0"},
		{"RFC 3123 4: trailing zeros", 42, "\x00\x01\x18\x04\xc0\x00\x02\x00", "zeros"},
		{"RFC 4034 4.1.2: unsorted windows", 47, "\x00\x01\x01\x40\x00\x01\x40", "ascending order"},
		{"RFC 4034 4.1.2: trailing zeros in a window", 62, "\x00\x00\x00\x01\x00\x03\x00\x02\x40\x00", "zeros"},
		{"RFC 4509 2.1: SHA-256 has 32 bytes", 43, "\x00\x01\x0d\x02" + strings.Repeat("d", 20), "32 bytes for digest type 2, got 20"},
		{"RFC 5155 10.3: at most 2500 iterations", 51, "\x01\x00\x09\xc5\x00", "2500, got 2501"},
		{"RFC 2874 3.1: truncated address", 38, "\x40\x01\x02\x03\x04\x05\x06\x07", "8 bytes, got 7"},
		{"RFC 5155 3.2: wrong SHA-1 length", 50, "\x01\x00\x00\x00\x00\x01h", "20 bytes"},
		{"RFC 1035 3.4.1: trailing bytes", 1, "\xc0\x00\x02\x01\x00", "1 extra bytes"},
		{"RFC 3597: unknown type", 65300, "", ""},
	} {
		err := CheckRData(tt.t, []byte(tt.data))
		wireErr := (*Error)(nil)
		if (err == nil) != (tt.want == "") ||
			(err != nil && (!errors.As(err, &wireErr) || !errors.Is(err, record.ErrRData) || !strings.Contains(err.Error(), tt.want))) {
			t.Errorf("%s: %v, want %q", tt.rule, err, tt.want)
		}
	}
}

// Valid records that only PowerDNS rejects are accepted with a warning.
func TestCheckPowerDNS(t *testing.T) {
	const service, h2 = "\x00\x01\x00", "\x00\x01\x00\x03\x02h2"
	for _, tt := range []struct {
		rule, owner string
		t           record.Type
		data        string
		want        string // part of the warning; empty for none
	}{
		{"RFC 1035 5.1: leading $", `\$a.example.org`, 1, "\xc0\x00\x02\x01", "begin with $"},
		{"RFC 1035 5.1: $ within a name", `a\$.example.org`, 1, "\xc0\x00\x02\x01", ""},
		{"RFC 2181 11: a dot at the end of a label", `x.a\..example.org`, 1, "\xc0\x00\x02\x01", "end with a dot"},
		{"RFC 2181 11: a dot within a label", `a\.b.example.org`, 1, "\xc0\x00\x02\x01", ""},
		{"RFC 6895 3.1: private use", "example.org", 65400, "x", "ADDR, ALIAS and LUA"},
		{"RFC 6895 3.1: other private use", "example.org", 65399, "x", ""},
		{"RFC 8659 4.1: an empty value", "example.org", 257, "\x00\x05issue", `";"`},
		{"RFC 8659 4.1: a value", "example.org", 257, "\x00\x05issue;", ""},
		{"RFC 9460 2.4.2: an alias with parameters", "example.org", 64, "\x00\x00\x01a\x00" + h2, "an alias"},
		{"RFC 9460 7.1: binary protocol ID", "example.org", 65, service + svcParam(1, "\x02a\xff"), "printable"},
		{"RFC 9460 7.1: printable protocol ID", "example.org", 65, service + h2, ""},
		{"RFC 9460 2.2: parenthesis in a value", "example.org", 65, service + svcParam(667, "("), "key667"},
		{"RFC 4025 2.4: newer algorithm", "example.org", 45, "\x0a\x00\x04key", "got 4"},
		{"RFC 5155 10.3: many iterations", "example.org", 51, "\x01\x00\x00\x65\x00", "at most 100, got 101"},
		{"RFC 3123 4: another family", "example.org", 42, "\x00\x03\x18\x02\xc0\x01", "got 3"},
		{"RFC 2874 3.1: an A6", "example.org", 38, "\x80\x01a\x00", "AAAA"},
	} {
		owner := record.MustName(tt.owner)
		if err := Check(owner, tt.t, []byte(tt.data)); err != nil {
			t.Errorf("%s: Check rejects the record: %v", tt.rule, err)
		}
		got := ""
		if f := CheckPowerDNS(owner, tt.t, []byte(tt.data)); f != nil {
			got = f.Error()
		}
		if (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s: the warning is %q, want %q", tt.rule, got, tt.want)
		}
	}
}

func TestCheckOwner(t *testing.T) {
	for _, tt := range []struct {
		owner string
		t     record.Type
		ok    bool
	}{
		{"*.example.org", record.TypeNS, false},
		{"*.example.org", record.TypeDNAME, true},
		{"a.*.example.org", record.TypeNS, true},
		{"2t7b4g4vsa5smi47k61mv5bv1a22bojr.example.org", record.TypeNSEC3, true},
		{"odd.example.org", record.TypeNSEC3, false}, // invalid base32hex
		{`\$a.example.org`, record.TypeA, true},
		{`a\$.example.org`, record.TypeA, true},
		{`x.a\..example.org`, record.TypeA, true},
		{`a\.b.example.org`, record.TypeA, true},
		{".", record.TypeNS, true},
	} {
		if err := CheckOwner(record.MustName(tt.owner), tt.t); (err == nil) != tt.ok {
			t.Errorf("CheckOwner(%s, %v) = %v, want success: %t", tt.owner, tt.t, err, tt.ok)
		}
	}
}

// CheckRData terminates for any input. Accepted rdata can be canonicalized and is then still
// accepted.
func FuzzCheck(f *testing.F) {
	for _, form := range odd.All() {
		if len(form.Data) < 1000 {
			f.Add(uint16(form.Type), form.Data)
		}
	}
	f.Fuzz(func(t *testing.T, typ uint16, data []byte) {
		r, hasRule := rules[record.Type(typ)]
		if CheckRData(record.Type(typ), data) != nil || !hasRule {
			return
		}
		c := append([]byte(nil), data...)
		if err := record.CanonicalRData(record.Type(typ), c); err != nil {
			t.Fatalf("%s %x is accepted but cannot be canonicalized: %v", r.name, data, err)
		}
		if err := CheckRData(record.Type(typ), c); err != nil {
			t.Fatalf("%s %x is accepted, but its canonical form is not: %v", r.name, data, err)
		}
		CheckPowerDNS(record.Root, record.Type(typ), data)
	})
}
