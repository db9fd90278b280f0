package zonefile

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"iter"
	"net/netip"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/eider-dns/eider/store/record"
)

// Format writes a zone as a master file with absolute names and explicit TTLs and classes. POOL,
// ALIAS and view records are written as comments (localPrefix) after the generated addresses, so
// that other servers can load the file. sets must yield the SOA first. Each RRset is followed by
// its RRSIGs.
func Format(w io.Writer, apex record.Name, sets iter.Seq[record.RRset]) error {
	return Dump{}.Format(w, apex, sets)
}

// Dump writes zones with the attributes of their records. The zero value writes none.
type Dump struct {
	Comments   func(*record.RRset) []string          // returns the texts above an RRset; may be nil
	Ownerships func(*record.RRset) record.Ownerships // returns the content of its marks; may be nil

	MarksAbove      bool // write the marks for a command of release 1.7.0 or earlier (marks_above.go)
	ShowsLocalTypes bool // write POOL, ALIAS and view records without localPrefix
}

// Format is the function Format with comments and marks.
func (d Dump) Format(w io.Writer, apex record.Name, sets iter.Seq[record.RRset]) error {
	out := bufio.NewWriterSize(w, 64<<10)
	var buf []byte
	first := true
	for set := range sets {
		if first {
			if set.Type != record.TypeSOA || len(set.Data) == 0 || !set.Name.Equal(apex) {
				return fmt.Errorf("cannot write the zone %s: it must start with its SOA, not with the %s of %s",
					apex, TypeString(set.Type), set.Name)
			}
			soa, _ := record.ParseSOA(set.Data[0])
			buf = fmt.Appendf(buf[:0], "; zone %s, serial %d\n$ORIGIN ", apex, soa.Serial)
			buf = append(appendNameText(buf, apex), '\n')
			buf = AppendComment(buf, d.placeOfMarks())
			first = false
		} else {
			buf = buf[:0]
		}

		buf = d.appendRRset(buf, &set)
		if _, err := out.Write(buf); err != nil {
			return err
		}
	}

	if first {
		return fmt.Errorf("the zone %s has no records to write", apex)
	}
	return out.Flush()
}

// placeOfMarks returns the comment that tells a reader where the dump has its marks, or "".
func (d Dump) placeOfMarks() string {
	switch {
	case !d.MarksAbove: // also without marks, since a user may add some
		return marksInLines
	case d.Ownerships != nil:
		return headingsRequired
	}
	return ""
}

// appendRRset appends an RRset with its comments and marks.
func (d Dump) appendRRset(dst []byte, set *record.RRset) []byte {
	if d.Comments != nil {
		for _, text := range d.Comments(set) {
			dst = AppendComment(dst, escapeMarks(text))
		}
	}

	var ownerships record.Ownerships
	if d.Ownerships != nil {
		ownerships = d.Ownerships(set)
	}
	if d.MarksAbove && len(ownerships) > 0 {
		dst = appendMarksAbove(dst, set, ownerships)
		ownerships = nil
	}

	rr := RR{Name: set.Name, TTL: set.TTL, Type: set.Type}
	for _, rr.Data = range set.Data {
		if set.Type.Local() && !d.ShowsLocalTypes {
			dst = append(dst, localPrefix...)
		}
		dst = AppendRR(dst, rr)
		if mark := MarkOf(ownerships.Of(set.Type, rr.Data)).String(); mark != "" {
			dst = append(append(dst, "\t; "...), mark...)
		}
		dst = append(dst, '\n')
	}

	if set.Type.Local() {
		return dst
	}
	return AppendRRset(dst, record.RRset{Name: set.Name, TTL: set.TTL, Sigs: set.Sigs})
}

// AppendComment appends each line of text as a comment. Control and formatting characters, which
// could move the cursor or hide text in a terminal, are replaced with question marks.
func AppendComment(dst []byte, text string) []byte {
	for line := range strings.Lines(text) {
		dst = append(dst, "; "...)
		for _, c := range strings.TrimRight(line, "\r\n") {
			if unicode.In(c, unicode.C, unicode.Zl, unicode.Zp) || c == utf8.RuneError {
				c = '?'
			}
			dst = utf8.AppendRune(dst, c)
		}
		dst = append(dst, '\n')
	}
	return dst
}

// localPrefix starts a comment that only Eider parses. In zone files written by Eider, POOL, ALIAS and
// view records follow it, whereas the generated addresses of a POOL or an ALIAS are ordinary records.
// Syntax errors after it are reported as in any other line.
var localPrefix = []byte(";$ ")

// AppendRRset appends the records of set and then its RRSIGs, one per line.
func AppendRRset(dst []byte, set record.RRset) []byte {
	rr := RR{Name: set.Name, TTL: set.TTL}
	for _, rr.Data = range set.Data {
		rr.Type = set.Type
		dst = append(AppendRR(dst, rr), '\n')
	}
	for _, rr.Data = range set.Sigs {
		rr.Type = record.TypeRRSIG
		dst = append(AppendRR(dst, rr), '\n')
	}
	return dst
}

// FormatRR returns rr as a line that ParseRR and Read accept.
func FormatRR(rr RR) string { return string(AppendRR(nil, rr)) }

// AppendRR appends the result of FormatRR to dst.
func AppendRR(dst []byte, rr RR) []byte {
	if rr.Type == record.TypeView {
		if dst, ok := appendInView(dst, rr.Name, rr.Data); ok {
			return dst
		}
	}
	dst = appendNameText(dst, rr.Name)
	dst = append(dst, '\t')
	dst = strconv.AppendUint(dst, uint64(rr.TTL), 10)
	dst = append(dst, "\tIN\t"...)
	dst = append(dst, TypeString(rr.Type)...)
	dst = append(dst, '\t')
	return AppendRData(dst, rr.Type, rr.Data)
}

// FormatRData returns the presentation format of canonical rdata. It uses the generic form of RFC
// 3597 if the type has no other, or if that would not parse back to the same bytes.
func FormatRData(t record.Type, data []byte) string {
	const usualLength = 64 // of the text, so that most need no second buffer
	return string(AppendRData(make([]byte, 0, usualLength), t, data))
}

// AppendRData appends the result of FormatRData to dst.
func AppendRData(dst []byte, t record.Type, data []byte) []byte {
	start := len(dst)
	if layout := fieldsOf(t); layout != nil {
		dst, ok := appendFields(dst, layout, data)
		if ok {
			return dst
		}
		return appendGeneric(dst[:start], data)
	}

	switch t {
	case record.TypePool:
		return append(dst, data...)
	case record.TypeView: // explicit form; AppendRR writes owner@view instead
		if v, ok := record.SplitInView(data); ok {
			dst = append(append(dst, v.View...), ' ')
			return appendTyped(append(strconv.AppendUint(dst, uint64(v.TTL), 10), ' '), ' ', &v)
		}
	}

	if text, ok := miekgText(t, data); ok {
		return append(dst, text...)
	}
	return appendGeneric(dst, data)
}

// appendGeneric appends \# LENGTH HEX (RFC 3597 section 5).
func appendGeneric(dst, data []byte) []byte {
	dst = fmt.Appendf(dst, `\# %d`, len(data))
	if len(data) > 0 {
		dst = append(dst, ' ')
	}
	return hex.AppendEncode(dst, data)
}

// appendFields appends rdata as text. It returns false if data does not match the layout, and may
// then have appended a part of it.
func appendFields(dst []byte, layout []field, data []byte) ([]byte, bool) {
	for i, f := range layout {
		if i > 0 {
			dst = append(dst, ' ')
		}

		// The length comes first, so that it can be checked before an address or a number is read.
		n := 0 // length of the field in data
		switch f.kind {
		case kindName:
			name, l, err := record.NameFromWire(data)
			if err != nil {
				return dst, false
			}
			dst = appendNameText(dst, name)
			n = l
		case kindIPv4:
			n = 4
		case kindIPv6:
			n = 16
		case kindU16:
			n = 2
		case kindU32, kindTime:
			n = 4
		case kindStrings:
			return appendStrings(dst, data)
		}
		if len(data) < n {
			return dst, false
		}

		switch f.kind {
		case kindIPv4, kindIPv6:
			ip, _ := netip.AddrFromSlice(data[:n])
			dst = ip.AppendTo(dst)
		case kindU16:
			dst = strconv.AppendUint(dst, uint64(binary.BigEndian.Uint16(data)), 10)
		case kindU32, kindTime:
			dst = strconv.AppendUint(dst, uint64(binary.BigEndian.Uint32(data)), 10)
		}
		data = data[n:]
	}
	return dst, len(data) == 0
}

// appendStrings appends character-strings in quotes.
func appendStrings(dst, data []byte) ([]byte, bool) {
	for first := true; first || len(data) > 0; first = false {
		if len(data) == 0 || len(data) < 1+int(data[0]) {
			return dst, false
		}
		if !first {
			dst = append(dst, ' ')
		}

		dst = append(dst, '"')
		n := 1 + int(data[0])
		for _, c := range data[1:n] {
			switch {
			case c == '"' || c == '\\':
				dst = append(dst, '\\', c)
			case c < ' ' || c > '~':
				dst = appendDecimalEscape(dst, c)
			default:
				dst = append(dst, c)
			}
		}
		dst = append(dst, '"')
		data = data[n:]
	}
	return dst, true
}

func appendDecimalEscape(dst []byte, c byte) []byte {
	return append(dst, '\\', '0'+c/100, '0'+c/10%10, '0'+c%10)
}

// appendNameText appends a name in presentation format. It escapes the characters of RFC 4343
// section 2.1, as well as $ and a leading # or [, which the parsers would misinterpret.
func appendNameText(dst []byte, n record.Name) []byte {
	if len(n) <= 1 {
		return append(dst, '.')
	}

	first := true
	for i := 0; i < len(n) && n[i] != 0; {
		l := int(n[i])
		if i+1+l > len(n) {
			break
		}
		for _, c := range []byte(n[i+1 : i+1+l]) {
			switch c {
			case '.', '\\', '"', ';', '(', ')', '@', '$':
				dst = append(dst, '\\', c)
			case '#', '[':
				if first {
					dst = appendDecimalEscape(dst, c)
				} else {
					dst = append(dst, c)
				}
			default:
				if c <= ' ' || c >= 0x7f {
					dst = appendDecimalEscape(dst, c)
				} else {
					dst = append(dst, c)
				}
			}
			first = false
		}
		dst = append(dst, '.')
		i += l + 1
	}
	return dst
}
