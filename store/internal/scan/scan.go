// Package scan reads the keys of a state in order, from memory or from the file.
//
// It reads single keys, keys with a prefix, the RRsets of a zone, and its content for signing.
//
// Reader.Prefix and From are iterators, and allocate a buffer for the key. Queries for views and weighted
// pools therefore read the tree directly (store/view). Even without allocations, the additional call per step
// of the common cursor would slow them down.
//
// Damaged values in the file are skipped; dbfile.View.Damaged reports them.
package scan

import (
	"bytes"
	"iter"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/dbfile"
)

// Reader reads one state. Its root must not be written to in the meantime.
type Reader struct {
	Root *btree.Node
	File *dbfile.View // instead of Root
}

// Get returns the value of a key.
func (r Reader) Get(key []byte) ([]byte, bool) {
	if r.File == nil {
		return r.Root.Get(key)
	}
	c := r.File.Cursor()
	found, val := c.Seek(key)
	if !bytes.Equal(found, key) {
		return nil, false
	}
	return val, true
}

// Floor returns the last key that does not sort after limit, appended to dst, with its value. It
// returns nil if there is none, or if that key does not have the prefix.
func (r Reader) Floor(dst, limit, prefix []byte) (key, val []byte) {
	if r.File != nil {
		key, val = r.File.Floor(limit)
		if key == nil || !bytes.HasPrefix(key, prefix) {
			return nil, nil
		}
		return append(dst, key...), val
	}

	var c btree.Cursor
	isAtLimit := c.Seek(r.Root, limit) && c.Equal(limit)
	if !isAtLimit && !c.Prev() {
		return nil, nil
	}
	if !c.HasPrefix(prefix) {
		return nil, nil
	}
	return c.AppendKey(dst), c.Val()
}

// Prefix iterates over the keys with a prefix. A key is valid until the next step.
func (r Reader) Prefix(prefix []byte) iter.Seq2[[]byte, []byte] { return r.From(prefix, prefix) }

// From is Prefix for the keys that do not sort before start.
func (r Reader) From(start, prefix []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, val []byte) bool) {
		if r.File != nil {
			r.eachInFile(start, prefix, yield)
			return
		}

		var c btree.Cursor
		var key, val []byte
		for ok := c.Seek(r.Root, start); ok; ok = c.Next() {
			key, val = c.AppendEntry(key[:0])
			if !bytes.HasPrefix(key, prefix) || !yield(key, val) {
				return
			}
		}
	}
}

// eachInFile is From for a state in the file. It copies the keys, since a caller may append to them.
func (r Reader) eachInFile(start, prefix []byte, yield func(key, val []byte) bool) {
	var c cursor
	var key []byte
	for ok := c.Seek(r, start, prefix); ok; ok = c.Next(prefix) {
		key = c.AppendKey(key[:0])
		if !yield(key, c.Val()) {
			return
		}
	}
}

// cursor moves over the keys with a prefix. In memory, it does not allocate. Each move takes the
// prefix as an argument, since storing it would move the caller's buffer to the heap.
type cursor struct {
	tree     btree.Cursor
	inFile   bool
	file     dbfile.Cursor
	key, val []byte // in the file
}

// Seek moves to the first key that does not sort before start. It reports whether there is one and
// it has the prefix.
func (c *cursor) Seek(r Reader, start, prefix []byte) bool {
	c.inFile = r.File != nil
	if !c.inFile {
		return c.tree.Seek(r.Root, start) && c.tree.HasPrefix(prefix)
	}
	c.file = r.File.Cursor()
	c.key, c.val = c.file.Seek(start)
	return c.key != nil && bytes.HasPrefix(c.key, prefix)
}

// Next moves to the next key. It reports whether there is one and it has the prefix.
func (c *cursor) Next(prefix []byte) bool {
	if !c.inFile {
		return c.tree.Next() && c.tree.HasPrefix(prefix)
	}
	c.key, c.val = c.file.Next()
	return c.key != nil && bytes.HasPrefix(c.key, prefix)
}

// AppendKey appends the current key.
func (c *cursor) AppendKey(dst []byte) []byte {
	if c.inFile {
		return append(dst, c.key...)
	}
	return c.tree.AppendKey(dst)
}

// Val returns the current value.
func (c *cursor) Val() []byte {
	if c.inFile {
		return c.val
	}
	return c.tree.Val()
}
