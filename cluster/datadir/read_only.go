package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"

	"github.com/eider-dns/eider/cluster/raftlog"
)

// ReadOnlyDir returns the directory whose files are on a read-only file system, or "" if neither the
// data directory nor that of the log is.
func ReadOnlyDir(dir, raftDir string) string {
	for _, path := range []string{filepath.Join(dir, IdentityFile), filepath.Join(raftDir, raftlog.File)} {
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		if err == nil {
			f.Close()
		} else if errors.Is(err, syscall.EROFS) {
			return filepath.Dir(path)
		}
	}
	return ""
}
