package raftlog

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/store/boltfile"
)

// checkEntries fails the test unless the log contains exactly these entries, all with term 1.
func checkEntries(t *testing.T, l *Store, first, last uint64) {
	t.Helper()
	a, err1 := l.FirstIndex()
	b, err2 := l.LastIndex()
	if err := errors.Join(err1, err2); err != nil || a != first || b != last {
		t.Fatalf("entries %d to %d, want %d to %d (%v)", a, b, first, last, err)
	}
	for i := first; i <= last && last > 0; i++ {
		var e raft.Log
		if err := l.entries.GetLog(i, &e); err != nil || e.Index != i || e.Term != 1 || VerifyEntry(&e) != nil {
			t.Fatalf("entry %d: %+v, %v", i, e, err)
		}
	}
}

func copyDir(t *testing.T, to, from string) {
	t.Helper()
	must(t, os.RemoveAll(to))
	must(t, os.CopyFS(to, os.DirFS(from)))
}

// Operations of Raft on a log with each storage. The log is reopened after each step.
func TestLogOperations(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, kind string) {
		dir := t.TempDir()
		for _, step := range []struct {
			rule        string
			do          func(l *Store) error
			first, last uint64
			least       uint64 // lowest possible first index after a crash
		}{
			{"new log is empty", func(*Store) error { return nil }, 0, 0, 0},
			{"append entries", func(l *Store) error { fill(t, l, 1, 300); return nil }, 1, 300, 1},
			{"delete a conflicting suffix", func(l *Store) error { return l.DeleteRange(250, 300) }, 1, 249, 1},
			{"replace it", func(l *Store) error { fill(t, l, 250, 260); return nil }, 1, 260, 1},
			{"delete a prefix", func(l *Store) error { return l.DeleteRange(1, 100) }, 101, 260, 1},
			{"a snapshot after the end removes all entries", func(l *Store) error { return l.DropStale(500) }, 0, 0, 0},
			{"append after the snapshot", func(l *Store) error { fill(t, l, 501, 510); return nil }, 501, 510, 501},
			{"delete all entries because the first one conflicts", func(l *Store) error { return l.DeleteRange(501, 510) }, 0, 0, 0},
		} {
			l := openTestLogIn(t, dir, kind, 0, 1<<60)
			must(t, step.do(l))
			checkEntries(t, l, step.first, step.last)
			must(t, l.Close())
			facts, err := ReadFacts(dir)
			if err != nil || facts.Last != step.last || facts.InSegments != (kind == config.LogWAL) {
				t.Fatalf("%s: got %+v, %v", step.rule, facts, err)
			}
			l = openTestLogIn(t, dir, kind, 0, 0)
			first, _ := l.FirstIndex()
			if first < step.least || first > step.first {
				t.Fatalf("%s: after reopening, the log starts at %d, want %d to %d", step.rule, first, step.least, step.first)
			}
			checkEntries(t, l, first, step.last)
			must(t, l.Close())
		}
	})
}

func flipBit(t *testing.T, path string, at int) {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, err)
	b[at] ^= 1
	must(t, os.WriteFile(path, b, 0o600))
}

// Appends fail when the disk is full. They succeed again when there is space,
// and nothing is lost.
func TestFullDiskStopsAppends(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l := openTestLogIn(t, dir, config.LogWAL, 0, 0)
	obstacle := filepath.Join(dir, SegmentsDir, "spare.tmp")
	must(t, os.MkdirAll(filepath.Join(obstacle, "x"), 0o700)) // prevents creating a file there
	next := uint64(1)
	data := bytes.Repeat([]byte{1}, 60<<10)
	store := func() error {
		var list []*raft.Log
		for i := range uint64(16) {
			list = append(list, &raft.Log{Index: next + i, Term: 1, Type: raft.LogNoop, Data: data})
		}
		return l.StoreLogs(list)
	}
	var err error
	for range 10 {
		if err = store(); err != nil {
			break
		}
		next += 16
	}
	if err == nil || !l.Degraded() {
		t.Fatalf("appended %d entries (%v)", next-1, err)
	}
	select {
	case <-l.Failed:
	default:
		t.Error("the error was not reported")
	}
	for range 2 { // immediately, and after reopening the log
		if last, err := l.LastIndex(); last != next-1 || err != nil {
			t.Fatalf("last entry %d, want %d (%v)", last, next-1, err)
		}
		must(t, os.RemoveAll(obstacle))
		must(t, store())
		next += 16
		must(t, l.Close())
		l = openTestLogIn(t, dir, config.LogWAL, 0, 0)
		must(t, os.RemoveAll(obstacle))
	}
}

// Releases without support for segments must not treat an empty raft.db as a complete log.
func TestOlderReleasesRejectSegmentsTag(t *testing.T) {
	tag := storageTag{id: newID(), wal: true, newest: 5, last: 900}
	b := tag.encode()
	if len(b) == len(tag.id) {
		t.Error("older releases would accept the tag as the ID of a log")
	}
	if got, there, err := decodeTag(b); err != nil || !there || got != tag {
		t.Errorf("got %+v, %v, %v", got, there, err)
	}
	for i := range b {
		bad := bytes.Clone(b)
		bad[i] ^= 8
		if _, _, err := decodeTag(bad); !errors.Is(err, boltfile.ErrDamaged) {
			t.Errorf("byte %d damaged: %v", i, err)
		}
	}
}

func BenchmarkStoreLogs(b *testing.B) {
	for _, kind := range []string{config.LogBolt, config.LogWAL} {
		b.Run(fmt.Sprintf("store=%s", kind), func(b *testing.B) {
			l, err := Open(b.Context(), Options{Dir: b.TempDir(), Kind: kind, StallAfter: stallAfter})
			if err != nil {
				b.Fatal(err)
			}
			defer l.Close()
			if err := l.SetID(newID()); err != nil {
				b.Fatal(err)
			}
			e := &raft.Log{Index: 1, Term: 1, Data: bytes.Repeat([]byte{1}, 300)}
			b.ReportAllocs()
			for b.Loop() {
				if err := l.StoreLog(e); err != nil {
					b.Fatal(err)
				}
				e = &raft.Log{Index: e.Index + 1, Term: 1, Data: e.Data}
			}
		})
	}
}
