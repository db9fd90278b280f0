package endpoint

import (
	"bytes"
	"cmp"
	"iter"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// A search formats an RRset as its API shows it, and matches these texts. Most RRsets do not match, so
// a Prefilter rejects them earlier, at one of three stages:
//
//   - SkipsZone, before the search reads the settings of a zone,
//   - Candidates, before an RRset is decoded, and
//   - Rejects, for the zones and callers whose RRsets must all be decoded.
//
// All stages use the same test. It may pass an RRset that does not match, but never rejects one that does.

// maxSkipped is the number of RRsets that a Prefilter omits before it lets one pass, so that the
// search can check its limits.
const maxSkipped = 1024

// Prefilter rejects most RRsets of a search that do not match. The zero value rejects nothing. It is
// not safe for concurrent use.
type Prefilter struct {
	required []byte   // in lower case
	labels   [][]byte // the parts of required between dots

	// An IPv4 address can contain required only if one of its bytes has the longest of the labels in its
	// decimal form. mayMatchByte is true for these bytes.
	mayMatchByte [256]bool
	mayBeInIPv6  bool // required has only the characters of such an address

	text    []byte // reused buffer
	skipped int
}

// NewPrefilter returns the Prefilter for a search text, which may have wildcards.
func NewPrefilter(q string) Prefilter {
	required := requiredText(q)
	p := Prefilter{
		required:    []byte(required),
		labels:      bytes.Split([]byte(required), []byte(".")),
		mayBeInIPv6: strings.Trim(required, "0123456789abcdef:.") == "",
	}

	longest := string(slices.MaxFunc(p.labels, func(a, b []byte) int { return cmp.Compare(len(a), len(b)) }))
	for value := range p.mayMatchByte {
		p.mayMatchByte[value] = strings.Contains(strconv.Itoa(value), longest)
	}
	return p
}

// Skipped returns the number of RRsets that SkipsZone and Candidates have omitted.
func (p *Prefilter) Skipped() int { return p.skipped }

// SkipsZone reports whether a zone certainly has no matching RRset or comment. It gives up in a large zone.
func (p *Prefilter) SkipsZone(view store.Reader, z record.Zone) bool {
	if _, restricted := view.(*restrictedView); restricted || len(p.required) == 0 {
		return false
	}

	tested := 0
	endsTest := func(name []byte, t record.Type, set record.Set) bool {
		tested++
		return tested > maxSkipped || p.passesStored(name, t, set)
	}
	for range view.Candidates(z, z.Apex, endsTest) {
		return false
	}

	p.skipped += tested
	return true
}

// Candidates is view.RRsets without most of the RRsets that do not match.
func (p *Prefilter) Candidates(view store.Reader, z record.Zone, from record.Name) iter.Seq[record.RRset] {
	inRow := 0
	return view.Candidates(z, from, func(name []byte, t record.Type, set record.Set) bool {
		if inRow == maxSkipped || p.passesStored(name, t, set) {
			inRow = 0
			return true
		}

		inRow++
		p.skipped++
		return false
	})
}

// Rejects reports whether the search text matches neither the name nor the data of an RRset, in any
// of their notations. The caller must search comments and disabled records itself.
func (p *Prefilter) Rejects(set *record.RRset) bool {
	var key [record.MaxKey]byte
	if len(set.Data) == 0 || p.passesAnyData(set.Name.AppendKey(key[:0]), set.Type) {
		return false
	}
	return !slices.ContainsFunc(set.Data, func(data []byte) bool { return p.passesData(set.Type, data) })
}

// passesStored reports whether a stored RRset may match. name is the key of its owner.
func (p *Prefilter) passesStored(name []byte, t record.Type, set record.Set) bool {
	if p.passesAnyData(name, t) {
		return true
	}
	for data := set.Data(); data.Next(); {
		if p.passesData(t, data.RData()) {
			return true
		}
	}
	return false
}

// passesAnyData reports whether an RRset may match whatever its data is. name is the key of its owner.
func (p *Prefilter) passesAnyData(name []byte, t record.Type) bool {
	if len(p.required) == 0 || !hasOneNotation(t) || !isPlainKey(name) {
		return true
	}

	// A key has the labels in reverse order, so each is searched separately.
	for _, label := range p.labels {
		if !bytes.Contains(name, label) {
			return false
		}
	}
	return true
}

// isPlainKey reports whether all notations of a name have the same labels as its key.
func isPlainKey(key []byte) bool {
	for _, c := range key {
		if !isPlainInKey[c] {
			return false
		}
	}
	return !bytes.Contains(key, []byte("xn--"))
}

// isPlainInKey is true for the separator of labels, and the common characters that no notation escapes.
var isPlainInKey = func() (table [256]bool) {
	for _, c := range []byte("\x00abcdefghijklmnopqrstuvwxyz0123456789-_*") {
		table[c] = true
	}
	return table
}()

// passesData reports whether the data of a record may match.
func (p *Prefilter) passesData(t record.Type, data []byte) bool {
	if p.rejectsAddress(t, data) {
		return false
	}

	p.text = zonefile.AppendRData(p.text[:0], t, data)
	record.LowerASCII(p.text)

	hasReadableForm := bytes.IndexByte(p.text, '\\') >= 0 || bytes.Contains(p.text, []byte("xn--"))
	return hasReadableForm || bytes.Contains(p.text, p.required)
}

// rejectsAddress reports whether a record is an address that cannot match, without formatting it.
func (p *Prefilter) rejectsAddress(t record.Type, data []byte) bool {
	switch {
	case t == record.TypeA && len(data) == net.IPv4len:
		return !slices.ContainsFunc(data, func(value byte) bool { return p.mayMatchByte[value] })
	case t == record.TypeAAAA && len(data) == net.IPv6len:
		needsDot := len(p.labels) > 1
		hasDots := netip.AddrFrom16([net.IPv6len]byte(data)).Is4In6() // as in ::ffff:192.0.2.1
		return !p.mayBeInIPv6 || (needsDot && !hasDots)
	}
	return false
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
