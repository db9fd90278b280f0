package api

import (
	"net/netip"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/eider-dns/eider/cluster/api/endpoint"
)

const (
	// maxReplacementText is the maximum length in bytes of a text that is replaced, and of its replacement.
	maxReplacementText = 4096
	// maxReplacedData is a length in bytes beyond the text of any record: 65,535 bytes, all escaped.
	maxReplacedData = 4 << 16
)

// replacement replaces an address or a word in the text of record data. The web interface and
// `eider record replace` both use it.
type replacement struct {
	address netip.Addr     // valid if an address is replaced
	pattern *regexp.Regexp // finds the candidates
	new     string
	dropDot bool // new ends with a dot, but the old text does not
	isHost  bool // the old text is a host name without its final dot
}

// ipv6Candidates matches the words that may be IPv6 addresses, also as a mechanism of SPF.
var ipv6Candidates = regexp.MustCompile(`[\w:.]*:[\w:.]*[\w:]`)

// hostName matches several labels of which the last starts with a letter, unlike the start of an address.
var hostName = regexp.MustCompile(`^[\pL\pN_.-]+\.\pL[\pL\pN-]*$`)

func newReplacement(oldText, newText string) (*replacement, error) {
	for _, field := range []struct{ name, text string }{{"old", oldText}, {"new", newText}} {
		if strings.TrimSpace(field.text) == "" || len(field.text) > maxReplacementText || !utf8.ValidString(field.text) {
			return nil, endpoint.InvalidField(field.name, "expected an address or a text in UTF-8 of 1 to %d bytes", maxReplacementText)
		}
	}

	address, err := netip.ParseAddr(strings.TrimSpace(oldText))
	switch {
	case err != nil || address.Zone() != "":
		pattern := regexp.MustCompile("(?i)" + regexp.QuoteMeta(oldText))
		dropDot := strings.HasSuffix(newText, ".") && !strings.HasSuffix(oldText, ".")
		return &replacement{pattern: pattern, new: newText, dropDot: dropDot, isHost: hostName.MatchString(oldText)}, nil
	case address.Is4():
		pattern := regexp.MustCompile(regexp.QuoteMeta(address.String()))
		return &replacement{address: address, pattern: pattern, new: strings.TrimSpace(newText)}, nil
	}
	return &replacement{address: address, pattern: ipv6Candidates, new: strings.TrimSpace(newText)}, nil
}

// matches reports whether a text contains what is replaced.
func (r *replacement) matches(text string) bool {
	_, _, ok := r.find(text, 0)
	return ok
}

// apply returns a text with all matches replaced, and whether it has any.
func (r *replacement) apply(text string) (replaced string, hasMatch bool) {
	var out strings.Builder
	done := 0
	for out.Len() <= maxReplacedData { // the parser refuses a longer result in any case
		start, end, ok := r.find(text, done)
		if !ok {
			break
		}

		out.WriteString(text[done:start])
		out.WriteString(r.new)
		done = end
		if r.dropDot && strings.HasPrefix(text[done:], ".") { // the names in record data end with a dot
			done++
		}
	}

	out.WriteString(text[done:])
	return out.String(), done > 0
}

// find returns the first match at or after a position.
func (r *replacement) find(text string, from int) (start, end int, ok bool) {
	for from < len(text) {
		at := r.pattern.FindStringIndex(text[from:])
		if at == nil {
			break
		}
		start = from + at[0]
		end = from + at[1]

		if r.address.Is6() {
			const mechanism = "ip6:"
			if strings.HasPrefix(strings.ToLower(text[start:end]), mechanism) {
				start += len(mechanism)
			}
			if other, err := netip.ParseAddr(text[start:end]); err == nil && other == r.address {
				return start, end, true
			}
			from = end
			continue
		}

		if r.isWhole(text[:start], text[end:]) {
			return start, end, true
		}
		_, size := utf8.DecodeRuneInString(text[start:])
		from = start + size
	}
	return 0, 0, false
}

// isWhole reports whether a match between two texts is not part of a longer word. An IPv4 address must not
// be part of a name either, and a host name only its end: example.com.au is not related to example.com.
func (r *replacement) isWhole(before, after string) bool {
	previous, _ := utf8.DecodeLastRuneInString(before)
	next, size := utf8.DecodeRuneInString(after)
	if continuesWord(previous) || continuesWord(next) {
		return false
	}

	second, _ := utf8.DecodeRuneInString(after[size:])
	hasFurtherLabel := next == '.' && continuesWord(second)
	switch {
	case r.address.IsValid():
		return previous != '.' && !hasFurtherLabel
	case r.isHost:
		return !hasFurtherLabel
	}
	return true
}

func continuesWord(c rune) bool {
	return c == '-' || c == '_' || unicode.IsLetter(c) || unicode.IsDigit(c)
}
