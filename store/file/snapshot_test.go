package file

import (
	"path/filepath"
	"syscall"
	"testing"

	"github.com/eider-dns/eider/store/disk/disktest"
)

// The disk is full when the copy is created, or during one of its first writes.
func TestSnapshotOfFullDiskIsMadeElsewhere(t *testing.T) {
	d := &disktest.Disk{Err: syscall.ENOSPC}
	f := openTestFile(t, Options{Disk: d})
	for call := 1; call <= 3; call++ {
		d.Arm(call, false)
		copied, err := f.Snapshot()
		failed := d.Disarm()
		if err != nil {
			t.Fatalf("no copy after the failure of %s: %v", failed, err)
		}

		left, _ := filepath.Glob(f.path + spoolSuffix + "*")
		if len(left) > 0 || copied.Size == 0 {
			t.Errorf("after the failure of %s, the copy has %d bytes, and the full disk has %v", failed, copied.Size, left)
		}
		if err := copied.Close(); err != nil {
			t.Error(err)
		}
	}
}
