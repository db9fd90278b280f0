package interop

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// CheckPowerDNS returns an error if a PowerDNS secondary would reject a record that passes Check.
func CheckPowerDNS(owner record.Name, t record.Type, rdata []byte) *Error {
	f := checkPowerDNSOwner(owner)
	if f == nil {
		if d, ok := powerDNSRules[t]; ok {
			f = d.check(rdata)
			if f != nil {
				f.Type = d.name
				f.Rule = d.section
			}
		}
	}
	if f != nil {
		f.onlyPowerDNS = true
	}
	return f
}

// checkPowerDNSOwner checks an owner of any type. PowerDNS reparses records from text, where a
// leading $ starts a directive and a dot at the end of a label is read as a separator.
func checkPowerDNSOwner(owner record.Name) *Error {
	if len(owner) > 1 && owner[1] == '$' {
		return &Error{Type: "the owner", Expected: "a name that does not begin with $, got " + owner.String(), Rule: "RFC 1035 section 5.1"}
	}
	for rest := owner; len(rest) > 0 && rest[0] > 0; rest = rest[1+int(rest[0]):] {
		if rest[rest[0]] == '.' {
			return &Error{
				Type:     "the owner",
				Expected: "labels that do not end with a dot, got " + owner.String(),
				Rule:     "RFC 1035 section 5.1",
			}
		}
	}
	return nil
}

// powerDNSRule is an additional restriction of PowerDNS on the rdata of a type.
type powerDNSRule struct {
	name, section string
	check         func(b []byte) *Error
}

var powerDNSRules = map[record.Type]powerDNSRule{
	24: {"SIG", "RFC 3755 section 3", alwaysReject("an RRSIG instead")},
	38: {"A6", "RFC 6563 section 3.1", alwaysReject("an AAAA instead")},
	42: {"APL", "RFC 3123 section 4", func(b []byte) *Error {
		for ; len(b) >= 4; b = b[min(len(b), 4+int(b[3]&0x7f)):] {
			if family := u16(b); family != 1 && family != 2 {
				return expected("prefixes of the families 1 (IPv4) and 2 (IPv6), got %d", family)
			}
		}
		return nil
	}},
	45: {"IPSECKEY", "RFC 4025 section 2.4", func(b []byte) *Error {
		if len(b) > 2 && b[2] > 2 {
			return expected("a key of algorithm 1 or 2, got %d", b[2])
		}
		return nil
	}},
	51: {"NSEC3PARAM", "RFC 9276 section 3.1", func(b []byte) *Error {
		if len(b) > 3 && u16(b[2:]) > 100 {
			return expected("0 iterations, and at most 100, got %d", u16(b[2:]))
		}
		return nil
	}},
	64: {"SVCB", "RFC 9460 section 2", checkPowerDNSBinding},
	65: {"HTTPS", "RFC 9460 section 2", checkPowerDNSBinding},
	257: {"CAA", "RFC 8659 section 4.1", func(b []byte) *Error {
		if len(b) > 1 && len(b) == 2+int(b[1]) {
			return expected(`a value, such as ";" to forbid all`)
		}
		return nil
	}},
	65400: privateUseRule, 65401: privateUseRule, 65402: privateUseRule,
}

// privateUseRule covers the private-use types that PowerDNS interprets.
var privateUseRule = powerDNSRule{
	"TYPE65400 to TYPE65402", "RFC 6895 section 3.1",
	alwaysReject("another private-use type, such as TYPE65300, since it interprets these as ADDR, ALIAS and LUA"),
}

func alwaysReject(instead string) func([]byte) *Error {
	return func([]byte) *Error { return expected("%s", instead) }
}

// checkPowerDNSBinding checks SVCB and HTTPS. PowerDNS reads parameters in AliasMode as another
// record, and cannot parse its own text for some values.
func checkPowerDNSBinding(b []byte) *Error {
	rest, f := name("the target")(b[min(2, len(b)):])
	if f != nil {
		return nil
	}
	if u16(b) == 0 && len(rest) > 0 {
		return expected("a priority of at least 1 with parameters, got 0, which marks an alias")
	}
	for len(rest) >= 4 && len(rest) >= 4+int(u16(rest[2:])) {
		key := u16(rest)
		value := rest[4 : 4+int(u16(rest[2:]))]
		switch {
		case key == keyALPN && slices.ContainsFunc(alpnBytes(value), needsEscape):
			return expected(`alpn to have protocols of printable ASCII without "();`)
		case key >= keyDoHPath && bytes.ContainsAny(value, "();"):
			return expected("key%d to have a value without parentheses and semicolons", key)
		}
		rest = rest[4+len(value):]
	}
	return nil
}

// alpnBytes returns the protocol IDs of an alpn value without their length prefixes.
func alpnBytes(v []byte) (out []byte) {
	for len(v) > 0 && len(v) > int(v[0]) {
		out = append(out, v[1:1+int(v[0])]...)
		v = v[1+int(v[0]):]
	}
	return out
}

// needsEscape reports whether c cannot appear literally in an unquoted value.
func needsEscape(c byte) bool {
	return c < ' ' || c > '~' || bytes.IndexByte([]byte(`"();`), c) >= 0
}
