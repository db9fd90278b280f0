package powerdns

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
)

// spool stores the text of all zones in an unlinked temporary file, since the records of a database
// may not fit into memory. Once writing is finished, it is safe for concurrent reads.
type spool struct {
	file *os.File
	w    *bufio.Writer
	size int64
}

func newSpool() (*spool, error) {
	f, err := os.CreateTemp("", "eider-import-")
	if err != nil {
		return nil, err
	}
	os.Remove(f.Name()) //nolint:errcheck // at worst, a temporary file remains
	return &spool{file: f, w: bufio.NewWriterSize(f, 1<<20)}, nil
}

// add writes a line of the current zone.
func (s *spool) add(format string, a ...any) {
	n, _ := fmt.Fprintf(s.w, format+"\n", a...) //nolint:errcheck // flush returns the error
	s.size += int64(n)
}

// commentOut turns the line at an offset into a comment.
func (s *spool) commentOut(at int64) {
	if s.w.Flush() == nil { // flush returns the error
		s.file.WriteAt([]byte{';'}, at) //nolint:errcheck // the record then remains, and the import reports the conflict
	}
}

// flush writes buffered lines and returns the first write error.
func (s *spool) flush() error { return s.w.Flush() }

// from returns a function that reads the text between offset at and the current end.
func (s *spool) from(at int64) func(context.Context) ([]byte, error) {
	end := s.size
	return func(context.Context) ([]byte, error) {
		b := make([]byte, end-at)
		_, err := io.ReadFull(io.NewSectionReader(s.file, at, end-at), b)
		return b, err
	}
}
