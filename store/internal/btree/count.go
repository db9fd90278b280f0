package btree

// entriesBelow returns the number of keys in the subtree n.
func (n *Node) entriesBelow() (count int) {
	for _, k := range n.kids {
		count += k.entriesBelow()
	}
	for _, p := range n.leaves {
		count += p.count()
	}
	return count
}

// Count returns the number of keys in [lo, hi).
func (n *Node) Count(lo, hi []byte) (keys int) {
	a := n.find(lo)
	b := n.find(hi)
	for i := a; i <= b; i++ {
		within := i > a && i < b
		switch {
		case n.kids != nil && within:
			keys += n.kids[i].entriesBelow()
		case n.kids != nil:
			keys += n.kids[i].Count(lo, hi)
		case within:
			keys += n.leaves[i].count()
		default:
			from, _ := n.leaves[i].find(lo)
			to, _ := n.leaves[i].find(hi)
			keys += to - from
		}
	}
	return keys
}

// CountPages returns the number of pages that may hold keys between from and to; nil means
// unbounded. It may stop counting once it has reached limit.
func CountPages(n *Node, from, to []byte, limit int) (count int) {
	first := 0
	last := n.len() - 1
	if from != nil {
		first = n.find(from)
	}
	if to != nil {
		last = n.find(to)
	}
	if n.kids == nil {
		return last - first + 1
	}
	for i := first; i <= last && count < limit; i++ {
		lo := from
		hi := to
		if i > first {
			lo = nil
		}
		if i < last {
			hi = nil
		}
		count += CountPages(n.kids[i], lo, hi, limit-count)
	}
	return count
}

// PagesSince returns the number of pages in n that were written after the generation of the earlier
// root before, and the total number of pages.
func (n *Node) PagesSince(before *Node) (changed, all int) { return n.pagesAfter(before.generation) }

func (n *Node) pagesAfter(gen uint64) (changed, all int) {
	for _, k := range n.kids {
		c, a := k.pagesAfter(gen)
		changed = changed + c
		all = all + a
	}
	if n.generation > gen {
		for _, p := range n.leaves {
			if p.generation() > gen {
				changed++
			}
		}
	}
	return changed, all + len(n.leaves)
}

// EachPage calls fn for all pages in n with their key prefix, for memory statistics.
func (n *Node) EachPage(fn func(prefix, page []byte)) {
	for _, k := range n.kids {
		k.EachPage(fn)
	}
	for _, p := range n.leaves {
		fn(p.prefix(), p)
	}
}
