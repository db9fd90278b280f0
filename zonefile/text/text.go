// Package text decodes text files as editors save them: UTF-8 with or without a byte order mark, or
// UTF-16 (Notepad's "Unicode" and PowerShell redirection), with LF, CR LF or CR line endings. It is
// used for zone files, input lines, the cluster configuration, tokens and PEM files. It also parses durations.
//
// UTF-16 is converted to UTF-8. Other encodings are passed through, since comments may use any code
// page. The package imports no other package of Eider.
package text

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrInvalidUTF16 is returned for UTF-16 with a truncated character or an unpaired surrogate.
var ErrInvalidUTF16 = errors.New("the text is invalid UTF-16; save it again, preferably as UTF-8")

// bom is the byte order mark, U+FEFF, in UTF-8.
var bom = []byte("\xef\xbb\xbf")

// TrimBOM removes a leading byte order mark. In concatenated files, any line may have one.
func TrimBOM(line []byte) []byte {
	if len(line) > 2 && line[0] == bom[0] {
		return bytes.TrimPrefix(line, bom)
	}
	return line
}

// Decode is like NewReader for text in memory.
func Decode(data []byte) ([]byte, error) {
	return io.ReadAll(NewReader(bytes.NewReader(data)))
}

// ReadAll reads and decodes a small text, such as a token or a PEM file. It fails if r has more than
// limit bytes. name identifies r in errors.
func ReadAll(r io.Reader, name string, limit int) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if err != nil {
		return nil, err
	}
	if len(data) > limit {
		return nil, fmt.Errorf("%s is larger than %d bytes", name, limit)
	}
	if data, err = Decode(data); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return bytes.ReplaceAll(data, append([]byte{'\n'}, bom...), []byte{'\n'}), nil // of concatenated files
}

// ReadFile is ReadAll for a file.
func ReadFile(path string, limit int) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadAll(f, path, limit)
}

// NewReader returns a reader that removes a leading byte order mark, converts UTF-16 to UTF-8 and
// replaces each bare CR with LF. It never waits for input beyond the current line, so r may be a
// terminal. It is not safe for concurrent use.
func NewReader(r io.Reader) io.Reader { return &reader{src: r} }

type reader struct {
	src     io.Reader
	started bool
	afterCR bool // the last byte was a CR, returned as LF; a following LF must be dropped
}

func (r *reader) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	if !r.started {
		r.src = newDecoder(r.src)
		r.started = true
	}
	for {
		n, err := r.src.Read(p)
		n = r.normalizeLineEnds(p[:n])
		if n > 0 || err != nil {
			return n, err
		}
	}
}

// normalizeLineEnds replaces each bare CR with LF and returns the new length of p.
func (r *reader) normalizeLineEnds(p []byte) int {
	if r.afterCR && len(p) > 0 {
		r.afterCR = false
		if p[0] == '\n' {
			p = p[:copy(p, p[1:])]
		}
	}
	for at := 0; ; {
		i := bytes.IndexByte(p[at:], '\r')
		if i < 0 {
			return len(p)
		}
		at += i + 1
		if at == len(p) {
			p[at-1] = '\n'
			r.afterCR = true
			return len(p)
		}
		if p[at] != '\n' {
			p[at-1] = '\n'
		}
	}
}

// newDecoder detects the encoding of r from its first bytes and returns a reader that decodes it.
// Text contains no NUL, so one in the first two bytes indicates UTF-16 without a byte order mark.
func newDecoder(r io.Reader) io.Reader {
	head := make([]byte, 0, len(bom))
	var err error
	for err == nil && needsMore(head) {
		var n int
		n, err = r.Read(head[len(head):cap(head)])
		head = head[:len(head)+n]
	}
	rest := r
	if err != nil {
		rest = errorReader{err}
	}
	order := unicode.LittleEndian
	switch {
	case bytes.HasPrefix(head, bom):
		return rest
	case len(head) < 2:
		return io.MultiReader(bytes.NewReader(head), rest)
	case head[0] == 0xff && head[1] == 0xfe, head[0] != 0 && head[1] == 0:
	case head[0] == 0xfe && head[1] == 0xff, head[0] == 0 && head[1] != 0:
		order = unicode.BigEndian
	default:
		return io.MultiReader(bytes.NewReader(head), rest)
	}
	return transform.NewReader(io.MultiReader(bytes.NewReader(head), rest),
		strictTransformer{unicode.UTF16(order, unicode.UseBOM).NewDecoder()})
}

// needsMore reports whether more bytes are needed to detect the encoding. It is false after an
// empty line, since further input may take a long time.
func needsMore(head []byte) bool {
	switch len(head) {
	case 0:
		return true
	case 1:
		return head[0] != '\n'
	case 2:
		return head[0] == bom[0] && head[1] == bom[1]
	}
	return false
}

// errorReader always returns err.
type errorReader struct{ err error }

func (r errorReader) Read([]byte) (int, error) { return 0, r.err }

// strictTransformer fails where its Transformer would produce U+FFFD.
type strictTransformer struct{ transform.Transformer }

func (s strictTransformer) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	nDst, nSrc, err = s.Transformer.Transform(dst, src, atEOF)
	if i := bytes.Index(dst[:nDst], []byte("\ufffd")); i >= 0 {
		return i, nSrc, ErrInvalidUTF16
	}
	return nDst, nSrc, err
}
