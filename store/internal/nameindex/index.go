package nameindex

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"math/bits"
	"slices"
	"unsafe"

	"github.com/eider-dns/eider/store/record"
)

// Index is a hash table of all zones and their names, including the empty non-terminals from the
// apex down. It is derived from the tree, which remains authoritative and serves ordered access. A
// published Index is immutable.
//
// A lookup costs two cache misses: the head of a bucket, and the entry in it. Buckets hold a few
// names and no pointers. They are reached through directories and chunks; a writer copies the
// bucket, chunk and directory that it changes. The table grows by linear hashing, one bucket at a
// time, so the cost of a commit only depends on its own names.
type Index struct {
	dirs       []*directory
	buckets    uint32
	apexes     record.DepthSet // label counts of current and former apexes
	zones      int
	zoneList   []listedZone // all zones; nil if there are more than maxListedZones; copied on write
	pending    []uint32     // contents whose names are not indexed yet (large_content.go); copied on write
	viewFilter *viewFilter  // names that differ in views (view_filter.go); nil if there are none
	empty      bool         // only viewFilter is available so far (background_build.go)
}

// maxListedZones is the number of zones up to which a linear search is faster than the hash table.
const maxListedZones = 8

// listedZone is an element of Index.zoneList.
type listedZone struct {
	key []byte // key of the apex
	ref record.ZoneRef
}

// bucket holds the entries whose hashes select it ([bucketIndex]). Everything before the entries is
// its *head*. The numbers are offsets in bytes:
//
//	0  count u16
//	2  size  u16, in units of four bytes
//	4  tags: 16 bits of the hash of each entry, then three tags of padding
//	   slots: the offset of each entry, u16, in units of four bytes
//	   the entries, each aligned to four bytes
//
// An entry is:
//
//	0  zone  u32  content ID; 0 for the entry of a zone
//	4  key   u16  length of the key
//	6  sets  u16  number of RRsets, and the flag moreInTree
//	8  the key; for each set its type u16 and length u16; the sets
//
// A set of length 0 is too large and is only in the tree. Instead of sets, the entry of a zone has
// its content ID (u32) and its [record.Depths].
type bucket []byte

const (
	entryHeader = 8
	slotUnit    = 4
	maxBucket   = slotUnit * (1<<16 - 1)

	moreInTree     = 1 << 15
	maxIndexedSets = 1 << 8 // if a name has more RRsets, all of them are only in the tree

	// maxIndexedSet and maxEntry keep buckets cheap to copy. Sets that exceed these sizes in bytes
	// are only in the tree.
	maxIndexedSet = 1 << 10
	maxEntry      = 4 << 10
)

var nameSeed = maphash.MakeSeed()

// hashName returns the hash of a key. It does not include the zone, so a bucket can be prefetched
// before the zone is known. A name is only in a few zones. The random seed prevents deliberate
// collisions.
func hashName(key []byte) uint64 { return maphash.Bytes(nameSeed, key) }

// bucketIndex returns the bucket for a hash in a table of n buckets (linear hashing).
func bucketIndex(h uint64, n uint32) uint32 {
	mask := uint32(1)<<bits.Len32(n-1) - 1
	if b := uint32(h) & mask; b < n {
		return b
	}
	return uint32(h) & (mask >> 1)
}

func (b bucket) count() int { return int(binary.LittleEndian.Uint16(b)) }

const tagsAt = 4 // offset of the first tag

// slotsAt returns the offset of the slots for count entries. The padding allows reading four tags
// at once.
func slotsAt(count int) int { return tagsAt + 2*count + 6 }

// headSize returns the offset of the first entry.
func headSize(count int) int { return padded(slotsAt(count) + 2*count) }

func padded(n int) int { return (n + slotUnit - 1) &^ (slotUnit - 1) }

func tagOf(h uint64) uint16 { return uint16(h >> 48) }

func (b bucket) tag(i int) uint16 { return binary.LittleEndian.Uint16(b[tagsAt+2*i:]) }

// start returns the offset of entry i, or the size of the bucket if i is the count.
func (b bucket) start(i int) int {
	count := b.count()
	if i == count {
		return len(b)
	}
	return int(binary.LittleEndian.Uint16(b[slotsAt(count)+2*i:])) * slotUnit
}

// find returns the index and content of an entry, or -1.
func (b bucket) find(h uint64, zone uint32, key []byte) (int, Entry) {
	count := b.count()
	for i := 0; i < count; i += 4 {
		for m := b.match(h, i); m != 0; m &= m - 1 {
			k := i + bits.TrailingZeros64(m)/16
			if k >= count {
				break
			}
			e := b[int(binary.LittleEndian.Uint16(b[slotsAt(count)+2*k:]))*slotUnit:]
			if binary.LittleEndian.Uint32(e) == zone && int(binary.LittleEndian.Uint16(e[4:])) == len(key) &&
				string(e[entryHeader:entryHeader+len(key)]) == string(key) {
				return k, Entry{e[entryHeader+len(key):], binary.LittleEndian.Uint16(e[6:])}
			}
		}
	}
	return -1, Entry{}
}

// Entry holds the indexed RRsets of a name.
type Entry struct {
	rest []byte // the bytes after the key
	sets uint16
}

// Whole reports whether all RRsets of the name are in the index. Otherwise use Get for each type.
func (e *Entry) Whole() bool { return e.sets&moreInTree == 0 }

// LeavesToTree reports whether the names of a content are not indexed yet.
func (idx *Index) LeavesToTree(zone uint32) bool {
	return idx.empty || (idx.pending != nil && slices.Contains(idx.pending, zone))
}

// Zones returns the number of indexed zones.
func (idx *Index) Zones() int { return idx.zones }

// Find returns the entry of a name in a content.
func (idx *Index) Find(zone uint32, key []byte) (e Entry, ok bool) {
	h := hashName(key)
	i, e := idx.bucket(bucketIndex(h, idx.buckets)).find(h, zone, key)
	return e, i >= 0
}

func (idx *Index) bucket(b uint32) bucket { return bucketAt(idx.head(b)) }

// head returns a pointer to the start of bucket b.
func (idx *Index) head(b uint32) *byte {
	return idx.dirs[b/(dirSize*chunkSize)].chunks[b/chunkSize%dirSize].head(b % chunkSize)
}

// bucketAt returns the bucket that starts at first.
func bucketAt(first *byte) bucket {
	if first == nil {
		return nil
	}
	head := (*[4]byte)(unsafe.Pointer(first))
	return unsafe.Slice(first, slotUnit*int(binary.LittleEndian.Uint16(head[2:])))
}

// maxWarm is the number of keys that Warm handles. It exceeds the number of cache misses that a
// processor can have in flight.
const maxWarm = 32

// Warm prefetches what Find will read for each key and its parent. The cache misses overlap instead
// of being sequential; Warm only waits for the bucket heads, after requesting all of them.
func (idx *Index) Warm(keys [][]byte) {
	var hashes [2 * maxWarm]uint64
	var heads, entries [2 * maxWarm]unsafe.Pointer
	keys = keys[:min(len(keys), maxWarm)]
	m := 0
	for _, key := range keys {
		hashes[m] = hashName(key)
		m++
		if parent := record.ParentKey(key); !idx.apexes.Has(bytes.Count(parent, labelEnd)) {
			hashes[m] = hashName(parent)
			m++
		}
	}
	for i := range m {
		heads[i] = unsafe.Pointer(idx.head(bucketIndex(hashes[i], idx.buckets)))
	}
	prefetch(&heads[0], m)
	found := 0
	for i := range m {
		if e := bucketAt((*byte)(heads[i])).firstMatch(hashes[i]); e != nil {
			entries[found] = unsafe.Pointer(e)
			found++
		}
	}
	prefetch(&entries[0], found)
}

// firstMatch returns the first entry whose tag matches h, or nil.
func (b bucket) firstMatch(h uint64) *byte {
	count := b.count()
	for i := 0; i < count; i += 4 {
		if m := b.match(h, i); m != 0 {
			if k := i + bits.TrailingZeros64(m)/16; k < count {
				return &b[b.start(k)]
			}
		}
	}
	return nil
}

// match compares the four tags from index i with that of h, and sets the high bit of each 16-bit
// lane that matches. Lanes above the first match may be false positives.
func (b bucket) match(h uint64, i int) uint64 {
	const ones, highs = 0x0001000100010001, 0x8000800080008000
	x := binary.LittleEndian.Uint64(b[tagsAt+2*i:]) ^ uint64(tagOf(h))*ones
	return (x - ones) &^ x & highs
}

// Append appends all sets to dst. It requires e.Whole().
func (e *Entry) Append(dst []record.TypeSet) []record.TypeSet {
	heads := e.rest[:4*int(e.sets)]
	sets := e.rest[len(heads):]
	for ; len(heads) >= 4; heads = heads[4:] {
		n := int(binary.LittleEndian.Uint16(heads[2:]))
		dst = append(dst, record.TypeSet{Type: record.Type(binary.LittleEndian.Uint16(heads)), Set: record.Set(sets[:n:n])})
		sets = sets[n:]
	}
	return dst
}

// Get returns the set of type t. inTree reports whether it may be only in the tree.
func (e *Entry) Get(t record.Type) (set record.Set, inTree bool) {
	inTree = e.sets&moreInTree != 0
	heads := e.rest[:4*int(e.sets&^moreInTree)]
	sets := e.rest[len(heads):]
	for ; len(heads) >= 4; heads = heads[4:] {
		n := int(binary.LittleEndian.Uint16(heads[2:]))
		if record.Type(binary.LittleEndian.Uint16(heads)) == t && n > 0 {
			return record.Set(sets[:n:n]), false
		}
		sets = sets[n:]
	}
	return nil, inTree
}

// Zone returns the closest zone that encloses the name of key.
func (idx *Index) Zone(key []byte) (ref record.ZoneRef, ok bool) {
	if idx.zoneList != nil {
		for i := range idx.zoneList {
			z := &idx.zoneList[i]
			encloses := len(key) >= len(z.key) && string(key[:len(z.key)]) == string(z.key)
			if encloses && (!ok || len(z.key) > ref.KeyLen) {
				ref = z.ref
				ok = true
			}
		}
		return ref, ok
	}

	// Start at the depth of the deepest apex, which is usually near the start of the key, and walk
	// up.
	labels := 0
	at := 0
	for deepest := idx.apexes.Deepest(); labels < deepest && at < len(key); labels++ {
		at += bytes.IndexByte(key[at:], 0) + 1
	}
	for key = key[:at]; ; labels-- {
		if idx.apexes.Has(labels) {
			if e, ok := idx.Find(0, key); ok {
				return e.zone(len(key)), true
			}
		}
		if labels == 0 {
			return record.ZoneRef{}, false
		}
		key = key[:bytes.LastIndexByte(key[:len(key)-1], 0)+1]
	}
}

// labelEnd terminates each label of a key and occurs nowhere else in it.
var labelEnd = []byte{0}

func (e *Entry) zone(keyLen int) record.ZoneRef {
	p := e.rest
	return record.ZoneRef{ID: binary.LittleEndian.Uint32(p), KeyLen: keyLen, Depths: record.Depths{
		Cuts:      record.DepthSet(binary.LittleEndian.Uint64(p[4:])),
		DNAMEs:    record.DepthSet(binary.LittleEndian.Uint64(p[12:])),
		Wildcards: record.DepthSet(binary.LittleEndian.Uint64(p[20:])),
	}}
}

func appendZoneEntry(dst []byte, apex []byte, id uint32, d record.Depths) []byte {
	dst = appendEntryHeader(dst, 0, apex, 0)
	dst = binary.LittleEndian.AppendUint32(dst, id)
	for _, s := range [3]record.DepthSet{d.Cuts, d.DNAMEs, d.Wildcards} {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(s))
	}
	return dst
}

func appendEntryHeader(dst []byte, zone uint32, key []byte, sets int) []byte {
	dst = binary.LittleEndian.AppendUint32(dst, zone)
	dst = binary.LittleEndian.AppendUint16(dst, uint16(len(key)))
	dst = binary.LittleEndian.AppendUint16(dst, uint16(sets))
	return append(dst, key...)
}

// appendNameEntry appends the entry of a name with its sets.
func appendNameEntry(dst []byte, zone uint32, key []byte, sets []record.TypeSet) []byte {
	if len(sets) > maxIndexedSets {
		return appendEntryHeader(dst, zone, key, moreInTree)
	}
	start := len(dst)
	dst = appendEntryHeader(dst, zone, key, len(sets))
	heads := len(dst)
	dst = append(dst, make([]byte, 4*len(sets))...)
	for i, s := range sets {
		h := dst[heads+4*i:]
		binary.LittleEndian.PutUint16(h, uint16(s.Type))
		if len(s.Set) > maxIndexedSet || len(dst)-start+len(s.Set) > maxEntry {
			binary.LittleEndian.PutUint16(dst[start+6:], uint16(len(sets))|moreInTree)
			continue
		}
		binary.LittleEndian.PutUint16(h[2:], uint16(len(s.Set)))
		dst = append(dst, s.Set...)
	}
	return dst
}
