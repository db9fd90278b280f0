package boltfile

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
)

// Pages beyond 2 GiB and 4 GiB are written at the right offsets. The file is sparse.
func TestWriterBeyondFourGiB(t *testing.T) {
	t.Parallel()
	for _, from := range []uint64{2 << 30, 4 << 30} {
		path := filepath.Join(t.TempDir(), "far")
		f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		const keys, size = 5000, 4096
		w := NewWriter(f, size, true)
		w.next = from/size - 20 // start just before the boundary
		err = w.Bucket("data")
		for i := 0; i < keys && err == nil; i++ {
			err = w.Put(fmt.Appendf(nil, "%08d", i), make([]byte, 100))
		}
		if err == nil {
			err = w.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
		found := 0
		if _, err := Walk(path, func(_, _, _ []byte) error { found++; return nil }); err != nil || found != keys {
			t.Errorf("Walk finds %d keys, %v", found, err)
		}
		db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true})
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		_ = db.View(func(tx *bbolt.Tx) error {
			if n := tx.Bucket([]byte("data")).Stats().KeyN; n != keys {
				t.Errorf("bbolt finds %d keys beyond %d bytes", n, from)
			}
			return nil
		})
	}
}
