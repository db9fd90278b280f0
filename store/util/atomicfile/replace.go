package atomicfile

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// maxLinks is the maximum length of a chain of symbolic links, as in Linux.
const maxLinks = 40

// Replace writes a file atomically. If path is a symbolic link, it replaces the target. A pipe or
// device is written directly; the writer passed to write is then not an *os.File.
func Replace(path string, mode os.FileMode, write func(io.Writer) error) error {
	switch info, err := os.Stat(path); {
	case err == nil && !info.Mode().IsRegular():
		return writeInto(path, write)
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	}

	path = FollowLinks(path)
	return renameOver(path, mode, write, path)
}

// Write is like Replace, but replaces a symbolic link itself, since root must not follow one that
// the user of a service has made. A new file gets the owner of its directory.
func Write(path string, data []byte, mode os.FileMode) error {
	write := func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}
	return renameOver(path, mode, write, path, filepath.Dir(path))
}

// renameOver writes a temporary file, and durably renames it to path. ownedLike is for ChownLike.
func renameOver(path string, mode os.FileMode, write func(io.Writer) error, ownedLike ...string) error {
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+"-*")
	if err != nil {
		return err
	}
	if err := fillAndClose(f, mode, write); err != nil {
		os.Remove(f.Name())
		return err
	}

	ChownLike(f.Name(), ownedLike...)
	if err := os.Rename(f.Name(), path); err != nil {
		os.Remove(f.Name())
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// fillAndClose writes f, sets its mode and syncs it. It always closes f, and returns the first error.
func fillAndClose(f *os.File, mode os.FileMode, write func(io.Writer) error) (err error) {
	defer func() {
		closeErr := f.Close()
		if err == nil {
			err = closeErr
		}
	}()

	if err := write(f); err != nil {
		return err
	}
	if err := f.Chmod(mode); err != nil {
		return err
	}
	return f.Sync()
}

func writeInto(path string, write func(io.Writer) error) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(write(struct{ io.Writer }{f}), f.Close())
}

// FollowLinks returns the final target of a path, which need not exist.
func FollowLinks(path string) string {
	for range maxLinks {
		to, err := os.Readlink(path)
		if err != nil { // not a link
			break
		}
		if !filepath.IsAbs(to) {
			to = filepath.Dir(path) + string(filepath.Separator) + to // not cleaned: ".." after a link is relative to its target
		}
		path = to
	}
	return path
}
