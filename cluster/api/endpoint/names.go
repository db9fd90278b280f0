package endpoint

import (
	"strconv"
	"strings"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// ParseZoneID parses a zone ID from a path: the name with or without the final dot, in any case,
// with special characters as =XX, and internationalized labels in either form.
func ParseZoneID(id string) (record.Name, error) {
	name, err := record.ParseName(DecodeID(asciiID(id)))
	if err != nil {
		return "", Invalidf("%v", err)
	}
	return name, nil
}

// asciiID converts the internationalized labels of an ID to their xn-- form. Other bytes outside
// ASCII stay, since zones of earlier releases may have them.
func asciiID(id string) string {
	if ascii, problem := zonefile.ToASCII(id); problem == "" {
		return ascii
	}
	return id
}

// DecodeID replaces =XX in an ID.
func DecodeID(id string) string {
	var b strings.Builder
	for i := 0; i < len(id); i++ {
		if id[i] == '=' && i+2 < len(id) {
			if c, err := strconv.ParseUint(id[i+1:i+3], 16, 8); err == nil {
				b.WriteByte(byte(c))
				i += 2
				continue
			}
		}
		b.WriteByte(id[i])
	}
	return b.String()
}

// ParseAbsoluteName parses a name that must end in a dot, as in PowerDNS. Internationalized names
// are converted to A-labels (xn--).
func ParseAbsoluteName(field, text string) (record.Name, error) {
	if !strings.HasSuffix(text, ".") {
		return "", Invalidf("%s %q is not canonical: it must end in a dot", field, text)
	}
	name, err := zonefile.ParseName(text)
	if err != nil {
		return "", Invalidf("%s: %v", field, err)
	}
	return name, nil
}

// ParseVariantID parses a zone ID with an optional view.
func ParseVariantID(id string) (apex record.Name, viewName string, err error) {
	zone, viewName := record.SplitVariant(DecodeID(asciiID(id)))
	if apex, err = record.ParseName(zone); err != nil {
		err = Invalidf("%v", err)
	}
	return apex, strings.ToLower(viewName), err
}

// maxPattern is the maximum length of a search text in bytes. The cost of a search is proportional
// to this length times the length of the scanned text.
const maxPattern = 256

// NewWildcardFilter returns a filter that compares whole texts, ignoring case and the final dot.
func NewWildcardFilter(q string) (func(string) bool, error) {
	if len(q) > maxPattern {
		return nil, Invalidf("q: a text with * or ? can have at most %d characters", maxPattern)
	}
	q = strings.ToLower(q)
	withoutDot := strings.TrimSuffix(q, ".")
	required := requiredText(q)
	return func(text string) bool {
		text = strings.ToLower(text)
		if !strings.Contains(text, required) { // rejects most texts at a fraction of the cost
			return false
		}
		return matchWildcard(withoutDot, strings.TrimSuffix(text, ".")) || matchWildcard(q, text)
	}, nil
}

// matchWildcard reports whether text matches the pattern q. It only backtracks to the last *, so
// the time is at most proportional to the product of both lengths.
func matchWildcard(q, text string) bool {
	i := 0
	j := 0
	star := -1
	mark := 0
	for j < len(text) {
		switch {
		case i < len(q) && q[i] == '*':
			star = i
			mark = j
			i++
		case i < len(q) && (q[i] == '?' || q[i] == text[j]):
			i++
			j++
		case star >= 0:
			mark++
			i = star + 1
			j = mark
		default:
			return false
		}
	}
	return strings.Trim(q[i:], "*") == ""
}
