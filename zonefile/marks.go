package zonefile

import (
	"bytes"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// In this file, an owner is the writer that a record belongs to (record.OwnerID), not its domain name.

// Mark is the owner and the lease of a record, as a dump states them in a comment before its RRset:
//
//	; owner=NAME expires=TIME shared for DATA
//
// The owner or the lease may be missing, and "shared" usually is. Without DATA, the mark applies to
// the whole RRset.
type Mark struct {
	Owner      record.OwnerID
	Expires    int64 // end of the lease in Unix seconds; 0: the record is permanent
	Shared     bool  // see record.Claim
	WholeRRset bool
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
	text string // of DATA
	data []byte // text as rdata, once the type is known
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

// EscapeMarks indents the lines of a comment that would be read as a Mark.
func EscapeMarks(comment string) string {
	var out strings.Builder
	for line := range strings.Lines(comment) {
		if strings.HasPrefix(line, "owner=") || strings.HasPrefix(line, "expires=") {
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
}

// addComment is called with each line that has only a comment.
func (m *rrsetMarks) addComment(line []byte) {
	if !bytes.HasPrefix(line, []byte("; owner=")) && !bytes.HasPrefix(line, []byte("; expires=")) {
		return
	}
	if mark, ok := parseMark(strings.TrimSpace(string(line[2:]))); ok && len(m.pending) < record.MaxRecords {
		m.pending = append(m.pending, mark)
	}
}

// next returns the mark of the next record, or nil.
func (m *rrsetMarks) next(name record.Name, t record.Type, data []byte) *Mark {
	// Marks belong to the RRset of the first record after them, and end with that RRset.
	if len(m.pending) > 0 {
		m.current = m.pending
		m.pending = nil
		m.name = name
		m.t = t
		for i := range m.current {
			if line := &m.current[i]; !line.WholeRRset {
				line.data, _ = ParseRData(t, line.text) // invalid data matches no record
			}
		}
	}

	if len(m.current) == 0 || t != m.t || !name.Equal(m.name) {
		m.current = nil
		return nil
	}

	for i := len(m.current) - 1; i >= 0; i-- { // earlier marks may remain from deleted lines
		if line := &m.current[i]; line.WholeRRset || (line.data != nil && record.EqualRData(t, line.data, data)) {
			return &line.Mark
		}
	}
	return nil
}
