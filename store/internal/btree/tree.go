package btree

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// Tree is the writer's handle of a map. Writes copy nodes and pages, but only once per generation:
// each carries the generation that created it, and those of the current generation are modified in
// place. Freeze ends a generation.
//
// Slices returned by Get and cursors share memory with pages. Those of a frozen root remain valid;
// others only until the next write.
//
// Any number of goroutines may read frozen roots, but only one may write.
type Tree struct {
	Root       *Node // the current state; callers set Root and Entries only through Revert
	Entries    int   // number of keys
	generation uint64
	items      []Item         // scratch of the writer
	key        []byte         // scratch of the writer
	path       [maxDepth]step // path of the current write; cleared by Freeze
}

const (
	// maxFan is the maximum number of children of a node. Copying them takes 3 KiB, and three
	// levels hold over a hundred million entries.
	maxFan = 128
	// NodeSize is the maximum size in bytes of the pages of one node, except for oversized entries.
	NodeSize = maxFan * PageSize
	// packedFan is the number of children per node in a tree from a Builder.
	packedFan = 112
	// maxDepth limits the levels of nodes. Even half-full nodes allow for 64^8 pages.
	maxDepth = 10
)

// Node is an inner node. A root represents a state of the map. The children are either pages
// (leaves) or nodes (kids). A separator is greater than all keys to its left and not greater than
// any to its right. A copy shares heads and seps, but not their spare capacity, so its first
// insertion reallocates them.
type Node struct {
	generation uint64
	prefix     []byte   // common prefix of all separators
	heads      []uint64 // first 8 bytes of each separator after prefix
	seps       [][]byte
	kids       []*Node
	leaves     []page
}

// step is one level of the path of a write: a writable node, and the index of the child that was
// taken. A parameter named depth is the number of steps in Tree.path.
type step struct {
	n *Node
	i int
}

// New returns an empty map.
func New() Tree {
	return Tree{Root: &Node{leaves: []page{newPage(nil, 0)}}, generation: 1}
}

// forkGeneration is the first generation of a fork. It differs from all generations of the original
// tree, so a fork copies the pages it changes.
const forkGeneration = 1 << 63

// Fork returns a tree that starts with a frozen root and its number of entries. It can be modified
// independently of the original tree, which may be a fork.
func Fork(root *Node, entries int) Tree {
	return Tree{Root: root, Entries: entries, generation: max(forkGeneration, root.generation+1)}
}

// Fork is like the function Fork, but t may itself be a fork. t must not be modified while the
// result is in use.
func (t *Tree) Fork() Tree {
	return Tree{Root: t.Root, Entries: t.Entries, generation: max(forkGeneration, t.generation+1)}
}

// Freeze ends the current generation and returns the root, which is now immutable.
func (t *Tree) Freeze() *Node {
	t.generation++
	clear(t.path[:]) // do not keep old nodes alive
	return t.Root
}

// Revert reverts to an earlier frozen root with the given number of entries.
func (t *Tree) Revert(root *Node, entries int) {
	t.Root = root
	t.Entries = entries
	t.generation++
}

// From returns a root with the page for key and all later pages. It does not keep earlier pages
// alive.
func (n *Node) From(key []byte) *Node {
	at := n.find(key)
	c := &Node{prefix: n.prefix, heads: n.heads[at:], seps: n.seps[at:]}
	if n.kids == nil {
		c.leaves = slices.Clone(n.leaves[at:])
		return c
	}
	c.kids = slices.Clone(n.kids[at:])
	c.kids[0] = c.kids[0].From(key)
	return c
}

// len returns the number of children.
func (n *Node) len() int { return len(n.seps) + 1 }

// head8 returns the first eight bytes of b, padded with zeros, as a number with the same order.
func head8(b []byte) uint64 {
	if len(b) >= 8 {
		return binary.BigEndian.Uint64(b)
	}
	var h uint64
	for i, c := range b {
		h |= uint64(c) << (56 - 8*i)
	}
	return h
}

// find returns the index of the child whose range contains key.
func (n *Node) find(key []byte) int {
	if pl := len(n.prefix); pl > 0 {
		if len(key) < pl || !bytes.Equal(key[:pl], n.prefix) {
			if bytes.Compare(key, n.prefix) < 0 {
				return 0
			}
			return len(n.seps)
		}
		key = key[pl:]
	}

	// Search for the first separator that is greater than key. Heads decide unless they are equal.
	h := head8(key)
	lo := 0
	hi := len(n.heads)
	for lo < hi {
		m := int(uint(lo+hi) >> 1)
		sh := n.heads[m]
		if sh < h || (sh == h && bytes.Compare(n.seps[m][len(n.prefix):], key) <= 0) {
			lo = m + 1
		} else {
			hi = m
		}
	}
	return lo
}

// setSeps replaces the separators of n.
func (n *Node) setSeps(seps [][]byte) {
	n.seps = seps
	n.heads = make([]uint64, len(seps))
	n.updateHeads()
}

// insertSep inserts separator i into a writable node.
func (n *Node) insertSep(i int, sep []byte) {
	n.seps = slices.Insert(n.seps, i, sep)
	if len(n.heads) > 0 && bytes.HasPrefix(sep, n.prefix) {
		n.heads = slices.Insert(n.heads, i, head8(sep[len(n.prefix):]))
		return
	}
	n.heads = append(n.heads, 0)
	n.updateHeads()
}

// packSeps returns a copy of seps in one allocation, which the garbage collector marks faster.
func packSeps(seps [][]byte) [][]byte {
	all := bytes.Join(seps, nil)
	packed := make([][]byte, len(seps))
	for i, s := range seps {
		packed[i] = all[:len(s):len(s)]
		all = all[len(s):]
	}
	return packed
}

// updateHeads derives prefix and heads from the separators. No other node may share heads.
func (n *Node) updateHeads() {
	seps := n.seps
	n.prefix = nil
	if len(seps) > 0 {
		n.prefix = seps[0][:CommonPrefix(seps[0], seps[len(seps)-1])]
	}
	for i, s := range seps {
		n.heads[i] = head8(s[len(n.prefix):])
	}
}

// Get returns the value of key and whether it exists.
func (n *Node) Get(key []byte) ([]byte, bool) {
	for n.kids != nil {
		n = n.kids[n.find(key)]
	}
	p := n.leaves[n.find(key)]
	i, ok := p.find(key)
	if !ok {
		return nil, false
	}
	_, val := p.at(i)
	return val, true
}

// writable returns n, or a copy if n belongs to an earlier generation.
func (t *Tree) writable(n *Node) *Node {
	if n.generation == t.generation {
		return n
	}

	c := *n
	c.generation = t.generation
	c.kids = slices.Clone(n.kids)
	c.leaves = slices.Clone(n.leaves)
	c.seps = slices.Clip(n.seps)
	c.heads = slices.Clip(n.heads)
	return &c
}

// descend makes the nodes on the path to key writable and records them in t.path.
func (t *Tree) descend(key []byte) (depth int) {
	t.Root = t.writable(t.Root)
	n := t.Root
	for {
		i := n.find(key)
		t.path[depth] = step{n, i}
		depth++
		if n.kids == nil {
			return depth
		}
		kid := t.writable(n.kids[i])
		n.kids[i] = kid
		n = kid
	}
}

// Get returns the value of key in the current state.
func (t *Tree) Get(key []byte) ([]byte, bool) { return t.Root.Get(key) }

// Put sets key to val; both are copied.
func (t *Tree) Put(key, val []byte) {
	depth := t.descend(key)
	n := t.path[depth-1].n
	at := t.path[depth-1].i
	p := n.leaves[at]
	i, exact := p.find(key)
	if !exact {
		t.Entries++
	}

	inPrefix := exact || (len(key) >= p.prefixLen() && bytes.Equal(key[:p.prefixLen()], p.prefix()))
	if !inPrefix {
		t.rebuild(depth, i, exact, key, val)
		return
	}

	suffix := key[p.prefixLen():]
	need := entrySize(len(suffix), len(val)) // additional bytes in the page; 0: the value is overwritten
	if !exact {
		need += slotSize
	} else if _, old := p.at(i); len(old) == len(val) {
		need = 0
	}

	// A page of an earlier generation is shared with readers, and must be copied before a write.
	isShared := p.generation() != t.generation
	sameSize := need == 0
	if !sameSize {
		fits := PageSize-p.heap()-p.slotsEnd() >= need
		if !fits || (isShared && p.dead() >= pageDead) {
			t.rebuild(depth, i, exact, key, val)
			return
		}
	}
	if isShared || (p.free() < need && !sameSize) {
		p = p.resized(p.sizeFor(need, t.generation), t.generation)
		n.leaves[at] = p
	}

	switch {
	case sameSize:
		p.overwrite(i, val)
	case exact:
		p.replace(i, val)
	default:
		p.insert(i, suffix, val)
	}
}

// rebuild replaces the page at the end of the path with one or two new pages that include key. i and
// exact are the results of page.find for key.
func (t *Tree) rebuild(depth, i int, exact bool, key, val []byte) {
	n := t.path[depth-1].n
	at := t.path[depth-1].i
	p := n.leaves[at]
	followsLastKey := !exact && i > 0 && i == p.count()
	if followsLastKey && p.used()+pageHeader+slotSize+len(key)+len(val) > PageSize {
		t.appendPage(depth, key, val)
		return
	}

	items := n.leaves[at].items(t.items[:0])
	atEnd := i == len(items)
	if exact {
		items[i].Val = val
	} else {
		items = slices.Insert(items, i, Item{nil, key, val})
	}
	defer func() { clear(items); t.items = items[:0] }()

	if itemsSize(items, itemsPrefix(items)) <= PageSize || len(items) == 1 {
		n.leaves[at] = newPage(items, t.generation)
		return
	}

	cut := t.splitPoint(items, atEnd)
	left := newPage(items[:cut], t.generation)
	right := newPage(items[cut:], t.generation)
	n.leaves[at] = left
	n.leaves = slices.Insert(n.leaves, at+1, right)

	// The separator is the shortest prefix of the first key on the right that sorts after all keys
	// on the left.
	lastLeft := items[cut-1].appendKey(nil)
	firstRight := items[cut].appendKey(nil)
	sepLen := CommonPrefix(lastLeft, firstRight) + 1
	t.addSep(depth, at, firstRight[:sepLen:sepLen])
}

// appendPage puts key into a new page after the full page at the end of the path. For sequential
// keys, splitPoint would choose the same split, and the full page need not be copied.
func (t *Tree) appendPage(depth int, key, val []byte) {
	n := t.path[depth-1].n
	at := t.path[depth-1].i
	p := n.leaves[at]
	last, _ := p.at(p.count() - 1)
	before := append(append(t.key[:0], p.prefix()...), last...)
	t.key = before
	t.items = append(t.items[:0], Item{nil, key, val})
	t.insertPage(depth, before, t.items)
	clear(t.items)
	t.items = t.items[:0]
}

// insertPage inserts a page with items after the one at the end of the path, whose last key is
// before.
func (t *Tree) insertPage(depth int, before []byte, items []Item) {
	n := t.path[depth-1].n
	at := t.path[depth-1].i
	n.leaves = slices.Insert(n.leaves, at+1, newPage(items, t.generation))
	first := items[0].appendKey(nil)
	t.addSep(depth, at, bytes.Clone(first[:CommonPrefix(before, first)+1]))
}

// splitPoint returns the index at which to split items. It is the middle, unless the new key is
// last: sequential keys, as in loads and journals, then leave full pages.
func (t *Tree) splitPoint(items []Item, atEnd bool) int {
	if atEnd {
		return len(items) - 1
	}
	half := itemsSize(items, 0) / 2
	sum := 0
	for i := range items {
		sum += slotSize + entrySize(items[i].keyLen(), len(items[i].Val))
		if sum >= half {
			return min(max(i, 1), len(items)-1)
		}
	}
	return len(items) - 1
}

// addSep inserts sep after child i of the last node of the path, which already has the new child.
// It splits nodes up the path as needed.
func (t *Tree) addSep(depth, i int, sep []byte) {
	for {
		depth--
		n := t.path[depth].n
		n.insertSep(i, sep)
		seps := n.seps
		if len(seps) < maxFan {
			return
		}

		// The node has too many children. It keeps the left half, and the middle separator moves up.
		m := len(seps) / 2
		right := &Node{generation: t.generation}
		if n.kids != nil {
			right.kids = slices.Clone(n.kids[m+1:])
			n.kids = slices.Clone(n.kids[:m+1])
		} else {
			right.leaves = slices.Clone(n.leaves[m+1:])
			n.leaves = slices.Clone(n.leaves[:m+1])
		}
		right.setSeps(packSeps(seps[m+1:]))
		n.setSeps(packSeps(seps[:m]))
		sep = bytes.Clone(seps[m])

		if depth == 0 {
			t.Root = &Node{generation: t.generation, kids: []*Node{n, right}}
			t.Root.setSeps([][]byte{sep})
			return
		}
		parent := &t.path[depth-1]
		i = parent.i
		parent.n.kids = slices.Insert(parent.n.kids, i+1, right)
	}
}

// Delete deletes key and reports whether it existed.
func (t *Tree) Delete(key []byte) bool {
	if _, ok := t.Root.Get(key); !ok {
		return false // avoid copying the path
	}
	return t.Drop(key)
}

// Drop is like Delete, but is faster if the key exists, since it searches only once.
func (t *Tree) Drop(key []byte) bool {
	depth := t.descend(key)
	n := t.path[depth-1].n
	at := t.path[depth-1].i
	p := n.leaves[at]
	i, ok := p.find(key)
	if !ok {
		return false
	}

	if p.generation() != t.generation {
		p = p.resized(0, t.generation)
		n.leaves[at] = p
	}

	p.remove(i)
	t.Entries--

	if p.count() == 0 {
		t.dropChild(depth)
	} else if p.used() < pageSparse {
		t.join(depth)
	}
	return true
}

// dropChild removes the empty child at the end of the path, and any nodes that become empty.
func (t *Tree) dropChild(depth int) {
	for depth--; ; depth-- {
		n := t.path[depth].n
		i := t.path[depth].i
		if n.len() > 1 {
			n.removeChild(i)
			break
		}

		if depth == 0 {
			t.Root = New().Root
			return
		}
	}
	t.collapseRoot()
}

// collapseRoot removes roots that have only one child node.
func (t *Tree) collapseRoot() {
	for len(t.Root.kids) == 1 {
		t.Root = t.Root.kids[0]
	}
}

// removeChild removes child i of a writable node.
func (n *Node) removeChild(i int) {
	if n.kids != nil {
		n.kids = slices.Delete(n.kids, i, i+1)
	} else {
		n.leaves = slices.Delete(n.leaves, i, i+1)
	}

	s := max(i-1, 0) // the separator before the child, or after the first child
	n.setSeps(slices.Delete(slices.Clone(n.seps), s, s+1))
}

// join merges the sparse page at the end of the path with a neighbor if both fit.
func (t *Tree) join(depth int) {
	n := t.path[depth-1].n
	at := t.path[depth-1].i
	for _, l := range [2]int{at, at - 1} { // index of the left page
		if l < 0 || l+1 >= len(n.leaves) || n.leaves[l].used()+n.leaves[l+1].used() > pageJoined {
			continue
		}
		items := n.leaves[l+1].items(n.leaves[l].items(t.items[:0]))
		if itemsSize(items, itemsPrefix(items)) <= pageJoined {
			n.leaves[l] = newPage(items, t.generation)
			n.removeChild(l + 1)
			clear(items)
			t.items = items[:0]
			break
		}
	}
	t.collapseRoot()
}

// MovePages replaces the pages of the node that holds key with copies made by move. It returns the
// first key after that node, if there is one.
func (t *Tree) MovePages(key []byte, move func(page []byte) []byte) (next []byte, more bool) {
	depth := t.descend(key)
	n := t.path[depth-1].n
	for i, p := range n.leaves {
		n.leaves[i] = move(p)
	}

	// The lowest ancestor with a further child has the nearest separator.
	for _, up := range t.path[:depth-1] {
		if up.i < len(up.n.seps) {
			next = up.n.seps[up.i]
			more = true
		}
	}
	return next, more
}
