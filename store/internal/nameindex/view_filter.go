package nameindex

import (
	"bytes"
	"hash/maphash"
	"math/bits"
	"sync/atomic"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// viewFilter is a Bloom filter of the names that have other records in some client view
// (split-horizon DNS), or weighted addresses. Most queries can thus skip the search for these in
// the tree. The state machine only ever sets bits, before it publishes the state that needs them,
// so readers of older states can share the filter.
type viewFilter struct {
	bits   []atomic.Uint64 // the length is a power of two
	count  int             // number of insertions; only used by the state machine
	shares atomic.Bool     // some name has weighted addresses
}

const (
	// filterBitsPerName gives a false positive rate of about 1%.
	filterBitsPerName = 16
	minFilterBits     = 1 << 12
)

// subtreeKey marks a content in which a view has a zone cut, a DNAME or a wildcard. It is not the
// key of any name.
var subtreeKey = []byte{0}

// filterKind is the kind of fact that the filter stores about a name.
type filterKind uint64

const (
	kindName          filterKind = iota // the name differs in some view
	kindDescendant                      // a descendant of the name differs in some view
	kindWeighted                        // the name has weighted addresses
	kindOwnDescendant                   // a descendant differs in the view that zoneInView has mixed into the zone
)

// zoneInView mixes the name of a view into a content ID, for a fact that concerns only this view.
func zoneInView(zone uint32, view string) uint32 {
	return zone ^ uint32(maphash.String(nameSeed, view))
}

func (f *viewFilter) bitPositions(zone uint32, key []byte, kind filterKind) (a, b uint64) {
	h := hashName(key) + (uint64(zone)<<2|uint64(kind))*0x9e3779b97f4a7c15
	mask := uint64(len(f.bits)*64 - 1)
	return h & mask, bits.RotateLeft64(h, 32) & mask
}

func (f *viewFilter) has(zone uint32, key []byte, kind filterKind) bool {
	a, b := f.bitPositions(zone, key, kind)
	return f.bits[a/64].Load()&(1<<(a%64)) != 0 && f.bits[b/64].Load()&(1<<(b%64)) != 0
}

func (f *viewFilter) add(zone uint32, key []byte, kind filterKind) {
	if f.has(zone, key, kind) {
		return
	}
	a, b := f.bitPositions(zone, key, kind)
	f.bits[a/64].Or(1 << (a % 64))
	f.bits[b/64].Or(1 << (b % 64))
	f.count++
}

// addKey adds the name of a key in keyformat.InView, and its ancestors.
func (f *viewFilter) addKey(key []byte) {
	zone, name, view, t, ok := keyformat.SplitInView(key)
	if !ok {
		return
	}
	if keyformat.IsShare(key) {
		f.add(zone, name, kindWeighted)
		f.shares.Store(true)
		return // the name also has a regular RRset of this type
	}
	if t == record.TypeNS || t == record.TypeDNAME || bytes.HasSuffix(name, []byte("*\x00")) {
		f.add(zone, subtreeKey, kindName)
	}
	f.add(zone, name, kindName)
	for len(name) > 0 {
		name = record.ParentKey(name)
		f.add(zone, name, kindDescendant)
		f.add(zoneInView(zone, view), name, kindOwnDescendant)
	}
}

// InViews reports whether a name may have other records in some view. False is always correct.
func (idx *Index) InViews(zone uint32, key []byte) bool {
	return idx.viewFilter != nil && idx.viewFilter.has(zone, key, kindName)
}

// BelowInViews is like InViews for the descendants of a name.
func (idx *Index) BelowInViews(zone uint32, key []byte) bool {
	return idx.viewFilter != nil && idx.viewFilter.has(zone, key, kindDescendant)
}

// BelowInView is like BelowInViews for one view.
func (idx *Index) BelowInView(zone uint32, key []byte, view string) bool {
	return idx.BelowInViews(zone, key) && idx.viewFilter.has(zoneInView(zone, view), key, kindOwnDescendant)
}

// DeepInViews reports whether some view may have a zone cut, a DNAME or a wildcard in a content.
func (idx *Index) DeepInViews(zone uint32) bool {
	return idx.viewFilter != nil && idx.viewFilter.has(zone, subtreeKey, kindName)
}

// Shares reports whether a name may have weighted addresses. False is always correct.
func (idx *Index) Shares(zone uint32, key []byte) bool {
	return idx.viewFilter != nil && idx.viewFilter.shares.Load() && idx.viewFilter.has(zone, key, kindWeighted)
}

// AnyShares reports whether any name may have weighted addresses.
func (idx *Index) AnyShares() bool { return idx.viewFilter != nil && idx.viewFilter.shares.Load() }

// updateViewFilter adds written keys of keyformat.InView to the filter.
func (ix *Indexer) updateViewFilter(root *btree.Node, keys [][]byte) {
	if len(keys) == 0 {
		return
	}
	if ix.viewFilter == nil || ix.viewFilter.count*filterBitsPerName > 64*len(ix.viewFilter.bits) {
		ix.rebuildViewFilter(root) // includes keys
		return
	}
	space := []byte{keyformat.InView}
	if c := new(btree.Cursor); !c.Seek(root, space) || !c.HasPrefix(space) {
		ix.viewFilter = nil // the last keys were deleted, so queries can skip the filter
		return
	}
	for _, key := range keys {
		ix.viewFilter.addKey(key)
	}
}

// rebuildViewFilter builds a new filter with room for twice the current names.
func (ix *Indexer) rebuildViewFilter(root *btree.Node) {
	space := []byte{keyformat.InView}
	n := root.Count(space, []byte{keyformat.InView + 1})
	ix.viewFilter = nil
	if n == 0 {
		return
	}
	for size := max(minFilterBits, 1<<bits.Len(uint(2*filterBitsPerName*n))); ; size *= 2 {
		f := &viewFilter{bits: make([]atomic.Uint64, size/64)}
		var c btree.Cursor
		var key []byte
		for ok := c.Seek(root, space); ok && c.HasPrefix(space); ok = c.Next() {
			key = c.AppendKey(key[:0])
			f.addKey(key)
		}
		ix.viewFilter = f
		if 2*f.count*filterBitsPerName <= size { // ancestors also count
			return
		}
	}
}
