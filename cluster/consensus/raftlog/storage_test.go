package raftlog

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/store/util/boltfile"
)

// checkEntries fails the test unless the log contains exactly these entries, all with term 1.
func checkEntries(t *testing.T, st *Store, first, last uint64) {
	t.Helper()
	gotFirst, firstErr := st.FirstIndex()
	gotLast, lastErr := st.LastIndex()
	require.NoError(t, errors.Join(firstErr, lastErr))
	require.Equal(t, first, gotFirst)
	require.Equal(t, last, gotLast)

	for i := first; i <= last && last > 0; i++ {
		var e raft.Log
		require.NoError(t, st.entries.GetLog(i, &e))
		require.Equal(t, i, e.Index)
		require.EqualValues(t, 1, e.Term)
		require.NoError(t, VerifyEntry(&e))
	}
}

func copyDir(t *testing.T, to, from string) {
	t.Helper()
	require.NoError(t, os.RemoveAll(to))
	require.NoError(t, os.CopyFS(to, os.DirFS(from)))
}

// Operations of Raft on a log with each storage. The log is reopened after each step.
func TestLogOperations(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, kind string) {
		dir := t.TempDir()
		for _, step := range []struct {
			rule        string
			do          func(st *Store) error
			first, last uint64
			least       uint64 // lowest possible first index after a crash
		}{
			{rule: "new log is empty", do: func(*Store) error { return nil }, first: 0, last: 0, least: 0},
			{rule: "append entries", do: func(st *Store) error { fill(t, st, 1, 300); return nil }, first: 1, last: 300, least: 1},
			{
				rule:  "delete a conflicting suffix",
				do:    func(st *Store) error { return st.DeleteRange(250, 300) },
				first: 1,
				last:  249,
				least: 1,
			},
			{rule: "replace it", do: func(st *Store) error { fill(t, st, 250, 260); return nil }, first: 1, last: 260, least: 1},
			{rule: "delete a prefix", do: func(st *Store) error { return st.DeleteRange(1, 100) }, first: 101, last: 260, least: 1},
			{
				rule:  "a snapshot after the end removes all entries",
				do:    func(st *Store) error { return st.DropStale(500) },
				first: 0,
				last:  0,
				least: 0,
			},
			{
				rule:  "append after the snapshot",
				do:    func(st *Store) error { fill(t, st, 501, 510); return nil },
				first: 501,
				last:  510,
				least: 501,
			},
			{
				rule:  "delete all entries because the first one conflicts",
				do:    func(st *Store) error { return st.DeleteRange(501, 510) },
				first: 0,
				last:  0,
				least: 0,
			},
		} {
			st := openTestLogIn(t, dir, kind, 0, 1<<60)
			require.NoError(t, step.do(st))
			checkEntries(t, st, step.first, step.last)
			require.NoError(t, st.Close())

			facts, err := ReadFacts(dir)
			require.NoError(t, err, step.rule)
			require.Equal(t, step.last, facts.Last, step.rule)
			require.Equal(t, kind == config.LogWAL, facts.InSegments, step.rule)

			st = openTestLogIn(t, dir, kind, 0, 0)
			first, _ := st.FirstIndex()
			require.GreaterOrEqual(t, first, step.least, step.rule)
			require.LessOrEqual(t, first, step.first, step.rule)

			checkEntries(t, st, first, step.last)
			require.NoError(t, st.Close())
		}
	})
}

func flipBit(t *testing.T, path string, at int) {
	t.Helper()
	b, err := os.ReadFile(path)
	require.NoError(t, err)
	b[at] ^= 1
	require.NoError(t, os.WriteFile(path, b, 0o600))
}

// Appends fail when the disk is full. They succeed again when there is space,
// and nothing is lost.
func TestFullDiskStopsAppends(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	st := openTestLogIn(t, dir, config.LogWAL, 0, 0)
	obstacle := filepath.Join(dir, SegmentsDir, "spare.tmp")
	require.NoError(t, os.MkdirAll(filepath.Join(obstacle, "x"), 0o700)) // prevents creating a file there
	next := uint64(1)
	data := bytes.Repeat([]byte{1}, 60<<10)
	store := func() error {
		var list []*raft.Log
		for i := range uint64(16) {
			list = append(list, &raft.Log{Index: next + i, Term: 1, Type: raft.LogNoop, Data: data})
		}
		return st.StoreLogs(list)
	}
	var err error
	for range 10 {
		if err = store(); err != nil {
			break
		}
		next += 16
	}
	require.Error(t, err)
	require.True(t, st.Degraded())
	select {
	case <-st.Failed:
	default:
		assert.Fail(t, "the error was not reported")
	}
	for range 2 { // immediately, and after reopening the log
		last, err := st.LastIndex()
		require.Equal(t, next-1, last)
		require.NoError(t, err)
		require.NoError(t, os.RemoveAll(obstacle))
		require.NoError(t, store())
		next += 16
		require.NoError(t, st.Close())
		st = openTestLogIn(t, dir, config.LogWAL, 0, 0)
		require.NoError(t, os.RemoveAll(obstacle))
	}
}

// Releases without support for segments must not treat an empty raft.db as a complete log.
func TestOlderReleasesRejectSegmentsTag(t *testing.T) {
	tag := storageTag{id: newID(), wal: true, newest: 5, last: 900}
	encoded := tag.encode()
	assert.NotEqual(t, len(tag.id), len(encoded), "older releases would accept the tag as the ID of a log")

	got, exists, err := decodeTag(encoded)
	require.NoError(t, err)
	assert.True(t, exists)
	assert.Equal(t, tag, got)

	for i := range encoded {
		bad := bytes.Clone(encoded)
		bad[i] ^= 8
		_, _, err := decodeTag(bad)
		assert.ErrorIs(t, err, boltfile.ErrDamaged, "byte %d damaged", i)
	}
}

func BenchmarkStoreLogs(b *testing.B) {
	for _, kind := range []string{config.LogBolt, config.LogWAL} {
		b.Run(fmt.Sprintf("store=%s", kind), func(b *testing.B) {
			st, err := Open(b.Context(), Options{Dir: b.TempDir(), Kind: kind, StallAfter: stallAfter})
			require.NoError(b, err)
			defer st.Close()
			require.NoError(b, st.SetID(newID()))
			e := &raft.Log{Index: 1, Term: 1, Data: bytes.Repeat([]byte{1}, 300)}
			b.ReportAllocs()
			for b.Loop() {
				if err := st.StoreLog(e); err != nil {
					b.Fatal(err)
				}
				e = &raft.Log{Index: e.Index + 1, Term: 1, Data: e.Data}
			}
		})
	}
}
