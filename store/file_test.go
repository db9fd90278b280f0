package store_test

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func snapshotTo(t *testing.T, s *store.Store, path string) store.Meta {
	t.Helper()
	r, err := s.Snapshot()
	require.NoError(t, err)
	defer r.Close()

	f, err := os.Create(path)
	require.NoError(t, err)
	defer f.Close()

	n, err := io.Copy(f, r)
	require.NoError(t, err)
	require.Equal(t, r.Size, n)
	return r.Meta
}

// exampleFile returns the path of a store file with exampleZone, which is not open.
func exampleFile(t *testing.T) string {
	t.Helper()
	s := storetest.New(t)
	s.LoadText(exampleZone)
	require.NoError(t, s.Checkpoint(store.LogPosition{}))
	path := filepath.Join(t.TempDir(), "copy")
	snapshotTo(t, s.Store, path)
	return path
}

func TestOpenTwiceIsLocked(t *testing.T) {
	s := storetest.New(t)

	_, err := store.Open(s.Path, store.Options{})

	require.ErrorIs(t, err, store.ErrLocked)
}

func TestOpenRemovesLeftovers(t *testing.T) {
	path := filepath.Join(t.TempDir(), "store[1].db")
	left := path + ".spool-123"
	require.NoError(t, os.WriteFile(left, nil, 0o600))

	s, err := store.Open(path, store.Options{})
	require.NoError(t, err)
	defer s.Close()

	assert.NoFileExists(t, left)
}

func TestSnapshotLeavesNothingBehind(t *testing.T) {
	s := storetest.New(t)

	r, err := s.Snapshot()
	require.NoError(t, err)
	require.NoError(t, r.Close())

	left, _ := filepath.Glob(s.Path + ".*")
	require.Empty(t, left, "left behind")
}

func TestCheckpointWritesPosition(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	s.SetConfiguration(40, 2, []byte("conf 40"))
	assert.NotZero(t, s.Dirty(), "not dirty after a load")

	require.NoError(t, s.Checkpoint(store.LogPosition{Index: 50, Term: 3, ConfigIndex: 30, Config: []byte("conf 30")}))
	assert.Zero(t, s.Dirty(), "after a fold")

	assertPosition := func(m store.Meta, what string) {
		t.Helper()
		assert.EqualValues(t, 50, m.Index, what)
		assert.EqualValues(t, 3, m.Term, what)
		assert.EqualValues(t, 40, m.ConfigIndex, what)
		assert.Equal(t, "conf 40", string(m.Config), what)
	}

	assertPosition(s.Durable(), "Durable")

	path := filepath.Join(t.TempDir(), "copy")
	assertPosition(snapshotTo(t, s.Store, path), "Snapshot")
	m, err := store.Verify(path)
	require.NoError(t, err)
	assertPosition(m, "Verify")

	reopened := storetest.Reopen(t, path)
	defer reopened.Close()
	assertPosition(reopened.Durable(), "Open")
	assert.EqualValues(t, 40, reopened.Applied())
	assert.EqualValues(t, 40, s.Applied())
	assert.Equal(t, digest(s.Store), digest(reopened))
}

func TestReplaceWhileQueriesGoOn(t *testing.T) {
	from := storetest.New(t)
	to := storetest.New(t)
	from.LoadText(exampleZone, childZone)
	to.LoadText(signedZone)
	from.Advance(100, 1)
	require.NoError(t, from.Checkpoint(store.LogPosition{}))

	old := to.View()
	defer old.Close()
	path := filepath.Join(t.TempDir(), "install")
	snapshotTo(t, from.Store, path)

	require.NoError(t, to.Replace(path))

	assert.Equal(t, digest(from.Store), digest(to.Store), "the stores differ after Replace")
	assert.EqualValues(t, 100, to.Current().Index)
	_, ok := old.FindZone(name("signed.test."))
	assert.True(t, ok, "a view taken before has changed")

	to.Must(storetest.Add(t, "x.example.org 60 A 192.0.2.1")...)
}

func TestReplaceRefusesOlderAndInvalidFiles(t *testing.T) {
	path := exampleFile(t)
	to := storetest.New(t)
	to.LoadText(exampleZone, childZone)

	assert.ErrorIs(t, to.Replace(path), store.ErrOlder)

	require.NoError(t, os.WriteFile(path, []byte("garbage"), 0o600))
	assert.Error(t, to.Replace(path))

	to.Must(storetest.Add(t, "y.example.org 60 A 192.0.2.1")...)
}

// Replaced content is removed from memory at once, and from the file by several checkpoints.
func TestGarbageIsPurgedInSteps(t *testing.T) {
	s := storetest.New(t)
	s.Must(record.SetSettingOp(record.SettingRetention, record.RetentionBounds{Octets: 1}.Append(nil))) // a retained version is no garbage
	big := exampleZone + "$GENERATE 1-30000 h$ A 192.0.2.1\n"
	s.LoadText(big)
	require.NoError(t, s.Checkpoint(store.LogPosition{}))
	s.LoadText(exampleZone)
	require.GreaterOrEqual(t, countKeys(t, s), 30000, "before the purge")

	for i := 0; countKeys(t, s) > 200; i++ {
		require.LessOrEqual(t, i, 5, "too many checkpoints")
		path := filepath.Join(t.TempDir(), "copy")
		s.Advance(s.Current().Index+1, 1)
		require.NoError(t, s.Checkpoint(store.LogPosition{}))
		snapshotTo(t, s.Store, path)
		reopened := storetest.Reopen(t, path)
		require.Equal(t, digest(s.Store), digest(reopened), "removed keys are in the file again")

		reopened.Close()
	}
}

func countKeys(t *testing.T, s *storetest.Store) (n int) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "count")
	snapshotTo(t, s.Store, path)

	edit(t, path, func(data, _ *bbolt.Bucket) error {
		n = data.Stats().KeyN
		return nil
	})
	return n
}

func edit(t *testing.T, path string, fn func(data, meta *bbolt.Bucket) error) {
	t.Helper()
	db, err := bbolt.Open(path, 0o600, nil)
	require.NoError(t, err)
	defer db.Close()
	err = db.Update(func(tx *bbolt.Tx) error { return fn(tx.Bucket([]byte("data")), tx.Bucket([]byte("meta"))) })
	require.NoError(t, err)
}

// flipBitOfFirstRRset is a function for edit.
func flipBitOfFirstRRset(data, _ *bbolt.Bucket) error {
	k, v := data.Cursor().Seek([]byte("r"))
	v = bytes.Clone(v)
	v[len(v)-1] ^= 1
	return data.Put(bytes.Clone(k), v)
}

func TestDamageIsFound(t *testing.T) {
	tests := []struct {
		rule    string
		damage  func(data, meta *bbolt.Bucket) error
		wantErr string
	}{
		{rule: "a value with a flipped bit", damage: flipBitOfFirstRRset, wantErr: "checksum"},
		{
			rule: "a missing key",
			damage: func(data, _ *bbolt.Bucket) error {
				k, _ := data.Cursor().Seek([]byte("r"))
				return data.Delete(bytes.Clone(k))
			},
			wantErr: "keys",
		},
		{
			rule: "a value under another key",
			damage: func(data, _ *bbolt.Bucket) error {
				k, v := data.Cursor().Seek([]byte("r"))
				return data.Put(append(bytes.Clone(k), 0), bytes.Clone(v))
			},
			wantErr: "checksum",
		},
		{
			rule: "a meta value with a flipped bit",
			damage: func(_, meta *bbolt.Bucket) error {
				v := bytes.Clone(meta.Get([]byte("meta")))
				v[10] ^= 1
				return meta.Put([]byte("meta"), v)
			},
			wantErr: "checksum",
		},
		{rule: "no meta value", damage: func(_, meta *bbolt.Bucket) error { return meta.Delete([]byte("meta")) }, wantErr: "meta"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			path := exampleFile(t)
			edit(t, path, tt.damage)

			_, err := store.Verify(path)
			assert.ErrorIs(t, err, store.ErrDamaged)
			assert.ErrorContains(t, err, "damaged")

			damaged, err := store.Open(path, store.Options{})
			if err == nil {
				defer damaged.Close()
				err = damaged.Load(context.Background())
			}
			assert.ErrorIs(t, err, store.ErrDamaged)
			assert.ErrorContains(t, err, tt.wantErr)
		})
	}
}

func TestFileOfAnotherKindCountsAsDamaged(t *testing.T) {
	path := filepath.Join(t.TempDir(), "none")
	require.NoError(t, os.WriteFile(path, []byte(strings.Repeat("no bbolt file", 1000)), 0o600))

	_, err := store.Open(path, store.Options{})

	assert.ErrorIs(t, err, store.ErrDamaged)
}

// After a query has found a damaged value, the view finds no zones. Queries are refused instead of
// answered incorrectly.
func TestFileViewRefusesOnDamage(t *testing.T) {
	path := exampleFile(t)
	edit(t, path, flipBitOfFirstRRset)
	damaged, err := store.Open(path, store.Options{})
	require.NoError(t, err)
	defer damaged.Close()

	v := damaged.View()
	defer v.Close()
	key := name("example.org.").Key()
	ref, ok := v.Zone(key)
	require.True(t, ok, "the zone itself is not damaged")

	v.Node(ref.ID, key, nil)
	_, ok = v.Zone(key)
	assert.False(t, ok, "still answering after damage was detected")
}

func TestLoadCanBeStopped(t *testing.T) {
	reopened, err := store.Open(exampleFile(t), store.Options{})
	require.NoError(t, err)
	defer reopened.Close()

	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	require.ErrorIs(t, reopened.Load(ctx), context.Canceled)
	assert.ErrorIs(t, reopened.Checkpoint(store.LogPosition{}), store.ErrNotLoaded, "fold before load")

	require.NoError(t, reopened.Load(context.Background()))
	v := reopened.View()
	defer v.Close()
	assert.NotNil(t, v.Get(1, name("www.example.org.").Key(), record.TypeA), "not loaded")
}
