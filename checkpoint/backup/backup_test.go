package backup_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/eider-dns/eider/checkpoint/backup"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/storetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// A backup reads back unchanged, and is refused if any byte is damaged or it is truncated.
func TestBackup(t *testing.T) {
	s := storetest.New(t)
	s.LoadText("example.org. 300 IN SOA ns.example.org. h.example.org. 7 1 1 1 1\n" +
		"example.org. 300 IN NS ns.example.org.\nns.example.org. 300 IN A 192.0.2.1\n")
	require.NoError(t, s.Checkpoint(store.LogPosition{}))

	var b bytes.Buffer
	header, err := backup.Write(s.Store, backup.Header{Cluster: "c", Node: "0"}, &b)
	require.NoError(t, err)
	intact := b.Bytes()

	path := filepath.Join(t.TempDir(), "f")
	open := func(t *testing.T, content []byte) (*backup.File, error) {
		require.NoError(t, os.WriteFile(path, content, 0o600))
		return backup.Open(path, t.TempDir())
	}

	t.Run("intact", func(t *testing.T) {
		f, err := open(t, intact)
		require.NoError(t, err)

		got := f.Store.View()
		want := s.View()
		assert.Equal(t, header, f.Header)
		assert.Equal(t, want.Digest(), got.Digest())
		got.Close()
		want.Close()
		assert.NoError(t, f.Close())
	})

	t.Run("a flipped bit", func(t *testing.T) {
		for at := 0; at < len(intact); at += 97 {
			damaged := bytes.Clone(intact)
			damaged[at] ^= 1
			_, err := open(t, damaged)
			assert.ErrorIs(t, err, backup.ErrDamaged, "byte %d damaged", at)
		}
	})

	t.Run("truncated", func(t *testing.T) {
		for _, n := range []int{0, 3, 20, len(intact) / 2, len(intact) - 1} {
			_, err := open(t, intact[:n])
			assert.ErrorIs(t, err, backup.ErrDamaged, "truncated at %d", n)
		}
	})

	t.Run("a trailing byte", func(t *testing.T) {
		_, err := open(t, append(bytes.Clone(intact), 'x'))
		assert.ErrorIs(t, err, backup.ErrDamaged)
	})
}

func TestOpeningADirectorySuggestsRecovery(t *testing.T) {
	_, err := backup.Open(t.TempDir(), "")

	assert.ErrorContains(t, err, "eider cluster recover")
}
