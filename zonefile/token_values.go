package zonefile

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"unicode/utf8"

	"github.com/eider-dns/eider/store/record"
)

// appendName appends the wire form of a name (RFC 1035 section 5.1). If absolute is set, all names
// are absolute. Otherwise, a name without a final dot is relative to origin, which must not be
// empty.
func appendName(dst []byte, t token, origin record.Name, absolute bool, what string) ([]byte, *Error) {
	dst, _, err := scanName(dst, t, origin, absolute, what)
	return dst, err
}

// scanName is like appendName, but also reports whether the name was converted to its xn-- form.
func scanName(dst []byte, t token, origin record.Name, absolute bool, what string) (_ []byte, converted bool, _ *Error) {
	s := t.text
	if !absolute {
		s = trimOriginLabel(s)
	}
	switch {
	case len(s) == 0 || t.quoted:
		return dst, false, t.expected(what)
	case len(s) == 1 && s[0] == '@':
		if absolute {
			return dst, false, t.errorf("expected %s, got @, but no origin is set", what)
		}
		if origin == "" {
			return dst, false, t.noOrigin(what)
		}
		return append(dst, origin...), false, nil
	case len(s) == 1 && s[0] == '.':
		return append(dst, 0), false, nil
	}

	high := byte(0)   // OR of all unescaped bytes
	start := len(dst) // of the name
	label := start    // index of the current label's length byte
	dst = append(dst, 0)
	for i := 0; i < len(s); i++ {
		switch c := s[i]; c {
		case '.':
			n := len(dst) - label - 1
			if n == 0 {
				return dst, false, t.errorf("expected %s, got %s, which has an empty label", what, t)
			}
			if n > record.MaxLabel {
				return dst, false, t.errorf("expected labels of at most %d bytes in %s, got one of %d", record.MaxLabel, what, n)
			}
			dst[label] = byte(n)
			label = len(dst)
			dst = append(dst, 0)
		case '\\':
			b, n, ok := unescape(s[i+1:])
			if !ok {
				return dst, false, t.errorf(`expected \ and a character or \DDD up to \255 in %s, got %s`, what, t)
			}
			dst = append(dst, b)
			i += n
		case '"':
			if t.noBreakSpace() != "" {
				return dst, false, t.expected(what)
			}
			return dst, false, t.errorf("expected %s, got %s; escape a quote in a name as \\\"", what, t)
		default:
			dst = append(dst, c)
			high |= c
		}
	}

	// A name with non-ASCII characters is parsed again in its xn-- form.
	if high >= utf8.RuneSelf {
		text, problem := ToASCII(string(s))
		if problem != "" {
			return dst, false, t.errorf("%s in %s%s", problem, what, t.noBreakSpace())
		}
		t.text = []byte(text)
		dst, _, err := scanName(dst[:start], t, origin, absolute, what)
		return dst, true, err
	}

	if n := len(dst) - label - 1; n > 0 { // no final dot
		if n > record.MaxLabel {
			return dst, false, t.errorf("expected labels of at most %d bytes in %s, got one of %d", record.MaxLabel, what, n)
		}
		dst[label] = byte(n)
		switch {
		case absolute:
			dst = append(dst, 0)
		case origin == "":
			return dst, false, t.noOrigin(what)
		default:
			dst = append(dst, origin...)
		}
	}

	if n := len(dst) - start; n > record.MaxName {
		return dst, false, t.errorf("expected %s of at most %d bytes, got one of %d", what, record.MaxName, n)
	}
	return dst, false, nil
}

// endsWithOrigin reports whether a name ends with a label @ that stands for the origin, as in www.@.
func endsWithOrigin(name token) bool { return len(trimOriginLabel(name.text)) < len(name.text) }

// trimOriginLabel removes a final unescaped ".@", which leaves a relative name. Exports of GoDaddy
// write the origin in this way, as in _autodiscover._tcp.@.
func trimOriginLabel(name []byte) []byte {
	relative, found := bytes.CutSuffix(name, []byte(".@"))
	if !found || len(relative) == 0 || relative[len(relative)-1] == '.' {
		return name
	}

	backslashes := len(relative) - len(bytes.TrimRight(relative, `\`))
	if backslashes%2 == 1 {
		return name
	}
	return relative
}

// errNoOrigin stops parsing, since every further relative name would cause the same error.
var errNoOrigin = errors.New("no origin is set")

// noOrigin returns the error for a relative name without an origin. Most zone files of BIND get
// their origin from the server configuration.
func (t token) noOrigin(what string) *Error {
	err := t.errorf("expected %s with a final dot, since no origin is set, got %s; "+
		"start the file with $ORIGIN or specify the zone, as in example.org=FILE",
		what, t)
	err.Err = errNoOrigin
	return err
}

// unescape decodes the text after a backslash. It returns the byte and the length of its text.
func unescape(s []byte) (b byte, n int, ok bool) {
	if len(s) == 0 {
		return 0, 0, false
	}
	if !isDigit(s[0]) {
		return s[0], 1, true
	}
	if len(s) < 3 || !isDigit(s[1]) || !isDigit(s[2]) {
		return 0, 0, false
	}
	v := int(s[0]-'0')*100 + int(s[1]-'0')*10 + int(s[2]-'0')
	return byte(v), 3, v <= 255
}

// appendUnescaped appends the text of a token with its escapes decoded.
func appendUnescaped(dst []byte, t token) ([]byte, *Error) {
	if t.raw {
		return append(dst, t.text...), nil
	}

	for i := 0; i < len(t.text); i++ {
		c := t.text[i]
		switch c {
		case '\\':
			b, n, ok := unescape(t.text[i+1:])
			if !ok {
				return dst, t.errorf(`expected \ and a character or \DDD up to \255 in the text, got %s`, t)
			}
			c = b
			i += n
		case '"':
			return dst, t.errorf(`expected white space before a quote, got %s; escape a quote in a text as \"`, t)
		}
		dst = append(dst, c)
	}
	return dst, nil
}

// appendString appends a token as a character-string, or as several if it exceeds 255 bytes.
func appendString(dst []byte, t token) ([]byte, *Error) {
	const limit = 255
	start := len(dst)
	dst, err := appendUnescaped(append(dst, 0), t)
	if err != nil {
		return dst, err
	}
	for len(dst)-start-1 > limit {
		dst[start] = limit
		start += 1 + limit
		dst = slices.Insert(dst, start, 0)
	}
	dst[start] = byte(len(dst) - start - 1)
	return dst, nil
}

// parseNumber parses a decimal number of at most limit, which must fit in 32 bits.
func parseNumber(text []byte, limit uint64) (uint64, bool) {
	// 32 bits are at most ten digits, so a longer text is valid only with leading zeros. One of them
	// stays, in case there is no other digit. The limit on the length keeps v from overflowing.
	if len(text) > 10 {
		text = append([]byte("0"), bytes.TrimLeft(text, "0")...)
	}
	if len(text) == 0 || len(text) > 11 {
		return 0, false
	}

	v := uint64(0)
	for _, c := range text {
		if c < '0' || c > '9' {
			return 0, false
		}
		v = v*10 + uint64(c-'0')
	}
	return v, v <= limit
}

// ParseSeconds parses a duration in the syntax of TTLs, such as 300 or 1h30m. The caller checks the
// range.
func ParseSeconds(text string) (seconds int64, ok bool) { return parseDuration([]byte(text)) }

// parseDuration parses seconds or a duration such as "1h30m". The units are s, m, h, d and w in any
// case; a final number without a unit is in seconds. For values that exceed 32 bits, it returns
// math.MaxInt64 and true.
func parseDuration(text []byte) (seconds int64, ok bool) {
	if len(text) == 0 || !isDigit(text[0]) {
		return 0, false
	}

	// Both sums stop just above 32 bits, so that no text can make them overflow.
	total := int64(0)
	part := int64(0) // the number before the next unit
	digits := 0
	for _, c := range text {
		unit := int64(0)
		switch c {
		case '0', '1', '2', '3', '4', '5', '6', '7', '8', '9':
			part = part*10 + int64(c-'0')
			if part > math.MaxUint32 {
				part = math.MaxUint32 + 1
			}
			digits++
			continue
		case 's', 'S':
			unit = 1
		case 'm', 'M':
			unit = 60
		case 'h', 'H':
			unit = 60 * 60
		case 'd', 'D':
			unit = 24 * 60 * 60
		case 'w', 'W':
			unit = 7 * 24 * 60 * 60
		default:
			return 0, false
		}

		if digits == 0 {
			return 0, false
		}
		total = min(total+part*unit, math.MaxUint32+1)
		part = 0
		digits = 0
	}

	total += part
	if total > math.MaxUint32 {
		return math.MaxInt64, true
	}
	return total, true
}
