package nameindex

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// addressSet returns an RRset with one A record.
func addressSet(last byte) record.Set {
	r := record.RRset{Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, last}}}
	return r.Append(nil)
}

// Both an updated and a rebuilt index match the tree while names and zones are added and removed.
func TestIndexMatchesTree(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	tr := btree.New()
	ix := New()
	w := new(Written)
	put := func(key, val []byte) { w.Record(key); tr.Put(key, val) }
	apexes := []string{"a.test.", "b.a.test.", "test."}
	ids := []uint32{1, 2, 3}
	next := uint32(4)
	for round := range 400 {
		for range rnd.IntN(20) {
			i := rnd.IntN(len(apexes))
			id := ids[i]
			zone := record.MustName(apexes[i]).AppendKey([]byte{keyformat.Zone})
			name := record.MustName(fmt.Sprintf("n%d.x%d.%s", rnd.IntN(50), rnd.IntN(5), apexes[i]))
			key := keyformat.AppendSet(nil, keyformat.RRset, id, name.Key(), record.TypeA)
			switch rnd.IntN(30) {
			case 0: // delete the zone and its content
				w.Drop(id)
				w.Record(zone)
				tr.Delete(zone)
				tr.DeleteRange(keyformat.AppendID(nil, keyformat.RRset, id), keyformat.AppendID(nil, keyformat.RRset, id+1))
				ids[i] = next // IDs are never reused
				next++
			case 1, 2, 3:
				w.Record(key)
				tr.Delete(key)
			default:
				put(zone, binary.BigEndian.AppendUint32(nil, id))
				put(key, addressSet(byte(round)))
			}
		}
		root := tr.Freeze()
		ix.Update(root, w)
		updated := ix.Freeze()
		rebuilt := Of(root).Freeze()
		for kind, idx := range map[string]*Index{"updated": &updated, "rebuilt": &rebuilt} {
			if err := idx.Check(root); err != nil {
				t.Fatalf("round %d, %s: %v", round, kind, err)
			}
		}
	}
}

// The table may shrink after the bucket of a batch entry was computed.
func TestPrefetchAfterTableShrinks(*testing.T) { New().warmBuckets([]uint64{5 * chunkSize << 32}) }

// Closing a store does not wait for a background build to finish.
func TestBuildStopsPromptly(t *testing.T) {
	tr := btree.New()
	for id := range uint32(100) {
		apex := record.MustName(fmt.Sprintf("z%d.test.", id))
		tr.Put(apex.AppendKey([]byte{keyformat.Zone}), binary.BigEndian.AppendUint32(nil, id+1))
		tr.Put(keyformat.AppendSet(nil, keyformat.RRset, id+1, apex.Key(), record.TypeA), addressSet(1))
	}
	root := tr.Freeze()
	ix, whole := Later(root)
	calls := 0
	whole.Build(func() bool { calls++; return calls > 10 })
	if calls > 15 || ix.Take(root, whole) {
		t.Errorf("the build continued for %d names, or produced an index", calls-10)
	}
}
