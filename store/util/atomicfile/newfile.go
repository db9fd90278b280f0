// Package atomicfile creates files atomically and gives them the owner of their directory or
// predecessor. A command that root runs in the directory of a service thus leaves no files that the
// service cannot read.
package atomicfile

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/eider-dns/eider/store/util/disk"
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
	for _, dir := range slices.Backward(created) {
		ChownLike(dir, filepath.Dir(dir))
	}
	return nil
}

// Create creates a file atomically, even across a crash. It returns fs.ErrExist if the file exists.
// The file gets the owner of its directory.
func Create(path string, data []byte, mode fs.FileMode) error {
	dir := filepath.Dir(path)
	tmp := filepath.Join(dir, "."+filepath.Base(path)+"-"+rand.Text())
	if err := write(tmp, data, mode); err != nil {
		return err
	}
	err := os.Link(tmp, path) // unlike a rename, this never overwrites
	if err != nil && !errors.Is(err, fs.ErrExist) {
		err = write(path, data, mode) // on file systems without links, a crash may leave a partial file
	}
	if err := errors.Join(err, os.Remove(tmp)); err != nil {
		return err
	}
	return SyncDir(dir)
}

// write creates a file at path, and removes it if writing fails.
func write(path string, data []byte, mode fs.FileMode) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	ChownLike(path, filepath.Dir(path))
	return nil
}

// SyncDir makes the entries of a directory durable.
func SyncDir(dir string) error { return disk.SyncDir(disk.System{}, dir) }
