package boltfile

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"
)

// Pages beyond 2 GiB and 4 GiB are written at the right offsets. The file is sparse.
func TestWriterBeyondFourGiB(t *testing.T) {
	t.Parallel()
	for name, boundary := range map[string]uint64{"2 GiB": 2 << 30, "4 GiB": 4 << 30} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "far")
			f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
			require.NoError(t, err)
			defer f.Close()

			const keys, pageSize = 5000, 4096
			w := NewWriter(f, pageSize, true)
			w.next = boundary/pageSize - 20 // start just before the boundary
			require.NoError(t, w.Bucket("data"))
			for i := range keys {
				require.NoError(t, w.Put(fmt.Appendf(nil, "%08d", i), make([]byte, 100)))
			}
			require.NoError(t, w.Close())

			found := 0
			_, err = Walk(path, func(_, _, _ []byte) error { found++; return nil })
			require.NoError(t, err)
			assert.Equal(t, keys, found)

			db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true})
			require.NoError(t, err)
			defer db.Close()

			err = db.View(func(tx *bbolt.Tx) error {
				assert.Equal(t, keys, tx.Bucket([]byte("data")).Stats().KeyN)
				return nil
			})
			assert.NoError(t, err)
		})
	}
}
