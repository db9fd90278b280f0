package audit

import (
	"bytes"
	"io"
)

// backlog holds the lines that are not completely written yet.
type backlog struct {
	lines   [][]byte
	size    int // of all lines, in bytes
	written int // bytes of the first line
}

func (b *backlog) isEmpty() bool { return len(b.lines) == 0 }

func (b *backlog) add(line []byte) {
	b.lines = append(b.lines, bytes.Clone(line))
	b.size += len(line)
}

// writeTo writes each line separately, so that it stays whole in a pipe with other writers.
func (b *backlog) writeTo(w io.Writer) error {
	for !b.isEmpty() {
		n, err := w.Write(b.lines[0][b.written:])
		if err != nil {
			b.written += n
			return err
		}
		*b = backlog{lines: b.lines[1:], size: b.size - len(b.lines[0])}
	}
	b.lines = nil
	return nil
}
