package dbfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/eider-dns/eider/store/util/disk/disktest"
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

// A copy in shared memory would otherwise stay there until the host restarts.
func TestStartRemovesOnlyItsOwnCopiesElsewhere(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	path := filepath.Join(t.TempDir(), "store.db")
	own := foreignSpoolPrefixes(path)[0] + "left"
	other := foreignSpoolPrefixes(filepath.Join(t.TempDir(), "store.db"))[0] + "left"
	for _, name := range []string{own, other} {
		if err := os.WriteFile(name, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	if err := removeLeftovers(&disktest.Disk{}, path); err != nil {
		t.Fatal(err)
	}

	if _, err := os.Stat(own); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("want the copy of this store to be removed, got %v", err)
	}
	if _, err := os.Stat(other); err != nil {
		t.Errorf("want the copy of another store to remain, got %v", err)
	}
}
