package boltfile_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"

	"github.com/eider-dns/eider/store/util/boltfile"
)

// createFile creates a file with several levels, large values, an inline bucket, a nested bucket
// and free pages.
func createFile(t testing.TB, o *bbolt.Options) (path string, keys int) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "f")
	db, err := bbolt.Open(path, 0o600, o)
	require.NoError(t, err)

	for round := range 3 {
		require.NoError(t, db.Update(func(tx *bbolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists([]byte("data"))
			require.NoError(t, err)

			for i := range 1500 {
				k := fmt.Appendf(nil, "key-%07d", i*7919%100003)
				if round == 1 && i%3 == 0 {
					require.NoError(t, b.Delete(k))
					continue
				}
				require.NoError(t, b.Put(k, bytes.Repeat([]byte{byte(i)}, 1+i%50+i/1400*i%7*900)))
			}

			small, err := tx.CreateBucketIfNotExists([]byte("small"))
			require.NoError(t, err)
			require.NoError(t, small.Put([]byte("k"), []byte("v")))
			nested, err := small.CreateBucketIfNotExists([]byte("in"))
			require.NoError(t, err)
			return nested.Put([]byte("kk"), nil)
		}))
	}

	require.NoError(t, db.View(func(tx *bbolt.Tx) error {
		keys = tx.Bucket([]byte("data")).Stats().KeyN + 2
		return nil
	}))

	require.NoError(t, db.Close())
	return path, keys
}

// Walk finds the same keys and values as bbolt.
func TestWalkReadsWhatBboltWrote(t *testing.T) {
	tests := map[string]*bbolt.Options{
		"the defaults":        {NoSync: true},
		"no stored free list": {NoSync: true, NoFreelistSync: true},
		"another page size":   {NoSync: true, PageSize: 16384},
	}

	for name, o := range tests {
		t.Run(name, func(t *testing.T) {
			path, keys := createFile(t, o)

			got := map[string]string{}
			info, err := boltfile.Walk(path, func(bucket, key, value []byte) error {
				got[string(bucket)+" "+string(key)] = string(value)
				return nil
			})

			require.NoError(t, err)
			require.Len(t, got, keys)
			assert.Equal(t, "v", got["/small k"])
			assert.False(t, info.OneMeta)
			assert.Equal(t, !o.NoFreelistSync, info.Free > 0, "whether free pages are listed")

			db, err := bbolt.Open(path, 0o600, o)
			require.NoError(t, err)
			require.NoError(t, db.View(func(tx *bbolt.Tx) error {
				return tx.Bucket([]byte("data")).ForEach(func(k, v []byte) error {
					assert.Equal(t, string(v), got["/data "+string(k)], "%s differs", k)
					return nil
				})
			}))

			_, err = boltfile.Walk(path, nil)
			assert.ErrorIs(t, err, boltfile.ErrLocked, "open file")

			require.NoError(t, db.Close())
		})
	}
}

// Damage never causes a panic, an endless walk or additional keys.
func TestWalkSurvivesDamage(t *testing.T) {
	path, keys := createFile(t, &bbolt.Options{NoSync: true})
	intact, err := os.ReadFile(path)
	require.NoError(t, err)

	r := rand.New(rand.NewPCG(1, 2))
	refused := 0
	const tries = 400
	for range tries {
		damaged := bytes.Clone(intact)
		page := r.IntN(len(damaged)/4096) * 4096
		switch r.IntN(4) {
		case 0:
			damaged = damaged[:r.IntN(len(damaged))]
		case 1:
			clear(damaged[page : page+4096])
		case 2:
			copy(damaged[page:page+4096], intact[r.IntN(len(damaged)/4096)*4096:]) // a misdirected write

		default:
			for range 3 {
				damaged[page+r.IntN(80)] ^= 1 << r.IntN(8)
			}
		}

		require.NoError(t, os.WriteFile(path, damaged, 0o600))

		found := 0
		_, err := boltfile.Walk(path, func(_, _, _ []byte) error { found++; return nil })

		if err != nil {
			assert.ErrorIs(t, err, boltfile.ErrDamaged)
			refused++
		} else {
			assert.LessOrEqual(t, found, keys)
		}
	}

	assert.GreaterOrEqual(t, refused, tries/4)
}

func FuzzWalk(f *testing.F) {
	path, _ := createFile(f, &bbolt.Options{NoSync: true})
	intact, err := os.ReadFile(path)
	require.NoError(f, err)
	f.Add(uint32(3*4096), []byte{1, 2, 3})

	f.Fuzz(func(t *testing.T, at uint32, patch []byte) {
		damaged := bytes.Clone(intact)
		copy(damaged[int(at)%len(damaged):], patch)
		p := filepath.Join(t.TempDir(), "f")
		require.NoError(t, os.WriteFile(p, damaged, 0o600))
		_, _ = boltfile.Walk(p, func(_, _, _ []byte) error { return nil })
	})
}

func BenchmarkWalk(b *testing.B) {
	path, _ := createFile(b, &bbolt.Options{NoSync: true})
	info, err := os.Stat(path)
	require.NoError(b, err)
	b.SetBytes(info.Size())

	for b.Loop() {
		if _, err := boltfile.Walk(path, func(_, _, _ []byte) error { return nil }); err != nil {
			b.Fatal(err)
		}
	}
}
