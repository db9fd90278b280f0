package raftlog

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/raftlog/segments"
)

// All entries of a log can be migrated to the other storage and back. A crash during any step loses
// nothing.
func TestMigrationBetweenStorages(t *testing.T) {
	t.Parallel()
	const last = 1500
	dir := filepath.Join(t.TempDir(), "log")
	other := t.TempDir()
	require.NoError(t, os.Mkdir(dir, 0o700))
	st := openTestLogIn(t, dir, config.LogBolt, 0, 0)
	fill(t, st, 1, last)
	id := st.tag.id
	require.NoError(t, st.SetUint64([]byte(KeyCurrentTerm), 7))
	require.NoError(t, st.Close())
	boltCopy := filepath.Join(other, "bolt")
	copyDir(t, boltCopy, dir)

	check := func(t *testing.T, kind string, wal bool) {
		t.Helper()
		st := openTestLogIn(t, dir, kind, 0, 0)
		checkEntries(t, st, 1, last)
		term, err := st.GetUint64([]byte(KeyCurrentTerm))
		require.NoError(t, err)
		require.EqualValues(t, 7, term)
		require.Equal(t, id, st.tag.id)
		require.Equal(t, wal, st.segments != nil)

		if wal {
			lastInBolt, err := st.bolt.LastIndex()
			require.NoError(t, err)
			require.Zero(t, lastInBolt)
			require.DirExists(t, filepath.Join(dir, SegmentsDir))
		} else {
			require.NoDirExists(t, filepath.Join(dir, SegmentsDir))
		}
		require.NoDirExists(t, filepath.Join(dir, newSegmentsDir))

		require.NoError(t, st.Close())
	}

	check(t, config.LogWAL, true)
	segmentsCopy := filepath.Join(other, "wal")
	copyDir(t, segmentsCopy, dir)
	check(t, "", true)
	check(t, config.LogBolt, false)
	check(t, "", false)
	check(t, config.LogWAL, true)

	tests := []struct {
		rule  string
		crash func() // creates the files that a crash would leave
	}{
		{
			rule: "to segments, while copying",
			crash: func() {
				copyDir(t, dir, boltCopy)
				require.NoError(t, os.MkdirAll(filepath.Join(dir, newSegmentsDir), 0o700))
				require.NoError(t, os.WriteFile(filepath.Join(dir, newSegmentsDir, "spare.tmp"), []byte("half"), 0o600))
			},
		},
		{
			rule: "to segments, before writing the tag",
			crash: func() {
				copyDir(t, dir, boltCopy)
				copyDir(t, filepath.Join(dir, SegmentsDir), filepath.Join(segmentsCopy, SegmentsDir))
			},
		},
		{
			rule: "to segments, before clearing raft.db",
			crash: func() {
				copyDir(t, dir, boltCopy)
				copyDir(t, filepath.Join(dir, SegmentsDir), filepath.Join(segmentsCopy, SegmentsDir))
				st := openTestLogIn(t, dir, "", 0, 0)

				// Opening the log removed it.
				require.NoError(t, os.CopyFS(filepath.Join(dir, SegmentsDir), os.DirFS(filepath.Join(segmentsCopy, SegmentsDir))))
				tag := storageTag{id: id, wal: true, newest: 1, last: last}
				require.NoError(t, st.bolt.Set(keyLogID, tag.encode()))
				require.NoError(t, st.bolt.DeleteRange(1, 700))
				require.NoError(t, st.bolt.Close())
			},
		},
		{
			rule: "to raft.db, after copying some entries",
			crash: func() {
				copyDir(t, dir, segmentsCopy)
				st := openTestLogIn(t, dir, "", 0, 0)
				for i := uint64(1); i <= 700; i++ {
					var e raft.Log
					require.NoError(t, st.segments.GetLog(i, &e))
					require.NoError(t, st.bolt.StoreLog(&e))
				}

				require.NoError(t, errors.Join(st.segments.Close(), st.bolt.Close()))
			},
		},
		{
			rule: "to raft.db, before removing the segments",
			crash: func() {
				copyDir(t, dir, boltCopy)
				copyDir(t, filepath.Join(dir, SegmentsDir), filepath.Join(segmentsCopy, SegmentsDir))
				require.NoError(t, os.Remove(segments.Files(filepath.Join(dir, SegmentsDir))[0]))
			},
		},
	}

	for _, tt := range tests {
		for _, kind := range []string{config.LogBolt, config.LogWAL} {
			t.Run(tt.rule+", then "+kind, func(t *testing.T) {
				tt.crash()
				check(t, kind, kind == config.LogWAL)
			})
		}
	}
}

// Damaged entries prevent a migration, and the log remains unchanged.
func TestDamagedEntriesAreNotMigrated(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	st := openTestLogIn(t, dir, config.LogWAL, 0, 0)
	fill(t, st, 1, 100)
	for i := range uint64(400) { // each in a separate append
		fill(t, st, 101+i, 101+i)
	}
	require.NoError(t, st.Close())
	flipBit(t, segments.Files(filepath.Join(dir, SegmentsDir))[0], 30_000)

	st = openTestLogIn(t, dir, config.LogBolt, 0, 0)
	last, err := st.LastIndex()
	require.NoError(t, err)
	assert.EqualValues(t, 500, last)
	assert.NotNil(t, st.segments)

	_, err = st.Gap(0)
	assert.Error(t, err)

	bad := uint64(0)
	for i := uint64(1); i <= 500; i++ {
		if st.entries.GetLog(i, new(raft.Log)) != nil {
			bad = i
		}
	}

	require.NoError(t, st.DropDamaged(bad+10))
	at, err := st.Gap(bad)
	assert.NoError(t, err)
	assert.Zero(t, at, "gap after the damaged entry")
	require.NoError(t, st.Close())

	st = openTestLogIn(t, dir, config.LogBolt, 0, 0)
	require.NoError(t, st.DropDamaged(bad+10))
	require.NoError(t, st.DeleteRange(1, 400))
}

// If writing the tag fails, the next start may still read it. Entries must not be appended where
// that start would not find them.
func TestFailedMigration(t *testing.T) {
	t.Parallel()
	move := map[string]func(st *Store) error{
		config.LogBolt: func(st *Store) error { return st.migrateToSegments(st.tag.id) },
		config.LogWAL:  (*Store).migrateToBolt,
	}
	eachKind(t, func(t *testing.T, kind string) {
		dir := t.TempDir()
		st := openTestLogIn(t, dir, kind, 0, 0)
		fill(t, st, 1, 300)
		st.meta = &failingMeta{1, st.bolt}
		err := move[kind](st)
		require.Error(t, err, "first attempt")
		require.NoError(t, st.tolerateFailedMigration(err), "first attempt")
		_, err = os.Lstat(filepath.Join(dir, SegmentsDir))
		assert.Equal(t, kind == config.LogWAL, err == nil, "unused segments")
		fill(t, st, 301, 310)
		crash(t, st)
		st = openTestLogIn(t, dir, "", 0, 0)
		checkEntries(t, st, 1, 310)

		st.meta = &failingMeta{2, st.bolt}
		err = move[kind](st)
		require.ErrorIs(t, st.tolerateFailedMigration(err), errTagUncertain, "the location of the entries must be uncertain")
		crash(t, st)
		st = openTestLogIn(t, dir, "", 0, 0)
		checkEntries(t, st, 1, 310)
	})
}

// failingMeta writes values but returns an error for the given number of calls, as if the last sync
// of the commit had failed.
type failingMeta struct {
	failures int
	to       interface{ Set(key, val []byte) error }
}

func (m *failingMeta) Set(key, val []byte) error {
	if err := m.to.Set(key, val); err != nil {
		return err
	}
	if m.failures > 0 {
		m.failures--
		return errors.New("sync: input/output error")
	}
	return nil
}

// crash closes a log like a killed process.
func crash(t *testing.T, st *Store) {
	t.Helper()
	if st.segments != nil {
		require.NoError(t, st.segments.Close())
	}
	require.NoError(t, st.bolt.Close())
}

// Segments of a failed migration, for example because of a full disk, are removed.
func TestIncompleteSegmentsAreRemoved(t *testing.T) {
	dir := t.TempDir()
	st := openTestLogIn(t, dir, config.LogBolt, 0, 0)
	for _, i := range []uint64{1, 2, 4} {
		require.NoError(t, st.bolt.StoreLog(&raft.Log{Index: i, Term: 1}))
	}
	require.Error(t, st.migrateToSegments(st.tag.id), "migrated a log with a gap")
	for _, name := range []string{newSegmentsDir, SegmentsDir} {
		_, err := os.Lstat(filepath.Join(dir, name))
		assert.ErrorIs(t, err, fs.ErrNotExist, "%s exists (%v)", name, err)
	}
}
