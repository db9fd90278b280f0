package names

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"testing"
	"unsafe"

	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/tree"
)

// While the table grows, shrinks and takes in separately built zones, few buckets stay loose, none
// of these keeps a block alive, and no published index changes.
func TestChangedBucketsReturnToBlocks(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	tr := tree.New()
	x := New()
	w := new(Written)
	var builds []*Large
	x.MakeLarge(2, func(l *Large) { builds = append(builds, l) })
	published := map[*Index]*tree.Node{}
	inBlocks := map[*byte]bool{}
	for round, step := range []struct {
		zone    uint32
		changes int
		deletes bool
	}{
		{1, 20, false},
		{2, 3000, false}, // larger than the main index
		{3, 1000, false}, // smaller
		{1, 3000, false},
		{2, 100, false},
		{1, 20000, true},
		{2, 20000, true},
		{3, 20000, true},
		{1, 2000, false},
	} {
		apex := record.MustName(fmt.Sprintf("z%d.test.", step.zone))
		w.Note(apex.AppendKey([]byte{layout.Zone}))
		tr.Put(apex.AppendKey([]byte{layout.Zone}), binary.BigEndian.AppendUint32(nil, step.zone))
		for range step.changes {
			name := record.MustName(fmt.Sprintf("n%d.%s", rnd.IntN(5000), apex))
			key := layout.AppendSet(nil, layout.RRset, step.zone, name.Key(), record.TypeA)
			w.Note(key)
			if step.deletes {
				tr.Delete(key)
			} else {
				tr.Put(key, addressSet(byte(round)))
			}
		}
		root := tr.Freeze()
		x.Update(root, w)
		for ; len(builds) > 0; builds = builds[1:] {
			builds[0].Build(func() bool { return false })
			checkLooseBuckets(t, &builds[0].result.Index, inBlocks)
			x.TakeBuilt(root, builds[0])
			for x.Sweep(8 * chunkSize) {
				index := x.Freeze()
				published[&index] = root
			}
		}
		index := x.Freeze()
		published[&index] = root
		checkLooseBuckets(t, &index, inBlocks)
	}
	for c := 0; x.MoveBuckets(c, bytes.Clone); {
		c++
	}
	published[&x.Index] = tr.Freeze()
	for index, root := range published {
		if err := index.Check(root); err != nil {
			t.Error(err)
		}
	}
}

// checkLooseBuckets checks the loose buckets of n, and adds the others to inBlocks.
func checkLooseBuckets(t *testing.T, n *Index, inBlocks map[*byte]bool) {
	t.Helper()
	for b := range n.buckets {
		c, first := n.dirs[b/(dirSize*chunkSize)].chunks[b/chunkSize%dirSize], unsafe.SliceData(n.bucket(b))
		switch {
		case len(c.loose) > maxLoose:
			t.Fatalf("the chunk of bucket %d has %d loose buckets", b, len(c.loose))
		case c.at[b%chunkSize] > 0:
			inBlocks[first] = true
		case inBlocks[first]:
			t.Fatalf("bucket %d is loose, but part of a block", b)
		}
	}
}
