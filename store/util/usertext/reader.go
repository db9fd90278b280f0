package usertext

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrNUL is the error for text with a NUL byte.
var ErrNUL = errors.New("the text has a NUL byte, like binary data or UTF-16 without a byte order mark; save it as UTF-8")

// bom is the byte order mark, U+FEFF, in UTF-8.
var bom = []byte("\xef\xbb\xbf")

// NewReader returns a reader that converts UTF-16 to UTF-8, replaces each bare CR with LF, and removes
// byte order marks at the start of lines, where joined files have them. It never waits for input beyond
// the current line, so r may be a terminal. It is not safe for concurrent use.
//
// A read that ends with a NUL byte returns ErrNUL. The caller must discard that line, and may continue.
func NewReader(r io.Reader) io.Reader { return &reader{raw: r} }

type reader struct {
	raw     io.Reader
	decoded *bufio.Reader // nil before the first byte
	held    []byte        // the part of a read with a NUL byte that was not returned yet

	afterCR  bool // the last byte was a CR, returned as LF; a following LF must be dropped
	isInLine bool // a part of the current line was returned
}

func (r *reader) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}

	if len(r.held) == 0 {
		text, err := r.readText(p)
		if bytes.IndexByte(text, 0) < 0 {
			return len(text), err
		}
		r.held = bytes.Clone(text)
	}
	return r.readHeld(p)
}

// readHeld returns the held text up to and including its next NUL byte.
func (r *reader) readHeld(p []byte) (n int, err error) {
	text := r.held[:min(len(r.held), len(p))]
	if at := bytes.IndexByte(text, 0); at >= 0 {
		text = text[:at+1]
		err = ErrNUL
	}

	r.held = r.held[len(text):]
	return copy(p, text), err
}

// readText fills the start of p with decoded text, and returns that part. It is only empty with an error.
func (r *reader) readText(p []byte) ([]byte, error) {
	if r.decoded == nil {
		decoded, err := newDecoder(r.raw)
		if err != nil {
			return nil, err
		}
		r.decoded = decoded
	}

	for {
		n, err := r.decoded.Read(p)
		text := r.dropByteOrderMarks(r.normalizeLineEnds(p[:n]))
		if len(text) > 0 {
			r.isInLine = text[len(text)-1] != '\n'
		}
		if len(text) > 0 || err != nil {
			return text, err
		}
	}
}

// normalizeLineEnds replaces each bare CR with LF, in place.
func (r *reader) normalizeLineEnds(p []byte) []byte {
	if r.afterCR && len(p) > 0 {
		r.afterCR = false
		if p[0] == '\n' {
			p = p[:copy(p, p[1:])]
		}
	}

	for at := 0; ; {
		i := bytes.IndexByte(p[at:], '\r')
		if i < 0 {
			return p
		}
		at += i + 1
		if at == len(p) {
			p[at-1] = '\n'
			r.afterCR = true
			return p
		}
		if p[at] != '\n' {
			p[at-1] = '\n'
		}
	}
}

// dropByteOrderMarks removes those at the start of a line, in place.
func (r *reader) dropByteOrderMarks(p []byte) []byte {
	if bytes.IndexByte(p, bom[0]) < 0 {
		return p
	}

	kept := p[:0]
	isLineStart := !r.isInLine
	for line := range bytes.Lines(p) {
		if isLineStart {
			line = r.withoutByteOrderMarks(line)
		}
		kept = append(kept, line...)
		isLineStart = true
	}
	return kept
}

// withoutByteOrderMarks returns the start of a line without its marks. If the read has ended within a
// mark, it also consumes the rest of that.
func (r *reader) withoutByteOrderMarks(line []byte) []byte {
	for bytes.HasPrefix(line, bom) { // an empty file may have been joined
		line = line[len(bom):]
	}

	missing, mayBeMark := bytes.CutPrefix(bom, line)
	if len(line) == 0 || !mayBeMark {
		return line
	}

	if next, _ := r.decoded.Peek(len(missing)); !bytes.Equal(next, missing) { // the next read repeats an error
		return line
	}
	_, _ = r.decoded.Discard(len(missing)) // they are buffered
	return nil
}

// newDecoder returns a reader that decodes r according to its byte order mark. BOMOverride waits for
// three bytes, and would hold back a shorter first line. It is not needed if that starts with ASCII.
func newDecoder(r io.Reader) (*bufio.Reader, error) {
	in := bufio.NewReaderSize(r, len(bom)) // larger reads bypass this buffer
	first, err := in.Peek(1)
	if err != nil || first[0] < utf8.RuneSelf {
		return in, err
	}
	return bufio.NewReaderSize(transform.NewReader(in, unicode.BOMOverride(transform.Nop)), len(bom)), nil
}
