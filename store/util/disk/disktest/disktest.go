// Package disktest provides a disk.Disk that fails the nth call. All other calls go to the
// operating system.
package disktest

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"syscall"

	"github.com/eider-dns/eider/store/util/disk"
)

// ErrFault is the default error of failing calls. It implies nothing about the data on disk.
const ErrFault = syscall.ENOMEM

// Disk counts calls after Arm. The zero value never fails.
type Disk struct {
	Err error // error of failing calls; nil: ErrFault

	mu        sync.Mutex
	calls     []string // since Arm
	failAt    int      // number of the failing call, starting at 1; 0: none
	permanent bool     // all later writes also fail
}

// Arm makes the nth call from now on fail. If permanent is set, all later writes also fail, as on a
// full or lost disk.
func (d *Disk) Arm(n int, permanent bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.calls = nil
	d.failAt = n
	d.permanent = permanent
}

// Disarm makes all calls succeed again. It returns the first call that failed, or "" if there were
// fewer than n.
func (d *Disk) Disarm() (failed string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.failAt > 0 && len(d.calls) >= d.failAt {
		failed = d.calls[d.failAt-1]
	}
	d.failAt = 0
	return failed
}

func (d *Disk) call(op, name string, writes bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.calls = append(d.calls, fmt.Sprintf("%s %s", op, name))

	n := len(d.calls)
	keepsFailing := n > d.failAt && d.permanent && writes
	if d.failAt > 0 && (n == d.failAt || keepsFailing) {
		return &fs.PathError{Op: op, Path: name, Err: cmp.Or[error](d.Err, ErrFault)}
	}
	return nil
}

// OpenFile implements disk.Disk.
func (d *Disk) OpenFile(name string, flag int, mode fs.FileMode) (disk.File, error) {
	if err := d.call("open", name, flag&os.O_CREATE != 0); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(name, flag, mode)
	if err != nil {
		return nil, err
	}
	return &file{File: f, d: d}, nil
}

// Rename implements disk.Disk.
func (d *Disk) Rename(from, to string) error {
	if err := d.call("rename", from, true); err != nil {
		return err
	}
	return os.Rename(from, to)
}

// Remove implements disk.Disk.
func (d *Disk) Remove(name string) error {
	if err := d.call("remove", name, true); err != nil {
		return err
	}
	return os.Remove(name)
}

// file counts reads, writes and syncs. A failing write writes half of the data.
type file struct {
	*os.File
	d *Disk
}

func (f *file) Unwrap() *os.File { return f.File }

func (f *file) Write(b []byte) (int, error) {
	if err := f.d.call("write", f.Name(), true); err != nil {
		n, _ := f.File.Write(b[:len(b)/2])
		return n, err
	}
	return f.File.Write(b)
}

func (f *file) WriteAt(b []byte, at int64) (int, error) {
	if err := f.d.call("write", f.Name(), true); err != nil {
		n, _ := f.File.WriteAt(b[:len(b)/2], at)
		return n, err
	}
	return f.File.WriteAt(b, at)
}

func (f *file) Read(b []byte) (int, error) {
	if err := f.d.call("read", f.Name(), false); err != nil {
		return 0, err
	}
	return f.File.Read(b)
}

func (f *file) ReadAt(b []byte, at int64) (int, error) {
	if err := f.d.call("read", f.Name(), false); err != nil {
		return 0, err
	}
	return f.File.ReadAt(b, at)
}

// Sync does not reach the disk, since no test simulates a power failure.
func (f *file) Sync() error { return f.d.call("sync", f.Name(), true) }

// SyncData is the same as Sync.
func (f *file) SyncData() error { return f.Sync() }
