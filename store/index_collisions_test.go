package store

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/view"
)

// largeSet is the maximum size of an RRset in the index, in bytes of rdata.
const largeSet = 1<<10 - 64

// largestOps returns ops that give a name the largest possible size in the index.
func largestOps(op record.Op, owner string) (ops []record.Op) {
	for i := range 4 {
		op.Owner = record.MustName(owner)
		op.Type = record.Type(1000 + i)
		op.TTL = 60
		op.Data = [][]byte{make([]byte, largeSet)}
		ops = append(ops, op)
	}
	return ops
}

func applyOne(t *testing.T, s *Store, c record.Change) {
	t.Helper()
	if res := s.Apply([]Entry{{Index: s.Applied() + 1, Changes: [][]byte{encode(t, c)}}}); res[0][0].Status != record.OK {
		t.Fatalf("the change returned %+v, want OK", res[0][0])
	}
}

// If a small zone is repeatedly created and deleted next to a large one, it leaves entries for the
// same name in the same bucket, faster than they are removed. They must not fill the bucket.
func TestIndexOfRecreatedZone(t *testing.T) {
	s := open(t)
	fill(t, s, 20_000)
	made := createZone("again.test.")
	made.Ops = append(made.Ops, largestOps(record.Op{Kind: record.OpAdd}, "again.test.")...)
	for range 128 {
		applyOne(t, s, made)
		applyOne(t, s, record.Change{Ops: []record.Op{{Kind: record.OpZoneDelete, Owner: record.MustName("again.test.")}}})
	}
	if err := CheckIndex(s.View()); err != nil {
		t.Fatal(err)
	}
}

// A name may be in the content of several nested zones, with all entries in one bucket.
func TestIndexOfANameInManyZones(t *testing.T) {
	s := open(t)
	const depth = 100
	owner := strings.Repeat("a.", depth+1)
	for i := range depth {
		apex := owner[2*(depth-i):]
		load := record.LoadID{byte(i + 1)}
		ops := []record.Op{
			{Kind: record.OpLoadBegin, Owner: record.MustName(apex), Load: load},
			{Kind: record.OpLoadAdd, Owner: record.MustName(apex), Type: record.TypeSOA, Data: [][]byte{soaOf(apex, 1)}, Load: load},
			{Kind: record.OpLoadAdd, Owner: record.MustName(apex), Type: record.TypeNS, Data: [][]byte{{0}}, Load: load},
		}
		ops = append(ops, largestOps(record.Op{Kind: record.OpLoadAdd, Load: load, Flags: record.OpLenient}, owner)...)
		applyOne(t, s, record.Change{Ops: append(ops, record.Op{Kind: record.OpLoadCommit, Load: load})})
	}
	v := s.View()
	key := record.MustName(owner).Key()
	for of, v := range map[string]*View{"as it grew": v, "of a start": withIndex(v, names.Of(view.StateOf(v).Root).Freeze())} {
		for i := range depth {
			zone, ok := v.FindZone(record.MustName(owner[2*(depth-i):]))
			if sets, exists := v.Node(zone.ID, key, nil); !ok || !exists || len(sets) != 4 {
				t.Errorf("index %s: zone %v: %d RRsets, want 4", of, zone.Apex, len(sets))
			}
			if set := v.Get(zone.ID, key, 1003); len(set.First()) != largeSet {
				t.Errorf("index %s: zone %v: an RRset of %d bytes", of, zone.Apex, len(set.First()))
			}
		}
	}
	for i := range depth {
		applyOne(t, s, record.Change{Ops: []record.Op{{Kind: record.OpZoneDelete, Owner: record.MustName(owner[2*(depth-i):])}}})
	}
	if err := CheckIndex(s.View()); err != nil {
		t.Fatal(err)
	}
}

// If content is loaded repeatedly, the index only keeps the last version.
func TestIndexOfReloadedZone(t *testing.T) {
	t.Parallel()
	for _, from := range []int{4, names.LargeFrom} {
		s := openLarge(t, nil)
		s.indexer.MakeLarge(from, s.startLargeIndex)
		const names = 3000
		for range 8 {
			fill(t, s, names)
			s.background.Wait()
		}
		v := s.View()
		if n := IndexGarbage(v); n > 2*names {
			t.Errorf("large from %d pages on: the index has %d old names", from, n)
		}
		if err := CheckIndex(v); err != nil {
			t.Error(err)
		}
	}
}

// The index of large content can be added next to a full bucket, which a name in many zones causes.
func TestLargeContentBesideAFullBucket(t *testing.T) {
	t.Parallel()
	const depth = 12
	for _, names := range []int{1000, 20_000} {
		s := openLarge(t, nil)
		owner := strings.Repeat("a.", depth) + "example.org."
		for i := range depth {
			apex := owner[2*(depth-i)-2:]
			made := createZone(apex)
			made.Ops = append(made.Ops, largestOps(record.Op{Kind: record.OpAdd, Zone: record.MustName(apex)}, owner)...)
			applyOne(t, s, made)
		}
		load := record.LoadID{7}
		ops := []record.Op{
			{Kind: record.OpLoadBegin, Owner: record.MustName("org."), Load: load},
			{Kind: record.OpLoadAdd, Owner: record.MustName("org."), Type: record.TypeSOA, Data: [][]byte{soaOf("org.", 1)}, Load: load},
			{Kind: record.OpLoadAdd, Owner: record.MustName("org."), Type: record.TypeNS, Data: [][]byte{{0}}, Load: load},
		}
		ops = append(ops, largestOps(record.Op{Kind: record.OpLoadAdd, Load: load}, owner)...)
		for i := range names {
			ops = append(ops, record.Op{
				Kind:  record.OpLoadAdd,
				Owner: record.MustName(fmt.Sprintf("n%d.org.", i)),
				Type:  record.TypeA,
				Data:  [][]byte{{192, 0, 2, 1}},
				Load:  load,
			})
		}
		for part := range slices.Chunk(append(ops, record.Op{Kind: record.OpLoadCommit, Load: load}), 1000) {
			applyOne(t, s, record.Change{Ops: part})
		}
		s.background.Wait()
		wantNames(t, s, 0)
	}
}
