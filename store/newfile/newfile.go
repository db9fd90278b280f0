// Package newfile creates files atomically and gives them the owner of their directory or
// predecessor. A command that root runs in the directory of a service thus leaves no files that the
// service cannot read.
package newfile

import (
	"io/fs"
	"os"
	"path/filepath"
)

// ChownLike changes the owner of path to that of the first existing file in like. It does nothing unless
// the process runs as root.
func ChownLike(path string, like ...string) {
	if os.Geteuid() != 0 {
		return
	}
	for _, other := range like {
		if uid, gid, ok := Owner(other); ok {
			_ = os.Lchown(path, uid, gid) // on failure, root keeps the file, and its reader reports the error
			return
		}
	}
}

// MkdirAll is like os.MkdirAll, but gives each new directory the owner of its parent.
func MkdirAll(dir string, mode fs.FileMode) error {
	var created []string
	for at := filepath.Clean(dir); ; at = filepath.Dir(at) {
		if _, err := os.Stat(at); err == nil || at == filepath.Dir(at) {
			break
		}
		created = append(created, at)
	}
	if err := os.MkdirAll(dir, mode); err != nil {
		return err
	}
	for i := len(created) - 1; i >= 0; i-- {
		ChownLike(created[i], filepath.Dir(created[i]))
	}
	return nil
}
