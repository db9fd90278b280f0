package zonefile

import (
	"bytes"
	"fmt"
	"math"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// header holds the fields between owner and rdata: an optional TTL and class in either order, then
// the type (RFC 1035 section 5.1).
type header struct {
	ttl       uint32
	hasTTL    bool
	hasClass  bool
	typ       record.Type
	typeToken token
	inView    bool // set by the caller: the record belongs to a view, so its type may be record.NothingText
}

func (h *header) ttlOr(otherwise uint32) uint32 {
	if h.hasTTL {
		return h.ttl
	}
	return otherwise
}

// agePrefix starts the refresh timestamp that Windows DNS writes before the TTL of a dynamic
// record: [AGE:3614123].
var agePrefix = []byte("[AGE:")

// parse parses tokens up to and including the type, and returns the remaining ones. hasType is
// false if the tokens end before a type. On error, rest starts with the invalid token.
func (h *header) parse(tokens []token) (rest []token, hasType bool, err *Error) {
	for i := range tokens {
		done, err := h.parseToken(tokens[i])
		if err != nil {
			return tokens[i:], false, err
		}
		if done {
			return tokens[i+1:], true, nil
		}
	}
	return nil, false, nil
}

// parseToken parses the next token of the header. done is true after the type.
func (h *header) parseToken(t token) (done bool, err *Error) {
	if t.quoted || len(t.text) == 0 {
		return false, t.expected("a type such as A, MX or TXT")
	}

	if isDigit(t.text[0]) && !h.hasTTL {
		if h.ttl, err = parseTTL(t); err != nil {
			return false, err
		}
		h.hasTTL = true
		return false, nil
	}

	if class, ok := parseClass(t.text); ok && !h.hasClass {
		if class != classIN {
			return false, t.errorf("expected class IN, got %s; other classes are not supported", t)
		}
		h.hasClass = true
		return false, nil
	}

	if h.inView && equalFold(t.text, record.NothingText) {
		h.typ = record.Nothing
		h.typeToken = t
		return true, nil
	}
	if h.typ, err = parseType(t); err != nil {
		isTimestamp := bytes.HasPrefix(t.text, agePrefix) && t.text[len(t.text)-1] == ']'
		if isTimestamp {
			return false, nil
		}
		return false, err
	}
	h.typeToken = t
	return true, nil
}

// ParseTTL parses a TTL in seconds or with units, such as 1h30m.
func ParseTTL(text string) (uint32, error) {
	ttl, err := parseTTL(token{text: []byte(strings.TrimSpace(text))})
	if err != nil {
		return 0, fmt.Errorf("invalid TTL %.40q; for example 300 or 1h, and at most %d seconds", text, record.MaxTTL)
	}
	return ttl, nil
}

// parseTTL parses a TTL, optionally with units, of at most record.MaxTTL (RFC 2181 section 8).
func parseTTL(t token) (uint32, *Error) {
	v, ok := parseDuration(t.text)
	if !ok || t.quoted {
		return 0, t.expected("a TTL in seconds or with units, such as 3600 or 1h30m")
	}
	if v > record.MaxTTL {
		return 0, t.errorf("expected a TTL of at most %d seconds, got %s", record.MaxTTL, t)
	}
	return uint32(v), nil
}

const classIN = 1

// parseClass parses a class mnemonic or CLASSnnn.
func parseClass(text []byte) (class uint16, ok bool) {
	switch len(text) {
	case 2:
		switch {
		case equalFold(text, "IN"):
			return classIN, true
		case equalFold(text, "CH"):
			return 3, true
		case equalFold(text, "HS"):
			return 4, true
		case equalFold(text, "CS"):
			return 2, true
		}
	case 0, 1, 3, 4, 5: // too short for CLASSnnn
	default:
		if equalFold(text[:5], "CLASS") {
			v, ok := parseNumber(text[5:], math.MaxUint16)
			return uint16(v), ok
		}
	}
	return 0, false
}

// vendorTypes has hints for the proprietary types of other servers, which are never transferred
// unchanged.
var vendorTypes = map[string]string{
	"WINS":  "Windows DNS uses it to query a WINS server; remove the record",
	"WINSR": "Windows DNS uses it to look up NetBIOS names; remove the record",
	"ANAME": "use ALIAS instead",
	"LUA":   "PowerDNS uses it to run a script; replace it with the records that the script returns",
}

// parseType parses the type of a record and rejects meta-types.
func parseType(t token) (record.Type, *Error) {
	typ, ok := lookupType(t.text)
	if !ok {
		if t.is(record.NothingText) {
			return 0, t.errorf("%s hides a name from a view; write the name as NAME@VIEW", record.NothingText)
		}
		if hint, known := vendorTypes[strings.ToUpper(string(t.text))]; known {
			return 0, t.errorf("unsupported type %s: %s", t, hint)
		}
		return 0, t.expected("a TTL, class IN or a type such as A, MX or TYPE65280")
	}
	if typ.Meta() && !typ.Local() {
		return 0, t.errorf("expected a data type, got %s, which is a query type or meta-type", t)
	}
	return typ, nil
}
