package segments

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/eider-dns/eider/store/disk"
)

// CheckPaths returns disk.ErrReplaced if another process has deleted, replaced or emptied a segment.
func (l *Log) CheckPaths() error {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	var written []location
	for _, s := range l.segments {
		if err := disk.CheckPath(s.file, filepath.Join(l.dir, s.name)); err != nil {
			return err
		}
		if s.header.size > 0 {
			written = append(written, location{seg: s})
		}
	}
	// cp keeps the inode. If it has put back an older copy, later appends leave a hole in the file, which
	// includes the last entry of the previous check.
	for _, index := range []uint64{l.checked, l.last()} {
		if len(l.locations) > 0 && l.first <= index && index <= l.last() {
			written = append(written, l.locations[index-l.first])
		}
	}
	for _, p := range written {
		if p.seg != nil && p.isBlank() {
			return fmt.Errorf("%s was %w", filepath.Join(l.dir, p.seg.name), disk.ErrReplaced)
		}
	}
	l.checked = l.last()
	return nil
}

// isBlank reports whether the file has no data at p. Headers and scrambled entries are never zeros.
func (p location) isBlank() bool {
	var b [16]byte
	_, err := p.seg.file.ReadAt(b[:], int64(p.offset))
	return (err == nil || errors.Is(err, io.EOF)) && b == [16]byte{}
}
