package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/file"
	"github.com/eider-dns/eider/store/record"
)

// rewriteSuffix is appended to the path of the store while its file is rewritten.
const rewriteSuffix = ".spool-rewrite"

// held returns the content of the store's file without garbage, after bbolt has checked it.
func held(t *testing.T, s *Store) (map[string]string, Meta) {
	t.Helper()
	c, err := s.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	db, err := bbolt.Open(c.Name(), 0o600, &bbolt.Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	err = db.View(func(tx *bbolt.Tx) error {
		for err := range tx.Check() {
			t.Error(err)
		}
		return nil
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	f, err := file.Open(c.Name(), file.Options{Check: codec.Check})
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	_, m, err := f.Load(t.Context(), func(key, val []byte) { all[string(key)] = string(val) })
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	return all, m
}

// A rewritten file has the same content as one updated by checkpoints, and later checkpoints
// continue with it.
func TestRewrittenFileEqualsCheckpoints(t *testing.T) {
	t.Parallel()
	a := open(t)
	b := open(t)
	rnd := rand.New(rand.NewPCG(3, 5))
	for index := uint64(1); index < 60; index++ {
		var c record.Change
		if index == 1 || rnd.IntN(10) == 0 {
			fill(t, a, 300)
			fill(t, b, 300)
		}
		for i := range 1 + rnd.IntN(200) {
			op := addA(fmt.Sprintf("host%07d.example.org.", rnd.IntN(600)), i).Ops[0]
			if rnd.IntN(3) == 0 {
				op.Kind = record.OpRemoveRRset
				op.Data = nil
			}
			c.Ops = append(c.Ops, op)
		}
		e := []Entry{{Index: a.Applied() + 1, Term: 1, Time: 1, Changes: [][]byte{encode(t, c)}}}
		a.Apply(e)
		b.Apply(e)
		checkpoint := func() error { return b.Fold(LogPosition{}) }
		if rnd.IntN(2) == 0 {
			checkpoint = func() error { return b.Rewrite(func(string) {}) }
		}
		if err := a.Fold(LogPosition{}); err != nil {
			t.Fatal(err)
		}
		if err := checkpoint(); err != nil {
			t.Fatal(err)
		}
		want, wantMeta := held(t, a)
		got, meta := held(t, b)
		if !maps.Equal(got, want) || fmt.Sprint(meta) != fmt.Sprint(wantMeta) ||
			fmt.Sprint(a.Durable()) != fmt.Sprint(b.Durable()) || b.Dirty() != 0 {
			t.Fatalf("round %d: %d keys and %+v, want %d and %+v", index, len(got), meta, len(want), wantMeta)
		}
	}
}

// A checkpoint rewrites the file if much has changed, and only then. Readers continue with the old
// file. If no new file can be created, the checkpoint updates the old one.
func TestLargeCheckpointRewritesFile(t *testing.T) {
	t.Parallel()
	s := open(t)
	checkpoint := func() (anew bool) {
		t.Helper()
		before, err := os.Stat(s.path)
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Fold(LogPosition{}); err != nil {
			t.Fatal(err)
		}
		if s.Dirty() != 0 || s.Durable().Index != s.Applied() {
			t.Errorf("%d changes are left, up to index %d of %d is durable", s.Dirty(), s.Durable().Index, s.Applied())
		}
		after, err := os.Stat(s.path)
		if err != nil {
			t.Fatal(err)
		}
		return !os.SameFile(before, after)
	}
	add := func(owner string) {
		s.Apply([]Entry{{Index: s.Applied() + 1, Changes: [][]byte{encode(t, addA(owner, 1))}}})
	}
	old, _, err := s.file.View()
	if err != nil {
		t.Fatal(err)
	}
	fill(t, s, 40_000)
	if !checkpoint() {
		t.Error("a load into an empty store was written into the old file")
	}
	if _, ok := old.Zone(record.MustName("example.org.").Key()); ok {
		t.Error("a reader of the old file sees later data")
	}
	old.End()
	add("one.example.org.")
	if checkpoint() {
		t.Error("the file was rewritten for one record")
	}
	if err := s.Scrub(context.Background()); err != nil {
		t.Error(err)
	}
	fill(t, s, 40_000)
	if err := os.MkdirAll(filepath.Join(s.path+rewriteSuffix, "in the way"), 0o700); err != nil {
		t.Fatal(err)
	}
	if checkpoint() {
		t.Error("the file was rewritten although no new one can be created")
	}
	held(t, s)
}

// If a node crashes while its file is rewritten, it finds the old state or the new one.
func TestCrashDuringRewrite(t *testing.T) {
	t.Parallel()
	s := open(t)
	fill(t, s, 2000)
	if err := s.Fold(LogPosition{}); err != nil {
		t.Fatal(err)
	}
	old := s.Applied()
	fill(t, s, 3000)
	var kept, half []byte
	err := s.Rewrite(func(path string) {
		var err, halfErr error
		kept, err = os.ReadFile(path)
		half, halfErr = os.ReadFile(path + rewriteSuffix)
		if err != nil || halfErr != nil {
			t.Errorf("reading the store file: %v, the half-written file: %v; want both to exist", err, halfErr)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		rule        string
		file, spool []byte
		want        uint64
	}{
		{"nothing written", kept, half[:0], old},
		{"half", kept, half[:len(half)/2], old},
		{"all but the name", kept, half, old},
		{"the name, too", half, nil, s.Applied()},
	} {
		path := filepath.Join(t.TempDir(), "store.db")
		if err := os.WriteFile(path, tt.file, 0o600); err != nil {
			t.Fatal(err)
		}
		if tt.spool != nil {
			if err := os.WriteFile(path+rewriteSuffix, tt.spool, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		again, err := Open(path, Options{NoSync: true})
		if err != nil {
			t.Fatal(err)
		}
		if err := again.Load(t.Context()); err != nil || again.Applied() != tt.want {
			t.Errorf("%s: it is at index %d, want %d, %v", tt.rule, again.Applied(), tt.want, err)
		}
		again.Close()
		if left, _ := filepath.Glob(path + "?*"); len(left) > 0 {
			t.Errorf("%s: left behind: %v", tt.rule, left)
		}
	}
}

// If the new file is removed before it replaces the old one, the store does not end up with an
// empty file.
func TestNewFileRemovedDuringRewrite(t *testing.T) {
	t.Parallel()
	s := open(t)
	fill(t, s, 500)
	if err := s.Fold(LogPosition{}); err != nil {
		t.Fatal(err)
	}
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
	if err := os.WriteFile(spool, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(s.path, Options{}); !errors.Is(err, ErrLocked) {
		t.Errorf("a second store on the file: %v", err)
	}
	if _, err := os.Stat(spool); err != nil {
		t.Error(err)
	}
}
