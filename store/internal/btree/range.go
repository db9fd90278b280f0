package btree

import (
	"bytes"
	"slices"
)

// DeleteRange deletes all keys in [lo, hi). It drops whole subtrees, so it costs two deletes plus
// counting the deleted keys.
func (t *Tree) DeleteRange(lo, hi []byte) (deleted int) {
	if bytes.Compare(lo, hi) >= 0 {
		return 0
	}
	t.Root = t.writable(t.Root)
	deleted = t.deleteRangeIn(t.Root, lo, hi)
	t.Entries -= deleted
	t.collapseRoot()
	if t.Root.empty() {
		t.Root = New().Root
	}
	return deleted
}

func (n *Node) empty() bool {
	if len(n.kids) > 0 {
		return false
	}
	return len(n.leaves) == 0 || (len(n.leaves) == 1 && n.leaves[0].count() == 0)
}

// deleteRangeIn deletes the keys in [lo, hi) from the writable node n, which may lose all its
// children.
func (t *Tree) deleteRangeIn(n *Node, lo, hi []byte) (deleted int) {
	first := n.find(lo)
	last := n.find(hi)
	removed := make([]bool, n.len())
	for i := first; i <= last; i++ {
		if n.kids == nil {
			p := n.leaves[i]
			from, _ := p.find(lo)
			to, _ := p.find(hi)
			deleted += to - from
			if to-from == p.count() {
				removed[i] = true
			} else if to > from {
				items := p.items(nil)
				n.leaves[i] = newPage(slices.Delete(items, from, to), t.generation)
			}
			continue
		}

		if i > first && i < last { // the whole subtree is within the range
			deleted += n.kids[i].entriesBelow()
			removed[i] = true
			continue
		}

		kid := t.writable(n.kids[i])
		deleted += t.deleteRangeIn(kid, lo, hi)
		n.kids[i] = kid
		removed[i] = kid.empty()
	}

	n.removeChildren(removed)
	return deleted
}

// removeChildren removes the marked children. Each remaining child keeps its left separator.
func (n *Node) removeChildren(removed []bool) {
	if !slices.Contains(removed, true) {
		return
	}

	var seps [][]byte
	kids := n.kids[:0]
	leaves := n.leaves[:0]
	for i, isRemoved := range removed {
		if isRemoved {
			continue
		}
		if len(kids)+len(leaves) > 0 {
			seps = append(seps, n.seps[i-1])
		}
		if n.kids != nil {
			kids = append(kids, n.kids[i])
		} else {
			leaves = append(leaves, n.leaves[i])
		}
	}

	clear(n.kids[len(kids):])
	clear(n.leaves[len(leaves):])
	if n.kids != nil {
		n.kids = kids
	} else {
		n.leaves = leaves
	}
	n.setSeps(seps)
}
