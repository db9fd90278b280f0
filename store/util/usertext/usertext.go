// Package usertext decodes text files as editors save them: UTF-8 with or without a byte order mark, or
// UTF-16 with one (Notepad's "Unicode" and PowerShell redirection), with LF, CR LF or CR line endings. It is
// used for zone files, input lines, the cluster configuration, tokens and PEM files. It also parses
// durations with days, and the addresses of servers.
//
// UTF-16 is converted to UTF-8, and its damaged characters become U+FFFD, which package zonefile refuses in
// a record. Other encodings are passed through, since comments may use any code page.
package usertext

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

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
		decoder, err := newDecoder(r.src)
		if err != nil {
			return 0, err
		}
		r.src = decoder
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

// newDecoder returns a reader that decodes r according to its byte order mark. BOMOverride waits for
// three bytes, and would hold back a shorter first line. It is not needed if that starts with ASCII.
func newDecoder(r io.Reader) (io.Reader, error) {
	in := bufio.NewReaderSize(r, len(bom)) // larger reads bypass this buffer
	first, err := in.Peek(1)
	if err != nil || first[0] < utf8.RuneSelf {
		return in, err
	}
	return transform.NewReader(in, unicode.BOMOverride(transform.Nop)), nil
}
