package boltfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
)

const (
	flagMeta = 0x04
	// writeFill is the percentage to which pages are filled, so that later inserts do not split
	// them at once.
	writeFill = 90
	// writeBlock is the number of bytes per write, and writeSync the number between syncs. Unsynced
	// data would delay the syncs of other files.
	writeBlock = 1 << 20
	writeSync  = 16 << 20
	// minChildren is the minimum number of children of a branch page other than the root, as in
	// bbolt.
	minChildren = 2
)

// File is the output of a Writer.
type File interface {
	io.WriterAt
	Sync() error
}

// Writer writes a new bbolt file sequentially from sorted buckets and keys. It holds one page per
// tree level in memory. bbolt can read and modify the result. A Writer is not safe for concurrent
// use.
type Writer struct {
	f        File
	size     int // page size in bytes
	noSync   bool
	next     uint64  // ID of the next page
	buf      []byte  // buffered pages, which end at next
	unsynced int     // bytes written since the last sync
	levels   []level // of the current bucket, leaves first
	buckets  level   // the leaf page of the root bucket
	name     []byte  // of the current bucket; nil before the first one
	last     []byte  // the previous key
}

// level is the unfinished page at one level of a tree.
type level struct {
	flag       uint16
	elements   []byte // positions are relative to data until the page is written
	data       []byte // keys and values
	count      int
	lastOffset int // offset of the last element in data
}

// NewWriter returns a Writer for the empty file f, with pages of size bytes. noSync disables
// syncing.
func NewWriter(f *os.File, size int, noSync bool) *Writer { return NewWriterOn(f, size, noSync) }

// NewWriterOn is like NewWriter for any File.
func NewWriterOn(f File, size int, noSync bool) *Writer {
	return &Writer{f: f, size: size, noSync: noSync, next: firstDataPage, buckets: level{flag: flagLeaf}}
}

// Bucket finishes the current bucket and starts a new one. Names must be in ascending order.
func (w *Writer) Bucket(name string) error {
	if err := w.endBucket(); err != nil {
		return err
	}
	if len(name) == 0 || (string(w.name) >= name && w.name != nil) {
		return fmt.Errorf("bucket %q does not sort after %q", name, w.name)
	}

	w.name = []byte(name)
	w.last = w.last[:0]
	w.levels = []level{{flag: flagLeaf}}
	return nil
}

// Put adds a key to the current bucket, so Bucket must precede it. Keys must be in ascending order.
// Both slices are copied.
func (w *Writer) Put(key, value []byte) error {
	if len(key) == 0 || string(key) <= string(w.last) {
		return fmt.Errorf("key %x does not sort after %x", key, w.last)
	}
	w.last = append(w.last[:0], key...)

	l := &w.levels[0]
	if l.count > 0 && l.sizeWith(len(key)+len(value)) > w.size*writeFill/100 {
		if err := w.flush(0); err != nil {
			return err
		}
		l = &w.levels[0] // flush may have reallocated w.levels
	}
	l.addLeaf(0, key, value)
	return nil
}

// Close finishes and syncs the file, but does not close it.
func (w *Writer) Close() error {
	if err := w.endBucket(); err != nil {
		return err
	}

	root, err := w.writePage(&w.buckets)
	if err != nil {
		return err
	}
	freelist, err := w.writePage(&level{flag: flagFreelist})
	if err != nil {
		return err
	}
	if err := w.writeBuffered(); err != nil {
		return err
	}

	metas := make([]byte, firstDataPage*w.size)
	for tx := range uint64(firstDataPage) {
		w.encodeMeta(metas[int(tx)*w.size:], tx, root, freelist)
	}
	if _, err := w.f.WriteAt(metas, 0); err != nil {
		return err
	}
	return w.sync()
}

// encodeMeta encodes the meta page of a transaction. Both meta pages of a new file describe the
// same state. The offsets are listed in boltfile.go.
func (w *Writer) encodeMeta(p []byte, tx, root, freelist uint64) {
	le := binary.LittleEndian
	le.PutUint64(p, tx)
	le.PutUint16(p[8:], flagMeta)

	b := p[pageHeader:]
	le.PutUint32(b, magic)
	le.PutUint32(b[4:], version)
	le.PutUint32(b[8:], uint32(w.size))
	le.PutUint64(b[16:], root)
	le.PutUint64(b[32:], freelist)
	le.PutUint64(b[40:], w.next)
	le.PutUint64(b[48:], tx)

	sum := fnv.New64a()
	sum.Write(b[:56])
	le.PutUint64(b[56:], sum.Sum64())
}

// endBucket writes the unfinished page of each level and adds the bucket to the root bucket.
func (w *Writer) endBucket() error {
	if w.name == nil {
		return nil
	}

	for i := 0; i+1 < len(w.levels); i++ {
		if err := w.flush(i); err != nil {
			return err
		}
	}
	root, err := w.writePage(&w.levels[len(w.levels)-1])
	if err != nil {
		return err
	}
	// The value is the header of the bucket: its root page and a sequence of 0.
	w.buckets.addLeaf(leafBucket, w.name, binary.LittleEndian.AppendUint64(nil, root), make([]byte, bucketHeader-8))
	return nil
}

// flush writes the page of level i and adds it to its parent, which is flushed first if it is full.
func (w *Writer) flush(i int) error {
	if i+1 == len(w.levels) {
		w.levels = append(w.levels, level{flag: flagBranch})
	}

	l := &w.levels[i]
	up := &w.levels[i+1]
	first := l.firstKey()
	if up.count > minChildren && up.sizeWith(len(first)) > w.size*writeFill/100 {
		spare := up.removeLast() // otherwise the last page might have only one child
		if err := w.flush(i + 1); err != nil {
			return err
		}
		l = &w.levels[i] // flush may have reallocated w.levels
		up = &w.levels[i+1]
		up.addBranch(spare.child, spare.key)
	}

	id, err := w.writePage(l)
	if err != nil {
		return err
	}
	up.addBranch(id, first)
	l.reset()
	return nil
}

// writePage writes l as the next page, with overflow pages if needed, and returns its ID.
func (w *Writer) writePage(l *level) (id uint64, err error) {
	id = w.next
	length := pageHeader + len(l.elements) + len(l.data)
	span := (length + w.size - 1) / w.size
	if l.count >= manyFree || span*w.size > maxSpan {
		return 0, errors.New("a page of a new file would be too large")
	}

	le := binary.LittleEndian
	w.buf = le.AppendUint64(w.buf, id)
	w.buf = le.AppendUint16(w.buf, l.flag)
	w.buf = le.AppendUint16(w.buf, uint16(l.count))
	w.buf = le.AppendUint32(w.buf, uint32(span-1))

	at := 0 // offset of the position in an element
	if l.flag == flagLeaf {
		at = 4
	}
	for i := range l.count { // positions are relative to their element
		p := l.elements[i*elementSize+at:]
		le.PutUint32(p, le.Uint32(p)+uint32((l.count-i)*elementSize))
	}

	w.buf = append(append(w.buf, l.elements...), l.data...)
	w.buf = append(w.buf, make([]byte, span*w.size-length)...)
	w.next += uint64(span)
	if len(w.buf) >= writeBlock {
		err = w.writeBuffered()
	}
	return id, err
}

// writeBuffered writes the buffered pages.
func (w *Writer) writeBuffered() error {
	at := int64(w.next)*int64(w.size) - int64(len(w.buf))
	if _, err := w.f.WriteAt(w.buf, at); err != nil {
		return err
	}
	w.unsynced += len(w.buf)
	w.buf = w.buf[:0]
	if w.unsynced < writeSync {
		return nil
	}
	w.unsynced = 0
	return w.sync()
}

func (w *Writer) sync() error {
	if w.noSync {
		return nil
	}
	return w.f.Sync()
}

// sizeWith returns the size of the page with another element, whose key and value have more bytes.
func (l *level) sizeWith(more int) int {
	return pageHeader + len(l.elements) + elementSize + len(l.data) + more
}

// addLeaf appends an element whose value is the concatenation of the given parts.
func (l *level) addLeaf(flag uint32, key []byte, value ...[]byte) {
	le := binary.LittleEndian
	length := 0
	l.lastOffset = len(l.data)
	l.data = append(l.data, key...)
	for _, v := range value {
		l.data = append(l.data, v...)
		length = length + len(v)
	}

	l.elements = le.AppendUint32(l.elements, flag)
	l.elements = le.AppendUint32(l.elements, uint32(l.lastOffset))
	l.elements = le.AppendUint32(l.elements, uint32(len(key)))
	l.elements = le.AppendUint32(l.elements, uint32(length))
	l.count++
}

func (l *level) addBranch(child uint64, key []byte) {
	le := binary.LittleEndian
	l.lastOffset = len(l.data)
	l.data = append(l.data, key...)
	l.elements = le.AppendUint32(l.elements, uint32(l.lastOffset))
	l.elements = le.AppendUint32(l.elements, uint32(len(key)))
	l.elements = le.AppendUint64(l.elements, child)
	l.count++
}

// firstKey returns a copy of the first key, or nil.
func (l *level) firstKey() []byte {
	if l.count == 0 {
		return nil
	}
	at := 4 // offset of the key length
	if l.flag == flagLeaf {
		at = 8
	}
	return append([]byte(nil), l.data[:binary.LittleEndian.Uint32(l.elements[at:])]...)
}

// branch is an element of a branch page.
type branch struct {
	child uint64
	key   []byte
}

// removeLast removes and returns the last element of a branch page.
func (l *level) removeLast() branch {
	at := len(l.elements) - elementSize
	b := branch{binary.LittleEndian.Uint64(l.elements[at+8:]), append([]byte(nil), l.data[l.lastOffset:]...)}
	l.elements = l.elements[:at]
	l.data = l.data[:l.lastOffset]
	l.count--
	return b
}

func (l *level) reset() {
	l.elements = l.elements[:0]
	l.data = l.data[:0]
	l.count = 0
}
