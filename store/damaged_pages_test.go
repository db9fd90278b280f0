package store_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// examplePages returns the pages of a file with exampleZone.
func examplePages(t *testing.T) []byte {
	t.Helper()
	s := storetest.New(t)
	s.LoadText(exampleZone)
	require.NoError(t, s.Checkpoint(store.LogPosition{}))
	return pagesInUse(t, s.Store)
}

// After any damage to any page of the file of a running store, a checkpoint returns, possibly with
// ErrDamaged, and a rewritten file is complete. For some damage, bbolt panics, and panics again
// during the rollback while it holds its locks.
func TestDamagedPagesDuringCheckpoint(t *testing.T) {
	intact := examplePages(t)
	path := filepath.Join(t.TempDir(), "store.db")
	pageSize := int64(os.Getpagesize())
	rewritten := 0

	for at := int64(0); at < int64(len(intact)); at += pageSize {
		for _, damage := range damages {
			where := fmt.Sprintf("page %d %s", at/pageSize, damage.how)
			require.NoError(t, os.WriteFile(path, intact, 0o600))
			s := storetest.Reopen(t, path)
			rot(t, path, at, pageSize, damage.do)
			want := changed(t, s)

			done := make(chan error, 1)
			go func() {
				err := s.Checkpoint(store.LogPosition{})
				if err == nil {
					err = s.Scrub(t.Context())
				}
				if errors.Is(err, store.ErrDamaged) {
					rewritten++
					err = s.Rewrite(func(string) {})
				}
				done <- errors.Join(err, s.Close())
			}()

			select {
			case err := <-done:
				require.NoError(t, err, where)
			case <-time.After(2 * time.Minute):
				require.FailNow(t, "the checkpoint does not end", where)
			}

			got, err := readDamaged(path)
			require.NoError(t, err, where)
			assert.Equal(t, want, got, where)
		}
	}

	assert.NotZero(t, rewritten, "no damage was found")
}

// changed adds a record that the file does not contain, and returns the digest of the new state.
func changed(t *testing.T, s *store.Store) [32]byte {
	t.Helper()
	c := record.Change{Ops: storetest.Add(t, "rots.example.org. 60 A 192.0.2.1")}
	b, err := c.AppendBinary(nil)
	require.NoError(t, err)
	res := s.Apply([]store.Entry{{Index: s.Applied() + 1, Term: 1, Time: 1, Changes: [][]byte{b}}})
	require.Equal(t, record.OK, res[0][0].Status)

	v := s.View()
	defer v.Close()
	return v.Digest()
}

func rot(t *testing.T, path string, at, size int64, do func([]byte)) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	require.NoError(t, err)
	defer f.Close()

	b := make([]byte, size)
	_, err = f.ReadAt(b, at)
	require.NoError(t, err)
	do(b)
	_, err = f.WriteAt(b, at)
	require.NoError(t, err)
}

// After any damage to any page, Snapshot returns a copy, which Verify can check, or ErrDamaged. It
// leaves no files behind.
func TestDamagedPagesDuringSnapshot(t *testing.T) {
	intact := examplePages(t)
	path := filepath.Join(t.TempDir(), "store.db")
	pageSize := int64(os.Getpagesize())
	refused := 0
	damagedCopies := 0

	for at := int64(0); at < int64(len(intact)); at += pageSize {
		for _, damage := range damages {
			where := fmt.Sprintf("page %d %s", at/pageSize, damage.how)
			require.NoError(t, os.WriteFile(path, intact, 0o600))
			s := storetest.Reopen(t, path)
			want := digest(s)
			rot(t, path, at, pageSize, damage.do)

			c, err := s.Snapshot()

			if errors.Is(err, store.ErrDamaged) {
				refused++
			} else {
				require.NoError(t, err, where)
				if !isIntactCopy(t, c.Name(), want) {
					damagedCopies++
				}
				assert.NoError(t, c.Close())
			}

			left, _ := filepath.Glob(path + ".spool-*")
			require.Empty(t, left, where)
			assert.NoError(t, s.Close())
		}
	}

	assert.NotZero(t, refused)
	assert.NotZero(t, damagedCopies)
}

// isIntactCopy reports whether Verify accepts a file. If so, it must have the digest want.
func isIntactCopy(t *testing.T, path string, want [32]byte) bool {
	t.Helper()
	if _, err := store.Verify(path); err != nil {
		assert.ErrorIs(t, err, store.ErrDamaged)
		return false
	}

	got, err := readDamaged(path)
	require.NoError(t, err)
	assert.Equal(t, want, got)
	return true
}

// Without a valid meta page, bbolt panics before it starts a transaction, and keeps a lock that
// later callers wait for.
func TestDamagedMetaPages(t *testing.T) {
	intact := examplePages(t)
	tests := []struct {
		how string
		do  func(path string) error
	}{
		{
			how: "overwritten",
			do: func(path string) error {
				f, err := os.OpenFile(path, os.O_RDWR, 0)
				if err != nil {
					return err
				}
				_, err = f.WriteAt(make([]byte, 2*os.Getpagesize()), 0)
				return errors.Join(err, f.Close())
			},
		},
		{how: "truncated", do: func(path string) error { return os.Truncate(path, 0) }},
	}

	for _, tt := range tests {
		t.Run(tt.how, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "store.db")
			require.NoError(t, os.WriteFile(path, intact, 0o600))
			s := storetest.Reopen(t, path)
			want := changed(t, s)

			require.NoError(t, tt.do(path))

			_, err := s.Snapshot()
			assert.ErrorIs(t, err, store.ErrDamaged)
			assert.ErrorIs(t, s.Scrub(t.Context()), store.ErrDamaged)
			assert.ErrorIs(t, s.Checkpoint(store.LogPosition{}), store.ErrDamaged)

			require.NoError(t, errors.Join(s.Rewrite(func(string) {}), s.Close()))
			got, err := readDamaged(path)
			require.NoError(t, err)
			assert.Equal(t, want, got)
		})
	}
}
