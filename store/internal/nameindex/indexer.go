package nameindex

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"slices"
	"sort"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// This file keeps the [Index] up to date. The Index is a hash table of the zones and names in the
// tree. It grows and shrinks by one bucket at a time (linear hashing). Queries read it without
// locks, so a published bucket is never modified, but replaced by a copy. Terms:
//
//   - A *content* is the set of RRsets under one ID. A zone refers to one content, and a load fills
//     a new one. Parameters named zone hold this ID; 0 marks the entry of a zone itself.
//   - A *generation* is the time between two calls of [Indexer.Freeze].
//   - An entry is *garbage* if its content is in dead or deadNext. The *sweep* removes such
//     entries, a few buckets at a time.
//   - A *chunk* stores consecutive buckets in one allocation, its *block*. The copy that replaces a
//     bucket is *loose*: it has its own allocation. *Packing* a chunk copies all its buckets to a
//     new block, so that Go's garbage collector has fewer objects to mark (chunk.go).

// Indexer keeps an Index consistent with the tree. Only the goroutine of the state machine may use
// it.
//
// The entry of a name depends only on the current tree, so it is harmless to report unchanged
// names, such as those of changes that were rolled back.
type Indexer struct {
	Index
	generation uint64
	dirsCopied bool                   // Index.dirs was copied in this generation
	unpacked   []uint32               // numbers of the chunks that wait to be packed
	size       int                    // total size of the buckets in bytes
	contents   map[uint32]contentInfo // the contents that zones refer to; no others are indexed

	// The entries of dropped contents are garbage, which an incremental sweep removes. Contents
	// that are dropped during a pass wait in deadNext for the next one.
	dead, deadNext map[uint32]bool
	sweep          uint32 // the next bucket to sweep

	wholeBuild *Whole            // the background build of the whole index; nil when it is done
	large      map[uint32]*Large // contents that are being indexed in the background
	largeFrom  int               // minimum number of pages for indexing in the background
	startBuild func(l *Large)    // starts a background build; nil disables them

	batch entryBatch
	sets  []record.TypeSet // scratch
	buf   []byte           // scratch
}

// contentInfo describes a content that is indexed or being indexed.
type contentInfo struct {
	apex       int           // length of the key of the apex
	completeIn uint64        // the generation that inserted all its names; 0 if old entries may exist or names are pending
	depths     record.Depths // the label counts at which it may have zone cuts, DNAMEs and wildcards
}

const (
	// bucketSize is the mean size of a bucket in bytes, about 3 names. The head and the entry are
	// then usually within the two cache lines that a processor fetches together. Larger buckets
	// slow down queries and copying; smaller ones need more pointers.
	bucketSize = 256
	// maxScratch is the maximum size in bytes of a buffer that is reused for the next commit.
	maxScratch = 1 << 20
	// bucketSparse is the mean size below which buckets are merged.
	bucketSparse = bucketSize / 4
	// bucketCrowded is the size above which put removes the garbage of a bucket at once. A zone
	// that is replaced repeatedly leaves entries in the same buckets faster than the sweep removes
	// them.
	bucketCrowded = 64 * bucketSize
	// bucketFull is the size of a bucket above which further entries omit their RRsets, which are
	// then read from the tree. Hashing cannot prevent such a bucket: the hash ignores the content,
	// and one name may occur in the zone of each of its ancestors.
	bucketFull = maxBucket / 8
	// sweepStep is the number of buckets that a commit sweeps, plus one per changed or loaded name.
	sweepStep = 64
)

// New returns the indexer of an empty tree.
func New() *Indexer {
	ix := &Indexer{contents: make(map[uint32]contentInfo), dead: make(map[uint32]bool), deadNext: make(map[uint32]bool), generation: 1}
	ix.buckets = 1
	ix.zoneList = []listedZone{}
	ix.set(0, emptyBucket)
	return ix
}

var emptyBucket = newBucket(0, 0)

// Freeze ends the current generation and returns an immutable Index.
func (ix *Indexer) Freeze() Index {
	ix.generation++
	ix.dirsCopied = false
	return ix.Index
}

// Written collects the names and zones whose keys may have been written.
type Written struct {
	keys    []byte
	ends    []int    // end offset of each key in keys
	dropped []uint32 // contents that may have been dropped
	moved   []movedContent
	load    uint32   // content ID of the most recent load, whose names are not recorded
	loaded  int      // number of keys written to loads
	inViews [][]byte // keys in keyformat.InView
	list    [][]byte // scratch
}

// movedContent is a content that may have entered or left the list of retained versions. The store
// retains the content of a deleted or replaced zone for a while, so that it can be restored
// (store/apply/retention.go). A retained content keeps its keys, but is not indexed.
type movedContent struct {
	id   uint32
	apex []byte // key
}

// Record notes a written key of the tree. For an RRset, it only keeps the content ID and the name.
func (w *Written) Record(key []byte) {
	switch {
	case len(key) >= keyformat.IDLen+3 && key[0] == keyformat.RRset:
		if w.load != 0 && binary.BigEndian.Uint32(key[1:]) == w.load {
			w.loaded++
			return // addContent indexes all its names once a zone refers to it
		}
		key = key[:len(key)-3] // without the suffix for the type
	case len(key) > 0 && key[0] == keyformat.Zone: // recorded as it is
	case len(key) > 0 && key[0] == keyformat.InView:
		w.inViews = append(w.inViews, bytes.Clone(key))
		return
	default:
		return
	}
	w.add(key)
}

// add records the key of a name or zone, unless it repeats the previous one.
func (w *Written) add(key []byte) {
	start := 0
	if n := len(w.ends); n > 1 {
		start = w.ends[n-2]
	}
	if string(w.keys[start:]) == string(key) && len(w.ends) > 0 {
		return
	}
	w.keys = append(w.keys, key...)
	w.ends = append(w.ends, len(w.keys))
}

// RecordLoaded counts keys that were written to the load, without keeping them.
func (w *Written) RecordLoaded(keys int) { w.loaded += keys }

// Loading records that further writes to the content id belong to a load.
func (w *Written) Loading(id uint32) { w.load = id }

// Drop records that a content may have been dropped.
func (w *Written) Drop(id uint32) { w.dropped = append(w.dropped, id) }

// Move records that a content may have entered or left the list of retained versions
// ([movedContent]). apex is the key of its zone.
func (w *Written) Move(id uint32, apex []byte) {
	w.moved = append(w.moved, movedContent{id, bytes.Clone(apex)})
}

// Reset empties w.
func (w *Written) Reset() {
	if cap(w.keys) > maxScratch {
		*w = Written{}
	}
	w.keys = w.keys[:0]
	w.ends = w.ends[:0]
	w.dropped = w.dropped[:0]
	w.moved = w.moved[:0]
	w.load = 0
	w.loaded = 0
	w.inViews = nil
}

// sorted returns the distinct keys in order, so RRsets precede zones. The result is valid until w
// changes.
func (w *Written) sorted() [][]byte {
	w.list = w.list[:0]
	start := 0
	for _, end := range w.ends {
		w.list = append(w.list, w.keys[start:end])
		start = end
	}
	slices.SortFunc(w.list, bytes.Compare)
	return slices.CompactFunc(w.list, bytes.Equal)
}

// Update updates the index to root, given the writes since the last update. It resets w.
func (ix *Indexer) Update(root *btree.Node, w *Written) {
	if ix.deferWrites(root, w) {
		return
	}
	// Pack only the chunks that this update adds to the list. Those that already wait come from
	// [Indexer.TakeBuilt], may be the whole index, and are left to [Indexer.Sweep].
	defer ix.packChunks(len(ix.unpacked))

	for _, id := range w.dropped {
		ix.drop(root, id)
	}

	// The keys of zones sort after those of names.
	keys := w.sorted()
	firstZone := sort.Search(len(keys), func(i int) bool { return keys[i][0] >= keyformat.Zone })
	zones := keys[firstZone:]
	for _, key := range zones {
		if val, ok := root.Get(key); ok {
			ix.addContent(root, keyformat.ZoneID(val), key[1:])
		}
	}
	ix.putEntries()

	for _, key := range keys[:firstZone] {
		id := binary.BigEndian.Uint32(key[1:])
		if l := ix.large[id]; l != nil {
			l.pending.add(key)
		} else if c, ok := ix.contents[id]; ok && c.completeIn != ix.generation {
			ix.updateName(root, id, key[keyformat.IDLen:])
		}
	}

	for _, key := range zones {
		ix.updateZone(root, key)
	}
	// This must follow the update of the names. If the content is restored before the sweep has
	// removed its entries, they are used again, and must match its data.
	for _, m := range w.moved {
		if !isReferenced(root, m) {
			ix.forget(m.id)
		}
	}

	if ix.zoneList == nil && ix.zones <= maxListedZones {
		ix.zoneList = []listedZone{}
		for apex, val := range EachZone(root) {
			ix.putListed(apex, keyformat.ZoneID(val))
		}
	}

	ix.updateViewFilter(root, w.inViews)
	ix.finishLarge(root)
	if len(ix.dead)+len(ix.deadNext) > 0 {
		ix.collect(sweepStep + len(keys) + w.loaded) // a load pays for sweeping the content it replaced
	}
	w.Reset()
}

// drop forgets a content, unless it still exists in root.
func (ix *Indexer) drop(root *btree.Node, id uint32) {
	prefix := keyformat.AppendID(nil, keyformat.RRset, id)
	var c btree.Cursor
	if c.Seek(root, prefix) && c.HasPrefix(prefix) {
		return // the change was refused, or the ID was reused
	}
	ix.forget(id)
}

// forget marks the entries of a content, if any, as garbage.
func (ix *Indexer) forget(id uint32) {
	if ix.large[id] != nil {
		ix.endLarge(id)
	} else if _, ok := ix.contents[id]; ok {
		ix.deadNext[id] = true
	}
	delete(ix.contents, id)
}

// isReferenced reports whether the zone of m exists in root and has m as its content.
func isReferenced(root *btree.Node, m movedContent) bool {
	val, ok := root.Get(append([]byte{keyformat.Zone}, m.apex...))
	return ok && keyformat.ZoneID(val) == m.id
}

// updateZone updates the entry of a zone.
func (ix *Indexer) updateZone(root *btree.Node, key []byte) {
	val, ok := root.Get(key)
	apex := key[1:]
	if !ok {
		if ix.put(0, apex, nil) {
			ix.zones--
			ix.dropListed(apex)
		}
		return
	}

	id := keyformat.ZoneID(val)
	ix.apexes.Add(record.KeyLabels(apex))
	ix.buf = appendZoneEntry(ix.buf[:0], apex, id, ix.contents[id].depths)
	if !ix.put(0, apex, ix.buf) {
		ix.zones++
	}
	ix.putListed(apex, id)
}

// putListed updates a zone in zoneList, if that is in use.
func (ix *Indexer) putListed(apex []byte, id uint32) {
	if ix.zoneList == nil {
		return
	}
	if ix.zones > maxListedZones {
		ix.zoneList = nil
		return
	}

	ref := record.ZoneRef{ID: id, KeyLen: len(apex), Depths: ix.contents[id].depths}
	i := ix.indexInList(apex)
	if i >= 0 && ix.zoneList[i].ref == ref {
		return // the common case: only the serial changed
	}

	list := slices.Clone(ix.zoneList)
	if i < 0 {
		list = append(list, listedZone{key: bytes.Clone(apex)})
		i = len(list) - 1
	}
	list[i].ref = ref
	ix.zoneList = list
}

func (ix *Indexer) dropListed(apex []byte) {
	if i := ix.indexInList(apex); i >= 0 {
		ix.zoneList = slices.Delete(slices.Clone(ix.zoneList), i, i+1)
	}
}

func (ix *Indexer) indexInList(apex []byte) int {
	return slices.IndexFunc(ix.zoneList, func(z listedZone) bool { return bytes.Equal(z.key, apex) })
}

// updateName updates the entries of a name and of the empty non-terminals above it. It stops at the
// apex: otherwise every zone would have an entry for the root, all in one bucket.
func (ix *Indexer) updateName(root *btree.Node, id uint32, name []byte) {
	apex := ix.contents[id].apex
	if len(name) < apex {
		return
	}

	// A name that exists needs an entry, and so do its ancestors.
	sets, exists := NodeIn(root, id, name, ix.sets[:0])
	for exists {
		existed := ix.putName(id, name, sets)
		if existed || len(name) <= apex {
			break // its ancestors already have entries
		}
		name = record.ParentKey(name)
		if _, ok := ix.Find(id, name); ok {
			break
		}
		sets, exists = NodeIn(root, id, name, sets[:0])
	}

	// A name that is gone loses its entry, and so do the ancestors that existed only for it.
	for !exists {
		existed := ix.put(id, name, nil)
		if !existed || len(name) <= apex {
			break
		}
		name = record.ParentKey(name)
		sets, exists = NodeIn(root, id, name, sets[:0])
	}

	clear(sets)
	ix.sets = sets[:0]
}

// putName stores the entry of a name and reports whether one existed.
func (ix *Indexer) putName(id uint32, name []byte, sets []record.TypeSet) (existed bool) {
	ix.updateDepths(id, name, sets)
	ix.buf = appendNameEntry(ix.buf[:0], id, name, sets)
	return ix.put(id, name, ix.buf)
}

func (ix *Indexer) updateDepths(id uint32, name []byte, sets []record.TypeSet) {
	info := ix.contents[id]
	if d := depthsWith(info.depths, name, sets); d != info.depths {
		info.depths = d
		ix.contents[id] = info
	}
}

// depthsWith returns d updated for a name with these RRsets.
func depthsWith(d record.Depths, name []byte, sets []record.TypeSet) record.Depths {
	labels := record.KeyLabels(name)
	for _, s := range sets {
		switch s.Type {
		case record.TypeNS:
			d.Cuts.Add(labels)
		case record.TypeDNAME:
			d.DNAMEs.Add(labels)
		}
	}

	if isWildcardKey(name) {
		d.Wildcards.Add(labels)
	}
	return d
}

// isWildcardKey reports whether the last label of a key, which is the first of its name, is "*".
// Each label of a key ends with a zero byte.
func isWildcardKey(key []byte) bool {
	n := len(key)
	if n < 2 || key[n-2] != '*' {
		return false
	}
	return n == 2 || key[n-3] == 0
}

// put inserts or replaces the entry for a zone and key, or deletes it if e is nil. It reports
// whether one existed.
func (ix *Indexer) put(zone uint32, key, e []byte) (existed bool) {
	h := hashName(key)
	b := bucketIndex(h, ix.buckets)
	p := ix.bucket(b)
	if len(p) > bucketCrowded && len(ix.dead)+len(ix.deadNext) > 0 {
		if q := p.filter(ix.alive); len(q) != len(p) {
			ix.set(b, q)
			p = q
		}
	}

	i, _ := p.find(h, zone, key)
	if zone != 0 && e != nil && len(p)+len(e) > bucketFull {
		e = appendEntryHeader(nil, zone, key, moreInTree)
	}

	switch {
	case i >= 0 && e != nil && p.entryEquals(i, e): // usually a zone whose serial changed
	case i >= 0:
		ix.set(b, p.splice(i, 1, h, e))
	case e != nil:
		ix.set(b, p.splice(p.count(), 0, h, e))
	}

	ix.balance()
	return i >= 0
}

// alive reports whether an entry is not garbage.
func (ix *Indexer) alive(_ uint64, zone uint32) bool { return !ix.dead[zone] && !ix.deadNext[zone] }

// balance splits and merges buckets until their mean size is in range. The cost is amortized over
// the insertions and deletions.
func (ix *Indexer) balance() {
	for ix.size > int(ix.buckets)*bucketSize {
		ix.split()
	}
	for ix.buckets > 1 && ix.size < int(ix.buckets)*bucketSparse {
		ix.join()
	}
}

// split adds bucket n and moves about half of the entries of its sibling there. The sibling is the
// bucket whose number is n without its highest bit: bucket 6 (110) is split from bucket 2 (010).
func (ix *Indexer) split() {
	n := ix.buckets
	from := n - 1<<(bits.Len32(n)-1) // n without its highest bit
	ix.buckets++

	b := ix.bucket(from)
	stay := b.filter(func(h uint64, zone uint32) bool { return bucketIndex(h, n+1) == from && !ix.dead[zone] })
	if len(stay) == len(b) {
		ix.set(n, emptyBucket)
		return
	}

	leave := b.filter(func(h uint64, zone uint32) bool { return bucketIndex(h, n+1) == n && !ix.dead[zone] })
	if len(leave) == len(b) {
		leave = b.concat(emptyBucket) // set needs a loose bucket, and b may be in the block of a chunk
	}
	ix.set(from, stay)
	ix.set(n, leave)
}

// join merges the last bucket into the one it was split from.
func (ix *Indexer) join() {
	n := ix.buckets - 1
	from := n - 1<<(bits.Len32(n)-1)
	p := ix.bucket(from).filter(ix.alive)
	q := ix.bucket(n).filter(ix.alive)
	ix.set(n, nil)
	ix.buckets--
	ix.set(from, p.concat(q))

	// Release the directory or the chunk that bucket n was the first of.
	if n%(dirSize*chunkSize) == 0 {
		ix.dirs = ix.dirs[: len(ix.dirs)-1 : len(ix.dirs)-1]
	} else if n%chunkSize == 0 {
		ix.dirs[len(ix.dirs)-1].chunks[n/chunkSize%dirSize] = nil
	}
}

// Sweep does a limited amount of the work that commits leave. It removes the garbage from the given
// number of buckets, and packs waiting chunks with about as many buckets. It reports whether work
// may remain.
func (ix *Indexer) Sweep(buckets int) (more bool) {
	keep := len(ix.unpacked) - max(1, buckets/chunkSize)
	ix.collect(buckets)
	ix.packChunks(keep)
	return len(ix.dead)+len(ix.deadNext)+len(ix.unpacked) > 0
}

// collect removes garbage from the next buckets.
func (ix *Indexer) collect(steps int) {
	for ; steps > 0 && len(ix.dead)+len(ix.deadNext) > 0; steps-- {
		if ix.sweep >= ix.buckets || len(ix.dead) == 0 { // start a pass for the contents that have waited
			ix.dead, ix.deadNext = ix.deadNext, ix.dead
			ix.sweep = 0
			clear(ix.deadNext)
			continue
		}

		p := ix.bucket(ix.sweep)
		if q := p.filter(ix.alive); len(q) != len(p) {
			ix.set(ix.sweep, q)
		}
		ix.sweep++
	}
	ix.balance()
}

// entryEquals reports whether entry i equals e, ignoring padding.
func (b bucket) entryEquals(i int, e []byte) bool {
	stored := b[b.start(i):b.start(i+1)]
	return len(stored) == padded(len(e)) && string(stored[:len(e)]) == string(e)
}

// zoneOf returns the content ID of entry i.
func (b bucket) zoneOf(i int) uint32 { return binary.LittleEndian.Uint32(b[b.start(i):]) }

func (b bucket) keyOf(i int) []byte { return entryKey(b[b.start(i):]) }

// newBucket allocates a bucket for count entries with a total padded size.
func newBucket(count, size int) bucket {
	size += headSize(count)
	if size > maxBucket {
		panic("store: a bucket of the names index overflowed")
	}
	b := make(bucket, size, btree.RoundToCacheLines(size)) // Go aligns allocations of whole cache lines
	b.setHeader(count)
	return b
}

// setHeader writes the number of entries and the size of b in units of [slotUnit], with two bytes each.
func (b bucket) setHeader(count int) {
	binary.LittleEndian.PutUint16(b, uint16(count))
	binary.LittleEndian.PutUint16(b[2:], uint16(len(b)/slotUnit))
}

// setSlot writes the tag of entry i and its offset start, given in bytes. setHeader must precede it.
func (b bucket) setSlot(i int, tag uint16, start int) {
	binary.LittleEndian.PutUint16(b[tagsAt+2*i:], tag)
	binary.LittleEndian.PutUint16(b[slotsAt(b.count())+2*i:], uint16(start/slotUnit))
}

// splice returns a copy of b in which replace entries (0 or 1) at i are replaced by e, which may be
// nil. h is the hash of the key of e.
func (b bucket) splice(i, replace int, h uint64, e []byte) bucket {
	added := 0
	if e != nil {
		added = 1
	}

	head := b.start(0)
	from := b.start(i)
	to := b.start(i + replace)
	q := newBucket(b.count()+added-replace, len(b)-head-(to-from)+padded(len(e)))

	// The entries before i move only by the change in the size of the head.
	shift := headSize(q.count()) - head
	q.copySlots(0, b, 0, i, shift)
	copy(q[head+shift:], b[head:from])
	if e != nil {
		q.setSlot(i, tagOf(h), from+shift)
		copy(q[from+shift:], e)
	}

	// The later entries also move by the difference between the new and the replaced entry.
	shift += padded(len(e)) - (to - from)
	q.copySlots(i+added, b, i+replace, b.count(), shift)
	copy(q[to+shift:], b[to:])
	return q
}

// copySlots copies the tags and slots [from, to) of src to index at. It adds shift, a multiple of
// slotUnit, to their offsets.
func (b bucket) copySlots(at int, src bucket, from, to, shift int) {
	copy(b[tagsAt+2*at:], src[tagsAt+2*from:tagsAt+2*to])
	slots := b[slotsAt(b.count())+2*at:]
	old := src[slotsAt(src.count())+2*from : slotsAt(src.count())+2*to]
	for k := 0; k+1 < len(old); k += 2 {
		binary.LittleEndian.PutUint16(slots[k:], binary.LittleEndian.Uint16(old[k:])+uint16(shift/slotUnit))
	}
}

// filter returns the entries of b that keep accepts. It returns b itself if that is all of them.
func (b bucket) filter(keep func(h uint64, zone uint32) bool) bucket {
	kept := make([]int, 0, 16)
	size := 0
	for i := range b.count() {
		zone := b.zoneOf(i)
		if keep(hashName(b.keyOf(i)), zone) {
			kept = append(kept, i)
			size += b.start(i+1) - b.start(i)
		}
	}
	if len(kept) == b.count() {
		return b
	}

	q := newBucket(len(kept), size)
	end := headSize(len(kept))
	for k, i := range kept {
		q.setSlot(k, b.tag(i), end)
		end += copy(q[end:], b[b.start(i):b.start(i+1)])
	}
	return q
}

// concat returns a bucket with the entries of b and q.
func (b bucket) concat(q bucket) bucket {
	heads := [2]int{b.start(0), q.start(0)}
	out := newBucket(b.count()+q.count(), len(b)-heads[0]+len(q)-heads[1])
	end := headSize(out.count())
	n := 0
	for k, r := range [2]bucket{b, q} {
		for i := range r.count() {
			out.setSlot(n, r.tag(i), end+r.start(i)-heads[k])
			n++
		}
		end += copy(out[end:], r[heads[k]:])
	}
	return out
}

// MakeLarge enables background indexing for contents that occupy at least from pages of the tree
// (large_content.go). begin is called to start each build.
func (ix *Indexer) MakeLarge(from int, begin func(l *Large)) {
	ix.largeFrom = from
	ix.startBuild = begin
}
