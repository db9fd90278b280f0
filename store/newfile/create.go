package newfile

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/eider-dns/eider/store/disk"
)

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
