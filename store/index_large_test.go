package store

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
)

// openLarge opens a store in which content of a few pages counts as large. begin starts building an
// index; nil: as on a node.
func openLarge(t *testing.T, begin func(s *Store, l *names.Large)) *Store {
	t.Helper()
	s, err := Open(filepath.Join(t.TempDir(), "store.db"), Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	s.largeZoneMinPages = 4
	if begin != nil {
		s.startLargeIndex = func(l *names.Large) { begin(s, l) }
	}
	if err := s.Load(context.Background()); err != nil {
		t.Fatal(err)
	}
	return s
}

// wantNames checks all names, and the number of contents without an index.
func wantNames(t *testing.T, s *Store, inTree int) {
	t.Helper()
	v := s.View()
	defer v.Close()
	if err := CheckIndex(v); err != nil {
		t.Error(err)
	}
	if namesOf(v).ToCome() != inTree {
		t.Errorf("%d contents are read from the tree, want %d", namesOf(v).ToCome(), inTree)
	}
}

// All names of a large load are found from its commit on, with and without an index.
func TestNamesOfALargeLoad(t *testing.T) {
	t.Parallel()
	s := openLarge(t, nil)
	fill(t, s, 5000)
	key := record.MustName("host0004999.example.org.").Key()
	find := func() {
		v := s.View()
		defer v.Close()
		if ref, ok := v.Zone(key); !ok || v.Get(ref.ID, key, record.TypeA) == nil {
			t.Error("the last name is not found")
		}
		if err := CheckIndex(v); err != nil {
			t.Error(err)
		}
	}
	find()
	applyOne(t, s, addA("new.example.org.", 1))
	fill(t, s, 4000) // replaces it, with or without an index
	s.background.Wait()
	wantNames(t, s, 0)
}

// If a larger index has garbage for the same names, a small index is added bucket by bucket.
func TestLargeContentBesideLargerIndex(t *testing.T) {
	t.Parallel()
	var held []*names.Large
	s := openLarge(t, func(_ *Store, l *names.Large) { held = append(held, l) })
	finish := func() {
		for _, l := range held {
			l.Build(func() bool { return false })
			s.useLargeIndex(l)
		}
		held = nil
	}
	fill(t, s, 20_000)
	finish()
	wantNames(t, s, 0)
	fill(t, s, 1000)
	wantNames(t, s, 1)
	for i := range 200 { // the index grows and shrinks in the meantime
		applyOne(t, s, addA(fmt.Sprintf("host%07d.example.org.", i*7), i))
	}
	applyOne(t, s, record.Change{Ops: []record.Op{{Kind: record.OpRemoveName, Owner: record.MustName("host0000003.example.org.")}}})
	finish()
	wantNames(t, s, 0)
}

// The index entries of replaced content are removed even if no change follows.
func TestIndexOfReplacedContentIsRemoved(t *testing.T) {
	t.Parallel()
	s := openLarge(t, nil)
	fill(t, s, 40_000)
	s.background.Wait()
	fill(t, s, 1000)
	s.background.Wait()
	v := s.View()
	defer v.Close()
	if n := IndexGarbage(v); n > 0 {
		t.Errorf("the index has %d entries of replaced content", n)
	}
}

// The number of writes while an index is built is limited. After that, the state machine waits.
func TestWritesDuringIndexingAreLimited(t *testing.T) {
	t.Parallel()
	gate := make(chan struct{})
	done := make(chan struct{})
	goOn := sync.OnceFunc(func() { close(gate) })
	defer goOn()
	s := openLarge(t, func(_ *Store, l *names.Large) {
		go func() {
			defer close(done)
			<-gate
			l.Build(func() bool { return false })
		}()
	})
	fill(t, s, 1000)
	const each, most = 1000, 1 << 16
	for first := 0; first <= most; first += each {
		if first+each > most {
			wantNames(t, s, 1)
			goOn()
		}
		var c record.Change
		for i := range each {
			c.Ops = append(c.Ops, addA(fmt.Sprintf("more%d.example.org.", first+i), i).Ops...)
		}
		applyOne(t, s, c)
	}
	<-done
	wantNames(t, s, 0)
}

// If a store is closed or its content replaced while an index is built, the index is discarded.
func TestObsoleteIndexIsDiscarded(t *testing.T) {
	t.Parallel()
	t.Run("closed", func(t *testing.T) {
		t.Parallel()
		s := openLarge(t, nil)
		fill(t, s, 5000)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		v := s.View()
		if err := CheckIndex(v); err != nil {
			t.Error(err)
		}
	})
	t.Run("replaced", func(t *testing.T) {
		t.Parallel()
		var held []*names.Large
		s := openLarge(t, func(_ *Store, l *names.Large) { held = append(held, l) })
		other := open(t)
		fill(t, s, 1000)
		fill(t, other, 3000)
		if err := other.Fold(LogPosition{}); err != nil {
			t.Fatal(err)
		}
		r, err := other.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		b, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		install := filepath.Join(t.TempDir(), "install")
		if err := os.WriteFile(install, b, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := s.Replace(install); err != nil {
			t.Fatal(err)
		}
		for _, l := range held {
			l.Build(func() bool { return false })
			s.useLargeIndex(l)
		}
		wantNames(t, s, 0)
	})
}

// After a start, the first change does not wait for the index of all zones, and does not depend on
// it.
func TestFirstChangeNeedsNoIndex(t *testing.T) {
	path := filepath.Join(t.TempDir(), "store.db")
	s, err := Open(path, Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Load(context.Background()); err != nil {
		t.Fatal(err)
	}
	const zones = 50
	for i := range zones {
		applyOne(t, s, createZone(fmt.Sprintf("z%d.test.", i)))
	}
	if err := s.Fold(LogPosition{}); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if s, err = Open(path, Options{NoSync: true}); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	held := HoldIndexes(s)
	s.largeZoneMinPages = 1 << 30
	if err := s.Load(context.Background()); err != nil {
		t.Fatal(err)
	}
	right := func(want int, none bool) {
		t.Helper()
		v := s.View()
		if err := CheckIndex(v); err != nil {
			t.Error(err)
		}
		if got, _ := v.Totals(); got.Zones != want || namesOf(v).None() != none {
			t.Errorf("%d zones, without an index: %v; want %d, %v", got.Zones, namesOf(v).None(), want, none)
		}
	}
	right(zones, true)
	applyOne(t, s, addA("www.z7.test.", 7))
	applyOne(t, s, createZone("new.test."))
	applyOne(t, s, record.Change{Ops: []record.Op{{Kind: record.OpZoneDelete, Owner: record.MustName("z8.test.")}}})
	right(zones, true)
	if held.Waiting() != 1 {
		t.Fatalf("%d indexes are to be made, want that of all zones", held.Waiting())
	}
	held.Finish(0)
	right(zones, false)
	applyOne(t, s, addA("www.z9.test.", 9))
	right(zones, false)
}
