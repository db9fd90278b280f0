package secondary

import (
	"iter"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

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

func (v searchCounter) Zones() iter.Seq[record.Zone] {
	v.searches.Add(1)
	return v.View.Zones()
}

func TestStartSearchesZonesOnce(t *testing.T) {
	t.Parallel()
	emptySecondary, emptyPrimary := record.MustName("secondary.test."), record.MustName("Primary.test.")
	primaries, err := ParsePrimaries("192.0.2.1")
	must(t, err)
	setting, err := EncodePrimaries(primaries)
	must(t, err)

	before := storetest.New(t)
	before.LoadText("full.test. 60 SOA ns.test. h.test. 1 60 60 60 60\nfull.test. 60 NS ns.test.\n")
	before.Must(Create(emptySecondary, setting)...)
	before.Must(Create(emptyPrimary, setting)[0]) // without the settings of a secondary zone
	must(t, before.Fold(store.LogPosition{}))

	content, err := os.ReadFile(before.Path)
	must(t, err)
	path := filepath.Join(t.TempDir(), "store.db")
	must(t, os.WriteFile(path, content, 0o600))
	restarted, err := store.Open(path, store.Options{NoSync: true})
	must(t, err)
	defer restarted.Close()

	var searches, expired atomic.Int64
	p := Open(Options{
		View:    func() View { return searchCounter{restarted.View(), &searches} },
		Access:  access.NewCache(access.NewSecret("")),
		Leading: func() bool { return false },
		Expired: func(zones map[uint32]struct{}) { expired.Store(int64(len(zones))) },

		SkipsFirstSearch: true,
	})
	defer p.Close()

	p.FindExpired()
	if got := expired.Load(); got != 2 {
		t.Errorf("%d zones are expired before the store is loaded, want the 2 without data", got)
	}

	must(t, restarted.Load(t.Context()))
	p.FindExpired()
	if got := p.EmptyPrimaries(); got != 1 {
		t.Errorf("%d primary zones are empty after the store is loaded, want 1", got)
	}
	if got := searches.Load(); got != 1 {
		t.Errorf("all zones were read %d times, want once", got)
	}
}
