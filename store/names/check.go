package names

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/tree"
)

// Check compares the index with root, for tests. Every name and zone must occur once with its data.
// Any other entries must be garbage of deleted contents.
func (n *Index) Check(root *tree.Node) error {
	if n.empty {
		return nil // views use the tree
	}
	want, zones := 0, 0
	live := map[uint32]bool{0: true}
	var err error
	for apex, val := range EachZone(root) {
		id := layout.ZoneID(val)
		live[id] = true
		want++
		zones++
		var d record.Depths
		for name, sets := range EachNameOf(root, id, len(apex)) {
			d = depthsWith(d, name, sets)
			if slices.Contains(n.pending, id) {
				continue // its names are pending, so none may be indexed
			}
			want++
			if problem := n.checkName(id, name, sets); problem != nil {
				err = problem
			}
		}
		if problem := n.checkZone(apex, id, d); problem != nil {
			err = problem
		}
	}
	if listed := zones <= maxListedZones; listed != (n.zoneList != nil) || listed && len(n.zoneList) != zones {
		err = fmt.Errorf("the list has %d zones, want %d", len(n.zoneList), zones)
	}
	got, size := 0, 0
	for b := range n.buckets {
		p := n.bucket(b)
		size += len(p)
		for i := range p.count() {
			id, key := p.zoneOf(i), p.keyOf(i)
			if bucketIndex(hashName(key), n.buckets) != b {
				err = fmt.Errorf("content %d: %q is in the wrong bucket", id, key)
			}
			if live[id] {
				got++
			}
		}
	}
	switch {
	case err != nil:
	case got != want:
		err = fmt.Errorf("%d names and zones in the index, want %d", got, want)
	case size > int(n.buckets)*bucketSize:
		err = fmt.Errorf("%d bytes in %d buckets", size, n.buckets)
	}
	return err
}

// checkName compares the entry of a name with its RRsets.
func (n *Index) checkName(id uint32, name []byte, sets []record.TypeSet) error {
	h := hashName(name)
	p := n.bucket(bucketIndex(h, n.buckets))
	i, _ := p.find(h, id, name)
	if i < 0 {
		return fmt.Errorf("content %d: %q is not in the index", id, name)
	}
	if bytes.HasPrefix(p[p.start(i):], appendEntryHeader(nil, id, name, moreInTree)) {
		return nil // all sets are only in the tree
	}
	if e := appendNameEntry(nil, id, name, sets); !p.entryEquals(i, e) {
		return fmt.Errorf("content %d: %q has other sets in the index: %q, want %q", id, name, p[p.start(i):p.start(i+1)], e)
	}
	return nil
}

// checkZone checks the entry of a zone in both the list and the hash table.
func (n *Index) checkZone(apex []byte, id uint32, d record.Depths) error {
	ref, ok := n.Zone(apex)
	if !ok || ref.ID != id || ref.KeyLen != len(apex) {
		return fmt.Errorf("zone %q: got %v %v, want content %d", apex, ref, ok, id)
	}
	table := *n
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
func (n *Index) Garbage(root *tree.Node) (entries int) {
	for b := range n.buckets {
		p := n.bucket(b)
		for i := range p.count() {
			prefix := layout.AppendID(nil, layout.RRset, p.zoneOf(i))
			var c tree.Cursor
			if binary.BigEndian.Uint32(prefix[1:]) != 0 && (!c.Seek(root, prefix) || !c.HasPrefix(prefix)) {
				entries++
			}
		}
	}
	return entries
}

// EachBucket calls fn for all buckets, for memory statistics.
func (n *Index) EachBucket(fn func(bucket []byte)) {
	for b := range n.buckets {
		fn(n.bucket(b))
	}
}

// ToCome returns the number of contents whose names are not indexed yet.
func (n *Index) ToCome() int { return len(n.pending) }
