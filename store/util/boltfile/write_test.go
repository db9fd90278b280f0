package boltfile_test

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"

	"github.com/eider-dns/eider/store/util/boltfile"
)

// writeFile writes a file with the keys in the bucket "data", followed by a second bucket.
func writeFile(t testing.TB, pageSize int, keys []string, value func(key string) []byte) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "new")
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	require.NoError(t, err)
	defer f.Close()

	w := boltfile.NewWriter(f, pageSize, true)
	require.NoError(t, w.Bucket("data"))
	for _, k := range keys {
		require.NoError(t, w.Put([]byte(k), value(k)))
	}
	require.NoError(t, w.Bucket("meta"))
	require.NoError(t, w.Put([]byte("k"), []byte("v")))
	require.NoError(t, w.Close())
	return path
}

// checkContent runs bbolt's consistency check and compares the bucket "data" with want.
func checkContent(t testing.TB, db *bbolt.DB, want map[string][]byte) {
	t.Helper()
	require.NoError(t, db.View(func(tx *bbolt.Tx) error {
		for err := range tx.Check() {
			assert.NoError(t, err)
		}
		assert.Equal(t, "v", string(tx.Bucket([]byte("meta")).Get([]byte("k"))))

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
	tests := []struct {
		rule                 string
		keys, longest, large int // one in large values is large
		pageSize             int
	}{
		{rule: "no key", keys: 0, longest: 1, large: 1, pageSize: 4096},
		{rule: "one leaf", keys: 3, longest: 10, large: 1000, pageSize: 4096},
		{rule: "two levels", keys: 2000, longest: 20, large: 1000, pageSize: 4096},
		{rule: "three levels and pages with overflow", keys: 60000, longest: 60, large: 50, pageSize: 4096},
		{rule: "keys longer than a page", keys: 300, longest: 9000, large: 10, pageSize: 4096},
		{rule: "another page size", keys: 5000, longest: 300, large: 50, pageSize: 16384},
	}

	for _, tt := range tests {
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

			keys := slices.Sorted(maps.Keys(want))
			path := writeFile(t, tt.pageSize, keys, func(k string) []byte { return want[k] })

			found := 0
			info, err := boltfile.Walk(path, func(bucket, k, v []byte) error {
				if string(bucket) == "/data" {
					found++
				}
				return nil
			})
			require.NoError(t, err)
			assert.Equal(t, len(keys), found)
			assert.False(t, info.OneMeta)
			assert.Equal(t, tt.pageSize, info.PageSize)

			db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true})
			require.NoError(t, err)
			defer db.Close()

			checkContent(t, db, want)
			for range 3 { // random changes that split, merge and free pages
				require.NoError(t, db.Update(func(tx *bbolt.Tx) error {
					b := tx.Bucket([]byte("data"))
					for i := range 1 + len(keys)/3 {
						k := fmt.Sprint(rnd.IntN(1e8))
						if i%2 == 0 || len(keys) == 0 {
							want[k] = []byte("new")
							require.NoError(t, b.Put([]byte(k), want[k]))
						} else {
							k := keys[rnd.IntN(len(keys))]
							delete(want, k)
							require.NoError(t, b.Delete([]byte(k)))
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
	require.NoError(t, err)
	defer f.Close()

	w := boltfile.NewWriter(f, 4096, true)
	require.NoError(t, w.Bucket("b"))
	require.NoError(t, w.Put([]byte("k"), nil))

	assert.Error(t, w.Put([]byte("k"), nil), "the same key")
	assert.Error(t, w.Put([]byte("j"), nil), "an earlier key")
	assert.Error(t, w.Put(nil, nil), "an empty key")
	assert.Error(t, w.Bucket("a"), "an earlier bucket")
}
