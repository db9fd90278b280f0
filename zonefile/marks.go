package zonefile

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// In this file, an owner is the writer that a record belongs to (record.OwnerID), not its domain name.

// Mark is the owner and the lease of a record, as a dump states them in a comment before its RRset:
//
//	; marks of NAME TYPE
//	; owner=NAME expires=TIME shared for DATA
//
// The owner or the lease may be missing, and "shared" usually is. Without DATA, the mark applies to
// the next record, so that one which a user adds below does not inherit a lease. The first line is the
// heading of all marks of the RRset: if its records are deleted from the file, the marks do not move to
// the next one.
//
// Releases before 1.7.0 write no headings, and read them as comments. Their marks without DATA apply
// to the whole RRset.
type Mark struct {
	Owner      record.OwnerID
	Expires    int64 // end of the lease in Unix seconds; 0: the record is permanent
	Shared     bool  // see record.Ownership
	WholeRRset bool  // it has no DATA
	HasHeading bool  // otherwise the mark may remain from a deleted line
	IsInDump   bool  // it follows a heading or the first line of a dump; otherwise a user may have written it
}

const headingPrefix = "marks of "

// MarksHeading returns the comment that precedes the marks of an RRset.
func MarksHeading(name record.Name, t record.Type) string {
	return headingPrefix + string(appendNameText(nil, name)) + " " + TypeString(t)
}

// HeadingsRequired is the comment after which marks without a heading are ignored. A filter that deletes
// the lines with a name deletes the heading, too, but not the marks.
const HeadingsRequired = `owners and leases apply only to the RRset that the line "marks of" above them names`

// markHeading is the RRset that a heading names.
type markHeading struct {
	name record.Name
	t    record.Type
}

// parseHeading parses the text of a heading after its prefix. It returns the zero value for any other text.
func parseHeading(text string) markHeading {
	at := strings.LastIndexByte(text, ' ')
	if at < 0 {
		return markHeading{}
	}
	name, err := record.ParseName(text[:at])
	t, isType := ParseType(text[at+1:])
	if err != nil || !isType {
		return markHeading{}
	}
	return markHeading{name, t}
}

// SharedMark is the word for Mark.Shared.
const SharedMark = "shared"

// IsAutomatic reports whether a dump marks rr as an automatic PTR record.
func (rr *RR) IsAutomatic() bool {
	return rr.Type == record.TypePTR && rr.Mark != nil && rr.Mark.Owner == record.OwnerReverse
}

// AutomaticSkipped is the warning for a file whose automatic PTR records are not loaded.
const AutomaticSkipped = "the PTR records marked owner=auto:reverse are skipped, since the cluster maintains them; " +
	"to make one a manual record, remove its mark"

// markLine is a comment with a Mark.
type markLine struct {
	Mark
	heading markHeading
	text    string // of DATA
	data    []byte // text as rdata, once the type is known
	hasData bool   // data is valid; it may be empty
}

// parseMark parses the text of a comment, and reports whether it is a mark.
func parseMark(text string) (m markLine, ok bool) {
	if rest, found := strings.CutPrefix(text, "owner="); found {
		var owner string
		owner, text, _ = strings.Cut(rest, " ")
		m.Owner = record.OwnerID(owner)
		if owner == "" || !m.Owner.Valid() {
			return m, false
		}
	}

	if rest, found := strings.CutPrefix(text, "expires="); found {
		var value string
		value, text, _ = strings.Cut(rest, " ")
		end, err := time.Parse(time.RFC3339, value)
		m.Expires = end.Unix()
		if err != nil || m.Expires <= 0 {
			return m, false
		}
	}

	if word, rest, _ := strings.Cut(text, " "); word == SharedMark && m.Owner != "" {
		m.Shared = true
		text = rest
	}

	var hasData bool
	m.text, hasData = strings.CutPrefix(text, "for ")
	m.WholeRRset = text == ""
	hasTerms := m.Owner != "" || m.Expires != 0
	return m, hasTerms && (hasData || m.WholeRRset)
}

// EscapeMarks indents the lines of a comment that would be read as a Mark or its heading.
func EscapeMarks(comment string) string {
	var out strings.Builder
	for line := range strings.Lines(comment) {
		isHeading := strings.HasPrefix(line, headingPrefix) || strings.HasPrefix(line, HeadingsRequired)
		if isHeading || strings.HasPrefix(line, "owner=") || strings.HasPrefix(line, "expires=") {
			out.WriteByte(' ')
		}
		out.WriteString(line)
	}
	return out.String()
}

// rrsetMarks assigns the marks of a file to its records.
type rrsetMarks struct {
	pending []markLine  // since the previous record
	current []markLine  // of the RRset of the previous record
	name    record.Name // of the RRset that current belongs to
	t       record.Type // of that RRset

	heading      markHeading // the last one since the previous record
	needsHeading bool        // see HeadingsRequired
	isDump       bool        // the file has the first line of a dump
}

// addComment is called with each line that has only a comment.
func (m *rrsetMarks) addComment(line []byte) {
	comment, ok := bytes.CutPrefix(line, []byte("; "))
	if !ok {
		return
	}

	text := strings.TrimRight(string(comment), " \t\r\n")
	if text == HeadingsRequired {
		m.needsHeading = true
	} else if dumpHeader().Match(line) {
		m.isDump = true
	} else if rest, found := strings.CutPrefix(text, headingPrefix); found {
		m.heading = parseHeading(rest)
	} else if mark, ok := parseMark(text); ok && len(m.pending) < record.MaxRecords {
		mark.heading = m.heading
		mark.HasHeading = m.heading.name != ""
		mark.IsInDump = mark.HasHeading || m.isDump
		m.pending = append(m.pending, mark)
	}
}

// endRRset discards the marks so far. What is known about the whole file remains.
func (m *rrsetMarks) endRRset() {
	*m = rrsetMarks{needsHeading: m.needsHeading, isDump: m.isDump}
}

// appliesTo reports whether a mark that precedes an RRset belongs to it.
func (m *rrsetMarks) appliesTo(line *markLine, name record.Name, t record.Type) bool {
	if !line.HasHeading {
		return !m.needsHeading
	}
	return line.heading.t == t && line.heading.name.Equal(name)
}

// next returns the mark of the next record, or nil.
func (m *rrsetMarks) next(name record.Name, t record.Type, data []byte) *Mark {
	// Marks belong to the RRset of the first record after them, and end with that RRset.
	m.heading = markHeading{}
	isFirst := len(m.pending) > 0
	if isFirst {
		m.current = slices.DeleteFunc(m.pending, func(line markLine) bool { return !m.appliesTo(&line, name, t) })
		m.pending = nil
		m.name = name
		m.t = t
		for i := range m.current {
			if line := &m.current[i]; !line.WholeRRset {
				data, err := ParseRData(t, line.text) // invalid data matches no record
				line.data = data
				line.hasData = err == nil
			}
		}
	}

	if len(m.current) == 0 || t != m.t || !name.Equal(m.name) {
		m.current = nil
		return nil
	}

	for i := len(m.current) - 1; i >= 0; i-- { // earlier marks may remain from deleted lines
		line := &m.current[i]
		appliesWithoutData := line.WholeRRset && (isFirst || !line.HasHeading)
		if appliesWithoutData || (line.hasData && record.EqualRData(t, line.data, data)) {
			return &line.Mark
		}
	}
	return nil
}
