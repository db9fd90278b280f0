package file

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/eider-dns/eider/store/boltfile"
	"github.com/eider-dns/eider/store/disk"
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
