// Package nosync lets tests in virtual time omit the syncs of the log and the identity. They cut no
// power, and their tens of thousands of syncs would take minutes on a laptop.
//
// Only package virtualtime calls Begin, and the program does not link that package.
package nosync

import (
	"io/fs"
	"os"
	"sync/atomic"

	"github.com/eider-dns/eider/store/util/disk"
)

// tests is the number of calls of Begin that are in effect.
var tests atomic.Int32

// Begin omits the syncs of the files that the process opens until end is called.
func Begin() (end func()) {
	tests.Add(1)
	return func() { tests.Add(-1) }
}

// IsActive reports whether a call of Begin is in effect.
func IsActive() bool { return tests.Load() > 0 }

// Disk returns the file system of the operating system, without syncs if IsActive.
func Disk() disk.Disk {
	if IsActive() {
		return unsyncedDisk{}
	}
	return disk.System{}
}

type unsyncedDisk struct{ disk.System }

func (d unsyncedDisk) OpenFile(name string, flag int, mode fs.FileMode) (disk.File, error) {
	f, err := d.System.OpenFile(name, flag, mode)
	if err != nil {
		return nil, err
	}
	return unsyncedFile{f}, nil
}

type unsyncedFile struct{ disk.File }

func (unsyncedFile) Sync() error { return nil }

func (unsyncedFile) SyncData() error { return nil }

func (f unsyncedFile) Unwrap() *os.File { return disk.Of(f.File) }
