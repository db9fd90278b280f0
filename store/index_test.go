package store

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/view"
)

// drawIndexOp returns an op that may add or remove names. It may be invalid.
func drawIndexOp(t *rapid.T) record.Op {
	zone := record.MustName(rapid.SampledFrom([]string{"a.test.", "b.a.test.", "."}).Draw(t, "zone"))
	owner := rapid.SampledFrom([]string{"", "x.", "*.", "y.x.", "*.y.x.", "z.*.", "1.2.3.4.5.6.7.8.", "5.6.7.8."}).Draw(t, "owner")
	load := record.LoadID{byte(rapid.IntRange(1, 2).Draw(t, "load"))}
	op := record.Op{
		Kind: rapid.SampledFrom([]record.OpKind{
			record.OpAdd, record.OpAdd, record.OpAdd, record.OpRemoveRRset, record.OpRemoveName, record.OpRemoveName, record.OpReplaceRRset,
			record.OpZoneCreate, record.OpZoneDelete, record.OpLoadBegin, record.OpLoadAdd, record.OpLoadAdd,
			record.OpLoadCommit, record.OpLoadAbort,
		}).Draw(t, "kind"),
		Name: record.MustName(strings.TrimRight(owner+zone.String(), ".") + "."),
		TTL:  60,
	}

	switch op.Kind {
	case record.OpZoneCreate:
		op.Name = zone
		op.Data = [][]byte{soaOf("a.test.", 1), {0}}
	case record.OpZoneDelete:
		op.Name = zone
	case record.OpLoadBegin:
		op.Name = zone
		op.Load = load

	case record.OpLoadCommit, record.OpLoadAbort:
		op.Load = load
		op.Name = zone
		op.TTL = 0

	case record.OpRemoveName:
	default:
		op.Type = rapid.SampledFrom([]record.Type{
			record.TypeA, record.TypeNS, record.TypeDNAME, record.TypeTXT, record.TypeNSEC, record.TypeSOA,
		}).Draw(t, "type")
		switch op.Type {
		case record.TypeA:
			op.Data = [][]byte{{192, 0, 2, byte(rapid.IntRange(0, 3).Draw(t, "a"))}}
		case record.TypeSOA:
			op.Name = zone
			op.Data = [][]byte{soaOf("a.test.", 7)}

		case record.TypeTXT: // some of them too long for a bucket
			for i := range rapid.SampledFrom([]int{1, 4, 8}).Draw(t, "strings") {
				op.Data = append(op.Data, append([]byte{200, byte(i)}, make([]byte, 199)...))
			}

		case record.TypeNSEC:
			op.Data = [][]byte{{0, 0, 1, 64}}
		default:
			op.Data = [][]byte{{0}}
		}
		if op.Kind == record.OpLoadAdd {
			op.Load = load
			op.Flags = record.OpLenient
		}
		if op.Kind == record.OpRemoveRRset {
			op.Data = nil
		}
	}

	if op.Kind == record.OpAdd && rapid.Bool().Draw(t, "lenient") {
		op.Flags = record.OpLenient
	}
	return op
}

// The index matches the tree for every name, after refused changes, panics, loads, and created,
// replaced and deleted zones. Earlier views do not change.
func TestIndexFollowsTree(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		dir, err := os.MkdirTemp("", "index")
		require.NoError(t, err)
		defer os.RemoveAll(dir)

		s, err := Open(filepath.Join(dir, "store.db"), Options{NoSync: true})
		require.NoError(t, err)
		defer s.Close()

		var held *HeldIndexes
		if rapid.Bool().Draw(t, "every content is large") {
			held = HoldIndexes(s)
		}
		require.NoError(t, s.Load(context.Background()))

		var old []*View
		t.Repeat(map[string]func(*rapid.T){
			"changes": func(t *rapid.T) {
				bomb := rapid.IntRange(0, 20).Draw(t, "panic at op")
				s.machine.BeforeOp = func(*record.Op) {
					bomb--
					if bomb == 0 {
						panic("boom")
					}
				}

				old = append(old, s.View())
				e := Entry{Index: s.Applied() + 1}
				for range rapid.IntRange(1, 3).Draw(t, "changes") {
					c := record.Change{Ops: rapid.SliceOfN(rapid.Custom(drawIndexOp), 1, 4).Draw(t, "ops")}
					b, err := c.AppendBinary(nil)
					require.NoError(t, err)
					e.Changes = append(e.Changes, b)
				}

				s.Apply([]Entry{e})
			},
			"an index is there": func(t *rapid.T) {
				if held == nil || held.Waiting() == 0 {
					t.Skip("nothing waits")
				}
				held.Finish(rapid.IntRange(0, held.Waiting()-1).Draw(t, "index"))
			},
			"rebuilt": func(t *rapid.T) {
				root := s.state().Root
				require.NoError(t, CheckIndex(withIndex(s.View(), nameindex.Of(root).Freeze())))
			},
			"": func(t *rapid.T) {
				require.NoError(t, CheckIndex(s.View()))
				for _, v := range old[max(0, len(old)-4):] {
					require.NoError(t, CheckIndex(v))
				}
			},
		})
	})
}

// Zones are found regardless of their number, and also after it has decreased.
func TestFewZonesAndMany(t *testing.T) {
	s := open(t)
	var apexes []string
	applyAndCheck := func(c record.Change) {
		t.Helper()
		applyOne(t, s, c)

		v := s.View()
		require.NoError(t, CheckIndex(v))
		require.NoError(t, CheckIndex(withIndex(v, nameindex.Of(view.StateOf(v).Root).Freeze())), "created again")

		for _, apex := range append(apexes, "org.", "example.org.", ".") {
			for _, owner := range []string{apex, "x." + strings.TrimPrefix(apex, ".")} {
				key := record.MustName(owner).Key()
				got, ok := v.Zone(key)
				want, exists := nameindex.ZoneIn(view.StateOf(v).Root, key)
				assert.Equal(t, exists, ok, "zone of %s", owner)
				assert.Equal(t, want.ID, got.ID, "zone of %s", owner)
				assert.Equal(t, want.KeyLen, got.KeyLen, "zone of %s", owner)
			}
		}
	}

	for i := range 16 {
		apexes = append(apexes, strings.Repeat("a.", i%4)+fmt.Sprintf("z%d.example.org.", i/4))
		applyAndCheck(createZone(apexes[i]))
	}

	applyAndCheck(createZone("example.org."))
	applyAndCheck(createZone("org."))
	for _, apex := range append([]string{"org."}, apexes...) {
		applyAndCheck(zoneDeletion(apex))
	}
	applyAndCheck(addA("x.example.org.", 1))
}

// With tens of thousands of zones, the names above their apexes need no index entries.
func TestIndexOfManyZones(t *testing.T) {
	s := open(t)
	const zones, perChange = 15_000, 500
	for first := 0; first < zones; first += perChange {
		var ops []record.Op
		for i := first; i < first+perChange; i++ {
			c := createZone("org.")
			c.Ops[0].Name = record.MustName(fmt.Sprintf("%d.%d.10.in-addr.arpa.", i%256, i/256))
			ops = append(ops, c.Ops...)
		}
		applyOne(t, s, record.Change{Ops: ops})
	}

	v := s.View()
	for _, idx := range []nameindex.Index{view.StateOf(v).Names, nameindex.Of(view.StateOf(v).Root).Freeze()} {
		require.NoError(t, CheckIndex(withIndex(v, idx)))
		idx.EachBucket(func(bucket []byte) {
			assert.LessOrEqual(t, len(bucket), 16<<10)
		})
	}
}

// Index entries of dropped content are removed by later commits, a limited number by each.
func TestIndexRemovesDroppedContent(t *testing.T) {
	s := open(t)
	s.indexer.MakeLarge(1<<30, s.startLargeIndex) // a background build would change the buckets at any time
	for round := range 3 {
		fill(t, s, 20_000) // replaces the zone of the previous round
		garbage := IndexGarbage(s.View())
		if round > 0 {
			require.GreaterOrEqual(t, garbage, 10_000, "round %d", round)
		}
		require.NoError(t, CheckIndex(s.View()))
	}

	countBuckets := func() (n int) {
		namesOf(s.View()).EachBucket(func([]byte) { n++ })
		return n
	}

	const sweepStep = 64 // number of buckets that a commit checks
	buckets := countBuckets()
	for i := range 2 * (buckets/sweepStep + 1) {
		s.Apply([]Entry{{Index: s.Applied() + 1, Changes: [][]byte{encode(t, addA("x.example.org.", i%2))}}})
	}
	assert.Zero(t, IndexGarbage(s.View()), "after two rounds")

	applyOne(t, s, zoneDeletion("example.org."))
	const few = 16 // of two zones, with their garbage
	for i := 0; countBuckets() > few; i++ {
		require.LessOrEqual(t, i, 4*(buckets/sweepStep+1), "the index does not shrink")
		s.Apply([]Entry{{Index: s.Applied() + 1, Changes: [][]byte{encode(t, createZone(fmt.Sprintf("a%d.test.", i&1)))}}})
	}
	assert.NoError(t, CheckIndex(s.View()))
}

// Names with more types than the index supports, and large RRsets, are read from the tree.
func TestIndexLeavesLargeNamesToTree(t *testing.T) {
	const types = 257 // one more than the index supports
	s := open(t)
	big := record.MustName("big.a.test.")
	many := record.MustName("many.a.test.")
	ops := []record.Op{
		record.AddOp("", big, record.TypeA, 0, []byte{1, 2, 3, 4}).WithFlags(record.OpLenient),
		record.AddOp("", big, record.TypeTXT, 0, make([]byte, 2<<10)).WithFlags(record.OpLenient),
	}
	for i := range types {
		ops = append(ops, record.AddOp("", many, record.Type(1000+i), 0, []byte{1}).WithFlags(record.OpLenient))
	}

	applyAll(t, s, createZone("a.test."), record.Change{Ops: ops})

	v := s.View()
	require.NoError(t, CheckIndex(v))
	ref, _ := v.Zone(record.MustName("a.test.").Key())

	assert.Len(t, v.Get(ref.ID, big.Key(), record.TypeTXT).First(), 2<<10, "the large RRset")
	assert.Len(t, v.Get(ref.ID, big.Key(), record.TypeA).First(), 4, "the small RRset beside it")
	sets, _ := v.Node(ref.ID, big.Key(), nil)
	assert.Len(t, sets, 2)

	sets, _ = v.Node(ref.ID, many.Key(), nil)
	assert.Len(t, sets, types)
	assert.NotNil(t, v.Get(ref.ID, many.Key(), 1000), "the first of many types is not found")
	assert.Nil(t, v.Get(ref.ID, many.Key(), 999), "a missing type was found")
}

// The names of a load are indexed when it becomes a zone. Concurrent changes do not affect that.
func TestNamesOfLoadAreIndexedAtCommit(t *testing.T) {
	load := func(n byte, apex string) (id record.LoadID, ops []record.Op) {
		id = record.LoadID{n}
		return id, beginLoad(id, apex)
	}

	address := func(id record.LoadID, owner string) record.Op {
		return record.LoadAddOp(id, record.MustName(owner), record.TypeA, 0, []byte{192, 0, 2, 1})
	}

	end := func(kind record.OpKind, id record.LoadID) record.Change {
		return record.Change{Ops: []record.Op{{Kind: kind, Load: id}}}
	}
	assertIndexed := func(t *testing.T, s *Store, names ...string) {
		t.Helper()
		v := s.View()
		defer v.Close()

		assert.NoError(t, CheckIndex(v))
		for _, owner := range names {
			key := record.MustName(owner).Key()
			zone, ok := v.Zone(key)
			require.True(t, ok, "%s is not found", owner)
			assert.NotNil(t, v.Get(zone.ID, key, record.TypeA), "%s is not found", owner)
		}
	}

	t.Run("a refused change wrote under the id that the load got", func(t *testing.T) {
		s := open(t)
		_, refused := load(1, "a.test.")
		id, ops := load(2, "b.test.")
		results := s.Apply([]Entry{{
			Index: 1,
			Changes: [][]byte{
				encode(t, record.Change{Ops: append(refused, record.Op{Kind: record.OpLoadCommit, Load: record.LoadID{9}})}),
				encode(t, record.Change{Ops: append(ops, address(id, "www.b.test."))}),
			},
		}})[0]
		require.Equal(t, record.Refused, results[0].Status)
		require.Equal(t, record.OK, results[1].Status)

		applyOne(t, s, end(record.OpLoadCommit, id))
		assertIndexed(t, s, "www.b.test.")
	})

	t.Run("a load is aborted after some of its names were indexed", func(t *testing.T) {
		s := open(t)
		id, ops := load(1, "a.test.")
		applyOne(t, s, record.Change{Ops: append(ops, address(id, "x.a.test."))})
		other, ops := load(2, "b.test.")
		applyOne(t, s, record.Change{Ops: ops})
		applyOne(t, s, end(record.OpLoadCommit, other)) // this indexes all of its names

		applyOne(t, s, record.Change{Ops: []record.Op{address(id, "y.a.test.")}})
		applyOne(t, s, end(record.OpLoadAbort, id))
		for i := range 2 {
			applyOne(t, s, addA("b.test.", i))
		}

		assert.Zero(t, IndexGarbage(s.View()))
		assertIndexed(t, s, "b.test.")
	})
}
