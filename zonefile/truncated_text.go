package zonefile

import (
	"bytes"
	"fmt"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/store/record"
)

// lineComment is a comment after a record on the same line. It may be the rest of an unquoted text.
type lineComment struct {
	at       token // the comment, including its semicolon
	before   token // the word before it
	index    int   // index of that word in the tokens of the record
	adjacent bool  // there is no white space between the word and the comment
	isMark   bool  // see Mark
}

// newComment returns the comment that starts at line[i]. before is the preceding word, and index is
// its position in the tokens of the record.
func newComment(line []byte, i, number int, before token, index int) lineComment {
	adjacent := false
	if i > 0 {
		switch line[i-1] {
		case ' ', '\t', '\r', '(', ')':
		default:
			adjacent = true
		}
	}
	return lineComment{at: token{text: line[i:], line: number, column: i + 1}, before: before, index: index, adjacent: adjacent}
}

// isTextType reports whether records of a type contain text that may hold policies or keys in the
// form tag=value; tag=value.
func isTextType(t record.Type) bool {
	switch uint16(t) {
	case dns.TypeTXT, dns.TypeSPF, dns.TypeCAA, dns.TypeNAPTR, dns.TypeURI, dns.TypeHINFO, dns.TypeNINFO,
		dns.TypeAVC, dns.TypeRESINFO, typeWALLET:
		return true
	}
	return false
}

// cutsText reports whether the comment is probably the rest of the preceding text. A semicolon ends
// unquoted text, as in v=DMARC1; p=reject (RFC 1035 section 5.1).
func (c *lineComment) cutsText() bool {
	rest := bytes.TrimSpace(bytes.TrimLeft(c.at.text, ";"))
	switch {
	case len(rest) == 0, c.isMark, bytes.HasPrefix(rest, []byte(cloudflareTags)): // the tags are metadata in exports of Cloudflare
		return false
	case !c.before.quoted: // v=DMARC1; p=reject
		return c.adjacent || startsWithTag(rest)
	case c.adjacent: // "v=DMARC1";"p=reject"
		return rest[0] == '"' || startsWithTag(rest)
	}
	return startsWithTag(rest) && isOnlyVersion(c.before.text) // "v=DMARC1" ; p=reject
}

// warning returns a warning that quotes the dropped text.
func (c *lineComment) warning() string {
	return fmt.Sprintf("a semicolon outside quotes starts a comment; dropped: %s; to keep it, put the whole text in quotes", c.at)
}

// cutTextError returns an error if a comment after the word at the index from, or a later one, cuts
// off a text.
func cutTextError(comments []lineComment, from int) *Error {
	for i := range comments {
		if c := &comments[i]; c.index >= from && c.cutsText() {
			return c.at.errorf("a semicolon outside quotes starts a comment, which would drop %s; put the whole text in quotes", c.at)
		}
	}
	return nil
}

// startsWithTag reports whether text starts with tag=value.
func startsWithTag(text []byte) bool {
	n := 0
	for n < len(text) && isTagByte(text[n]) {
		n++
	}
	rest := bytes.TrimLeft(text[n:], " \t")
	return n > 0 && len(rest) > 1 && rest[0] == '='
}

// isOnlyVersion reports whether text consists only of the version tag of a policy or key, such as
// v=DKIM1.
func isOnlyVersion(text []byte) bool {
	return bytes.HasPrefix(text, []byte("v=")) && !bytes.ContainsAny(text, " ;")
}

// warnTruncatedText warns about each text of a record that is cut off by a comment. from is the
// index of the first token of the rdata.
func (r *masterReader) warnTruncatedText(src *source, t record.Type, from int) {
	if !isTextType(t) {
		return
	}
	for i := range src.scanner.comments {
		if c := &src.scanner.comments[i]; c.index >= from && c.cutsText() {
			r.warn(src, c.at, "%s", c.warning())
		}
	}
	src.scanner.comments = src.scanner.comments[:0] // $GENERATE creates many records from one line
}

func isTagByte(c byte) bool {
	isAlphanumeric := isLetter(c) || isDigit(c)
	return isAlphanumeric || c == '-' || c == '_'
}
