package dbfile

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/eider-dns/eider/store/util/boltfile"
	"github.com/eider-dns/eider/store/util/disk"
)

// On Windows, bbolt extends a file to the size of its mapping.
func TestEmptyFileIsSmall(t *testing.T) {
	info, err := os.Stat(openTestFile(t, Options{}).path)
	if err != nil {
		t.Fatal(err)
	}
	if info.Size() > 32<<20 {
		t.Errorf("the file has %d bytes", info.Size())
	}
}

// cp keeps the inode, so only the content shows that the file is another one.
func TestFileOverwrittenInPlaceCountsAsReplaced(t *testing.T) {
	own := openTestFile(t, Options{})
	other := openTestFile(t, Options{})
	other.Put([]byte("S1"), []byte("other"))
	if err := other.checkpoint(); err != nil {
		t.Fatal(err)
	}
	content, err := os.ReadFile(other.path)
	if err == nil {
		_, err = own.db.Load().file.WriteAt(content, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := own.checkpoint(); !errors.Is(err, disk.ErrReplaced) {
		t.Errorf("got %v, want ErrReplaced", err)
	}
}

// bbolt would map the missing pages and crash with SIGBUS when it reads them.
func TestOpenRefusesTruncatedFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "store.db")
	f, err := Open(path, Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(f.Close(), os.Truncate(path, 2*int64(os.Getpagesize()))); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(path, Options{}); !errors.Is(err, ErrDamaged) || !errors.Is(err, boltfile.ErrTruncated) {
		t.Errorf("got %v, want ErrDamaged and ErrTruncated", err)
	}
}

// observedDisk calls observe after each opening of a file.
type observedDisk struct {
	disk.System
	observe func()
}

func (d observedDisk) OpenFile(name string, flag int, mode os.FileMode) (disk.File, error) {
	defer d.observe()
	return d.System.OpenFile(name, flag, mode)
}

// A node that is killed during its first start would refuse an incomplete file as damaged.
func TestNewFileIsCompleteOrAbsent(t *testing.T) {
	path := filepath.Join(t.TempDir(), "store.db")
	openCopy := func() {
		content, err := os.ReadFile(path)
		if errors.Is(err, os.ErrNotExist) {
			return
		}
		copied := filepath.Join(t.TempDir(), "store.db")
		if err := errors.Join(err, os.WriteFile(copied, content, 0o600)); err != nil {
			t.Fatal(err)
		}
		openAndClose(t, copied, Options{})
	}
	openAndClose(t, path, Options{Disk: observedDisk{observe: openCopy}})

	if entries, err := os.ReadDir(filepath.Dir(path)); err != nil || len(entries) != 1 {
		t.Errorf("the directory has %v (%v), want only the store", entries, err)
	}
}

func TestCreationKeepsTheFileOfAnotherProcess(t *testing.T) {
	first := openTestFile(t, Options{})
	if err := create(first.path, first.o); err != nil {
		t.Fatal(err)
	}
	if !first.db.Load().isAt(first.path) {
		t.Error("the open file was replaced")
	}
}

func TestNewFileIsCreatedAtTheTargetOfItsLink(t *testing.T) {
	link := filepath.Join(t.TempDir(), "store.db")
	target := filepath.Join(t.TempDir(), "store.db")
	if err := os.Symlink(target, link); err != nil {
		t.Skip(err)
	}
	openAndClose(t, link, Options{})
	openAndClose(t, target, Options{ReadOnly: true})
}

func openAndClose(t *testing.T, path string, o Options) {
	t.Helper()
	f, err := Open(path, o)
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
}
