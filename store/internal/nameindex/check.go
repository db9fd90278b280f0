package nameindex

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

var errStopped = errors.New("stopped")

// Check is Verify for tests. It also checks the size of the buckets.
func (idx *Index) Check(root *btree.Node) error {
	size := 0
	idx.EachBucket(func(b []byte) { size += len(b) })
	if size > int(idx.buckets)*bucketSize {
		return fmt.Errorf("%d bytes in %d buckets", size, idx.buckets)
	}
	return idx.Verify(root, func() bool { return true })
}

// Verify compares the index with root. Every name and zone must occur once with its data. Any other
// entries must be garbage of deleted contents. It calls proceed for each name and bucket, and returns
// an error if that returns false.
func (idx *Index) Verify(root *btree.Node, proceed func() bool) error {
	if idx.empty {
		return nil // views use the tree
	}

	var buf []byte
	want := 0
	zones := 0
	live := map[uint32]bool{0: true}
	var err error
	for apex, val := range EachZone(root) {
		id := keyformat.ZoneID(val)
		live[id] = true
		want++
		zones++

		var d record.Depths
		for name, sets := range EachNameOf(root, id, len(apex)) {
			if !proceed() {
				return errStopped
			}
			d = depthsWith(d, name, sets)
			if slices.Contains(idx.pending, id) {
				continue // its names are pending, so none may be indexed
			}
			want++
			if problem := idx.checkName(id, name, sets, &buf); problem != nil {
				err = problem
			}
		}

		if problem := idx.checkZone(apex, id, d); problem != nil {
			err = problem
		}
	}

	needsList := zones <= maxListedZones
	hasList := idx.zoneList != nil
	if needsList != hasList || (needsList && len(idx.zoneList) != zones) {
		err = fmt.Errorf("the list has %d zones, want %d", len(idx.zoneList), zones)
	}

	got := 0
	for b := range idx.buckets {
		if !proceed() {
			return errStopped
		}
		p := idx.bucket(b)
		for i := range p.count() {
			id := p.zoneOf(i)
			key := p.keyOf(i)
			if bucketIndex(hashName(key), idx.buckets) != b {
				err = fmt.Errorf("content %d: %q is in the wrong bucket", id, key)
			}
			if live[id] {
				got++
			}
		}
	}

	if err == nil && got != want {
		err = fmt.Errorf("%d names and zones in the index, want %d", got, want)
	}
	return err
}

// checkName compares the entry of a name with its RRsets. It reuses buf.
func (idx *Index) checkName(id uint32, name []byte, sets []record.TypeSet, buf *[]byte) error {
	h := hashName(name)
	b := idx.bucket(bucketIndex(h, idx.buckets))
	i, _ := b.find(h, id, name)
	if i < 0 {
		return fmt.Errorf("content %d: %q is not in the index", id, name)
	}
	*buf = appendEntryHeader((*buf)[:0], id, name, moreInTree)
	if bytes.HasPrefix(b[b.start(i):], *buf) {
		return nil // all sets are only in the tree
	}
	*buf = appendNameEntry((*buf)[:0], id, name, sets)
	if !b.entryEquals(i, *buf) {
		return fmt.Errorf("content %d: %q has other sets in the index: %q, want %q", id, name, b[b.start(i):b.start(i+1)], *buf)
	}
	return nil
}

// checkZone checks the entry of a zone in both the list and the hash table.
func (idx *Index) checkZone(apex []byte, id uint32, d record.Depths) error {
	ref, ok := idx.Zone(apex)
	if !ok || ref.ID != id || ref.KeyLen != len(apex) {
		return fmt.Errorf("zone %q: got %v %v, want content %d", apex, ref, ok, id)
	}
	table := *idx
	table.zoneList = nil
	if other, _ := table.Zone(apex); other != ref {
		return fmt.Errorf("zone %q: got %v, in the table %v", apex, ref, other)
	}
	if d.Cuts&^ref.Depths.Cuts|d.DNAMEs&^ref.Depths.DNAMEs|d.Wildcards&^ref.Depths.Wildcards != 0 {
		return fmt.Errorf("zone %q: depths %b, want at least %b", apex, ref.Depths, d)
	}
	return nil
}

// Garbage returns the number of entries of deleted contents.
func (idx *Index) Garbage(root *btree.Node) (entries int) {
	for b := range idx.buckets {
		p := idx.bucket(b)
		for i := range p.count() {
			prefix := keyformat.AppendID(nil, keyformat.RRset, p.zoneOf(i))
			var c btree.Cursor
			if binary.BigEndian.Uint32(prefix[1:]) != 0 && (!c.Seek(root, prefix) || !c.HasPrefix(prefix)) {
				entries++
			}
		}
	}
	return entries
}

// EachBucket calls fn for all buckets, for memory statistics.
func (idx *Index) EachBucket(fn func(bucket []byte)) {
	for b := range idx.buckets {
		fn(idx.bucket(b))
	}
}

// Unindexed returns the number of contents whose names are not indexed yet.
func (idx *Index) Unindexed() int { return len(idx.pending) }
