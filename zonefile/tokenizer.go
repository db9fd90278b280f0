package zonefile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
)

// errTextTooLong is the underlying error of a line or record that exceeds MaxRecordText. It ends the
// reading (Error.isRecoverable), since the rest of that text would be taken for further records.
var errTextTooLong = errors.New("the text of a record is too long")

// lineReader reads a file line by line.
type lineReader struct {
	br   *bufio.Reader
	line int    // number of the current line, starting at 1
	long []byte // holds a line that exceeds the buffer of br
}

// next returns the next line without its CR LF or LF, or io.EOF. The line is valid until the next
// call.
func (l *lineReader) next() ([]byte, error) {
	part, err := l.br.ReadSlice('\n')
	if err == io.EOF && len(part) == 0 {
		return nil, io.EOF
	}
	l.line++

	if errors.Is(err, bufio.ErrBufferFull) {
		l.long = append(l.long[:0], part...)
		for errors.Is(err, bufio.ErrBufferFull) {
			if len(l.long) > MaxRecordText {
				return nil, &Error{
					Line:   l.line,
					Column: len(l.long),
					What:   fmt.Sprintf("expected the end of the line within %d bytes", MaxRecordText),
					Err:    errTextTooLong,
				}
			}
			part, err = l.br.ReadSlice('\n')
			l.long = append(l.long, part...)
		}
		part = l.long
	}

	if err != nil && err != io.EOF {
		return nil, readError("", l.line, part, err)
	}
	part = bytes.TrimSuffix(part, []byte{'\n'})
	return bytes.TrimSuffix(part, []byte{'\r'}), nil
}

// token is a word of a record, with its escapes but without surrounding quotes.
type token struct {
	text   []byte
	quoted bool
	raw    bool // the text is literal, without escapes: from a JSON list or an unquoted TXT
	line   int
	column int
}

// maxShown is the maximum number of bytes of a token in a message.
const maxShown = 64

func (t token) String() string {
	if len(t.text) > maxShown {
		return fmt.Sprintf("%q...", t.text[:maxShown])
	}
	return fmt.Sprintf("%q", t.text)
}

func (t token) errorf(format string, args ...any) *Error {
	return &Error{Line: t.line, Column: t.column, What: fmt.Sprintf(format, args...)}
}

// expected returns the error for a token that is not what was expected.
func (t token) expected(what string) *Error {
	if t.text == nil {
		return t.errorf("expected %s, got the end of the record", what)
	}
	return t.errorf("expected %s, got %s%s", what, t, t.noBreakSpace())
}

// noBreakSpace returns a hint for error messages if a token contains a no-break space, which is
// common in text copied from web pages.
func (t token) noBreakSpace() string {
	if bytes.Contains(t.text, []byte("\u00a0")) {
		return "; replace the no-break space (U+00A0) with a space"
	}
	return ""
}

// is reports whether t is the unquoted upper-case word, ignoring case.
func (t token) is(word string) bool { return !t.quoted && equalFold(t.text, word) }

// isDirective reports whether t has the form of a directive such as $TTL.
func (t token) isDirective() bool { return !t.quoted && len(t.text) > 1 && t.text[0] == '$' }

func isDigit(c byte) bool { return c >= '0' && c <= '9' }
func isBlank(c byte) bool { return c == ' ' || c == '\t' }

func isLetter(c byte) bool {
	isLower := c >= 'a' && c <= 'z'
	isUpper := c >= 'A' && c <= 'Z'
	return isLower || isUpper
}

// equalFold reports whether text equals an upper-case word, ignoring the case of ASCII letters.
func equalFold(text []byte, upper string) bool {
	if len(text) != len(upper) {
		return false
	}
	for i, c := range text {
		if c >= 'a' && c <= 'z' {
			c -= 'a' - 'A'
		}
		if c != upper[i] {
			return false
		}
	}
	return true
}

// msgControlChar is the error for an unquoted control character, such as padding or a terminal
// color code.
const msgControlChar = `expected a word, got a control character; if it is intended, escape it as \DDD`

// msgNUL is the error for a NUL byte in a line or a field. One in a file ends the reading (usertext.ErrNUL).
const msgNUL = `expected text, got a NUL byte; save UTF-16 as UTF-8, or escape the byte as \000`

// msgDamaged is the error for U+FFFD, which replaces damaged characters when text is decoded.
const msgDamaged = `the text is damaged: it has the replacement character U+FFFD; correct it, or escape it as \239\191\189`

var replacementChar = []byte("\ufffd")

// scanWord returns the length of the word at the start of text, or a problem. A word ends at white
// space, a parenthesis or a comment, unless these are escaped or within quotes, as in alpn="h2,h3"
// (RFC 9460 section 2.1).
func scanWord(text []byte) (n int, problem string) {
	for n < len(text) {
		switch text[n] {
		case ' ', '\t', '\r', ';', '(', ')':
			return n, ""
		case '\\':
			n++
			if n == len(text) {
				return n - 1, "expected a character after the backslash, got the end of the line"
			}
		case 0:
			return n, msgNUL
		case 0xef:
			if bytes.HasPrefix(text[n:], replacementChar) {
				return n, msgDamaged
			}
		case 1, 2, 3, 4, 5, 6, 7, 8, 11, 12, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31, 127:
			return n, msgControlChar
		case '"':
			m, problem := scanQuoted(text[n+1:])
			if problem != "" {
				return n, problem
			}
			n += m + 1
		}
		n++
	}
	return n, ""
}

// scanQuoted returns the index of the closing quote in text, which starts after the opening one.
func scanQuoted(text []byte) (n int, problem string) {
	for ; n < len(text); n++ {
		switch text[n] {
		case '"':
			return n, ""
		case '\\':
			n++
		case 0:
			return n, msgNUL
		case 0xef:
			if bytes.HasPrefix(text[n:], replacementChar) {
				return n, msgDamaged
			}
		}
	}
	return 0, `expected the closing quote on the same line`
}

// tokenizer splits a master file into records. A record ends with its line unless parentheses are
// open (RFC 1035 section 5.1).
type tokenizer struct {
	lines          lineReader
	transfer       transferProgress
	tokens         []token
	comments       []lineComment // on the lines of the record, after its first word
	marks          markReader
	hasLocalPrefix bool   // the record starts with localPrefix, which hides it from other servers
	skip           int    // length of the localPrefix that split skips in the next line
	indented       bool   // the record is indented and inherits the previous owner
	canSkipEntry   bool   // after an error, reading can continue with the next entry, since the end of this one is known
	text           []byte // backing array of the tokens
}

// next tokenizes the next non-empty record, or returns io.EOF. The tokens are valid until the next
// call.
func (tok *tokenizer) next() error {
	for {
		if err := tok.readEntry(); err != nil {
			return err
		}
		if len(tok.tokens) > 0 {
			return nil
		}
		if tok.hasLocalPrefix {
			return &Error{Line: tok.lines.line, Column: 1, What: "expected a POOL or an ALIAS after ;$, got nothing"}
		}
	}
}

// readEntry tokenizes a line, and further ones while parentheses are open. A blank line or a
// comment yields no tokens.
func (tok *tokenizer) readEntry() error {
	tok.tokens = tok.tokens[:0]
	tok.comments = tok.comments[:0]
	tok.text = tok.text[:0]
	tok.canSkipEntry = false // an overlong line cannot be skipped: its rest would be read as a record

	depth := 0     // number of open parentheses
	var open token // the outermost of them
	for isFirstLine := true; isFirstLine || depth > 0; isFirstLine = false {
		line, err := tok.lines.next()
		if errors.Is(err, io.EOF) && depth > 0 {
			return open.errorf("expected a ) to close this (, got the end of the file")
		}
		if err != nil {
			return err
		}
		if len(tok.text)+len(line) > MaxRecordText {
			return &Error{
				Line:   tok.lines.line,
				Column: 1,
				What:   fmt.Sprintf("expected the end of the record within %d bytes", MaxRecordText),
				Err:    errTextTooLong,
			}
		}

		if isFirstLine {
			tok.hasLocalPrefix = bytes.HasPrefix(line, localPrefix)
			if tok.hasLocalPrefix {
				tok.skip = len(localPrefix)
			}
			tok.indented = len(line) > tok.skip && isBlank(line[tok.skip])
		}

		tok.canSkipEntry = depth == 0 // stays set if split fails
		if depth, err = tok.split(line, depth, &open); err != nil {
			return err
		}
		tok.canSkipEntry = false
	}
	return nil
}

// split appends the tokens of a line. depth is the number of open parentheses before the line, and
// the result is that after it. split stores the position of an outermost parenthesis in open.
func (tok *tokenizer) split(line []byte, depth int, open *token) (int, error) {
	start := len(tok.text)
	tok.text = append(tok.text, line...) // after a reallocation, earlier tokens keep the old array
	line = tok.text[start:]

	at := func(i int) token { return token{line: tok.lines.line, column: i + 1} }
	i := tok.skip
	tok.skip = 0
	for i < len(line) {
		switch line[i] {
		case ' ', '\t', '\r':
			i++
		case ';':
			if n := len(tok.tokens); n > 0 {
				tok.comments = append(tok.comments, newComment(line, i, tok.lines.line, tok.tokens[n-1], n-1))
			} else if i == 0 {
				tok.transfer.addComment(line, at(i))
				if err := tok.marks.addComment(line, at(i)); err != nil {
					return 0, err
				}
			}
			return depth, nil
		case '(':
			if depth == 0 {
				*open = at(i)
			}
			depth++
			i++
		case ')':
			if depth == 0 {
				return 0, at(i).errorf("expected a ( before this )")
			}
			depth--
			i++
		case '"':
			n, problem := scanQuoted(line[i+1:])
			if problem != "" {
				return 0, at(i).errorf("%s", problem)
			}
			tok.tokens = append(tok.tokens, token{text: line[i+1 : i+1+n], quoted: true, line: tok.lines.line, column: i + 1})
			i += n + 2
		default:
			n, problem := scanWord(line[i:])
			if problem != "" {
				return 0, at(i+n).errorf("%s", problem)
			}
			tok.tokens = append(tok.tokens, token{text: line[i : i+n], line: tok.lines.line, column: i + 1})
			i += n
		}
	}
	return depth, nil
}
