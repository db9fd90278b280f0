package btree

import "encoding/binary"

// Cursor iterates over a root in key order without allocating. It is valid as long as the root is
// not modified.
type Cursor struct {
	depth int // levels in path
	p     page
	i     int // entry in p; -1 before the first, count after the last
	path  [maxDepth]step
}

// Seek moves to the first key not less than key and reports whether there is one.
func (c *Cursor) Seek(n *Node, key []byte) bool {
	c.depth = 0
	for {
		i := n.find(key)
		c.path[c.depth] = step{n, i}
		c.depth++
		if n.kids == nil {
			c.p = n.leaves[i]
			break
		}
		n = n.kids[i]
	}
	c.i, _ = c.p.find(key)
	if c.i < c.p.count() {
		return true
	}
	return c.nextPage()
}

// First moves to the smallest key.
func (c *Cursor) First(n *Node) bool { return c.Seek(n, nil) }

// Next moves to the next key and reports whether there is one.
func (c *Cursor) Next() bool {
	c.i++
	if c.i < c.p.count() {
		return true
	}
	return c.nextPage()
}

// nextPage moves to the first entry of the next page, or past the last entry if there is none.
func (c *Cursor) nextPage() bool {
	for d := c.depth - 1; d >= 0; d-- {
		if s := &c.path[d]; s.i+1 < s.n.len() {
			s.i++
			for n := s.n; n.kids != nil; {
				n = n.kids[c.path[d].i]
				d++
				c.path[d] = step{n, 0}
			}
			s = &c.path[c.depth-1]
			c.p = s.n.leaves[s.i]
			c.i = 0
			if c.p.count() > 0 {
				return true
			}
			d = c.depth // the page is empty; continue from here
		}
	}
	c.i = c.p.count()
	return false
}

// Prev moves to the previous key and reports whether there is one. It also works past the end.
func (c *Cursor) Prev() bool {
	c.i--
	if c.i >= 0 {
		return true
	}
	for d := c.depth - 1; d >= 0; d-- {
		if s := &c.path[d]; s.i > 0 {
			s.i--
			for n := s.n; n.kids != nil; {
				n = n.kids[c.path[d].i]
				d++
				c.path[d] = step{n, n.len() - 1}
			}
			s = &c.path[c.depth-1]
			c.p = s.n.leaves[s.i]
			c.i = c.p.count() - 1
			if c.i >= 0 {
				return true
			}
			d = c.depth
		}
	}
	c.i = -1
	return false
}

// Val returns the current value.
func (c *Cursor) Val() []byte {
	_, v := c.p.at(c.i)
	return v
}

// Entry returns the current key without the prefix of its page, and the value. Both share memory
// with the page.
func (c *Cursor) Entry() (suffix, val []byte) { return c.p.at(c.i) }

// Tail returns the last two bytes of the current key, which start at offset at. suffix must be the
// result of Entry.
func (c *Cursor) Tail(suffix []byte, at int) uint16 {
	if len(suffix) >= 2 {
		return binary.BigEndian.Uint16(suffix[len(suffix)-2:])
	}
	prefix := c.p.prefix()
	hi := prefix[at]
	if len(suffix) == 1 {
		return uint16(hi)<<8 | uint16(suffix[0])
	}
	return uint16(hi)<<8 | uint16(prefix[at+1])
}

// KeyLen returns the length of the current key.
func (c *Cursor) KeyLen() int {
	suffix, _ := c.p.at(c.i)
	return c.p.prefixLen() + len(suffix)
}

// AppendKey appends the current key.
func (c *Cursor) AppendKey(dst []byte) []byte {
	suffix, _ := c.p.at(c.i)
	return append(append(dst, c.p.prefix()...), suffix...)
}

// AppendEntry is AppendKey and Val, but locates the entry in its page only once.
func (c *Cursor) AppendEntry(dst []byte) (key, val []byte) {
	suffix, val := c.p.at(c.i)
	return append(append(dst, c.p.prefix()...), suffix...), val
}

// HasPrefix reports whether the current key starts with b.
func (c *Cursor) HasPrefix(b []byte) bool {
	pl := c.p.prefixLen()
	if len(b) <= pl {
		return string(c.p[pageHeader:pageHeader+len(b)]) == string(b)
	}
	if string(c.p[pageHeader:pageHeader+pl]) != string(b[:pl]) {
		return false
	}
	b = b[pl:]
	suffix, _ := c.p.at(c.i)
	return len(suffix) >= len(b) && string(suffix[:len(b)]) == string(b)
}

// Read returns the current key and value during a forward iteration. last must be the previous key
// or nil, and is overwritten.
func (c *Cursor) Read(last []byte) (key, val []byte) {
	pre := c.p.prefixLen()
	if c.i == 0 || last == nil { // otherwise last already has the prefix of this page
		last = append(last[:0], c.p.prefix()...)
	}
	suffix, val := c.p.at(c.i)
	return append(last[:pre], suffix...), val
}

// Equal reports whether the current key is k.
func (c *Cursor) Equal(k []byte) bool { return c.KeyLen() == len(k) && c.HasPrefix(k) }

// Common returns the length of the common prefix of the current key and k.
func (c *Cursor) Common(k []byte) int {
	prefix := c.p.prefix()
	n := CommonPrefix(prefix, k)
	if n < len(prefix) {
		return n
	}
	suffix, _ := c.p.at(c.i)
	return n + CommonPrefix(suffix, k[n:])
}
