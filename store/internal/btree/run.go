package btree

// PutRun inserts sorted items. The tree must have no key between the first and the last of them.
// All new pages except the first are filled completely.
func (t *Tree) PutRun(items []Item) {
	last := items[0].appendKey(nil) // the last key inserted
	t.Put(last, items[0].Val)
	items = items[1:]
	t.Entries += len(items)

	f := pageFiller{items: t.items[:0]}
	for len(items) > 0 {
		depth := t.descend(last)
		n := t.path[depth-1].n
		at := t.path[depth-1].i
		p := n.leaves[at]
		if i, _ := p.find(last); i+1 < p.count() { // move the keys after the run to a new page
			existing := p.items(f.items)
			n.leaves[at] = newPage(existing[:i+1], t.generation)
			t.insertPage(depth, last, existing[i+1:])
			clear(existing)
			continue
		}

		f.reset()
		extend := false // p has room for more items
		if p.used() <= pageJoined {
			for _, it := range p.items(nil) {
				f.add(it)
			}
			extend = f.tryAdd(items[0])
			if !extend {
				f.reset()
			}
		}
		if !extend {
			f.add(items[0])
		}
		for items = items[1:]; len(items) > 0 && f.tryAdd(items[0]); {
			items = items[1:]
		}

		if extend {
			n.leaves[at] = newPage(f.items, t.generation)
		} else {
			t.insertPage(depth, last, f.items)
		}
		last = f.items[len(f.items)-1].appendKey(last[:0])
	}

	f.reset()
	t.items = f.items
}

// pageFiller collects sorted items while they fit in a page.
type pageFiller struct {
	items  []Item
	first  []byte // the first key
	key    []byte // scratch
	prefix int    // length of the common key prefix
	size   int    // page size without prefix compression
}

func (f *pageFiller) reset() {
	clear(f.items)
	f.items = f.items[:0]
	f.size = pageHeader
}

// tryAdd adds an item if it fits, and reports whether it did.
func (f *pageFiller) tryAdd(it Item) bool {
	prefix := f.prefix
	size := f.size
	n := len(f.items)
	f.add(it)
	if f.size-n*f.prefix <= PageSize {
		return true
	}
	f.items[n] = Item{}
	f.prefix = prefix
	f.size = size
	f.items = f.items[:n]
	return false
}

// add adds an item regardless of its size.
func (f *pageFiller) add(it Item) {
	f.key = it.appendKey(f.key[:0])
	if len(f.items) == 0 {
		f.first = append(f.first[:0], f.key...)
		f.prefix = len(f.key)
	}
	f.prefix = CommonPrefix(f.first[:f.prefix], f.key)
	f.size += slotSize + entrySize(len(f.key), len(it.Val))
	f.items = append(f.items, it)
}
