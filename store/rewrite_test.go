package store

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"

	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/dbfile"
	"github.com/eider-dns/eider/store/record"
)

// rewriteSuffix is appended to the path of the store while its file is rewritten.
const rewriteSuffix = ".spool-rewrite"

// held returns the content of the store's file without garbage, after bbolt has checked it.
func held(t *testing.T, s *Store) (map[string]string, Meta) {
	t.Helper()
	c, err := s.Snapshot()
	require.NoError(t, err)
	defer c.Close()

	db, err := bbolt.Open(c.Name(), 0o600, &bbolt.Options{ReadOnly: true})
	require.NoError(t, err)
	err = db.View(func(tx *bbolt.Tx) error {
		for err := range tx.Check() {
			assert.NoError(t, err)
		}
		return nil
	})
	require.NoError(t, errors.Join(err, db.Close()))

	f, err := dbfile.Open(c.Name(), dbfile.Options{Check: codec.Check})
	require.NoError(t, err)
	all := map[string]string{}
	_, m, err := f.Load(t.Context(), func(key, val []byte) { all[string(key)] = string(val) })
	require.NoError(t, errors.Join(err, f.Close()))
	return all, m
}

// A rewritten file has the same content as one updated by checkpoints, and later checkpoints
// continue with it.
func TestRewrittenFileEqualsCheckpoints(t *testing.T) {
	t.Parallel()
	updated := open(t)
	rewritten := open(t)
	rnd := rand.New(rand.NewPCG(3, 5))

	for index := uint64(1); index < 60; index++ {
		var c record.Change
		if index == 1 || rnd.IntN(10) == 0 {
			fill(t, updated, 300)
			fill(t, rewritten, 300)
		}

		for i := range 1 + rnd.IntN(200) {
			op := addA(fmt.Sprintf("host%07d.example.org.", rnd.IntN(600)), i).Ops[0]
			if rnd.IntN(3) == 0 {
				op.Kind = record.OpRemoveRRset
				op.Data = nil
			}
			c.Ops = append(c.Ops, op)
		}

		e := []Entry{{Index: updated.Applied() + 1, Term: 1, Time: 1, Changes: [][]byte{encode(t, c)}}}
		updated.Apply(e)
		rewritten.Apply(e)
		checkpoint := func() error { return rewritten.Checkpoint(LogPosition{}) }
		if rnd.IntN(2) == 0 {
			checkpoint = func() error { return rewritten.Rewrite(func(string) {}) }
		}

		require.NoError(t, updated.Checkpoint(LogPosition{}))
		require.NoError(t, checkpoint())

		want, wantMeta := held(t, updated)
		got, meta := held(t, rewritten)
		require.Equal(t, want, got, "round %d", index)
		require.Equal(t, fmt.Sprint(wantMeta), fmt.Sprint(meta), "round %d", index)
		require.Equal(t, fmt.Sprint(updated.Durable()), fmt.Sprint(rewritten.Durable()), "round %d", index)
		require.Zero(t, rewritten.Dirty(), "round %d", index)
	}
}

// A checkpoint rewrites the file if much has changed, and only then. Readers continue with the old
// file. If no new file can be created, the checkpoint updates the old one.
func TestLargeCheckpointRewritesFile(t *testing.T) {
	t.Parallel()
	s := open(t)
	checkpoint := func() (isRewritten bool) {
		t.Helper()
		before, err := os.Stat(s.path)
		require.NoError(t, err)
		require.NoError(t, s.Checkpoint(LogPosition{}))
		assert.Zero(t, s.Dirty())
		assert.Equal(t, s.Applied(), s.Durable().Index)

		after, err := os.Stat(s.path)
		require.NoError(t, err)
		return !os.SameFile(before, after)
	}

	old, _, err := s.file.View()
	require.NoError(t, err)

	fill(t, s, 40_000)
	assert.True(t, checkpoint(), "a load into an empty store was written into the old file")
	_, ok := old.Zone(record.MustName("example.org.").Key())
	assert.False(t, ok, "a reader of the old file sees later data")
	old.End()

	applyOne(t, s, addA("one.example.org.", 1))
	assert.False(t, checkpoint(), "the file was rewritten for one record")
	assert.NoError(t, s.Scrub(context.Background()))

	fill(t, s, 40_000)
	require.NoError(t, os.MkdirAll(filepath.Join(s.path+rewriteSuffix, "in the way"), 0o700))
	assert.False(t, checkpoint(), "the file was rewritten although no new one can be created")

	held(t, s)
}

// If a node crashes while its file is rewritten, it finds the old state or the new one.
func TestCrashDuringRewrite(t *testing.T) {
	t.Parallel()
	s := open(t)
	fill(t, s, 2000)
	require.NoError(t, s.Checkpoint(LogPosition{}))
	old := s.Applied()
	fill(t, s, 3000)

	var oldFile, newFile []byte
	err := s.Rewrite(func(path string) {
		var err error
		oldFile, err = os.ReadFile(path)
		assert.NoError(t, err)
		newFile, err = os.ReadFile(path + rewriteSuffix)
		assert.NoError(t, err)
	})
	require.NoError(t, err)

	tests := []struct {
		rule        string
		file, spool []byte
		want        uint64
	}{
		{rule: "nothing written", file: oldFile, spool: newFile[:0], want: old},
		{rule: "half", file: oldFile, spool: newFile[:len(newFile)/2], want: old},
		{rule: "all but the name", file: oldFile, spool: newFile, want: old},
		{rule: "the name, too", file: newFile, want: s.Applied()},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "store.db")
			require.NoError(t, os.WriteFile(path, tt.file, 0o600))
			if tt.spool != nil {
				require.NoError(t, os.WriteFile(path+rewriteSuffix, tt.spool, 0o600))
			}

			reopened, err := Open(path, Options{NoSync: true})
			require.NoError(t, err)
			require.NoError(t, reopened.Load(t.Context()))
			assert.Equal(t, tt.want, reopened.Applied())

			reopened.Close()
			left, _ := filepath.Glob(path + "?*")
			assert.Empty(t, left, "left behind")
		})
	}
}

// If the new file is removed before it replaces the old one, the store does not end up with an
// empty file.
func TestNewFileRemovedDuringRewrite(t *testing.T) {
	t.Parallel()
	s := open(t)
	fill(t, s, 500)
	require.NoError(t, s.Checkpoint(LogPosition{}))

	for range 10 {
		done := make(chan struct{})
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			for os.Remove(s.path+rewriteSuffix) != nil {
				select {
				case <-done:
					return
				default:
				}
			}
		}()

		_ = s.Rewrite(func(string) {}) // may fail
		close(done)
		<-ended
		held(t, s)
	}
}

// Opening a file that is in use does not remove the temporary files of its owner.
func TestOpenLeavesSpoolFilesOfAnother(t *testing.T) {
	t.Parallel()
	s := open(t)
	spool := s.path + rewriteSuffix
	require.NoError(t, os.WriteFile(spool, nil, 0o600))

	_, err := Open(s.path, Options{})

	assert.ErrorIs(t, err, ErrLocked, "a second store on the file")
	assert.FileExists(t, spool)
}
