package zonefile

import (
	"errors"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// Releases up to 1.7.0 write the marks of a dump above their RRset:
//
//	; marks of NAME TYPE
//	; owner=NAME expires=TIME shared for DATA
//
// Without DATA, the mark applies to the next record. The first line is the heading of all marks of the
// RRset: if its records are deleted from the file, the marks do not move to the next one. Releases before
// 1.7.0 write no headings, and their marks without DATA apply to the whole RRset.
//
// Such dumps are stored data, so this file reads them. It also writes them, for the commands of these
// releases: their sync would make leased records permanent if it did not find the marks.

const headingPrefix = "marks of "

// headingsRequired is the comment after which marks without a heading are ignored. A filter that deletes
// the lines with a name deletes the heading, too, but not the marks.
const headingsRequired = `owners and leases apply only to the RRset that the line "marks of" above them names`

// marksInLines is the comment that tells a dump of a later release from one before 1.7.0. Their first lines
// are the same, so that each release recognizes all dumps.
const marksInLines = "a mark counts only at the end of the line of its record"

// errMarkAbove is the error for a mark on a line of its own that no earlier release has written.
var errMarkAbove = errors.New("the mark belongs to no record; move it to the end of the line of its record, " +
	"or start the comment with another word")

// dataSeparator precedes the data of the record to which a mark belongs.
const dataSeparator = " for "

// appendMarksAbove appends the heading and the marks of an RRset, if it has any.
func appendMarksAbove(dst []byte, set *record.RRset, ownerships record.Ownerships) []byte {
	var marks []string
	for _, data := range set.Data {
		mark := MarkOf(ownerships.Of(set.Type, data)).String()
		if mark != "" && len(set.Data) > 1 {
			mark += dataSeparator + FormatRData(set.Type, data)
		}
		if mark != "" {
			marks = append(marks, mark)
		}
	}
	if len(marks) == 0 {
		return dst
	}

	dst = AppendComment(dst, headingPrefix+string(appendNameText(nil, set.Name))+" "+TypeString(set.Type))
	return AppendComment(dst, strings.Join(marks, "\n"))
}

// escapeMarks indents the lines of a comment that would be read as a mark or its heading.
func escapeMarks(comment string) string {
	var out strings.Builder
	for line := range strings.Lines(comment) {
		isHeading := strings.HasPrefix(line, headingPrefix) || strings.HasPrefix(line, headingsRequired)
		if isHeading || strings.HasPrefix(line, marksInLines) || startsLikeMark(line) {
			out.WriteByte(' ')
		}
		out.WriteString(line)
	}
	return out.String()
}

// DisplacedRecord returns the record of a zone to which a mark belongs, if a new line was inserted between
// the two. current has the records of their RRset. The result is nil unless one of them is a follower,
// and has such an owner and lease.
func (m *Mark) DisplacedRecord(t record.Type, current []record.Ownership) *record.Ownership {
	for i, c := range current {
		isMarked := c.Owner == m.Owner && (c.Expires != 0) == (m.Expires != 0)
		hasData := func(data []byte) bool { return record.EqualRData(t, data, c.RData) }
		if isMarked && slices.ContainsFunc(m.Followers, hasData) {
			return &current[i]
		}
	}
	return nil
}

// markHeading is the RRset that a heading names.
type markHeading struct {
	name record.Name
	t    record.Type
}

// parseHeading parses the text of a heading after its prefix. It returns the zero value for any other text.
func parseHeading(text string) markHeading {
	nameText, typeText, _ := strings.CutLast(text, " ")
	name, err := record.ParseName(nameText)
	t, isType := ParseType(typeText)
	if err != nil || !isType {
		return markHeading{}
	}
	return markHeading{name, t}
}

// markLine is a comment with a Mark.
type markLine struct {
	Mark
	heading markHeading
	text    string // of DATA
	data    []byte // text as rdata, once the type is known
	hasData bool   // data is valid; it may be empty
}

// marksAbove assigns the marks above an RRset to its records.
type marksAbove struct {
	pending []markLine  // since the previous record
	current []markLine  // of the RRset of the previous record
	name    record.Name // of the RRset that current belongs to
	t       record.Type // of that RRset

	heading markHeading // the last one since the previous record
	dumpTraits
}

// dumpTraits are what the comments so far show about the release that has written a file.
type dumpTraits struct {
	isDump       bool // it has the first line of a dump
	needsHeading bool // see headingsRequired
	isLater      bool // see marksInLines
}

// isEarlierDump reports whether a release up to 1.7.0 may have written the file.
func (d dumpTraits) isEarlierDump() bool { return d.needsHeading || (d.isDump && !d.isLater) }

// addComment is called with the text of each line that has only a comment. It fails for an invalid mark.
func (m *marksAbove) addComment(text string) error {
	switch {
	case text == headingsRequired:
		m.needsHeading = true
	case text == marksInLines:
		m.isLater = true
	case strings.HasPrefix(text, headingPrefix):
		m.heading = parseHeading(strings.TrimPrefix(text, headingPrefix))
	case startsLikeMark(text) && len(m.pending) < record.MaxRecords:
		return m.addMark(text)
	}
	return nil
}

func (m *marksAbove) addMark(text string) error {
	terms, data, hasData := strings.Cut(text, dataSeparator)
	mark, err := parseMark(terms)
	if err != nil {
		return err
	}

	mark.WholeRRset = !hasData
	mark.HasHeading = m.heading.name != ""
	if !mark.HasHeading && !m.isEarlierDump() {
		return errMarkAbove
	}
	m.pending = append(m.pending, markLine{Mark: mark, heading: m.heading, text: data})
	return nil
}

// endRRset discards the marks so far. What is known about the whole file remains.
func (m *marksAbove) endRRset() {
	*m = marksAbove{dumpTraits: m.dumpTraits}
}

// appliesTo reports whether a mark that precedes an RRset belongs to it.
func (m *marksAbove) appliesTo(line *markLine, name record.Name, t record.Type) bool {
	if !line.HasHeading {
		return !m.needsHeading
	}
	return line.heading.t == t && line.heading.name.Equal(name)
}

// startRRset gives the pending marks to the RRset of the first record after them.
func (m *marksAbove) startRRset(name record.Name, t record.Type) {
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

// next returns the mark of the next record, or nil. It may add the record to the Followers of an earlier result.
func (m *marksAbove) next(name record.Name, t record.Type, data []byte) *Mark {
	m.heading = markHeading{}
	isFirst := len(m.pending) > 0
	if isFirst {
		m.startRRset(name, t)
	}

	if len(m.current) == 0 || t != m.t || !name.Equal(m.name) {
		m.current = nil
		return nil
	}

	for i := range slices.Backward(m.current) { // earlier marks may remain from deleted lines
		line := &m.current[i]
		appliesWithoutData := line.WholeRRset && (isFirst || !line.HasHeading)
		if appliesWithoutData || (line.hasData && record.EqualRData(t, line.data, data)) {
			return &line.Mark
		}
		if line.WholeRRset {
			line.Followers = append(line.Followers, slices.Clone(data))
		}
	}
	return nil
}
