// Package disk abstracts the file system for the store, snapshots and the log, so that tests can
// make any call fail. The default implementation calls package os directly.
package disk

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// Disk opens, renames and removes files.
type Disk interface {
	OpenFile(name string, flag int, mode fs.FileMode) (File, error)
	Rename(from, to string) error
	Remove(name string) error
}

// File is an open file or directory. *os.File implements it.
type File interface {
	io.ReadWriteSeeker
	io.ReaderAt
	io.WriterAt
	io.Closer
	Name() string
	Stat() (fs.FileInfo, error)
	Sync() error
}

// System is the file system of the operating system.
type System struct{}

// OpenFile is like os.OpenFile. On all systems, the file can be renamed and removed while it is open.
func (System) OpenFile(name string, flag int, mode fs.FileMode) (File, error) {
	f, err := openFile(name, flag, mode)
	if err != nil {
		return nil, err // avoid a non-nil File that holds a nil pointer
	}
	return f, nil
}

// Rename calls os.Rename.
func (System) Rename(from, to string) error { return os.Rename(from, to) }

// Remove calls os.Remove.
func (System) Remove(name string) error { return os.Remove(name) }

// Or returns d, or System if d is nil.
func Or(d Disk) Disk {
	if d == nil {
		return System{}
	}
	return d
}

// Wrapped is implemented by files that wrap an *os.File.
type Wrapped interface{ Unwrap() *os.File }

// Of returns the underlying *os.File, for operations such as locking, mapping and changing the
// mode.
func Of(f File) *os.File {
	if w, ok := f.(Wrapped); ok {
		return w.Unwrap()
	}
	return f.(*os.File)
}

// SyncDir makes the entries of a directory durable.
func SyncDir(d Disk, dir string) error {
	if !canSyncDirectories {
		return nil
	}
	f, err := d.OpenFile(dir, os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// RemoveIfThere removes a file if it exists.
func RemoveIfThere(d Disk, name string) error {
	if err := d.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// ErrReplaced means that a path no longer names the file that is in use.
var ErrReplaced = errors.New("deleted or replaced while it was in use")

// CheckPath returns ErrReplaced if path does not name f, so that writes to f would be lost. It
// returns nil if it cannot tell, for example because of an I/O error.
func CheckPath(f File, path string) error {
	named, err := os.Stat(path)
	opened, openedErr := identify(f)
	isOther := err == nil && openedErr == nil && !os.SameFile(named, opened)
	if isOther || errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s was %w", path, ErrReplaced)
	}
	return nil
}
