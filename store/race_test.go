package store

import (
	"context"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// Queries, checkpoints and snapshots run concurrently with Apply and Load. Each view shows a single
// state: the serials of the zone and its SOA match the last added record.
func TestReadersBesideApply(t *testing.T) {
	first := open(t)
	applyOne(t, first, createZone("a.test."))
	require.NoError(t, first.Checkpoint(LogPosition{}))
	first.Close()

	s, err := Open(first.path, Options{NoSync: true})
	require.NoError(t, err)
	defer s.Close()

	stop := make(chan struct{})
	var wg sync.WaitGroup
	defer wg.Wait()
	defer close(stop)

	repeatConcurrently := func(fn func()) { goOn(&wg, stop, fn) }
	for range 2 {
		repeatConcurrently(func() {
			v := s.View()
			defer v.Close()
			showsOneState(t, v, "a.test.")
		})
	}

	repeatConcurrently(func() {
		if err := s.Checkpoint(LogPosition{}); err != nil {
			assert.ErrorIs(t, err, ErrNotLoaded)
		}
	})

	repeatConcurrently(func() {
		r, err := s.Snapshot()
		if assert.NoError(t, err) {
			r.Close()
		}
	})

	require.NoError(t, s.Load(context.Background()))
	for i := range 500 {
		applyOne(t, s, addA("x.a.test.", i))
	}
}

// goOn calls fn repeatedly on a goroutine of wg until stop is closed.
func goOn(wg *sync.WaitGroup, stop <-chan struct{}, fn func()) {
	wg.Go(func() {
		for {
			select {
			case <-stop:
				return
			default:
				fn()
			}
		}
	})
}

// showsOneState compares the serial of a zone with its SOA and the records of x, to which each
// change since serial 1 has added one. It returns the id of the zone.
func showsOneState(t *testing.T, v *View, zone string) uint32 {
	t.Helper()
	apex := record.MustName(zone)
	ref, ok := v.Zone(apex.Key())
	if !assert.True(t, ok, "the zone is missing") {
		return 0
	}

	soa, _ := record.ParseSOA(v.Get(ref.ID, apex.Key(), record.TypeSOA).First())
	z, _ := v.FindZone(apex)
	assert.Equal(t, soa.Serial, z.Serial)

	sets, _ := v.Node(ref.ID, record.MustName("x."+zone).Key(), nil)
	records := 0
	for _, set := range sets {
		records += set.Set.Count()
	}
	assert.Equal(t, int(soa.Serial)-1, records)

	return ref.ID
}
