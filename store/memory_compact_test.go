package store

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"
	"unsafe"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/view"
)

// Compaction has no visible effects on readers, checkpoints and changes between its steps. Afterwards,
// all memory has moved.
func TestCompactBesideApply(t *testing.T) {
	const names, changes = 20_000, 900 // an RRset holds 1000
	s := open(t)
	still := open(t)
	fill(t, s, names)
	fill(t, still, names)
	for _, each := range []*Store{s, still} {
		if err := each.Fold(LogPosition{}); err != nil {
			t.Fatal(err)
		}
	}
	before := places(s.View())

	stop := make(chan struct{})
	var wg sync.WaitGroup
	beside := func(fn func()) { goOn(&wg, stop, fn) }
	for range 2 {
		r := rand.New(rand.NewPCG(1, 2))
		beside(func() {
			v := s.View()
			defer v.Close()
			zone := showsOneState(t, v, "example.org.")
			i := r.IntN(names / 2)
			key := record.MustName(fmt.Sprintf("host%07d.example.org.", i)).Key()
			if got := v.Get(zone, key, record.TypeA).First(); !bytes.Equal(got, []byte{10, byte(i >> 16), byte(i >> 8), byte(i)}) {
				t.Errorf("host %d has %v", i, got)
			}
			runtime.Gosched()
		})
	}
	beside(func() {
		s.fileMu.Lock()
		s.compact()
		s.fileMu.Unlock()
	})
	beside(func() {
		if err := s.Fold(LogPosition{}); err != nil {
			t.Error(err)
		}
	})
	for i := range changes {
		change := addA("x.example.org.", i)
		for k := range 10 { // adds and removes pages and buckets
			owner := record.MustName(fmt.Sprintf("host%07d.example.org.", names/2+i*10+k))
			change.Ops = append(change.Ops, record.Op{Kind: record.OpRemoveName, Owner: owner})
		}
		for _, each := range []*Store{s, still} {
			res := each.Apply([]Entry{{Index: each.Applied() + 1, Changes: [][]byte{encode(t, change)}}})[0][0]
			if res.Status != record.OK {
				t.Fatalf("the change returned %+v, want OK", res)
			}
		}
	}
	close(stop)
	wg.Wait()

	if err := s.Fold(LogPosition{}); err != nil {
		t.Fatal(err)
	}
	s.fileMu.Lock()
	s.compact()
	s.fileMu.Unlock()
	v := s.View()
	w := still.View()
	if got, want := v.Digest(), w.Digest(); got != want {
		t.Errorf("digest %x, without moves %x", got, want)
	}
	if err := CheckIndex(v); err != nil {
		t.Error(err)
	}
	if s.file.Folded() != view.StateOf(v).Root {
		t.Error("the last folded state is still in memory")
	}
	for at := range places(v) {
		if before[at] {
			t.Fatalf("something at %p was not moved", at)
		}
	}
	runtime.KeepAlive(before)
}

// places returns the addresses of the pages and buckets of a view.
func places(v *View) map[*byte]bool {
	out := map[*byte]bool{}
	view.StateOf(v).Root.EachPage(func(_, page []byte) { out[unsafe.SliceData(page)] = true })
	namesOf(v).EachBucket(func(bucket []byte) { out[unsafe.SliceData(bucket)] = true })
	return out
}
