// Package usertext decodes text files as editors save them: UTF-8 with or without a byte order mark, or
// UTF-16 with one (Notepad's "Unicode" and PowerShell redirection), with LF, CR LF or CR line endings. It is
// used for zone files, input lines, lists, configurations, tokens and PEM files. It also parses
// durations with days, and the addresses of servers.
//
// NewReader is the only decoder; the other functions read all of it. It guesses no encoding. UTF-16 is
// converted to UTF-8, and its damaged characters become U+FFFD, which package zonefile refuses in a
// record. Text with NUL bytes is refused. Other encodings are passed through, since comments may use any
// code page.
package usertext

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
)

// Decode returns all that NewReader reads from data.
func Decode(data []byte) ([]byte, error) {
	text, err := io.ReadAll(NewReader(bytes.NewReader(data)))
	if errors.Is(err, ErrNUL) {
		return nil, fmt.Errorf("line %d: %w", 1+bytes.Count(text, []byte("\n")), err)
	}
	return text, err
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

	text, err := Decode(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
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
