package nameindex

import (
	"sync"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/threshold"
)

// The index of a large tree is built in the background after loading, since it would take three
// quarters of the startup time. Until it is ready, views use the tree, and writes are recorded.

// maxPendingWrites is the number of names and zones that may be written during the build. Beyond
// it, the state machine finishes the build first.
const maxPendingWrites = 1 << 20

// Whole is a background build of the index of all zones.
type Whole struct {
	root    *btree.Node // the source of the build
	pending Written     // writes during the build
	once    sync.Once   // runs the build
	result  *Indexer    // nil if the build was canceled
}

// Later is like Of, but leaves the work to Whole.Build. The Indexer is empty until Take.
func Later(root *btree.Node) (*Indexer, *Whole) {
	ix := New()
	ix.zoneList = nil
	ix.empty = true
	ix.rebuildViewFilter(root)
	ix.wholeBuild = &Whole{root: root}
	return ix, ix.wholeBuild
}

// Build builds the index. It may run on any goroutine, and returns soon after stop returns true.
// Further calls wait for the first, so stop must not block.
func (w *Whole) Build(stop func() bool) { w.once.Do(func() { w.build(stop) }) }

func (w *Whole) build(stop func() bool) {
	ix := build(w.root, stop)
	w.root = nil
	if !stop() {
		w.result = ix
	}
}

// Take installs the finished build w in ix and applies the writes made in the meantime. Both must
// come from one call of Later. It returns false if w was already installed or was canceled.
func (ix *Indexer) Take(root *btree.Node, w *Whole) bool {
	if ix.wholeBuild != w || w.result == nil {
		return false
	}
	old := *ix
	*ix = *w.result
	ix.viewFilter = old.viewFilter
	ix.MakeLarge(old.largeFrom, old.startBuild)
	ix.Update(root, &w.pending)
	return true
}

// addWrites records writes for Take.
func (w *Whole) addWrites(written *Written) {
	start := 0
	for _, end := range written.ends {
		w.pending.add(written.keys[start:end])
		start = end
	}
	w.pending.dropped = append(w.pending.dropped, written.dropped...)
	w.pending.moved = append(w.pending.moved, written.moved...)
	w.pending.loaded += written.loaded
}

// deferWrites records the writes if a background build is pending, and reports whether it did. If
// there are too many, it finishes the build, like finishLarge, and installs it.
func (ix *Indexer) deferWrites(root *btree.Node, w *Written) bool {
	if ix.wholeBuild == nil {
		return false
	}
	ix.updateViewFilter(root, w.inViews)
	whole := ix.wholeBuild
	whole.addWrites(w)
	w.Reset()
	if len(whole.pending.ends) <= threshold.Select(maxPendingWrites, 64) {
		return true
	}
	whole.Build(func() bool { return false })
	if !ix.Take(root, whole) {
		whole.pending.Reset() // the store is closed
	}
	return true
}

// None reports whether the index is still empty, except for the filter of views.
func (idx *Index) None() bool { return idx.empty }

// CountZones returns the number of zones in a tree, using the page headers.
func CountZones(root *btree.Node) int {
	return root.Count([]byte{keyformat.Zone}, []byte{keyformat.Zone + 1})
}
