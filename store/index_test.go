package store

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/eider-dns/eider/store/names"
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
		Owner: record.MustName(strings.TrimRight(owner+zone.String(), ".") + "."),
		TTL:   60,
	}
	switch op.Kind {
	case record.OpZoneCreate:
		op.Owner, op.Data = zone, [][]byte{soaOf("a.test.", 1), {0}}
	case record.OpZoneDelete:
		op.Owner = zone
	case record.OpLoadBegin:
		op.Owner = zone
		op.Load = load
	case record.OpLoadCommit, record.OpLoadAbort:
		op.Load = load
		op.Owner = zone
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
			op.Owner, op.Data = zone, [][]byte{soaOf("a.test.", 7)}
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
		if err != nil {
			t.Fatal(err)
		}
		defer os.RemoveAll(dir)
		s, err := Open(filepath.Join(dir, "store.db"), Options{NoSync: true})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		var held *HeldIndexes
		if rapid.Bool().Draw(t, "every content is large") {
			held = HoldIndexes(s)
		}
		if err := s.Load(context.Background()); err != nil {
			t.Fatal(err)
		}
		check := func(v *View) {
			if err := CheckIndex(v); err != nil {
				t.Fatal(err)
			}
		}
		index := uint64(0)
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
				e := Entry{Index: index + 1}
				index++
				for range rapid.IntRange(1, 3).Draw(t, "changes") {
					c := record.Change{Ops: rapid.SliceOfN(rapid.Custom(drawIndexOp), 1, 4).Draw(t, "ops")}
					b, err := c.AppendBinary(nil)
					if err != nil {
						t.Fatal(err)
					}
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
				check(withIndex(s.View(), names.Of(root).Freeze()))
			},
			"": func(t *rapid.T) {
				check(s.View())
				for _, v := range old[max(0, len(old)-4):] {
					check(v)
				}
			},
		})
	})
}

// Zones are found regardless of their number, and also after it has decreased.
func TestFewZonesAndMany(t *testing.T) {
	s := open(t)
	var apexes []string
	apply := func(c record.Change) {
		t.Helper()
		if res := s.Apply([]Entry{{Index: s.Applied() + 1, Changes: [][]byte{encode(t, c)}}})[0][0]; res.Status != record.OK {
			t.Fatalf("the change returned %+v, want OK", res)
		}
		v := s.View()
		if err := CheckIndex(v); err != nil {
			t.Fatal(err)
		}
		if err := CheckIndex(withIndex(v, names.Of(view.StateOf(v).Root).Freeze())); err != nil {
			t.Fatalf("created again: %v", err)
		}
		for _, apex := range append(apexes, "org.", "example.org.", ".") {
			for _, owner := range []string{apex, "x." + strings.TrimPrefix(apex, ".")} {
				key := record.MustName(owner).Key()
				got, ok := v.Zone(key)
				want, exists := names.ZoneIn(view.StateOf(v).Root, key)
				if ok != exists || got.ID != want.ID || got.KeyLen != want.KeyLen {
					t.Errorf("zone of %s: got %v %v, want %v %v", owner, got, ok, want, exists)
				}
			}
		}
	}
	for i := range 16 {
		apexes = append(apexes, strings.Repeat("a.", i%4)+fmt.Sprintf("z%d.example.org.", i/4))
		apply(createZone(apexes[i]))
	}
	apply(createZone("example.org."))
	apply(createZone("org."))
	for _, apex := range append([]string{"org."}, apexes...) {
		apply(record.Change{Ops: []record.Op{{Kind: record.OpZoneDelete, Owner: record.MustName(apex)}}})
	}
	apply(addA("x.example.org.", 1))
}

// With tens of thousands of zones, the names above their apexes need no index entries.
func TestIndexOfManyZones(t *testing.T) {
	s := open(t)
	const zones, each = 15_000, 500
	for first := 0; first < zones; first += each {
		var ops []record.Op
		for i := first; i < first+each; i++ {
			c := createZone("org.")
			c.Ops[0].Owner = record.MustName(fmt.Sprintf("%d.%d.10.in-addr.arpa.", i%256, i/256))
			ops = append(ops, c.Ops...)
		}
		res := s.Apply([]Entry{{Index: s.Applied() + 1, Changes: [][]byte{encode(t, record.Change{Ops: ops})}}})[0][0]
		if res.Status != record.OK {
			t.Fatalf("the change returned %+v, want OK", res)
		}
	}
	v := s.View()
	for _, n := range []names.Index{view.StateOf(v).Names, names.Of(view.StateOf(v).Root).Freeze()} {
		if err := CheckIndex(withIndex(v, n)); err != nil {
			t.Fatal(err)
		}
		n.EachBucket(func(bucket []byte) {
			if len(bucket) > 16<<10 {
				t.Errorf("a bucket of %d bytes", len(bucket))
			}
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
		if round > 0 && garbage < 10_000 {
			t.Fatalf("round %d: %d entries of garbage, the test is too easy", round, garbage)
		}
		if err := CheckIndex(s.View()); err != nil {
			t.Fatal(err)
		}
	}
	count := func() (n int) {
		namesOf(s.View()).EachBucket(func([]byte) { n++ })
		return n
	}
	const sweepStep = 64 // number of buckets that a commit checks
	buckets := count()
	for i := range 2 * (buckets/sweepStep + 1) {
		s.Apply([]Entry{{Index: s.Applied() + 1, Changes: [][]byte{encode(t, addA("x.example.org.", i%2))}}})
	}
	if garbage := IndexGarbage(s.View()); garbage != 0 {
		t.Errorf("%d entries of garbage are left after two rounds", garbage)
	}
	s.Apply([]Entry{{
		Index:   s.Applied() + 1,
		Changes: [][]byte{encode(t, record.Change{Ops: []record.Op{{Kind: record.OpZoneDelete, Owner: record.MustName("example.org.")}}})},
	}})
	const few = 16 // of two zones, with their garbage
	for i := 0; count() > few; i++ {
		if i > 4*(buckets/sweepStep+1) {
			t.Fatalf("%d buckets are left of %d", count(), buckets)
		}
		s.Apply([]Entry{{Index: s.Applied() + 1, Changes: [][]byte{encode(t, createZone(fmt.Sprintf("a%d.test.", i&1)))}}})
	}
	if err := CheckIndex(s.View()); err != nil {
		t.Error(err)
	}
}

// Names with more types than the index supports, and large RRsets, are read from the tree.
func TestIndexLeavesLargeNamesToTree(t *testing.T) {
	const types = 257 // one more than the index supports
	s := open(t)
	ops := []record.Op{
		{
			Kind: record.OpAdd, Flags: record.OpLenient, Owner: record.MustName("big.a.test."), Type: record.TypeA,
			Data: [][]byte{{1, 2, 3, 4}},
		},
		{
			Kind: record.OpAdd, Flags: record.OpLenient, Owner: record.MustName("big.a.test."),
			Type: record.TypeTXT, Data: [][]byte{make([]byte, 2<<10)},
		},
	}
	for i := range types {
		ops = append(ops, record.Op{
			Kind:  record.OpAdd,
			Flags: record.OpLenient,
			Owner: record.MustName("many.a.test."),
			Type:  record.Type(1000 + i),
			Data:  [][]byte{{1}},
		})
	}
	s.Apply([]Entry{{Index: 1, Changes: [][]byte{encode(t, createZone("a.test.")), encode(t, record.Change{Ops: ops})}}})
	v := s.View()
	if err := CheckIndex(v); err != nil {
		t.Fatal(err)
	}
	ref, _ := v.Zone(record.MustName("a.test.").Key())
	big := record.MustName("big.a.test.").Key()
	many := record.MustName("many.a.test.").Key()
	if set := v.Get(ref.ID, big, record.TypeTXT); len(set.First()) != 2<<10 {
		t.Errorf("the large RRset: %d bytes", len(set.First()))
	}
	if set := v.Get(ref.ID, big, record.TypeA); len(set.First()) != 4 {
		t.Errorf("the small RRset beside it: %x", set)
	}
	if sets, _ := v.Node(ref.ID, big, nil); len(sets) != 2 {
		t.Errorf("%d RRsets, want 2", len(sets))
	}
	if sets, _ := v.Node(ref.ID, many, nil); len(sets) != types {
		t.Errorf("%d RRsets, want %d", len(sets), types)
	}
	if set := v.Get(ref.ID, many, 1000); set == nil {
		t.Error("the first of many types is not found")
	}
	if set := v.Get(ref.ID, many, 999); set != nil {
		t.Error("a missing type was found")
	}
}

// The names of a load are indexed when it becomes a zone. Concurrent changes do not affect that.
func TestNamesOfLoadAreIndexedAtCommit(t *testing.T) {
	load := func(n byte, apex string) (id record.LoadID, ops []record.Op) {
		id = record.LoadID{n}
		return id, []record.Op{
			{Kind: record.OpLoadBegin, Owner: record.MustName(apex), Load: id},
			{Kind: record.OpLoadAdd, Owner: record.MustName(apex), Type: record.TypeSOA, Data: [][]byte{soaOf(apex, 1)}, Load: id},
			{Kind: record.OpLoadAdd, Owner: record.MustName(apex), Type: record.TypeNS, Data: [][]byte{{0}}, Load: id},
		}
	}
	address := func(id record.LoadID, owner string) record.Op {
		return record.Op{
			Kind: record.OpLoadAdd, Owner: record.MustName(owner), Type: record.TypeA, Data: [][]byte{{192, 0, 2, 1}}, Load: id,
		}
	}
	end := func(kind record.OpKind, id record.LoadID) record.Change {
		return record.Change{Ops: []record.Op{{Kind: kind, Load: id}}}
	}
	whole := func(t *testing.T, s *Store, names ...string) {
		t.Helper()
		v := s.View()
		defer v.Close()
		if err := CheckIndex(v); err != nil {
			t.Error(err)
		}
		for _, owner := range names {
			key := record.MustName(owner).Key()
			if zone, ok := v.Zone(key); !ok || v.Get(zone.ID, key, record.TypeA) == nil {
				t.Errorf("%s is not found", owner)
			}
		}
	}

	t.Run("a refused change wrote under the id that the load got", func(t *testing.T) {
		s := open(t)
		_, refused := load(1, "a.test.")
		id, ops := load(2, "b.test.")
		results := s.Apply([]Entry{{Index: 1, Changes: [][]byte{
			encode(t, record.Change{Ops: append(refused, record.Op{Kind: record.OpLoadCommit, Load: record.LoadID{9}})}),
			encode(t, record.Change{Ops: append(ops, address(id, "www.b.test."))}),
		}}})[0]
		if results[0].Status != record.Refused || results[1].Status != record.OK {
			t.Fatalf("the results are %+v, want Refused, then OK", results)
		}
		applyOne(t, s, end(record.OpLoadCommit, id))
		whole(t, s, "www.b.test.")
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
		if n := IndexGarbage(s.View()); n > 0 {
			t.Errorf("%d of its names stay in the index", n)
		}
		whole(t, s, "b.test.")
	})
}
