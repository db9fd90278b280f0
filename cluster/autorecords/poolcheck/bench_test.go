package poolcheck

import (
	"fmt"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// storeView implements View with a real store.
type storeView struct{ *store.View }

func (v storeView) Applied() uint64                       { return v.Index() }
func (v storeView) Made(_, _ record.Name) bool            { return true }
func (v storeView) Same(View) (makers, observations bool) { return false, false }
func (v storeView) EachAddressSource(yield func(AddressSource) bool) {
	for m := range v.View.AddressSources() {
		if !yield(AddressSource{Zone: m.Zone.Apex, Name: m.Name, Type: m.Type, RData: m.RData}) {
			return
		}
	}
}

func (v storeView) Observations(yield func(record.Subject, record.Observation) bool) {
	v.View.Observations()(yield)
}

// Measures how long nodes take to read changed pools and observations.
func BenchmarkRead(b *testing.B) {
	const names = 10_000
	s := storetest.New(b)
	var zone strings.Builder
	zone.WriteString("example.org. 60 SOA ns. h. 1 1 1 1 1\nexample.org. 60 NS ns.\n")
	for i := range names {
		fmt.Fprintf(&zone, "h%d.example.org. 60 POOL 127.0.0.1 else 192.0.2.7 check=http:8080/%d\n", i, i)
	}
	s.LoadText(zone.String())
	down := &record.Observation{State: record.Down, Since: 1, By: "3 of 3 nodes"}
	for i := range names {
		s.Must(record.Observe(record.Subject(fmt.Sprintf("127.0.0.1 http:8080/%d", i)), nil, down))
	}

	view := storeView{s.View()}
	defer view.Close()
	p := poolCache{}
	b.Run("pools", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			p.buildIndex(view)
		}
	})

	b.Run("observations", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			readObservations(view)
		}
	})
}
