package boltfile_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/eider-dns/eider/store/boltfile"
)

// writeFile writes a file with the keys in the bucket "data", followed by a second bucket.
func writeFile(t testing.TB, pageSize int, keys []string, value func(key string) []byte) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "new")
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	must(t, err)
	defer f.Close()
	w := boltfile.NewWriter(f, pageSize, true)
	must(t, w.Bucket("data"))
	for _, k := range keys {
		must(t, w.Put([]byte(k), value(k)))
	}
	must(t, w.Bucket("meta"))
	must(t, w.Put([]byte("k"), []byte("v")))
	must(t, w.Close())
	return path
}

// checkContent runs bbolt's consistency check and compares the bucket "data" with want.
func checkContent(t testing.TB, db *bbolt.DB, want map[string][]byte) {
	t.Helper()
	must(t, db.View(func(tx *bbolt.Tx) error {
		for err := range tx.Check() {
			t.Error(err)
		}
		if got := string(tx.Bucket([]byte("meta")).Get([]byte("k"))); got != "v" {
			t.Errorf("the second bucket holds %q", got)
		}
		n := 0
		return tx.Bucket([]byte("data")).ForEach(func(k, v []byte) error {
			n++
			if !bytes.Equal(v, want[string(k)]) {
				return fmt.Errorf("%q has %d bytes, want %d", k, len(v), len(want[string(k)]))
			}
			if n > len(want) {
				return fmt.Errorf("more than %d keys", len(want))
			}
			return nil
		})
	}))
}

// bbolt can read, check and modify the output of Writer.
func TestWriterAgainstBbolt(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		rule                 string
		keys, longest, large int // one in large values is large
		pageSize             int
	}{
		{"no key", 0, 1, 1, 4096},
		{"one leaf", 3, 10, 1000, 4096},
		{"two levels", 2000, 20, 1000, 4096},
		{"three levels and pages with overflow", 60000, 60, 50, 4096},
		{"keys longer than a page", 300, 9000, 10, 4096},
		{"another page size", 5000, 300, 50, 16384},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			t.Parallel()
			rnd := rand.New(rand.NewPCG(uint64(tt.keys), 7))
			want := map[string][]byte{}
			for i := range tt.keys {
				key := fmt.Sprintf("%0*d", 8+rnd.IntN(tt.longest), rnd.IntN(1e8))
				size := rnd.IntN(80)
				if i%tt.large == 1 {
					size = rnd.IntN(20000)
				}
				want[key] = bytes.Repeat([]byte{byte(i)}, size)
			}
			keys := make([]string, 0, len(want))
			for k := range want {
				keys = append(keys, k)
			}
			slices.Sort(keys)
			path := writeFile(t, tt.pageSize, keys, func(k string) []byte { return want[k] })
			found := 0
			info, err := boltfile.Walk(path, func(bucket, k, v []byte) error {
				if string(bucket) == "/data" {
					found++
				}
				return nil
			})
			if err != nil || found != len(want) || info.OneMeta || info.PageSize != tt.pageSize {
				t.Fatalf("Walk finds %d keys of %d, %+v, %v", found, len(want), info, err)
			}
			db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true})
			must(t, err)
			defer db.Close()
			checkContent(t, db, want)
			for range 3 { // random changes that split, merge and free pages
				must(t, db.Update(func(tx *bbolt.Tx) error {
					b := tx.Bucket([]byte("data"))
					for i := range 1 + len(keys)/3 {
						k := fmt.Sprint(rnd.IntN(1e8))
						if i%2 == 0 || len(keys) == 0 {
							want[k] = []byte("new")
							must(t, b.Put([]byte(k), want[k]))
						} else {
							k := keys[rnd.IntN(len(keys))]
							delete(want, k)
							must(t, b.Delete([]byte(k)))
						}
					}
					return nil
				}))
				checkContent(t, db, want)
			}
		})
	}
}

func TestWriterRefusesKeysOutOfOrder(t *testing.T) {
	t.Parallel()
	f, err := os.Create(filepath.Join(t.TempDir(), "new"))
	must(t, err)
	defer f.Close()
	w := boltfile.NewWriter(f, 4096, true)
	must(t, w.Bucket("b"))
	must(t, w.Put([]byte("k"), nil))
	if w.Put([]byte("k"), nil) == nil || w.Put([]byte("j"), nil) == nil || w.Put(nil, nil) == nil || w.Bucket("a") == nil {
		t.Error("a key out of order was accepted")
	}
}
