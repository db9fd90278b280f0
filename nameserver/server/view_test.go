package server

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/lookup/lookuptest"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// zoneFiles calls f for each zone of an archive.
func zoneFiles(tb testing.TB, a *archive, f func(apex, text string)) {
	tb.Helper()
	for _, file := range a.files {
		if apex, ok := strings.CutSuffix(file.name, ".zone"); ok {
			f(apex, file.data)
		} else {
			require.Equal(tb, "queries", file.name, "neither a zone nor a list of queries")
		}
	}
}

func fixed(zones *lookuptest.Zones) func() View { return func() View { return zones } }

// plainView returns a simple view of the zones for comparison.
func plainView(tb testing.TB, a *archive) func() View {
	tb.Helper()
	zones := lookuptest.New()
	zoneFiles(tb, a, func(apex, text string) {
		require.NoError(tb, zones.Add(apex, text), "cannot add the zone %s", apex)
	})
	return fixed(zones)
}

// loadLeniently loads a zone with its signatures, even if it breaks the rules for zones.
func loadLeniently(tb testing.TB, s *storetest.Store, id record.LoadID, apex, text string) {
	tb.Helper()
	sets, err := lookuptest.Parse(apex, text)
	require.NoError(tb, err)

	s.Must(record.Op{Kind: record.OpLoadBegin, Flags: record.OpLenient, Name: record.MustName(apex), Load: id})

	for _, set := range sets {
		for _, part := range [2]record.Op{{Type: set.Type, Data: set.Data}, {Type: record.TypeRRSIG, Data: set.Sigs}} {
			if len(part.Data) > 0 {
				part.Kind = record.OpLoadAdd
				part.Name = set.Name
				part.TTL = set.TTL
				part.Load = id
				s.Must(part)
			}
		}
	}

	s.Must(record.Op{Kind: record.OpLoadCommit, Name: record.MustName(apex), Load: id})
}

// storeViews loads the zones into a store: memory reads from its tree, disk from its file, like a
// node that has just started.
func storeViews(tb testing.TB, a *archive) (memory, disk func() View) {
	tb.Helper()
	s := storetest.New(tb)
	load := byte(0)
	zoneFiles(tb, a, func(apex, text string) {
		load++
		loadLeniently(tb, s, record.LoadID{load}, apex, text)
	})

	started, err := store.Open(copyFile(tb, s), store.Options{NoSync: true})
	require.NoError(tb, err)
	tb.Cleanup(func() { _ = started.Close() })
	return func() View { return s.View() }, func() View { return started.View() }
}

// copyFile returns a copy of the store's file.
func copyFile(tb testing.TB, s *storetest.Store) (path string) {
	tb.Helper()
	require.NoError(tb, s.Checkpoint(store.LogPosition{}))
	r, err := s.Snapshot()
	require.NoError(tb, err)
	defer r.Close()

	path = filepath.Join(tb.TempDir(), "copy.db")
	f, err := os.Create(path)
	require.NoError(tb, err)
	_, err = io.Copy(f, r)
	require.NoError(tb, err)
	require.NoError(tb, f.Close())
	return path
}
