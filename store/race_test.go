package store

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

// Queries, checkpoints and snapshots run concurrently with Apply and Load. Each view shows a single
// state: the serials of the zone and its SOA match the last added record.
func TestReadersBesideApply(t *testing.T) {
	first := open(t)
	first.Apply([]Entry{{Index: 1, Changes: [][]byte{encode(t, createZone("a.test."))}}})
	if err := first.Fold(LogPosition{}); err != nil {
		t.Fatal(err)
	}
	first.Close()
	s, err := Open(first.path, Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()

	stop := make(chan struct{})
	var wg sync.WaitGroup
	defer wg.Wait()
	defer close(stop)
	beside := func(fn func()) { goOn(&wg, stop, fn) }
	for range 2 {
		beside(func() {
			v := s.View()
			defer v.Close()
			showsOneState(t, v, "a.test.")
		})
	}
	beside(func() {
		if err := s.Fold(LogPosition{}); err != nil && !errors.Is(err, ErrNotLoaded) {
			t.Error(err)
		}
	})
	beside(func() {
		r, err := s.Snapshot()
		if err != nil {
			t.Error(err)
			return
		}
		r.Close()
	})
	if err := s.Load(context.Background()); err != nil {
		t.Fatal(err)
	}
	for i := range 500 {
		res := s.Apply([]Entry{{Index: uint64(i + 2), Changes: [][]byte{encode(t, addA("x.a.test.", i))}}})[0][0]
		if res.Status != record.OK {
			t.Fatalf("the change returned %s, want OK", fmt.Sprint(res))
		}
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
	if !ok {
		t.Error("the zone is missing")
		return 0
	}
	soa, _ := record.ParseSOA(v.Get(ref.ID, apex.Key(), record.TypeSOA).First())
	if z, _ := v.FindZone(apex); z.Serial != soa.Serial {
		t.Errorf("serial %d, SOA %d", z.Serial, soa.Serial)
	}
	sets, _ := v.Node(ref.ID, record.MustName("x."+zone).Key(), nil)
	if n := int(soa.Serial) - 1; (len(sets) == 0 && n > 0) || (len(sets) == 1 && sets[0].Set.Count() != n) {
		t.Errorf("serial %d with %v", soa.Serial, sets)
	}
	return ref.ID
}
