package interop

import (
	"slices"
	"strconv"
)

// SvcParamKeys with special rules (RFC 9460 section 14.3.2, RFC 9461 section 5, RFC 9540 section
// 4).
const (
	keyMandatory     = 0
	keyALPN          = 1
	keyNoDefaultALPN = 2
	keyDoHPath       = 7
	keyInvalid       = 65535
)

// paramRule describes the valid values of a SvcParam. Its texts are for the error: the name of the
// key, the expected value, and the section of the specification.
type paramRule struct {
	name, value, section string
	valid                func(value []byte) bool
}

var paramRules = map[uint16]paramRule{
	keyMandatory:     {"mandatory", "other keys in ascending order, without duplicates", "RFC 9460 section 8", validMandatory},
	keyALPN:          {"alpn", "protocols, none of them empty", "RFC 9460 section 7.1.1", validALPN},
	keyNoDefaultALPN: {"no-default-alpn", "no value", "RFC 9460 section 7.1.1", func(v []byte) bool { return len(v) == 0 }},
	3:                {"port", "2 bytes", "RFC 9460 section 7.2", func(v []byte) bool { return len(v) == 2 }},
	4:                {"ipv4hint", "at least one address of 4 bytes", "RFC 9460 section 7.3", listOf(4)},
	6:                {"ipv6hint", "at least one address of 16 bytes", "RFC 9460 section 7.3", listOf(16)},
	keyDoHPath: {
		"dohpath", "a path that begins with / and has a variable dns, as in /dns-query{?dns}", "RFC 9461 section 5", validDoHPath,
	},
	8: {"ohttp", "no value", "RFC 9540 section 4", func(v []byte) bool { return len(v) == 0 }},
	9: {
		"tls-supported-groups", "at least one group of 2 bytes", "draft-ietf-tls-key-share-prediction section 3.1", listOf(2),
	},
}

// maxParams is the maximum number of SvcParams in NSD.
const maxParams = 62

// serviceBinding matches the rdata of SVCB and HTTPS: priority[2], target name, SvcParams.
func serviceBinding(b []byte) ([]byte, *Error) {
	rest, f := name("the target")(b[min(2, len(b)):])
	if len(b) < 2 || f != nil {
		return nil, malformed("a priority and the target as a name")
	}
	return svcParams(rest)
}

// svcParams matches SvcParams, which must be sorted by key (RFC 9460 section 2.2). Each one is
// key[2], length[2], value.
func svcParams(b []byte) ([]byte, *Error) {
	var keys []uint16
	var mandatory []byte // the value of that parameter: keys of two bytes each
	for len(b) > 0 {
		if len(b) < 4 || len(b) < 4+int(u16(b[2:])) {
			return nil, malformed("complete parameters, got a truncated one")
		}
		key := u16(b)
		value := b[4 : 4+int(u16(b[2:]))]

		if n := len(keys); n > 0 && keys[n-1] >= key {
			return nil, expected("parameters in ascending order without duplicates, got key%d after key%d", key, keys[n-1])
		}
		if r, ok := paramRules[key]; ok && !r.valid(value) {
			return nil, &Error{Expected: r.name + " to have " + r.value, Rule: r.section}
		}
		if key == keyInvalid {
			return nil, &Error{Expected: "a key other than 65535, which is reserved", Rule: "RFC 9460 section 14.3.2"}
		}

		if key == keyMandatory {
			mandatory = value
		}
		keys = append(keys, key)
		b = b[4+len(value):]
	}

	for ; len(mandatory) > 0; mandatory = mandatory[2:] {
		if !slices.Contains(keys, u16(mandatory)) {
			return nil, &Error{
				Expected: "all parameters listed in mandatory, got no key" + strconv.Itoa(int(u16(mandatory))),
				Rule:     "RFC 9460 section 8",
			}
		}
	}

	switch {
	case slices.Contains(keys, keyNoDefaultALPN) && !slices.Contains(keys, keyALPN):
		return nil, &Error{Expected: "alpn together with no-default-alpn", Rule: "RFC 9460 section 7.1.1"}
	case len(keys) > maxParams:
		return nil, expected("at most %d parameters, got %d", maxParams, len(keys))
	}
	return nil, nil
}

// listOf returns a check for one or more items of n bytes.
func listOf(n int) func([]byte) bool {
	return func(v []byte) bool { return len(v) > 0 && len(v)%n == 0 }
}

// validMandatory reports whether v is a strictly ascending list of non-zero 16-bit keys.
func validMandatory(v []byte) bool {
	for last := uint16(0); len(v) >= 2; v = v[2:] {
		if u16(v) <= last {
			return false
		}
		last = u16(v)
		if len(v) == 2 {
			return true
		}
	}
	return false
}

// validALPN reports whether v is a list of one or more non-empty protocol IDs.
func validALPN(v []byte) bool {
	for len(v) > 0 {
		n := int(v[0])
		if n == 0 || len(v) < 1+n {
			return false
		}
		v = v[1+n:]
		if len(v) == 0 {
			return true
		}
	}
	return false
}
