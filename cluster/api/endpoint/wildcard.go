package endpoint

import "strings"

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
	return func(text string) bool {
		text = strings.ToLower(text)
		return matchWildcard(withoutDot, strings.TrimSuffix(text, ".")) || matchWildcard(q, text)
	}, nil
}

// matchWildcard reports whether text matches the pattern q. It only backtracks to the last *, so
// the time is at most proportional to the product of both lengths.
func matchWildcard(q, text string) bool {
	i, j, star, mark := 0, 0, -1, 0
	for j < len(text) {
		switch {
		case i < len(q) && q[i] == '*':
			star, mark = i, j
			i++
		case i < len(q) && (q[i] == '?' || q[i] == text[j]):
			i++
			j++
		case star >= 0:
			mark++
			i, j = star+1, mark
		default:
			return false
		}
	}
	return strings.Trim(q[i:], "*") == ""
}
