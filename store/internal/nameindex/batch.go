package nameindex

import (
	"encoding/binary"
	"slices"
	"unsafe"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/record"
)

// maxBatchBytes is the size at which a batch of entries is inserted.
const maxBatchBytes = 8 << 20

// entryBatch collects entries to insert them in bucket order. Inserting them individually would
// copy the path to each bucket and stall on cache misses.
type entryBatch struct {
	entries []byte   // each prefixed by its length
	order   []uint64 // bucket number << 32 | offset in entries
}

// addContent indexes the names of a content that a zone refers to, unless they are indexed already.
// This happens when a zone is created, loaded or restored; no query needs them earlier.
func (ix *Indexer) addContent(root *btree.Node, id uint32, apex []byte) {
	if _, known := ix.contents[id]; known {
		return
	}
	garbage := ix.dead[id] || ix.deadNext[id] // entries remain from an earlier time when a zone referred to it
	delete(ix.dead, id)
	delete(ix.deadNext, id)
	c := contentInfo{apex: len(apex)}
	if ix.isLarge(root, id) {
		if garbage {
			ix.purge(id)
		}
		ix.startLarge(root, id, apex)
		return
	}
	if !garbage {
		c.completeIn = ix.generation
	}
	ix.contents[id] = c
	for name, sets := range EachNameOf(root, id, len(apex)) {
		ix.addEntry(id, name, sets)
	}
}

// addEntry adds the entry of a name to the batch, which putEntries inserts.
func (ix *Indexer) addEntry(id uint32, name []byte, sets []record.TypeSet) {
	ix.updateDepths(id, name, sets)
	b := &ix.batch
	start := len(b.entries)
	b.entries = appendNameEntry(append(b.entries, 0, 0, 0, 0), id, name, sets)
	binary.LittleEndian.PutUint32(b.entries[start:], uint32(len(b.entries)-start-4))
	b.order = append(b.order, uint64(bucketIndex(hashName(name), ix.buckets))<<32|uint64(start))
	if len(b.entries) > maxBatchBytes {
		ix.putEntries()
	}
}

// putEntries inserts the entries of the batch in bucket order, and empties the batch.
func (ix *Indexer) putEntries() {
	b := &ix.batch
	slices.Sort(b.order)
	for i, o := range b.order {
		if i%maxWarm == 0 {
			ix.warmBuckets(b.order[i:min(i+maxWarm, len(b.order))])
		}
		e := b.entries[uint32(o):]
		e = e[4 : 4+binary.LittleEndian.Uint32(e)]
		ix.put(binary.LittleEndian.Uint32(e), entryKey(e), e)
	}
	b.entries = b.entries[:0]
	b.order = b.order[:0]
	if cap(b.entries) > maxScratch {
		b.entries = nil
		b.order = nil
	}
}

func entryKey(e []byte) []byte {
	return e[entryHeader : entryHeader+int(binary.LittleEndian.Uint16(e[4:]))]
}

// warmBuckets prefetches the buckets of batch entries.
func (ix *Indexer) warmBuckets(order []uint64) {
	var addrs [maxWarm]unsafe.Pointer
	for i, o := range order {
		if b := uint32(o >> 32); b < ix.buckets { // the table may have shrunk
			addrs[i] = unsafe.Pointer(ix.head(b))
		}
	}
	prefetch(&addrs[0], len(order))
}
