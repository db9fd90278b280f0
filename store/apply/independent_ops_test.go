package apply_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// independentZones are the zones for random ops: a child zone, a secondary zone and a signed one
// among them.
var independentZones = []string{"a.test.", "sub.a.test.", "b.test.", "pulled.test.", "signed.test."}

func openEach(t *testing.T) *storetest.Store {
	s := storetest.New(t)
	for _, zone := range independentZones {
		s.Must(record.CreateZoneOp(name(zone), 60, apexData(zone, 10)))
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
		Kind: kinds[r.IntN(len(kinds))],
		Name: name(owner),
		Type: types[r.IntN(len(types))],
		TTL:  []uint32{60, 60, 300, 1 << 31}[min(r.IntN(40), 3)],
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
			fmt.Fprintf(&b, "%v %v %d %x\n", set.Name.Lower(), set.Type, set.TTL, set.Data)
		}
	}

	return b.String()
}

func changedZones(res record.Result) (apexes []record.Name) {
	for _, z := range res.Zones {
		apexes = append(apexes, z.Zone)
	}
	return apexes
}

// Several independent ops in one change have the same results and effects as separate changes.
func TestIndependentOpsEqualSeparateChanges(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			r := rand.New(rand.NewPCG(seed, 1))
			together := openEach(t)
			separately := openEach(t)

			for range 25 {
				c := record.Change{
					By:          "test",
					Independent: true,
					ID:          record.RequestID{1, byte(r.Uint32()), byte(r.Uint32()), byte(r.Uint32())},
				}
				for range 1 + r.IntN(60) {
					c.Ops = append(c.Ops, randomOp(r))
				}

				res := together.Apply(c)[0]
				require.Equal(t, fmt.Sprint(res), fmt.Sprint(together.Apply(c)[0]), "a repeated request")

				for i := range c.Ops {
					op := &c.Ops[i]
					got := res.ForOp(i, op)
					want := separately.Apply(record.Change{By: "test", Ops: c.Ops[i : i+1]})[0]
					require.Equal(t, want.Status, got.Status, "op %d", i)
					require.Equal(t, want.Cause, got.Cause, "op %d", i)
					require.Equal(t, want.Reason, got.Reason, "op %d", i)
					require.Equal(t, changedZones(want), changedZones(got), "op %d", i)
				}
				require.Equal(t, dataOf(separately), dataOf(together))
			}

			v := together.View()
			defer v.Close()
			assert.NoError(t, checkIndex(v))
			z, _ := v.FindZone(name("signed.test."))
			assert.NoError(t, storetest.CheckSigned(v, z))
		})
	}
}

// A large number of independent ops leaves most of the previous history in the journal.
func TestIndependentOpsKeepHistory(t *testing.T) {
	s := openEach(t)
	first := s.Must(storetest.Add(t, "first.a.test. 60 A 192.0.2.1")...)

	for i := range 3 {
		c := record.Change{Independent: true}
		for n := range 200 {
			text := append([]byte{250}, make([]byte, 250)...)
			c.Ops = append(c.Ops, record.AddOp("", name(fmt.Sprintf("n%d-%d.a.test.", i, n)), record.TypeTXT, 60, text))
		}

		before := first.Zones[0].Serial
		res := s.Apply(c)[0]
		require.Equal(t, record.OK, res.Status, res.Reason)
		require.Empty(t, res.Outcomes)
		require.NotEqual(t, before, res.Zones[0].Serial)
	}

	v := s.View()
	defer v.Close()
	diffs, ok := v.Journal(name("a.test."), first.Zones[0].Serial)
	require.True(t, ok, "the journal does not reach back to the state before")

	var count, added int
	for d := range diffs {
		count++
		added += len(d.Added) - 1 // without the SOA record
	}
	assert.Equal(t, 600, added)
	assert.LessOrEqual(t, count, 12)
}

// Ops that cannot be independent are refused without affecting others.
func TestIndependentOpsAreLimited(t *testing.T) {
	s := openEach(t)
	add := storetest.Add(t, "x.a.test. 60 A 192.0.2.1")[0]
	removeSOA := record.RemoveRRsetOp("", name("a.test."), record.TypeSOA)

	res := s.Apply(record.Change{
		Independent: true,
		Ops:         []record.Op{zoneSet("a.test.", record.ZoneNotify, "x"), add, removeSOA, record.DeleteZoneOp(name("a.test.")), add},
	})[0]

	var got []record.Status
	for i := range 5 {
		got = append(got, res.ForOp(i, &add).Status)
	}
	want := []record.Status{record.Refused, record.OK, record.Refused, record.Refused, record.Unchanged}
	assert.Equal(t, want, got)
}
