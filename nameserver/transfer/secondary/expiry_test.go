package secondary

import (
	"iter"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// searchCounter is a View that counts the searches through all zones.
type searchCounter struct {
	*store.View
	searches *atomic.Int64
}

func (c searchCounter) Zones() iter.Seq[record.Zone] {
	c.searches.Add(1)
	return c.View.Zones()
}

func TestStartSearchesZonesOnce(t *testing.T) {
	t.Parallel()
	emptySecondary := record.MustName("secondary.test.")
	emptyPrimary := record.MustName("Primary.test.")
	setting := primariesAt(t, "192.0.2.1:53")

	before := storetest.New(t)
	before.LoadText("full.test. 60 SOA ns.test. h.test. 1 60 60 60 60\nfull.test. 60 NS ns.test.\n")
	before.Must(Create(emptySecondary, setting)...)
	before.Must(Create(emptyPrimary, setting)[0]) // without the settings of a secondary zone
	require.NoError(t, before.Checkpoint(store.LogPosition{}))

	content, err := os.ReadFile(before.Path)
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "store.db")
	require.NoError(t, os.WriteFile(path, content, 0o600))
	restarted, err := store.Open(path, store.Options{NoSync: true})
	require.NoError(t, err)
	defer restarted.Close()

	var searches, expired atomic.Int64
	rf := Open(Options{
		View:    func() View { return searchCounter{View: restarted.View(), searches: &searches} },
		Access:  access.NewCache(access.NewSecret("")),
		Leading: func() bool { return false },
		Expired: func(zones map[uint32]struct{}) { expired.Store(int64(len(zones))) },

		SkipsFirstSearch: true,
	})
	defer rf.Close()

	rf.FindExpired()
	assert.EqualValues(t, 2, expired.Load(), "before the store is loaded")

	require.NoError(t, restarted.Load(t.Context()))
	rf.FindExpired()
	assert.Equal(t, 1, rf.EmptyPrimaries(), "after the store is loaded")
	assert.EqualValues(t, 1, searches.Load())
}
