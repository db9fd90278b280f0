package btree

import "bytes"

// Diff calls fn, in key order, for every key whose value differs between two frozen roots. had and
// has report whether the key exists in from and to. Shared pages and subtrees are skipped, so the
// cost depends on the size of the difference. Diff stops at the first error of fn.
func Diff(from, to *Node, fn func(key, old, val []byte, had, has bool) error) error {
	return DiffFrom(from, to, nil, fn)
}

// DiffFrom is like Diff for the keys not less than start.
func DiffFrom(from, to *Node, start []byte, fn func(key, old, val []byte, had, has bool) error) error {
	if from == to {
		return nil
	}

	var a, b Cursor
	okA := a.Seek(from, start)
	okB := b.Seek(to, start)
	var ka, kb []byte
	for okA || okB {
		bothStartPage := okA && okB && a.i == 0 && b.i == 0
		if bothStartPage && &a.p[0] == &b.p[0] { // both trees share this page
			okA, okB = skipShared(&a, &b)
			continue
		}

		order := 0
		switch {
		case !okB:
			order = -1
		case !okA:
			order = 1
		}
		if okA {
			ka = a.AppendKey(ka[:0])
		}
		if okB {
			kb = b.AppendKey(kb[:0])
		}
		if order == 0 {
			order = bytes.Compare(ka, kb)
		}

		var err error
		switch {
		case order < 0:
			err = fn(ka, a.Val(), nil, true, false)
			okA = a.Next()
		case order > 0:
			err = fn(kb, nil, b.Val(), false, true)
			okB = b.Next()
		default:
			old := a.Val()
			val := b.Val()
			if !bytes.Equal(old, val) {
				err = fn(kb, old, val, true, true)
			}
			okA = a.Next()
			okB = b.Next()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// skipShared moves both cursors from the start of a shared page past the largest shared subtree
// that starts there.
func skipShared(a, b *Cursor) (okA, okB bool) {
	up := 1 // levels above the page whose node is also shared and starts here
	for up < a.depth && up < b.depth {
		sa := &a.path[a.depth-up]
		sb := &b.path[b.depth-up]
		if sa.n != sb.n || sa.i != 0 || sb.i != 0 {
			break
		}
		up++
	}
	// The nodes up to height up-1 are shared completely: move to their last page.
	for _, c := range [2]*Cursor{a, b} {
		for l := c.depth - up + 1; l < c.depth; l++ {
			if l > c.depth-up+1 {
				c.path[l].n = c.path[l-1].n.kids[c.path[l-1].i]
			}
			c.path[l].i = c.path[l].n.len() - 1
		}
	}
	return a.nextPage(), b.nextPage()
}
