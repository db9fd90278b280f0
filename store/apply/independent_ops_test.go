package apply_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// independentZones are the zones for random ops: a child zone, a secondary zone and a signed one
// among them.
var independentZones = []string{"a.test.", "sub.a.test.", "b.test.", "pulled.test.", "signed.test."}

func openEach(t *testing.T) *storetest.Store {
	s := storetest.New(t)
	for _, zone := range independentZones {
		s.Must(record.Op{Kind: record.OpZoneCreate, Owner: name(zone), TTL: 60, Data: apexData(zone, 10)})
	}
	s.Must(zoneSet("pulled.test.", record.ZoneSecondary, `{"primaries":["192.0.2.1"]}`))
	s.Must(zoneSet("signed.test.", record.ZoneDNSSEC, "on"))
	return s
}

// randomOp returns an op that a line can contain, and that often affects the same records as
// others.
func randomOp(r *rand.Rand) record.Op {
	pick := func(list ...string) string { return list[r.IntN(len(list))] }
	owner := pick("", "x.", "X.", "y.", "z.x.", "*.", "sub.", "d.y.") + independentZones[r.IntN(len(independentZones))]
	if r.IntN(3) > 0 {
		owner = pick("x.", "y.", "z.x.", "") + "a.test."
	}
	if r.IntN(50) == 0 {
		owner = "x.nowhere.example."
	}
	types := []record.Type{record.TypeA, record.TypeA, record.TypeTXT, record.TypeNS, record.TypeCNAME, record.TypeDNAME, record.TypeDS}
	kinds := []record.OpKind{
		record.OpAdd, record.OpAdd, record.OpAdd, record.OpRemove, record.OpRemove, record.OpRemoveRRset,
		record.OpRemoveName, record.OpReplaceRRset,
	}
	op := record.Op{
		Kind:  kinds[r.IntN(len(kinds))],
		Owner: name(owner),
		Type:  types[r.IntN(len(types))],
		TTL:   []uint32{60, 60, 300, 1 << 31}[min(r.IntN(40), 3)],
	}
	if op.Kind == record.OpAdd || op.Kind == record.OpReplaceRRset {
		op.Flags = []uint8{0, record.OpKeepTTL}[r.IntN(2)]
	}
	n := byte(r.IntN(3))
	switch {
	case op.Kind == record.OpRemoveName:
		op.Type = 0
	case op.Kind == record.OpRemoveRRset:
	case op.Type == record.TypeA:
		op.Data = [][]byte{{192, 0, 2, n}}
	case op.Type == record.TypeTXT:
		op.Data = [][]byte{append([]byte{200}, strings.Repeat(string('a'+rune(n)), 200)...)}
	case op.Type == record.TypeDS:
		op.Data = [][]byte{append([]byte{0, n, 13, 2}, make([]byte, 32)...)}
	default:
		op.Data = [][]byte{[]byte(name(fmt.Sprintf(pick("ns%d.test.", "NS%d.test."), n)))}
	}
	return op
}

// dataOf returns the data of a zone without its serial and generated DNSSEC records.
func dataOf(s *storetest.Store) string {
	v := s.View()
	defer v.Close()
	var b strings.Builder
	for z := range v.Zones() {
		for set := range v.RRsets(z.ID, "") {
			if set.Type == record.TypeSOA || set.Type == record.TypeNSEC {
				continue
			}
			fmt.Fprintf(&b, "%v %v %d %x\n", set.Owner.Lower(), set.Type, set.TTL, set.Data)
		}
	}
	return b.String()
}

// Several independent ops in one change have the same results and effects as separate changes.
func TestIndependentOpsEqualSeparateChanges(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			r := rand.New(rand.NewPCG(seed, 1))
			many := openEach(t)
			alone := openEach(t)
			for range 25 {
				c := record.Change{By: "test", Each: true, ID: record.RequestID{1, byte(r.Uint32()), byte(r.Uint32()), byte(r.Uint32())}}
				for range 1 + r.IntN(60) {
					c.Ops = append(c.Ops, randomOp(r))
				}
				res := many.Apply(c)[0]
				if again := many.Apply(c)[0]; fmt.Sprint(again) != fmt.Sprint(res) {
					t.Fatalf("sent again it is answered\n%+v, before\n%+v", again, res)
				}
				for i := range c.Ops {
					op := &c.Ops[i]
					got := res.ForOp(i, op)
					want := alone.Apply(record.Change{By: "test", Ops: c.Ops[i : i+1]})[0]
					zones := func(list []record.ZoneSerial) (out []record.Name) {
						for _, z := range list {
							out = append(out, z.Zone)
						}
						return out
					}
					if got.Status != want.Status || got.Cause != want.Cause || got.Reason != want.Reason ||
						!slices.Equal(zones(got.Zones), zones(want.Zones)) {
						t.Fatalf("op %d %v %v %v: got %+v, alone %+v", i, op.Kind, op.Owner, op.Type, got, want)
					}
				}
				if got, want := dataOf(many), dataOf(alone); got != want {
					t.Fatalf("many leave\n%s\nalone they leave\n%s", got, want)
				}
			}
			v := many.View()
			defer v.Close()
			if err := checkIndex(v); err != nil {
				t.Error(err)
			}
			z, _ := v.FindZone(name("signed.test."))
			if err := storetest.CheckSigned(v, z); err != nil {
				t.Error(err)
			}
		})
	}
}

// A large number of independent ops leaves most of the previous history in the journal.
func TestIndependentOpsKeepHistory(t *testing.T) {
	s := openEach(t)
	first := s.Must(storetest.Add(t, "first.a.test. 60 A 192.0.2.1")...)
	for i := range 3 {
		c := record.Change{Each: true}
		for n := range 200 {
			text := append([]byte{250}, make([]byte, 250)...)
			c.Ops = append(c.Ops, record.Op{
				Kind: record.OpAdd, Owner: name(fmt.Sprintf("n%d-%d.a.test.", i, n)), Type: record.TypeTXT, TTL: 60, Data: [][]byte{text},
			})
		}
		before := first.Zones[0].Serial
		res := s.Apply(c)[0]
		if res.Status != record.OK || len(res.Each) > 0 || res.Zones[0].Serial == before {
			t.Fatalf("the change returned %+v, want OK for all ops and a new serial", res)
		}
	}
	v := s.View()
	defer v.Close()
	diffs, ok := v.Journal(name("a.test."), first.Zones[0].Serial)
	if !ok {
		t.Fatal("the journal does not reach back to the state before")
	}
	n := 0
	added := 0
	for d := range diffs {
		n = n + 1
		added = added + len(d.Added) - 1
	}
	if added != 600 || n > 12 {
		t.Errorf("%d records in %d diffs, want 600 in a few", added, n)
	}
}

// Ops that cannot be independent are refused without affecting others.
func TestIndependentOpsAreLimited(t *testing.T) {
	s := openEach(t)
	add := storetest.Add(t, "x.a.test. 60 A 192.0.2.1")[0]
	soa := record.Op{Kind: record.OpRemoveRRset, Owner: name("a.test."), Type: record.TypeSOA}
	res := s.Apply(record.Change{
		Each: true,
		Ops:  []record.Op{zoneSet("a.test.", record.ZoneNotify, "x"), add, soa, {Kind: record.OpZoneDelete, Owner: name("a.test.")}, add},
	})[0]
	var got []record.Status
	for i := range 5 {
		got = append(got, res.ForOp(i, &add).Status)
	}
	if want := []record.Status{record.Refused, record.OK, record.Refused, record.Refused, record.Unchanged}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
