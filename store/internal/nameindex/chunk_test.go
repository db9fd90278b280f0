package nameindex

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// While the table grows, shrinks and takes in separately built zones, few buckets stay loose, none
// of these keeps a block alive, and no published index changes.
func TestChangedBucketsReturnToBlocks(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	tr := btree.New()
	indexer := New()
	written := new(Written)
	var builds []*Large
	indexer.MakeLarge(2, func(l *Large) { builds = append(builds, l) })

	published := map[*Index]*btree.Node{}
	inBlocks := map[*byte]bool{}

	steps := []struct {
		zone    uint32
		changes int
		deletes bool
	}{
		{zone: 1, changes: 20, deletes: false},
		{zone: 2, changes: 3000, deletes: false}, // larger than the main index
		{zone: 3, changes: 1000, deletes: false}, // smaller
		{zone: 1, changes: 3000, deletes: false},
		{zone: 2, changes: 100, deletes: false},
		{zone: 1, changes: 20000, deletes: true},
		{zone: 2, changes: 20000, deletes: true},
		{zone: 3, changes: 20000, deletes: true},
		{zone: 1, changes: 2000, deletes: false},
	}

	for round, step := range steps {
		apex := record.MustName(fmt.Sprintf("z%d.test.", step.zone))
		written.Record(apex.AppendKey([]byte{keyformat.Zone}))
		tr.Put(apex.AppendKey([]byte{keyformat.Zone}), binary.BigEndian.AppendUint32(nil, step.zone))

		for range step.changes {
			name := record.MustName(fmt.Sprintf("n%d.%s", rnd.IntN(5000), apex))
			key := keyformat.AppendSet(nil, keyformat.RRset, step.zone, name.Key(), record.TypeA)
			written.Record(key)
			if step.deletes {
				tr.Delete(key)
			} else {
				tr.Put(key, addressSet(byte(round)))
			}
		}

		root := tr.Freeze()
		indexer.Update(root, written)
		for ; len(builds) > 0; builds = builds[1:] {
			builds[0].Build(func() bool { return false })
			checkLooseBuckets(t, &builds[0].result.Index, inBlocks)
			indexer.TakeBuilt(root, builds[0])

			for indexer.Sweep(8 * chunkSize) {
				index := indexer.Freeze()
				published[&index] = root
			}
		}

		index := indexer.Freeze()
		published[&index] = root
		checkLooseBuckets(t, &index, inBlocks)
	}

	for c := 0; indexer.MoveBuckets(c, bytes.Clone); {
		c++
	}
	published[&indexer.Index] = tr.Freeze()

	for index, root := range published {
		assert.NoError(t, index.Check(root))
	}
}

// checkLooseBuckets checks the loose buckets of idx, and adds the others to inBlocks.
func checkLooseBuckets(t *testing.T, idx *Index, inBlocks map[*byte]bool) {
	t.Helper()
	for b := range idx.buckets {
		c := idx.dirs[b/(dirSize*chunkSize)].chunks[b/chunkSize%dirSize]
		first := unsafe.SliceData(idx.bucket(b))
		require.LessOrEqual(t, len(c.loose), maxLoose, "loose buckets in the chunk of bucket %d", b)

		if c.at[b%chunkSize] > 0 {
			inBlocks[first] = true
		} else {
			require.False(t, inBlocks[first], "bucket %d is loose, but part of a block", b)
		}
	}
}
