package nameindex

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/threshold"
	"github.com/eider-dns/eider/store/record"
)

// Indexing all names of a large content at once would stall the state machine, so they are indexed
// in the background. A goroutine builds a separate index from the tree as it was when a zone first
// referred to the content. Until that index is merged into the main one, views use the tree, which
// is slower, and writes to the content are recorded.

const (
	// LargeFrom is the number of tree pages from which a content is large, about 50,000 names.
	// Smaller contents are indexed within 30 ms.
	LargeFrom = 1 << 10
	// maxPendingNames is the number of names that may be written during the build. Beyond it, the
	// state machine finishes the build first.
	maxPendingNames = 1 << 16
)

// Large is a background build of the index of one content.
type Large struct {
	id         uint32
	apex       []byte      // key of the apex
	root       *btree.Node // the source of the build
	extraBytes int         // size in bytes of the main index
	pending    Written     // names written during the build
	canceled   atomic.Bool

	once   sync.Once // runs the build
	result *Indexer  // nil if the build was canceled
}

// isLarge reports whether a content is indexed in the background.
func (ix *Indexer) isLarge(root *btree.Node, id uint32) bool {
	from := keyformat.AppendID(nil, keyformat.RRset, id)
	to := keyformat.AppendID(nil, keyformat.RRset, id+1)
	return ix.startBuild != nil && btree.CountPages(root, from, to, ix.largeFrom) >= ix.largeFrom
}

// startLarge starts the background build for a content.
func (ix *Indexer) startLarge(root *btree.Node, id uint32, apex []byte) {
	ix.contents[id] = contentInfo{apex: len(apex), depths: record.AnyDepths}
	l := &Large{id: id, apex: slices.Clone(apex), root: root, extraBytes: ix.size}
	if ix.large == nil {
		ix.large = make(map[uint32]*Large)
	}
	ix.large[id] = l
	ix.pending = append(slices.Clip(ix.pending), id)
	ix.startBuild(l)
}

// endLarge stops tracking a build that is finished or no longer needed.
func (ix *Indexer) endLarge(id uint32) {
	ix.large[id].canceled.Store(true)
	delete(ix.large, id)
	ix.pending = slices.DeleteFunc(slices.Clone(ix.pending), func(other uint32) bool { return other == id })
}

// Build builds the index. It may run on any goroutine, and returns soon after stop returns true or
// the build is no longer needed. Further calls wait for the first, so stop must not block.
func (l *Large) Build(stop func() bool) { l.once.Do(func() { l.build(stop) }) }

func (l *Large) build(stop func() bool) {
	ix := New()
	ix.contents[l.id] = contentInfo{apex: len(l.apex)}
	ended := func() bool { return l.canceled.Load() || stop() }
	ix.fillFrom(l.extraBytes, func(fn entryFunc) (complete bool) {
		var w nameWalker
		w.seek(l.root, l.id)
		return !w.valid || w.id != l.id || ix.eachEntryOf(&w, ix.contents[l.id], ended, fn)
	})
	l.root = nil
	if !ended() {
		l.result = ix
	}
}

// Drop is called instead of Build if the index is no longer needed.
func (l *Large) Drop() { l.once.Do(func() {}) }

// TakeBuilt merges a finished build into the main index, and reports whether it was still needed.
// The merge leaves many buckets loose, since packing them all at once could copy the whole index.
// Call [Indexer.Sweep] afterwards, which packs them in steps.
func (ix *Indexer) TakeBuilt(root *btree.Node, l *Large) bool {
	wanted := ix.large[l.id] == l && l.result != nil
	if wanted {
		ix.mergeLarge(root, l)
	}
	return wanted
}

// mergeLarge merges a finished build into the main index and applies the writes made in the
// meantime.
func (ix *Indexer) mergeLarge(root *btree.Node, l *Large) {
	part := l.result
	for part.buckets < ix.buckets {
		part.split()
	}
	for ix.buckets < part.buckets {
		ix.split()
	}
	if part.size > ix.size { // copy the buckets of the smaller table
		ix.dirs, part.dirs = part.dirs, ix.dirs
		ix.size = part.size
		ix.unpacked = part.unpacked
	}
	var full []bucket
	for b := range part.buckets {
		p := ix.bucket(b)
		q := part.bucket(b)
		switch {
		case q.count() == 0:
		case p.count() == 0 || len(p)+len(q) <= bucketFull:
			ix.set(b, p.concat(q))
		default:
			full = append(full, q) // put may move entries between buckets, so do it afterwards
		}
	}
	for _, q := range full {
		for i := range q.count() {
			ix.put(q.zoneOf(i), q.keyOf(i), q[q.start(i):q.start(i+1)])
		}
	}
	ix.balance()
	ix.endLarge(l.id)
	ix.contents[l.id] = part.contents[l.id]
	for _, key := range l.pending.sorted() {
		ix.updateName(root, l.id, key[keyformat.IDLen:])
	}
	ix.updateZone(root, append([]byte{keyformat.Zone}, l.apex...)) // updates the depths
}

// finishLarge finishes the builds during which too many names were written. It runs those that have
// not started, since their goroutines may be waiting for a lock of the caller.
func (ix *Indexer) finishLarge(root *btree.Node) {
	for _, l := range ix.large {
		if len(l.pending.ends) <= threshold.Select(maxPendingNames, 32) {
			continue
		}
		l.Build(func() bool { return false })
		if l.result != nil {
			ix.mergeLarge(root, l)
		} else { // the store is closed
			l.pending.Reset()
		}
	}
}

// purge removes all entries of a content at once.
func (ix *Indexer) purge(id uint32) {
	for b := range ix.buckets {
		p := ix.bucket(b)
		for i := range p.count() {
			if p.zoneOf(i) == id {
				ix.set(b, p.filter(func(_ uint64, zone uint32) bool { return zone != id }))
				break
			}
		}
	}
	ix.balance()
}
