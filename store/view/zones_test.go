package view_test

import (
	"fmt"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// The number of RRsets is correct for small and large content. The iteration over zones can start
// after any name.
func TestListing(t *testing.T) {
	s := storetest.New(t)
	for i, n := range []int{0, 3, 5000, 200} {
		apex := fmt.Sprintf("z%d.test.", i)
		sets := []record.RRset{
			{Owner: name(apex), Type: record.TypeSOA, TTL: 60, Data: apexData(apex, 1)[:1]},
			{Owner: name(apex), Type: record.TypeNS, TTL: 60, Data: apexData(apex, 1)[1:]},
		}
		for j := range n {
			sets = append(sets,
				record.RRset{Owner: name(fmt.Sprintf("h%d.%s", j, apex)), Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 1}}})
		}
		s.LoadZones(sets)
	}
	v := s.View()
	defer v.Close()
	before := record.Name("")
	for z := range v.Zones() {
		n := 0
		for range v.RRsets(z.ID, "") {
			n++
		}
		if got, ok := v.CountRRsets(z.ID); !ok || got != n {
			t.Errorf("%v: counted %d, there are %d", z.Apex, got, n)
		}
		for next := range v.ZonesAfter(before) {
			if next != z {
				t.Errorf("after %q: got %v, want %v", before, next, z)
			}
			break
		}
		before = z.Apex
	}
	for z := range v.ZonesAfter(name("h1.z1.test.")) {
		if z.Apex.String() != "z2.test." {
			t.Errorf("after a name without a zone: got %v", z)
		}
		break
	}
}
