package store

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/view"
)

// largeSet is the maximum size of an RRset in the index, in bytes of rdata.
const largeSet = 1<<10 - 64

// largestOps returns ops that give a name the largest possible size in the index.
func largestOps(op record.Op, owner string) (ops []record.Op) {
	for i := range 4 {
		op.Name = record.MustName(owner)
		op.Type = record.Type(1000 + i)
		op.TTL = 60
		op.Data = [][]byte{make([]byte, largeSet)}
		ops = append(ops, op)
	}
	return ops
}

func applyOne(t *testing.T, s *Store, c record.Change) {
	t.Helper()
	applyAll(t, s, c)
}

// If a small zone is repeatedly created and deleted next to a large one, it leaves entries for the
// same name in the same bucket, faster than they are removed. They must not fill the bucket.
func TestIndexOfRecreatedZone(t *testing.T) {
	s := open(t)
	fill(t, s, 20_000)
	create := createZone("again.test.")
	create.Ops = append(create.Ops, largestOps(record.Op{Kind: record.OpAdd}, "again.test.")...)

	for range 128 {
		applyOne(t, s, create)
		applyOne(t, s, zoneDeletion("again.test."))
	}

	require.NoError(t, CheckIndex(s.View()))
}

// A name may be in the content of several nested zones, with all entries in one bucket.
func TestIndexOfANameInManyZones(t *testing.T) {
	s := open(t)
	const depth = 100
	owner := strings.Repeat("a.", depth+1)

	for i := range depth {
		apex := owner[2*(depth-i):]
		load := record.LoadID{byte(i + 1)}
		ops := beginLoad(load, apex)
		ops = append(ops, largestOps(record.Op{Kind: record.OpLoadAdd, Load: load, Flags: record.OpLenient}, owner)...)
		applyOne(t, s, record.Change{Ops: append(ops, record.Op{Kind: record.OpLoadCommit, Load: load})})
	}

	v := s.View()
	key := record.MustName(owner).Key()
	views := map[string]*View{
		"the index as it grew": v,
		"the index of a start": withIndex(v, nameindex.Of(view.StateOf(v).Root).Freeze()),
	}
	for name, v := range views {
		t.Run(name, func(t *testing.T) {
			for i := range depth {
				zone, ok := v.FindZone(record.MustName(owner[2*(depth-i):]))
				require.True(t, ok, "zone %d", i)

				sets, exists := v.Node(zone.ID, key, nil)
				assert.True(t, exists, "zone %d", i)
				assert.Len(t, sets, 4, "zone %d", i)
				assert.Len(t, v.Get(zone.ID, key, 1003).First(), largeSet, "zone %d", i)
			}
		})
	}

	for i := range depth {
		applyOne(t, s, zoneDeletion(owner[2*(depth-i):]))
	}
	require.NoError(t, CheckIndex(s.View()))
}

// If content is loaded repeatedly, the index only keeps the last version.
func TestIndexOfReloadedZone(t *testing.T) {
	t.Parallel()
	for _, from := range []int{4, nameindex.LargeFrom} {
		s := openLarge(t, nil)
		s.indexer.MakeLarge(from, s.startLargeIndex)
		const names = 3000

		for range 8 {
			fill(t, s, names)
			s.background.Wait()
		}

		v := s.View()
		assert.LessOrEqual(t, IndexGarbage(v), 2*names, "large from %d pages on", from)
		assert.NoError(t, CheckIndex(v))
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
			create := createZone(apex)
			create.Ops = append(create.Ops, largestOps(record.Op{Kind: record.OpAdd, Zone: record.MustName(apex)}, owner)...)
			applyOne(t, s, create)
		}

		load := record.LoadID{7}
		ops := beginLoad(load, "org.")
		ops = append(ops, largestOps(record.Op{Kind: record.OpLoadAdd, Load: load}, owner)...)
		for i := range names {
			ops = append(ops, record.LoadAddOp(load, record.MustName(fmt.Sprintf("n%d.org.", i)), record.TypeA, 0, []byte{192, 0, 2, 1}))
		}

		for part := range slices.Chunk(append(ops, record.Op{Kind: record.OpLoadCommit, Load: load}), 1000) {
			applyOne(t, s, record.Change{Ops: part})
		}

		s.background.Wait()
		wantNames(t, s, 0)
	}
}
