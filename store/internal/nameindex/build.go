package nameindex

import (
	"bytes"
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"unsafe"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// This file builds an index from scratch, for a whole tree or for one large content. Inserting the
// names one by one would copy and split each bucket many times. So a build reads the tree twice: it
// first measures all buckets, then allocates them in the blocks of their chunks, and fills them in
// place.

// EachNameOf iterates over all names of a content in a frozen root, in key order, including the
// empty non-terminals from the apex down. apex is the length of the key of the apex. The yielded
// slices are valid until the next iteration.
func EachNameOf(root *btree.Node, id uint32, apex int) iter.Seq2[[]byte, []record.TypeSet] {
	return func(yield func(name []byte, sets []record.TypeSet) bool) {
		var w nameWalker
		w.seek(root, id)
		if w.valid && w.id == id {
			w.names(apex)(yield)
		}
	}
}

// nameWalker iterates over the names of consecutive contents.
type nameWalker struct {
	c     btree.Cursor
	key   []byte // key of the current RRset
	id    uint32 // content ID of the current RRset
	valid bool   // false: the cursor is past all contents
	last  []byte // key prefix of the previous name, including the content ID
	sets  []record.TypeSet
}

// seek moves to the first RRset of a content, or of the next nonempty content.
func (w *nameWalker) seek(root *btree.Node, id uint32) {
	w.valid = w.c.Seek(root, keyformat.AppendID(nil, keyformat.RRset, id))
	if w.valid {
		w.key = w.c.AppendKey(w.key[:0])
		w.readID()
	}
}

// next moves to the next RRset.
func (w *nameWalker) next() {
	w.valid = w.c.Next()
	if w.valid {
		w.key, _ = w.c.Read(w.key)
		w.readID()
	}
}

func (w *nameWalker) readID() {
	w.valid = w.key[0] == keyformat.RRset
	if w.valid {
		w.id = binary.BigEndian.Uint32(w.key[1:])
	}
}

// names is like EachNameOf for the content at whose first RRset the cursor is. A complete iteration
// leaves the cursor after its last RRset.
func (w *nameWalker) names(apex int) iter.Seq2[[]byte, []record.TypeSet] {
	return func(yield func(name []byte, sets []record.TypeSet) bool) {
		flush := func() bool {
			more := len(w.sets) == 0 || yield(w.last[keyformat.IDLen:], w.sets)
			clear(w.sets)
			w.sets = w.sets[:0]
			return more
		}
		w.last = w.last[:0]
		for id := w.id; w.valid && w.id == id; w.next() {
			name := w.key[:len(w.key)-3]
			if !bytes.Equal(name, w.last) {
				if !flush() {
					return
				}
				// Ancestors that name does not share with the previous name are empty
				// non-terminals: any data of theirs would have been visited.
				for i := max(keyformat.IDLen+apex, btree.CommonPrefix(name, w.last)+1); i < len(name); i++ {
					if (i == keyformat.IDLen || name[i-1] == 0) && !yield(name[keyformat.IDLen:i], nil) {
						return
					}
				}
				w.last = append(w.last[:0], name...)
			}
			w.sets = append(w.sets, record.TypeSet{Type: record.Type(binary.BigEndian.Uint16(w.key[len(w.key)-2:])), Set: w.c.Val()})
		}
		flush()
	}
}

// EachZone iterates over the apex keys and values of all zones in a frozen root.
func EachZone(root *btree.Node) iter.Seq2[[]byte, []byte] {
	return func(yield func(apex, val []byte) bool) {
		var key []byte
		space := []byte{keyformat.Zone}
		var c btree.Cursor
		for ok := c.Seek(root, space); ok && c.HasPrefix(space); ok = c.Next() {
			key = c.AppendKey(key[:0])
			if !yield(key[1:], c.Val()) {
				return
			}
		}
	}
}

// Of builds the index of a whole tree.
func Of(root *btree.Node) *Indexer { return build(root, func() bool { return false }) }

// build is like Of, but returns an incomplete index soon after stop returns true.
func build(root *btree.Node, stop func() bool) *Indexer {
	ix := New()
	ix.contents = make(map[uint32]contentInfo, CountZones(root))
	for apex, val := range EachZone(root) {
		ix.contents[keyformat.ZoneID(val)] = contentInfo{apex: len(apex)}
	}
	ix.fillFrom(0, func(fn entryFunc) (complete bool) { return ix.eachEntry(root, stop, fn) })
	if stop() {
		return ix
	}
	ix.rebuildViewFilter(root)
	for apex, val := range EachZone(root) {
		ix.zones++
		ix.putListed(apex, keyformat.ZoneID(val))
	}
	return ix
}

// entryFunc receives an entry, which is only valid during the call.
type entryFunc func(id uint32, key, e []byte)

// fillFrom fills an empty index with the entries that each yields. It calls each twice: to measure
// the buckets, and to fill them. The table gets enough buckets for extraBytes of further entries.
// fillFrom stops if each reports an incomplete iteration.
func (ix *Indexer) fillFrom(extraBytes int, each func(fn entryFunc) (complete bool)) {
	type measured struct{ hash, size uint32 } // bucketIndex uses 32 bits of a hash
	var entries []measured
	total := extraBytes
	measure := func(_ uint32, key, e []byte) {
		n := padded(len(e))
		entries = append(entries, measured{uint32(hashName(key)), uint32(n)})
		total += 4 + n // with tag and slot
	}
	if !each(measure) {
		return
	}

	ix.buckets = uint32(total/(bucketSize-headSize(1))) + 1
	plan := make([]bucketPlan, ix.buckets)
	for _, e := range entries {
		b := &plan[bucketIndex(uint64(e.hash), ix.buckets)]
		b.count++
		b.size += e.size
	}
	entries = nil
	ix.makeBuckets(plan)

	hasCrowded := slices.Contains(plan, crowdedPlan) // saves a cache miss for each entry
	var f fillBatch
	var deferred []deferredEntry
	complete := each(func(id uint32, key, e []byte) {
		h := hashName(key)
		if hasCrowded && plan[bucketIndex(h, ix.buckets)] == crowdedPlan {
			deferred = append(deferred, deferredEntry{id, bytes.Clone(key), bytes.Clone(e)})
		} else if f.add(h, e) {
			ix.fill(&f, plan)
		}
	})
	if !complete {
		return
	}

	ix.fill(&f, plan)
	for i := range deferred {
		ix.put(deferred[i].id, deferred[i].key, deferred[i].e)
	}
}

// makeBuckets allocates the planned buckets, and resets plan to track how far they are filled.
func (ix *Indexer) makeBuckets(plan []bucketPlan) {
	ix.dirs = nil
	ix.size = 0
	ix.dirsCopied = true
	for from := 0; from < len(plan); from += chunkSize {
		ix.makeChunk(ix.writableChunk(uint32(from)), plan[from:min(from+chunkSize, len(plan))])
	}
}

// makeChunk is makeBuckets for one chunk.
func (ix *Indexer) makeChunk(c *chunk, plan []bucketPlan) {
	var counts, sizes [chunkSize]int
	for i, b := range plan {
		head := headSize(int(b.count))
		counts[i] = int(b.count)
		sizes[i] = head + int(b.size)
		plan[i] = bucketPlan{0, uint32(head)}
		if sizes[i] > bucketFull {
			counts[i] = 0
			sizes[i] = headSize(0)
			plan[i] = crowdedPlan
		}
		ix.size += sizes[i]
	}

	c.allocate(&sizes)
	for i := range plan {
		bucket(c.block[c.at[i]:][:sizes[i]]).setHeader(counts[i])
	}
}

// bucketPlan holds the number and size of the entries of a bucket: first the planned ones, then
// those filled in so far.
type bucketPlan struct{ count, size uint32 }

// crowdedPlan marks a bucket that would exceed bucketFull, which is possible because a name can be
// in one zone per label. Its entries are inserted individually by put, which leaves some RRsets in
// the tree only.
var crowdedPlan = bucketPlan{math.MaxUint32, 0}

type deferredEntry struct {
	id     uint32
	key, e []byte
}

// fillBatch holds entries for random buckets. Each would cause three cache misses in sequence; a
// batch prefetches them together, like Warm.
type fillBatch struct {
	n      int
	hashes [maxWarm]uint64
	ends   [maxWarm]int // end offset of each entry in data
	data   []byte
}

// add adds an entry and reports whether the batch is full.
func (f *fillBatch) add(h uint64, e []byte) bool {
	f.data = append(f.data, e...)
	f.hashes[f.n] = h
	f.ends[f.n] = len(f.data)
	f.n++
	return f.n == maxWarm
}

// fill writes the entries of a batch to their planned buckets, and empties the batch.
func (ix *Indexer) fill(f *fillBatch, plan []bucketPlan) {
	var addrs [2 * maxWarm]unsafe.Pointer
	var plans [maxWarm]*bucketPlan
	var buckets [maxWarm]*byte
	for i, h := range f.hashes[:f.n] {
		plans[i] = &plan[bucketIndex(h, ix.buckets)]
		addrs[i] = unsafe.Pointer(plans[i])
	}
	prefetch(&addrs[0], f.n)

	for i, h := range f.hashes[:f.n] {
		buckets[i] = ix.head(bucketIndex(h, ix.buckets))
		addrs[2*i] = unsafe.Pointer(buckets[i])
		addrs[2*i+1] = unsafe.Add(addrs[2*i], plans[i].size) // within the bucket, since an entry will be written there
	}
	prefetch(&addrs[0], 2*f.n)

	start := 0
	for i, h := range f.hashes[:f.n] {
		p := bucketAt(buckets[i])
		b := plans[i]
		e := f.data[start:f.ends[i]]
		p.setSlot(int(b.count), tagOf(h), int(b.size))
		copy(p[b.size:], e)
		b.count++
		b.size += uint32(padded(len(e)))
		start = f.ends[i]
	}

	f.n = 0
	f.data = f.data[:0]
}

// eachEntry calls fn with the entries of all names and zones in root, until stop returns true.
func (ix *Indexer) eachEntry(root *btree.Node, stop func() bool, fn entryFunc) (complete bool) {
	var w nameWalker
	for w.seek(root, 0); w.valid; {
		if c, ok := ix.contents[w.id]; ok {
			if !ix.eachEntryOf(&w, c, stop, fn) {
				return false
			}
		} else if w.id == math.MaxUint32 {
			break
		} else { // retained versions and open loads are not indexed
			w.seek(root, w.id+1)
		}
	}
	for apex, val := range EachZone(root) {
		id := keyformat.ZoneID(val)
		ix.apexes.Add(record.KeyLabels(apex))
		ix.buf = appendZoneEntry(ix.buf[:0], apex, id, ix.contents[id].depths)
		fn(0, apex, ix.buf)
	}
	return !stop()
}

// eachEntryOf is like eachEntry for the names of the content c, at which w is positioned.
func (ix *Indexer) eachEntryOf(w *nameWalker, c contentInfo, stop func() bool, fn entryFunc) (complete bool) {
	id := w.id
	oldDepths := c.depths
	for name, sets := range w.names(c.apex) {
		if stop() {
			return false
		}
		c.depths = depthsWith(c.depths, name, sets)
		ix.buf = appendNameEntry(ix.buf[:0], id, name, sets)
		fn(id, name, ix.buf)
	}
	if c.depths != oldDepths {
		ix.contents[id] = c
	}
	return true
}
