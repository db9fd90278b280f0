package endpoint

import (
	"bytes"
	"strings"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Prefilter rejects most RRsets of a search before they are formatted for a response, which costs
// several times as much. The zero value rejects nothing. It is not safe for concurrent use.
type Prefilter struct {
	required []byte // in lower case
	text     []byte // reused buffer
}

// NewPrefilter returns the Prefilter for a search text, which may have wildcards.
func NewPrefilter(q string) Prefilter {
	return Prefilter{required: []byte(requiredText(q))}
}

// Rejects reports whether the search text matches neither the name nor the data of an RRset, in any
// of their notations. The caller must search comments and disabled records itself.
func (p *Prefilter) Rejects(set *record.RRset) bool {
	if len(p.required) == 0 || len(set.Data) == 0 || !hasOneNotation(set.Type) {
		return false
	}

	p.text = set.Name.AppendText(p.text[:0])
	for _, data := range set.Data {
		p.text = zonefile.AppendRData(append(p.text, '\n'), set.Type, data)
	}
	record.LowerASCII(p.text)

	hasReadableForm := bytes.IndexByte(p.text, '\\') >= 0 || bytes.Contains(p.text, []byte("xn--"))
	return !hasReadableForm && !bytes.Contains(p.text, p.required)
}

// hasOneNotation reports whether all interfaces write the data of a common type alike, except for
// escapes and internationalized labels.
func hasOneNotation(t record.Type) bool {
	switch t {
	case record.TypeA, record.TypeAAAA, record.TypeCNAME, record.TypeMX, record.TypeNS, record.TypePTR, record.TypeSOA,
		record.TypeSRV, record.TypeTXT:
		return true
	}
	return false
}

// requiredText returns a text in lower case that each match of a pattern contains: its longest part
// without wildcards and the final dot.
func requiredText(pattern string) (longest string) {
	pattern = strings.TrimSuffix(strings.ToLower(pattern), ".")
	for part := range strings.FieldsFuncSeq(pattern, func(r rune) bool { return r == '*' || r == '?' }) {
		if len(part) > len(longest) {
			longest = part
		}
	}
	return longest
}
