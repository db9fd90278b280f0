package zonefile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/lazy"
)

// In this file, an owner is the writer that a record belongs to (record.OwnerID), not its domain name.

// Mark is the owner and the lease of a record, as a dump states them at the end of its line:
//
//	pc.example.org.  60  IN  A  192.0.2.5  ; owner=NAME expires=TIME shared
//
// The owner or the lease may be missing, and "shared" usually is. Such a comment is only a mark after the
// first line of a dump, or with Options.Marked. For the dumps of earlier releases, see marks_above.go.
type Mark struct {
	Owner   record.OwnerID
	Expires int64 // end of the lease in Unix seconds; 0: the record is permanent
	Shared  bool  // see record.Ownership

	// The other fields are only set for a mark above its RRset.
	WholeRRset bool     // it does not name the data of its record
	HasHeading bool     // otherwise the mark may remain from a deleted line
	Followers  [][]byte // with both: the later records of the RRset, to one of which it may belong
}

// The words of a mark.
const (
	ownerWord   = "owner="
	expiresWord = "expires="
	sharedWord  = "shared"
)

// MarkOf returns the mark for an owner and a lease.
func MarkOf(o record.Ownership) Mark {
	return Mark{Owner: o.Owner, Expires: o.Expires, Shared: o.Shared && o.Owner != ""}
}

// Ownership returns what the mark states about the record with this data.
func (m *Mark) Ownership(data []byte) record.Ownership {
	return record.Ownership{RData: data, Owner: m.Owner, Expires: m.Expires, Shared: m.Shared}
}

// String returns the text of the mark, which is empty without an owner and a lease.
func (m Mark) String() string {
	var words []string
	if m.Owner != "" {
		words = append(words, ownerWord+string(m.Owner))
	}
	if m.Expires != 0 {
		words = append(words, expiresWord+time.Unix(m.Expires, 0).UTC().Format(time.RFC3339))
	}
	if m.Shared {
		words = append(words, sharedWord)
	}
	return strings.Join(words, " ")
}

// IsAutomatic reports whether a dump marks rr as an automatic PTR record.
func (rr *RR) IsAutomatic() bool {
	return rr.Type == record.TypePTR && rr.Mark != nil && rr.Mark.Owner == record.OwnerReverse
}

// AutomaticSkipped is the warning for a file whose automatic PTR records are not loaded.
const AutomaticSkipped = "the PTR records marked owner=auto:reverse are skipped, since the cluster maintains them; " +
	"to make one a manual record, remove its mark"

// startsLikeMark reports whether the text of a comment must be a valid mark, in a file that has marks.
func startsLikeMark(text string) bool {
	return strings.HasPrefix(text, ownerWord) || strings.HasPrefix(text, expiresWord)
}

// parseMark parses the text of a mark.
func parseMark(text string) (m Mark, err error) {
	for word := range strings.FieldsSeq(text) {
		if err := m.addWord(word); err != nil {
			return m, err
		}
	}

	if m.Shared && m.Owner == "" {
		return m, errors.New("only a record with an owner can be shared")
	}
	return m, nil
}

// addWord adds one word of its text to m.
func (m *Mark) addWord(word string) error {
	owner, isOwner := strings.CutPrefix(word, ownerWord)
	expires, isLease := strings.CutPrefix(word, expiresWord)

	switch {
	case isOwner && m.Owner == "":
		m.Owner = record.OwnerID(owner)
		if owner == "" || !m.Owner.Valid() {
			return fmt.Errorf("invalid owner %.60q", owner)
		}
	case isLease && m.Expires == 0:
		end, err := time.Parse(time.RFC3339, expires)
		m.Expires = end.Unix()
		if err != nil || m.Expires <= 0 {
			return fmt.Errorf("invalid time %.60q", expires)
		}
	case word == sharedWord:
		m.Shared = true
	default:
		return fmt.Errorf("unexpected %.60q", word)
	}
	return nil
}

// invalidMark returns the error for the comment at a position.
func invalidMark(at token, err error) *Error {
	return at.errorf("invalid mark: %v; write it like \"; owner=git expires=2030-01-31T12:00:00Z\", "+
		"or start the comment with another word", err)
}

// markStart matches the start of a mark, which may follow another comment on its line.
var markStart = lazy.Regexp(`;[ \t]*(` + ownerWord + `|` + expiresWord + `)`)

// markReader assigns the marks of a file to its records.
type markReader struct {
	isEnabled    bool  // comments can be marks; see Mark
	skipsInvalid bool  // see Options.SkipsInvalidMarks
	ofEntry      *Mark // on a line of the current entry, or nil
	above        marksAbove
}

func newMarkReader(o *Options) markReader {
	return markReader{isEnabled: o.Marked, skipsInvalid: o.SkipsInvalidMarks}
}

// addComment is called with each line that has only a comment.
func (m *markReader) addComment(line []byte, at token) *Error {
	if dumpHeader().Match(line) {
		m.isEnabled = true
		m.above.isDump = true
	}
	if !m.isEnabled {
		return nil
	}

	text, ok := bytes.CutPrefix(line, []byte("; "))
	if !ok {
		return nil
	}

	err := m.above.addComment(strings.TrimRight(string(text), " \t\r\n"))
	switch {
	case err == nil, m.skipsInvalid:
		return nil
	case errors.Is(err, errMarkAbove):
		return at.errorf("%v", err)
	}
	return invalidMark(at, err)
}

// startEntry finds the mark among the comments of an entry.
func (m *markReader) startEntry(comments []lineComment) *Error {
	m.ofEntry = nil
	if !m.isEnabled {
		return nil
	}

	for i := range comments {
		comment := &comments[i]
		start := markStart().FindIndex(comment.at.text)
		if start == nil {
			continue
		}

		// A further comment may follow. An owner can contain a semicolon, but no space.
		text, rest, _ := strings.Cut(strings.ReplaceAll(string(comment.at.text[start[0]+1:]), "\t", " "), " ;")
		mark, err := parseMark(text)
		if m.ofEntry != nil || markStart().MatchString(";"+rest) {
			err = errors.New("the record has two marks")
		}
		if err != nil && m.skipsInvalid {
			continue
		}
		if err != nil {
			return invalidMark(comment.at, err)
		}

		m.ofEntry = &mark
		comment.isMark = start[0] == 0 && !comment.adjacent
	}
	return nil
}

// next returns the mark of the next record, or nil.
func (m *markReader) next(name record.Name, t record.Type, data []byte) *Mark {
	return cmp.Or(m.ofEntry, m.above.next(name, t, data))
}
