package api

import (
	"strings"
	"unicode/utf8"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/store/util/lazy"
)

const (
	// maxReplacementText is the maximum length in bytes of a text that is replaced, and of its replacement.
	maxReplacementText = 4096
	// maxReplacedData is a length in bytes beyond the text of any record: 65,535 bytes, all escaped.
	maxReplacedData = 4 << 16
)

// replacement replaces an address, the start of one, a name or a text in the text of record data. The web
// interface and `eider record replace` both use it.
type replacement struct {
	finder        finder
	joinsPolicies bool
}

func newReplacement(oldText, newText string) (*replacement, error) {
	for _, field := range []struct{ name, text string }{{"old", oldText}, {"new", newText}} {
		if strings.TrimSpace(field.text) == "" || len(field.text) > maxReplacementText || !utf8.ValidString(field.text) {
			return nil, endpoint.InvalidField(field.name, "expected an address or a text in UTF-8 of 1 to %d bytes", maxReplacementText)
		}
	}

	// A text with quotes refers to the strings as they are printed.
	return &replacement{finder: newFinder(oldText, newText), joinsPolicies: !strings.Contains(oldText, `"`)}, nil
}

// matches reports whether a text contains what is replaced.
func (r *replacement) matches(text string) bool {
	_, ok := r.finder.find(r.searchedText(text), 0)
	return ok
}

// apply returns a text with all matches replaced, and whether it has any.
func (r *replacement) apply(original string) (replaced string, hasMatch bool) {
	text := r.searchedText(original)

	var out strings.Builder
	done := 0
	for out.Len() <= maxReplacedData { // the parser refuses a longer result in any case
		m, ok := r.finder.find(text, done)
		if !ok {
			break
		}

		out.WriteString(text[done:m.start])
		out.WriteString(m.replacement)
		done = m.end
	}
	if done == 0 {
		return original, false
	}

	out.WriteString(text[done:])
	return out.String(), true
}

var (
	quotedString = lazy.Regexp(`"((?:[^"\\]|\\.)*)"`)
	// onlyStrings matches several quoted strings, and nothing else.
	onlyStrings = lazy.Regexp(`^(?:` + quotedString().String() + `\s*){2,}$`)
	// policyStart matches the texts whose receivers concatenate the strings (RFC 7208 section 3.3,
	// RFC 6376 section 3.6.2.2). A DKIM key may lack its version.
	policyStart = lazy.Regexp(`(?i)^(v=(spf1|DKIM1|DMARC1|STSv1|TLSRPTv1|BIMI1)|spf2\.0/|k=(rsa|ed25519) *;)`)
)

// searchedText joins the strings of a policy, since a long one is split at any place, even within an
// address. The parser splits it again. In other records, the boundaries have a meaning.
func (r *replacement) searchedText(text string) string {
	start := strings.IndexByte(text, '"') // a view may precede the data
	if !r.joinsPolicies || start < 0 || !onlyStrings().MatchString(text[start:]) {
		return text
	}

	var joined strings.Builder
	for _, groups := range quotedString().FindAllStringSubmatch(text[start:], -1) {
		joined.WriteString(groups[1])
	}
	if !policyStart().MatchString(joined.String()) {
		return text
	}
	return text[:start] + `"` + joined.String() + `"`
}
