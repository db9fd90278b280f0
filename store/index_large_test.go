package store

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
)

// openLarge opens a store in which content of a few pages counts as large. begin starts building an
// index; nil: as on a node.
func openLarge(t *testing.T, begin func(s *Store, l *nameindex.Large)) *Store {
	t.Helper()
	s, err := Open(filepath.Join(t.TempDir(), "store.db"), Options{NoSync: true})
	require.NoError(t, err)
	t.Cleanup(func() { s.Close() })
	s.largeZoneMinPages = 4
	if begin != nil {
		s.startLargeIndex = func(l *nameindex.Large) { begin(s, l) }
	}
	require.NoError(t, s.Load(context.Background()))

	return s
}

// wantNames checks all names, and the number of contents without an index.
func wantNames(t *testing.T, s *Store, inTree int) {
	t.Helper()
	v := s.View()
	defer v.Close()
	assert.NoError(t, CheckIndex(v))
	assert.Equal(t, inTree, namesOf(v).Unindexed())
}

// finishIndexes builds delayed indexes, and adds them to the store.
func finishIndexes(s *Store, held []*nameindex.Large) {
	for _, l := range held {
		l.Build(func() bool { return false })
		s.useLargeIndex(l)
	}
}

// All names of a large load are found from its commit on, with and without an index.
func TestNamesOfALargeLoad(t *testing.T) {
	t.Parallel()
	s := openLarge(t, nil)
	fill(t, s, 5000)
	key := record.MustName("host0004999.example.org.").Key()

	v := s.View()
	defer v.Close()
	ref, ok := v.Zone(key)
	require.True(t, ok, "the last name is not found")
	assert.NotNil(t, v.Get(ref.ID, key, record.TypeA))
	assert.NoError(t, CheckIndex(v))

	applyOne(t, s, addA("new.example.org.", 1))
	fill(t, s, 4000) // replaces it, with or without an index
	s.background.Wait()
	wantNames(t, s, 0)
}

// If a larger index has garbage for the same names, a small index is added bucket by bucket.
func TestLargeContentBesideLargerIndex(t *testing.T) {
	t.Parallel()
	var held []*nameindex.Large
	s := openLarge(t, func(_ *Store, l *nameindex.Large) { held = append(held, l) })
	finish := func() {
		finishIndexes(s, held)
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

	applyOne(t, s, record.Change{Ops: []record.Op{record.RemoveNameOp("", record.MustName("host0000003.example.org."))}})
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
	assert.Zero(t, IndexGarbage(v))
}

// The number of writes while an index is built is limited. After that, the state machine waits.
func TestWritesDuringIndexingAreLimited(t *testing.T) {
	t.Parallel()
	start := make(chan struct{})
	done := make(chan struct{})
	startBuild := sync.OnceFunc(func() { close(start) })
	defer startBuild()

	s := openLarge(t, func(_ *Store, l *nameindex.Large) {
		go func() {
			defer close(done)
			<-start
			l.Build(func() bool { return false })
		}()
	})

	fill(t, s, 1000)
	const perChange, maxWrites = 1000, 1 << 16
	for first := 0; first <= maxWrites; first += perChange {
		if first+perChange > maxWrites {
			wantNames(t, s, 1)
			startBuild()
		}
		var c record.Change
		for i := range perChange {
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

		require.NoError(t, s.Close())

		assert.NoError(t, CheckIndex(s.View()))
	})

	t.Run("replaced", func(t *testing.T) {
		t.Parallel()
		var held []*nameindex.Large
		s := openLarge(t, func(_ *Store, l *nameindex.Large) { held = append(held, l) })
		other := open(t)
		fill(t, s, 1000)
		fill(t, other, 3000)
		require.NoError(t, other.Checkpoint(LogPosition{}))

		r, err := other.Snapshot()
		require.NoError(t, err)
		defer r.Close()

		b, err := io.ReadAll(r)
		require.NoError(t, err)
		install := filepath.Join(t.TempDir(), "install")
		require.NoError(t, os.WriteFile(install, b, 0o600))
		require.NoError(t, s.Replace(install))

		finishIndexes(s, held)

		wantNames(t, s, 0)
	})
}

// After a start, the first change does not wait for the index of all zones, and does not depend on
// it.
func TestFirstChangeNeedsNoIndex(t *testing.T) {
	s := open(t)

	const zones = 50
	for i := range zones {
		applyOne(t, s, createZone(fmt.Sprintf("z%d.test.", i)))
	}
	require.NoError(t, s.Checkpoint(LogPosition{}))
	require.NoError(t, s.Close())

	s, err := Open(s.path, Options{NoSync: true})
	require.NoError(t, err)
	defer s.Close()

	held := HoldIndexes(s)
	s.largeZoneMinPages = 1 << 30
	require.NoError(t, s.Load(context.Background()))

	assertZones := func(when string, isIndexed bool) {
		t.Helper()
		v := s.View()
		assert.NoError(t, CheckIndex(v), when)
		totals, _ := v.Totals()
		assert.Equal(t, zones, totals.Zones, when)
		assert.Equal(t, isIndexed, !namesOf(v).None(), when)
	}
	assertZones("after the start", false)

	applyOne(t, s, addA("www.z7.test.", 7))
	applyOne(t, s, createZone("new.test."))
	applyOne(t, s, zoneDeletion("z8.test."))
	assertZones("after the first changes", false)
	require.Equal(t, 1, held.Waiting())

	held.Finish(0)
	assertZones("after the build", true)

	applyOne(t, s, addA("www.z9.test.", 9))
	assertZones("after a later change", true)
}
