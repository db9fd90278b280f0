package route

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/eider-dns/eider/store/util/usertext"
)

// BodyError is the error about a JSON body that encoding/json would silently misread. Of the body,
// it quotes at most the name of a member.
type BodyError struct{ What string }

func (e *BodyError) Error() string { return e.What }

// NewJSONReader returns a reader that passes on the JSON text of r. It returns a *BodyError for a
// byte order mark, duplicate members of an object, invalid UTF-8 and unpaired surrogates. The
// decoder reports all other errors. The reader only stores the member names of open objects.
func NewJSONReader(r io.Reader) io.Reader { return &jsonReader{src: r, line: 1} }

type jsonReader struct {
	src  io.Reader
	err  error
	line int
	col  int // of the previous byte, from 1

	begun         bool
	partial       []byte // incomplete UTF-8 sequence
	open          []jsonLevel
	inString      bool
	escape        bool   // the previous byte was a backslash
	hexDigitsLeft int    // remaining digits of \uXXXX
	hexDigits     []byte // digits read so far
	highSurrogate rune   // high surrogate that requires a low surrogate next; 0: none
	name          []byte // of the member, with escape sequences
	isName        bool
}

// jsonLevel is an open object or array.
type jsonLevel struct {
	names       map[string]struct{} // of the members so far; nil in an array
	expectsName bool                // the next string is the name of a member
}

func (j *jsonReader) Read(p []byte) (int, error) {
	if j.err != nil {
		return 0, j.err
	}
	n, err := j.src.Read(p)
	for i, c := range p[:n] {
		if bad := j.scanByte(c); bad != nil {
			j.err = bad
			return i, bad
		}
	}
	return n, err
}

// scanByte checks the encoding of the next byte and scans it.
func (j *jsonReader) scanByte(c byte) error {
	j.col++
	if c == '\n' {
		j.line = j.line + 1
		j.col = 0
	}
	if !j.begun {
		j.begun = true
		if c == 0xef || c == 0xfe || c == 0xff {
			return &BodyError{
				"the body begins with a byte order mark, which JSON may not have (RFC 8259 section 8.1); send it as UTF-8 without one",
			}
		}
	}
	if len(j.partial) > 0 || c >= utf8.RuneSelf {
		j.partial = append(j.partial, c)
		if !utf8.FullRune(j.partial) {
			return j.scanString(c)
		}
		if r, size := utf8.DecodeRune(j.partial); r == utf8.RuneError && size <= 1 {
			return &BodyError{(&usertext.NotUTF8Error{Line: j.line, Column: max(1, j.col-len(j.partial)+1), Byte: j.partial[0]}).Error()}
		}
		j.partial = j.partial[:0]
	}
	return j.scanString(c)
}

// scanString scans a byte inside or outside a string.
func (j *jsonReader) scanString(c byte) error {
	if !j.inString {
		return j.scanStructure(c)
	}
	if j.isName {
		j.name = append(j.name, c)
	}
	switch {
	case j.hexDigitsLeft > 0:
		j.hexDigits = append(j.hexDigits, c)
		j.hexDigitsLeft--
		if j.hexDigitsLeft == 0 {
			return j.checkEscape()
		}
	case j.escape && c == 'u':
		j.escape = false
		j.hexDigitsLeft = 4
	case j.escape:
		j.escape = false
		if j.highSurrogate != 0 {
			return j.surrogateError()
		}
	case c == '\\':
		j.escape = true
	case j.highSurrogate != 0:
		return j.surrogateError()
	case c == '"':
		j.inString = false
		return j.checkMember()
	}
	return nil
}

// checkEscape checks that surrogates written as \uXXXX are paired.
func (j *jsonReader) checkEscape() error {
	v, err := strconv.ParseUint(string(j.hexDigits), 16, 16)
	r := rune(v)
	j.hexDigits = j.hexDigits[:0]
	switch {
	case err != nil: // the decoder reports it
		return nil
	case j.highSurrogate != 0:
		if utf16.DecodeRune(j.highSurrogate, r) == utf8.RuneError {
			return j.surrogateError()
		}
		j.highSurrogate = 0
	case utf16.IsSurrogate(r):
		if r >= 0xdc00 {
			return j.surrogateError()
		}
		j.highSurrogate = r
	}
	return nil
}

func (j *jsonReader) surrogateError() error {
	return &BodyError{fmt.Sprintf("line %d, column %d: the text has an unpaired surrogate (\\ud800 to \\udfff)", j.line, j.col)}
}

// checkMember returns an error if the string that just ended is the name of a duplicate member.
func (j *jsonReader) checkMember() error {
	if !j.isName {
		return nil
	}
	j.isName = false
	var name string
	if json.Unmarshal(append([]byte{'"'}, j.name...), &name) != nil {
		return nil // the decoder reports it
	}
	level := &j.open[len(j.open)-1]
	key := strings.ToLower(name) // the decoder ignores case, too
	if _, found := level.names[key]; found {
		return &BodyError{fmt.Sprintf("line %d, column %d: duplicate member %q; keep one of them", j.line, j.col-len(j.name), name)}
	}
	level.names[key] = struct{}{}
	level.expectsName = false
	return nil
}

// scanStructure scans a byte outside strings.
func (j *jsonReader) scanStructure(c byte) error {
	last := len(j.open) - 1
	switch c {
	case '"':
		j.inString = true
		j.isName = last >= 0 && j.open[last].expectsName
		if j.isName {
			j.name = j.name[:0]
		}
	case '{':
		names := map[string]struct{}{}
		if last+1 < cap(j.open) { // reuse the map of the previous object at this level
			if old := j.open[:last+2][last+1].names; old != nil {
				names = old
				clear(names)
			}
		}
		j.open = append(j.open, jsonLevel{names: names, expectsName: true})
	case '[':
		j.open = append(j.open, jsonLevel{})
	case '}', ']':
		if last >= 0 {
			j.open = j.open[:last]
		}
	case ',':
		if last >= 0 {
			j.open[last].expectsName = j.open[last].names != nil
		}
	}
	return nil
}
