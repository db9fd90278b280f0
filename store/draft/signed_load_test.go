package draft_test

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// signedDelegations returns the records of a signed zone in the order of a transfer: first those of
// the names, then the NSEC3 chain. Every fourth delegation has a DS record.
func signedDelegations(tb testing.TB, n int) []draft.Record {
	tb.Helper()
	var names, chain []draft.Record
	for _, set := range storetest.RRsets(tb, fmt.Sprintf(head, 1)) {
		names = append(names, draft.Record{Name: set.Name, Type: set.Type, TTL: set.TTL, Data: set.Data[0]})
	}
	signed := func(owner record.Name, t record.Type, data []byte) []draft.Record {
		sig := slices.Concat([]byte{0, byte(t), 13, 3}, make([]byte, 14), []byte(apex), make([]byte, 64))
		return []draft.Record{{Name: owner, Type: t, TTL: 60, Data: data}, {Name: owner, Type: record.TypeRRSIG, TTL: 60, Data: sig}}
	}
	for i := range n {
		owner := record.MustName(fmt.Sprintf("d%07d.zone.test.", i))
		for _, server := range []string{"a.example.", "b.example."} {
			names = append(names, draft.Record{Name: owner, Type: record.TypeNS, TTL: 60, Data: []byte(record.MustName(server))})
		}
		if i%4 == 0 {
			digest := sha256.Sum256([]byte(owner))
			hashed := record.MustName(fmt.Sprintf("%032d.zone.test.", i))
			names = append(names, signed(owner, record.TypeDS, append([]byte{0, 1, 13, 2}, digest[:]...))...)
			chain = append(chain, signed(hashed, record.TypeNSEC3, append([]byte{1, 1, 0, 0, 0, 20}, digest[:20]...))...)
		}
	}
	return append(names, chain...)
}

func contentOf(tb testing.TB, records []draft.Record) *draft.Content {
	tb.Helper()
	c := draft.New(apex, draft.Bounds{})
	for _, r := range records {
		if err := c.Add(r.Name, r.Type, r.TTL, r.Data); err != nil {
			tb.Fatal(err)
		}
	}
	return c
}

func load(tb testing.TB, s *storetest.Store, c *draft.Content) {
	tb.Helper()
	if res, err := (draft.Load{}).Run(tb.Context(), proposer{s}, c); err != nil || res.Status != record.OK {
		tb.Fatalf("the change returned %+v, %v; want OK", res, err)
	}
}

func TestSignedLoadIsIndependentOfTheOrderOfRecords(t *testing.T) {
	records := signedDelegations(t, 2000)
	want := slices.Collect(contentOf(t, records).RRsets())
	records = append(records, records[2:500]...) // duplicates
	rand.New(rand.NewPCG(1, 2)).Shuffle(len(records), func(i, j int) { records[i], records[j] = records[j], records[i] })
	shuffled := contentOf(t, records)
	got := slices.Collect(shuffled.RRsets())
	if len(want) != 2+2000+2*500 || fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("%d RRsets from shuffled records differ from the %d of ordered ones", len(got), len(want))
	}
	s := storetest.New(t)
	load(t, s, shuffled)
	view := s.View()
	defer view.Close()
	zone, _ := view.FindZone(apex)
	if dump(view.RRsets(zone.ID, apex)) != dump(slices.Values(want)) {
		t.Error("the store has other records")
	}
}

// BenchmarkLoadSignedZone collects and loads 20,000 delegations, as after a transfer.
func BenchmarkLoadSignedZone(b *testing.B) {
	records := signedDelegations(b, 20_000)
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		s := storetest.New(b)
		b.StartTimer()
		load(b, s, contentOf(b, records))
	}
}
