package file

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/eider-dns/eider/store/boltfile"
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
