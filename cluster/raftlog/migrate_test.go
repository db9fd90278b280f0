package raftlog

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/raftlog/segments"
)

// All entries of a log can be migrated to the other storage and back. A crash during any step loses
// nothing.
func TestMigrationBetweenStorages(t *testing.T) {
	t.Parallel()
	const last = 1500
	dir, other := filepath.Join(t.TempDir(), "log"), t.TempDir()
	must(t, os.Mkdir(dir, 0o700))
	l := openTestLogIn(t, dir, config.LogBolt, 0, 0)
	fill(t, l, 1, last)
	id := l.tag.id
	must(t, l.SetUint64([]byte(KeyCurrentTerm), 7))
	must(t, l.Close())
	boltCopy := filepath.Join(other, "bolt")
	copyDir(t, boltCopy, dir)
	check := func(kind string, wal bool) {
		t.Helper()
		l := openTestLogIn(t, dir, kind, 0, 0)
		checkEntries(t, l, 1, last)
		if term, err := l.GetUint64([]byte(KeyCurrentTerm)); term != 7 || err != nil || l.tag.id != id || (l.segments != nil) != wal {
			t.Fatalf("term %d (%v), log %v, in segments: %v", term, err, l.tag.id, l.segments != nil)
		}
		if n, err := l.bolt.LastIndex(); wal && (n != 0 || err != nil) {
			t.Fatalf("raft.db still contains entries up to %d (%v)", n, err)
		}
		_, err := os.Lstat(filepath.Join(dir, SegmentsDir))
		if _, newDirErr := os.Lstat(filepath.Join(dir, newSegmentsDir)); (err == nil) != wal || newDirErr == nil {
			t.Fatalf("segments: %v, %v", err, newDirErr)
		}
		must(t, l.Close())
	}
	check(config.LogWAL, true)
	segmentsCopy := filepath.Join(other, "wal")
	copyDir(t, segmentsCopy, dir)
	check("", true)
	check(config.LogBolt, false)
	check("", false)
	check(config.LogWAL, true)

	for _, tt := range []struct {
		rule string
		do   func() // creates the files that a crash would leave
	}{
		{"to segments, while copying", func() {
			copyDir(t, dir, boltCopy)
			must(t, os.MkdirAll(filepath.Join(dir, newSegmentsDir), 0o700))
			must(t, os.WriteFile(filepath.Join(dir, newSegmentsDir, "spare.tmp"), []byte("half"), 0o600))
		}},
		{"to segments, before writing the tag", func() {
			copyDir(t, dir, boltCopy)
			copyDir(t, filepath.Join(dir, SegmentsDir), filepath.Join(segmentsCopy, SegmentsDir))
		}},
		{"to segments, before clearing raft.db", func() {
			copyDir(t, dir, boltCopy)
			copyDir(t, filepath.Join(dir, SegmentsDir), filepath.Join(segmentsCopy, SegmentsDir))
			l := openTestLogIn(t, dir, "", 0, 0)
			// Opening the log removed it.
			must(t, os.CopyFS(filepath.Join(dir, SegmentsDir), os.DirFS(filepath.Join(segmentsCopy, SegmentsDir))))
			tag := storageTag{id: id, wal: true, newest: 1, last: last}
			must(t, l.bolt.Set(keyLogID, tag.encode()))
			must(t, l.bolt.DeleteRange(1, 700))
			must(t, l.bolt.Close())
		}},
		{"to raft.db, after copying some entries", func() {
			copyDir(t, dir, segmentsCopy)
			l := openTestLogIn(t, dir, "", 0, 0)
			for i := uint64(1); i <= 700; i++ {
				var e raft.Log
				must(t, l.segments.GetLog(i, &e))
				must(t, l.bolt.StoreLog(&e))
			}
			must(t, errors.Join(l.segments.Close(), l.bolt.Close()))
		}},
		{"to raft.db, before removing the segments", func() {
			copyDir(t, dir, boltCopy)
			copyDir(t, filepath.Join(dir, SegmentsDir), filepath.Join(segmentsCopy, SegmentsDir))
			must(t, os.Remove(segments.Files(filepath.Join(dir, SegmentsDir))[0]))
		}},
	} {
		for _, kind := range []string{config.LogBolt, config.LogWAL} {
			t.Run(tt.rule+", then "+kind, func(t *testing.T) {
				tt.do()
				check(kind, kind == config.LogWAL)
			})
		}
	}
}

// Damaged entries prevent a migration, and the log remains unchanged.
func TestDamagedEntriesAreNotMigrated(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l := openTestLogIn(t, dir, config.LogWAL, 0, 0)
	fill(t, l, 1, 100)
	for i := range uint64(400) { // each in a separate append
		fill(t, l, 101+i, 101+i)
	}
	must(t, l.Close())
	flipBit(t, segments.Files(filepath.Join(dir, SegmentsDir))[0], 30_000)
	l = openTestLogIn(t, dir, config.LogBolt, 0, 0)
	if last, err := l.LastIndex(); last != 500 || err != nil || l.segments == nil {
		t.Errorf("last entry %d (%v), in segments: %v", last, err, l.segments != nil)
	}
	bad := uint64(0)
	if _, err := l.Gap(0); err == nil {
		t.Error("the damage was not detected")
	}
	for i := uint64(1); i <= 500; i++ {
		if l.entries.GetLog(i, new(raft.Log)) != nil {
			bad = i
		}
	}
	must(t, l.DropDamaged(bad+10))
	if at, err := l.Gap(bad); at != 0 || err != nil {
		t.Errorf("gap after the damaged entry: %d, %v", at, err)
	}
	must(t, l.Close())
	l = openTestLogIn(t, dir, config.LogBolt, 0, 0)
	must(t, l.DropDamaged(bad+10))
	must(t, l.DeleteRange(1, 400))
}

// If writing the tag fails, the next start may still read it. Entries must not be appended where
// that start would not find them.
func TestFailedMigration(t *testing.T) {
	t.Parallel()
	move := map[string]func(l *Store) error{
		config.LogBolt: func(l *Store) error { return l.migrateToSegments(l.tag.id) },
		config.LogWAL:  (*Store).migrateToBolt,
	}
	eachKind(t, func(t *testing.T, kind string) {
		dir := t.TempDir()
		l := openTestLogIn(t, dir, kind, 0, 0)
		fill(t, l, 1, 300)
		l.meta = &failingMeta{1, l.bolt}
		err := move[kind](l)
		if err == nil || l.tolerateFailedMigration(err) != nil {
			t.Fatalf("first attempt: %v", err)
		}
		if _, err := os.Lstat(filepath.Join(dir, SegmentsDir)); (err == nil) != (kind == config.LogWAL) {
			t.Errorf("unused segments: %v", err)
		}
		fill(t, l, 301, 310)
		crash(t, l)
		l = openTestLogIn(t, dir, "", 0, 0)
		checkEntries(t, l, 1, 310)

		l.meta = &failingMeta{2, l.bolt}
		if err := move[kind](l); !errors.Is(l.tolerateFailedMigration(err), errTagUncertain) {
			t.Fatalf("the location of the entries must be uncertain: %v", err)
		}
		crash(t, l)
		l = openTestLogIn(t, dir, "", 0, 0)
		checkEntries(t, l, 1, 310)
	})
}

// failingMeta writes values but returns an error for the given number of calls, as if the last sync
// of the commit had failed.
type failingMeta struct {
	failures int
	to       interface{ Set(key, val []byte) error }
}

func (u *failingMeta) Set(key, val []byte) error {
	if err := u.to.Set(key, val); err != nil {
		return err
	}
	if u.failures > 0 {
		u.failures--
		return errors.New("sync: input/output error")
	}
	return nil
}

// crash closes a log like a killed process.
func crash(t *testing.T, l *Store) {
	t.Helper()
	if l.segments != nil {
		must(t, l.segments.Close())
	}
	must(t, l.bolt.Close())
}

// Segments of a failed migration, for example because of a full disk, are removed.
func TestIncompleteSegmentsAreRemoved(t *testing.T) {
	dir := t.TempDir()
	l := openTestLogIn(t, dir, config.LogBolt, 0, 0)
	for _, i := range []uint64{1, 2, 4} {
		must(t, l.bolt.StoreLog(&raft.Log{Index: i, Term: 1}))
	}
	if err := l.migrateToSegments(l.tag.id); err == nil {
		t.Fatal("migrated a log with a gap")
	}
	for _, name := range []string{newSegmentsDir, SegmentsDir} {
		if _, err := os.Lstat(filepath.Join(dir, name)); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s exists (%v)", name, err)
		}
	}
}
