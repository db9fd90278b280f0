package btree

import "slices"

// Builder builds a tree with fully packed pages from keys in ascending order.
type Builder struct {
	items  []Item
	sizeKV int // size of items in bytes without prefix compression
	prefix int // length of the common prefix of items
	pages  []page
	seps   [][]byte // separator before each page except the first
	first  []byte   // key of the first entry
	last   []byte   // key of the last entry of the last page
	count  int
}

// Add adds the next entry. key and val are copied when their page is full, so they must remain
// unchanged until 64 KiB more were added or Finish was called.
func (b *Builder) Add(key, val []byte) {
	prefix := len(key)
	if len(b.items) > 0 {
		prefix = min(b.prefix, CommonPrefix(b.items[0].Suffix, key))
	}
	size := entrySize(len(key), len(val)) + slotSize
	if n := len(b.items); n > 0 && pageHeader+prefix+b.sizeKV+size-(n+1)*prefix > PageSize {
		b.flush()
		prefix = len(key)
	}
	b.prefix = prefix
	b.sizeKV += size
	b.items = append(b.items, Item{nil, key, val})
	b.count++
}

func (b *Builder) flush() {
	if len(b.items) == 0 {
		return
	}
	first := b.items[0].Suffix
	if len(b.pages) > 0 {
		b.addSeparator(first)
	} else {
		b.first = append([]byte(nil), first...)
	}
	b.last = append(b.last[:0], b.items[len(b.items)-1].Suffix...)
	b.pages = append(b.pages, newPage(b.items, 0))
	clear(b.items)
	b.items = b.items[:0]
	b.sizeKV = 0
}

// addSeparator adds the separator before a page that starts with the key first.
func (b *Builder) addSeparator(first []byte) {
	n := CommonPrefix(b.last, first) + 1
	b.seps = append(b.seps, append([]byte(nil), first[:n]...))
}

// Settle copies all pending entries, so that the caller may reuse their memory.
func (b *Builder) Settle() { b.flush() }

// Join appends the entries of next, whose keys must all be greater than those of b. next must not
// be used afterwards. This allows building parts of a tree in parallel.
func (b *Builder) Join(next *Builder) {
	b.flush()
	next.flush()
	switch {
	case len(next.pages) == 0:
		return
	case len(b.pages) == 0:
		*b = *next
		return
	}
	b.addSeparator(next.first)
	b.pages = append(b.pages, next.pages...)
	b.seps = append(b.seps, next.seps...)
	b.last = next.last
	b.count = b.count + next.count
}

// Finish returns the tree.
func (b *Builder) Finish() Tree {
	b.flush()
	if len(b.pages) == 0 {
		return New()
	}

	// Group the pages into the lowest level of nodes. seps[i] separates level[i] from level[i+1].
	var level []*Node
	var seps [][]byte
	for i := 0; i < len(b.pages); i += packedFan {
		end := min(i+packedFan, len(b.pages))
		n := &Node{leaves: slices.Clone(b.pages[i:end])} // a shared list would keep replaced pages alive
		n.setSeps(packSeps(b.seps[i : end-1]))
		level = append(level, n)
		if end < len(b.pages) {
			seps = append(seps, b.seps[end-1])
		}
	}

	for len(level) > 1 {
		level, seps = groupNodes(level, seps)
	}
	return Tree{Root: level[0], generation: 1, Entries: b.count}
}

// groupNodes returns the level of nodes above kids, and the separators between those nodes.
func groupNodes(kids []*Node, seps [][]byte) (parents []*Node, parentSeps [][]byte) {
	for i := 0; i < len(kids); i += packedFan {
		end := min(i+packedFan, len(kids))
		n := &Node{kids: slices.Clone(kids[i:end])}
		n.setSeps(packSeps(seps[i : end-1]))
		parents = append(parents, n)
		if end < len(kids) {
			parentSeps = append(parentSeps, seps[end-1])
		}
	}
	return parents, parentSeps
}
