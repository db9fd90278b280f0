package route

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/eider-dns/eider/store/util/usertext"
)

// BodyError is the error about a JSON body that encoding/json would silently misread. Of the body,
// it quotes at most the name of a member.
type BodyError struct{ What string }

func (e *BodyError) Error() string { return e.What }

// NewJSONReader reads and checks the first JSON value of r, and returns a reader for all of r. That
// reader returns a [*BodyError] for a byte order mark, duplicate members of an object, invalid UTF-8
// and unpaired surrogates. The caller's decoder reports all other errors.
func NewJSONReader(r io.Reader) io.Reader {
	body := &recordedBody{source: r}
	if err := body.checkFirstValue(); err != nil {
		return failedReader{err}
	}

	// A source that has failed is not read again: it might continue with text that nobody has checked.
	rest := r
	if body.err != nil {
		rest = failedReader{body.err}
	}
	return io.MultiReader(bytes.NewReader(body.text), rest)
}

// failedReader returns an error from each read.
type failedReader struct{ err error }

func (f failedReader) Read([]byte) (int, error) { return 0, f.err }

// recordedBody is a reader that keeps all that its source has returned.
type recordedBody struct {
	source io.Reader
	text   []byte
	err    error // ends the text; may be io.EOF
}

func (b *recordedBody) Read(p []byte) (n int, _ error) {
	if b.err == nil {
		n, b.err = b.source.Read(p)
		b.text = append(b.text, p[:n]...)
	}
	return n, b.err
}

// checkFirstValue returns a [*BodyError] or nil. It stops at a syntax error or a failed read.
func (b *recordedBody) checkFirstValue() error {
	// The decoder would refuse both, too. But it tells names apart by their case, unlike encoding/json,
	// and its errors about the encoding look like those about the syntax.
	dec := jsontext.NewDecoder(b, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	var open []memberNames // of each open object, from the outermost

	for {
		isName := expectsName(dec)
		start := dec.InputOffset()
		token, err := dec.ReadToken()
		if err != nil {
			return b.checkByteOrderMark() // to the decoder, it is a syntax error
		}

		switch token.Kind() {
		case '{':
			open = append(open, memberNames{})
		case '}':
			open = open[:len(open)-1]
		case '"':
			start += int64(bytes.IndexByte(b.text[start:], '"')) // white space and a separator precede it
			if err := b.checkEncoding(start, dec.InputOffset()); err != nil {
				return err
			}
			if isName && !open[len(open)-1].add(token.String()) {
				return b.errorAt(start, fmt.Sprintf("duplicate member %q; keep one of them", token.String()))
			}
		}

		if dec.StackDepth() == 0 {
			return nil
		}
	}
}

// memberNames is the set of the names in one object, in lower case.
type memberNames map[string]bool

// add adds a name, and reports whether it is new.
func (m memberNames) add(name string) bool {
	name = strings.ToLower(name)
	isNew := !m[name]
	m[name] = true
	return isNew
}

// expectsName reports whether a string that comes next is the name of a member.
func expectsName(dec *jsontext.Decoder) bool {
	kind, length := dec.StackIndex(dec.StackDepth()) // the length counts names and values
	return kind == '{' && length%2 == 0
}

// checkEncoding checks the string between two offsets of the text, which include its quotes.
func (b *recordedBody) checkEncoding(start, end int64) error {
	quoted := jsontext.Value(b.text[start:end])
	switch {
	case quoted.IsValid():
		return nil
	case !utf8.Valid(quoted):
		return &BodyError{usertext.CheckUTF8(b.text[:end]).Error()}
	}
	return b.errorAt(start, `the text has an unpaired surrogate (\ud800 to \udfff)`)
}

// checkByteOrderMark returns an error if the text begins like a mark of UTF-8, UTF-16 or UTF-32.
func (b *recordedBody) checkByteOrderMark() error {
	if len(b.text) == 0 || !slices.Contains([]byte{0xef, 0xfe, 0xff}, b.text[0]) {
		return nil
	}
	return &BodyError{
		"the body begins with a byte order mark, which JSON may not have (RFC 8259 section 8.1); send it as UTF-8 without one",
	}
}

// errorAt returns an error that begins with the line and column of an offset of the text.
func (b *recordedBody) errorAt(offset int64, what string) error {
	before := b.text[:offset]
	line := 1 + bytes.Count(before, []byte("\n"))
	column := len(before) - bytes.LastIndexByte(before, '\n')
	return &BodyError{fmt.Sprintf("line %d, column %d: %s", line, column, what)}
}
