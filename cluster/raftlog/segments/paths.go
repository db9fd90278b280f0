package segments

import (
	"path/filepath"

	"github.com/eider-dns/eider/store/disk"
)

// CheckPaths returns disk.ErrReplaced if a segment was deleted or replaced by another process.
func (l *Log) CheckPaths() error {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	for _, s := range l.segments {
		if err := disk.CheckPath(s.file, filepath.Join(l.dir, s.name)); err != nil {
			return err
		}
	}
	return nil
}
