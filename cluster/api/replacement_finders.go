package api

import (
	"net/netip"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/eider-dns/eider/store/util/lazy"
)

// match is a part of a text, with what replaces it.
type match struct {
	start, end  int
	replacement string
}

// finder finds one kind of thing in the text of record data.
type finder interface {
	// find returns the first match at or after a position.
	find(text string, from int) (match, bool)
}

var (
	// hostName matches several labels of which the last starts with a letter, unlike the start of an address.
	hostName = lazy.Regexp(`^[\pL\pN_.-]+\.\pL[\pL\pN-]*\.?$`)
	// ipv4Start matches one to three numbers, and ipv6Start two to seven groups.
	ipv4Start = lazy.Regexp(`^\d{1,3}(\.\d{1,3}){0,2}\.?$`)
	ipv6Start = lazy.Regexp(`^[[:xdigit:]]{4}(:[[:xdigit:]]{1,4}){1,6}:?$`)
)

// newFinder decides whether the old text is an address, the start of one, a name, or any other text.
func newFinder(oldText, newText string) finder {
	oldWord := strings.TrimSpace(oldText)
	newWord := strings.TrimSpace(newText)
	address, err := netip.ParseAddr(oldWord)
	isAddress := err == nil && address.Zone() == ""

	switch {
	case isAddress && address.Is4():
		return newWordFinder(oldWord, newWord, standsAlone)
	case isAddress:
		return ipv6Finder(func(found netip.Addr) (string, bool) { return newWord, found == address })
	case ipv4Start().MatchString(oldWord):
		return newIPv4StartFinder(oldWord, newWord)
	case areIPv6Starts(oldWord, newWord):
		return newIPv6StartFinder(oldWord, newWord)
	case hostName().MatchString(oldWord):
		return newNameFinder(oldWord, newWord)
	}
	return newWordFinder(oldText, newText, func(dottedWord) bool { return true })
}

// dottedWord is a match with the labels or numbers that dots attach to it. For 0.2 in ip4:192.0.2.1/32,
// isPreceded is true, and rest is ".1".
type dottedWord struct {
	isPreceded bool
	rest       string
}

// furtherLabels matches the rest of a name or of an IPv4 address. Four labels are enough to tell the
// two apart, and reading all would take quadratic time in a long text.
var furtherLabels = lazy.Regexp(`^(\.[\pL\pN_-]+){0,4}`)

func standsAlone(w dottedWord) bool { return !w.isPreceded && w.rest == "" }

// newIPv4StartFinder finds the first numbers of addresses. Without a final dot, the numbers may also
// stand alone, as a preference or a version does.
func newIPv4StartFinder(oldStart, newStart string) finder {
	numbers, hasDot := strings.CutSuffix(oldStart, ".")
	return newWordFinder(numbers, strings.TrimSuffix(newStart, "."), func(w dottedWord) bool {
		if standsAlone(w) {
			return !hasDot
		}
		_, err := netip.ParseAddr(numbers + w.rest)
		return !w.isPreceded && err == nil
	})
}

// newNameFinder finds a name, also as the end of another one: example.com.au is not related to
// example.com. Each place keeps its own final dot, which an MX record needs and a CAA record forbids.
func newNameFinder(oldName, newName string) finder {
	// A single label without a dot is relative to the zone, and the root has only its dot.
	if newName != "." && strings.Contains(newName, ".") {
		oldName = strings.TrimSuffix(oldName, ".")
		newName = strings.TrimSuffix(newName, ".")
	}
	return newWordFinder(oldName, newName, func(w dottedWord) bool { return w.rest == "" })
}

// wordFinder finds a text as whole words, in any case.
type wordFinder struct {
	pattern     *regexp.Regexp
	replacement string
	addsDot     bool // the replacement ends with a dot, and the old text does not
	accepts     func(dottedWord) bool
}

func newWordFinder(oldText, newText string, accepts func(dottedWord) bool) finder {
	return &wordFinder{
		pattern:     regexp.MustCompile("(?i)" + regexp.QuoteMeta(oldText)),
		replacement: newText,
		addsDot:     strings.HasSuffix(newText, ".") && !strings.HasSuffix(oldText, "."),
		accepts:     accepts,
	}
}

func (f *wordFinder) find(text string, from int) (match, bool) {
	for from < len(text) {
		at := f.pattern.FindStringIndex(text[from:])
		if at == nil {
			break
		}
		m := match{start: from + at[0], end: from + at[1], replacement: f.replacement}

		if f.isWhole(text[:m.start], text[m.end:]) {
			if f.addsDot && strings.HasPrefix(text[m.end:], ".") { // the names in record data end with a dot
				m.end++
			}
			return m, true
		}

		_, size := utf8.DecodeRuneInString(text[m.start:])
		from = m.start + size
	}
	return match{}, false
}

// isWhole reports whether a match between two texts is not part of something longer.
func (f *wordFinder) isWhole(before, after string) bool {
	previous, _ := utf8.DecodeLastRuneInString(before)
	next, _ := utf8.DecodeRuneInString(after)
	if continuesWord(previous) || continuesWord(next) {
		return false
	}
	return f.accepts(dottedWord{isPreceded: previous == '.', rest: furtherLabels().FindString(after)})
}

func continuesWord(c rune) bool {
	return c == '-' || c == '_' || unicode.IsLetter(c) || unicode.IsDigit(c)
}

// ipv6Finder finds IPv6 addresses in any notation. It returns the replacement of an address, if it has one.
type ipv6Finder func(netip.Addr) (replacement string, isMatch bool)

// ipv6Candidates matches the words that may be IPv6 addresses, also as a mechanism of SPF.
var ipv6Candidates = lazy.Regexp(`[\w:.]*:[\w:.]*[\w:]`)

func (f ipv6Finder) find(text string, from int) (match, bool) {
	for {
		at := ipv6Candidates().FindStringIndex(text[from:])
		if at == nil {
			return match{}, false
		}
		start := from + at[0]
		end := from + at[1]

		const mechanism = "ip6:"
		if strings.HasPrefix(strings.ToLower(text[start:end]), mechanism) {
			start += len(mechanism)
		}
		if address, err := netip.ParseAddr(text[start:end]); err == nil {
			if replacement, ok := f(address); ok {
				return match{start, end, replacement}, true
			}
		}
		from = end
	}
}

// areIPv6Starts reports whether two texts are the same number of groups at the start of IPv6 addresses.
func areIPv6Starts(a, b string) bool {
	return ipv6Start().MatchString(a) && ipv6Start().MatchString(b) && ipv6Network(a).Bits() == ipv6Network(b).Bits()
}

// ipv6Network returns the network of a text that matches ipv6Start.
func ipv6Network(start string) netip.Prefix {
	const groupBits = 16
	groups := strings.TrimSuffix(start, ":")
	address, _ := netip.ParseAddr(groups + "::")
	return netip.PrefixFrom(address, groupBits*(strings.Count(groups, ":")+1))
}

// newIPv6StartFinder finds the addresses of one network, and moves them to another.
func newIPv6StartFinder(oldStart, newStart string) finder {
	from := ipv6Network(oldStart)
	to := ipv6Network(newStart)
	return ipv6Finder(func(found netip.Addr) (string, bool) {
		moved := found.As16()
		copy(moved[:to.Bits()/8], to.Addr().AsSlice())
		return netip.AddrFrom16(moved).String(), from.Contains(found)
	})
}
