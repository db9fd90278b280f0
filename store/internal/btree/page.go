package btree

import (
	"bytes"
	"encoding/binary"
)

// page is a leaf of the tree. It is one block of memory without pointers, so the garbage collector
// need not scan it.
//
//	0  generation u64  the generation that may modify the page in place; others copy it
//	8  count      u16  number of entries
//	10 prefix     u16  length of the common prefix of all keys
//	12 heap       u32  size of the heap, which grows down from the end of the page
//	16 dead       u32  bytes of the heap that no slot points to
//	20 the prefix, count slots of 8 bytes, free space, the heap
//
// A slot holds the first four bytes of a key after the prefix, padded with zeros, and the offset of
// its entry from the end of the page, so that growing a page does not change its slots. An entry is
// the uvarint lengths of the key suffix and the value, followed by both. Read as one little-endian
// number, a slot has the key bytes (its head) in the upper 32 bits and the offset in the lower ones.
type page []byte

const (
	pageHeader = 20
	slotSize   = 8
	// PageSize is the size in bytes up to which pages are filled; a larger entry gets its own page.
	// 4 KiB is a size class of Go's allocator and is copied in well under a microsecond. Pages with
	// less data are allocated smaller, since split pages would otherwise stay half empty.
	PageSize = 4096
	// pageSparse is the number of used bytes below which a page is merged with a neighbor.
	pageSparse = PageSize / 4
	// pageDead is the number of dead bytes from which a page is compacted when it is copied.
	pageDead = PageSize / 8
	// pageJoined is the maximum size of a merged page, so that the next insert does not split it
	// again.
	pageJoined = PageSize * 3 / 4
)

func (p page) generation() uint64 { return binary.LittleEndian.Uint64(p) }
func (p page) count() int         { return int(binary.LittleEndian.Uint16(p[8:])) }
func (p page) prefixLen() int {
	return int(binary.LittleEndian.Uint16(p[10:]))
}
func (p page) heap() int      { return int(binary.LittleEndian.Uint32(p[12:])) }
func (p page) dead() int      { return int(binary.LittleEndian.Uint32(p[16:])) }
func (p page) prefix() []byte { n := pageHeader + p.prefixLen(); return p[pageHeader:n:n] }
func (p page) setCount(n int) { binary.LittleEndian.PutUint16(p[8:], uint16(n)) }
func (p page) setHeap(n int)  { binary.LittleEndian.PutUint32(p[12:], uint32(n)) }
func (p page) setDead(n int)  { binary.LittleEndian.PutUint32(p[16:], uint32(n)) }
func (p page) slotsEnd() int  { return pageHeader + p.prefixLen() + p.count()*slotSize }
func (p page) free() int      { return len(p) - p.heap() - p.slotsEnd() }
func (p page) used() int      { return p.slotsEnd() + p.heap() - p.dead() }
func (p page) slot(i int) uint64 {
	return binary.LittleEndian.Uint64(p[pageHeader+p.prefixLen()+i*slotSize:])
}

func (p page) setSlot(i int, head uint32, fromEnd int) {
	binary.LittleEndian.PutUint64(p[pageHeader+p.prefixLen()+i*slotSize:], uint64(head)<<32|uint64(uint32(fromEnd)))
}

// at returns the key suffix and the value of entry i. Both share memory with the page.
func (p page) at(i int) (suffix, val []byte) {
	return p.entry(uint32(p.slot(i)))
}

// entry returns the key suffix and the value of the entry at an offset from the end of the page.
func (p page) entry(fromEnd uint32) (suffix, val []byte) {
	e := p[len(p)-int(fromEnd):]
	var kl, vl, n int
	if e[0] < 0x80 && e[1] < 0x80 { // both lengths fit in one byte
		kl = int(e[0])
		vl = int(e[1])
		n = 2
	} else {
		k, a := binary.Uvarint(e)
		v, b := binary.Uvarint(e[a:])
		kl = int(k)
		vl = int(v)
		n = a + b
	}
	return e[n : n+kl : n+kl], e[n+kl : n+kl+vl : n+kl+vl]
}

// size returns the heap size of entry i in bytes.
func (p page) size(i int) int {
	suffix, val := p.at(i)
	return entrySize(len(suffix), len(val))
}

func uvarintLen(n int) int {
	l := 1
	for n >= 0x80 {
		n >>= 7
		l++
	}
	return l
}

func entrySize(suffix, val int) int { return uvarintLen(suffix) + uvarintLen(val) + suffix + val }

// head4 returns the first four bytes of b as a number with the same order.
func head4(b []byte) uint32 {
	if len(b) >= 4 {
		return binary.BigEndian.Uint32(b)
	}
	var h uint32
	for i, c := range b {
		h |= uint32(c) << (24 - 8*i)
	}
	return h
}

// find returns the index of the first entry not less than key, and whether it equals key.
func (p page) find(key []byte) (int, bool) {
	count := p.count()
	pl := p.prefixLen()
	if pl > 0 {
		prefix := p[pageHeader : pageHeader+pl]
		if len(key) < pl || !bytes.Equal(key[:pl], prefix) {
			if bytes.Compare(key, prefix) < 0 {
				return 0, false
			}
			return count, false
		}
		key = key[pl:]
	}

	h := head4(key)
	slots := p[pageHeader+pl : pageHeader+pl+count*slotSize]
	lo := 0
	hi := count
	for lo < hi {
		m := int(uint(lo+hi) >> 1)
		s := binary.LittleEndian.Uint64(slots[m*slotSize:])
		sh := uint32(s >> 32)
		if sh == h {
			suffix, _ := p.entry(uint32(s))
			switch c := bytes.Compare(suffix, key); {
			case c == 0:
				return m, true
			case c < 0:
				lo = m + 1
			default:
				hi = m
			}
		} else if sh < h {
			lo = m + 1
		} else {
			hi = m
		}
	}
	return lo, false
}

// cacheLine is the size of a cache line in bytes.
const cacheLine = 64

// RoundToCacheLines rounds n up to whole cache lines. Go aligns allocations of such sizes to a cache line.
func RoundToCacheLines(n int) int { return (n + cacheLine - 1) &^ (cacheLine - 1) }

// allocPage returns a page of at least size bytes that fills its allocator size class.
func allocPage(size int) page {
	p := append(page(nil), make([]byte, size)...)
	return p[:cap(p)]
}

// resized returns a copy of p for generation gen with at least size bytes, and at least room for its
// content. Slots are unchanged.
func (p page) resized(size int, gen uint64) page {
	q := allocPage(max(size, p.slotsEnd()+p.heap()))
	copy(q, p[:p.slotsEnd()])
	copy(q[len(q)-p.heap():], p[len(p)-p.heap():])
	binary.LittleEndian.PutUint64(q, gen)
	return q
}

// sizeFor returns the size for a copy of p with need more bytes. It doubles the size if the page
// already belongs to generation gen, since it is likely to grow again.
func (p page) sizeFor(need int, gen uint64) int {
	size := p.slotsEnd() + p.heap() + need
	if p.generation() == gen {
		size *= 2
	}
	return min(size, PageSize)
}

// push writes an entry to the heap and returns its offset from the end of the page. There must be
// room.
func (p page) push(suffix, val []byte) int {
	n := p.heap() + entrySize(len(suffix), len(val))
	e := p[len(p)-n:]
	i := binary.PutUvarint(e, uint64(len(suffix)))
	i += binary.PutUvarint(e[i:], uint64(len(val)))
	i += copy(e[i:], suffix)
	copy(e[i:], val)
	p.setHeap(n)
	return n
}

// overwrite replaces the value of entry i in place if the length is the same.
func (p page) overwrite(i int, val []byte) bool {
	_, old := p.at(i)
	if len(old) != len(val) {
		return false
	}
	copy(old, val)
	return true
}

// insert inserts an entry at slot i. There must be room.
func (p page) insert(i int, suffix, val []byte) {
	n := p.push(suffix, val)
	base := pageHeader + p.prefixLen()
	end := p.slotsEnd()
	copy(p[base+(i+1)*slotSize:], p[base+i*slotSize:end])
	p.setCount(p.count() + 1)
	p.setSlot(i, head4(suffix), n)
}

// replace points slot i to a new entry with the same key. There must be room.
func (p page) replace(i int, val []byte) {
	suffix, _ := p.at(i)
	p.setDead(p.dead() + p.size(i))
	p.setSlot(i, head4(suffix), p.push(suffix, val))
}

// remove deletes slot i. Its entry stays in the heap as dead bytes.
func (p page) remove(i int) {
	p.setDead(p.dead() + p.size(i))
	base := pageHeader + p.prefixLen()
	copy(p[base+i*slotSize:], p[base+(i+1)*slotSize:p.slotsEnd()])
	p.setCount(p.count() - 1)
}

// Item is an entry to store in a page. Its key is Prefix followed by Suffix.
type Item struct{ Prefix, Suffix, Val []byte }

func (it *Item) keyLen() int { return len(it.Prefix) + len(it.Suffix) }

func (it *Item) appendKey(dst []byte) []byte { return append(append(dst, it.Prefix...), it.Suffix...) }

// items appends the entries of p. They share memory with p.
func (p page) items(dst []Item) []Item {
	pre := p.prefix()
	for i := range p.count() {
		suf, val := p.at(i)
		dst = append(dst, Item{pre, suf, val})
	}
	return dst
}

// CommonPrefix returns the length of the common prefix of a and b.
func CommonPrefix(a, b []byte) int {
	n := min(len(a), len(b))
	for i := range n {
		if a[i] != b[i] {
			return i
		}
	}
	return n
}

// usualKeySize is the size in bytes of buffers for keys on the stack. Longer keys are allocated.
const usualKeySize = 128

// itemsPrefix returns the length of the common key prefix of sorted items. It fits the 16 bits of a
// page header, since keys are much shorter.
func itemsPrefix(items []Item) int {
	if len(items) == 0 {
		return 0
	}
	var first, last [usualKeySize]byte
	return CommonPrefix(items[0].appendKey(first[:0]), items[len(items)-1].appendKey(last[:0]))
}

// itemsSize returns the size in bytes of a page with these items and prefix length.
func itemsSize(items []Item, prefix int) int {
	size := pageHeader + prefix
	for i := range items {
		size += slotSize + entrySize(items[i].keyLen()-prefix, len(items[i].Val))
	}
	return size
}

// newPage returns a page with the sorted items.
func newPage(items []Item, gen uint64) page {
	var scratch [usualKeySize]byte
	pl := itemsPrefix(items)
	p := allocPage(itemsSize(items, pl))
	binary.LittleEndian.PutUint64(p, gen)
	binary.LittleEndian.PutUint16(p[10:], uint16(pl))

	for i := range items {
		it := &items[i]
		if i == 0 {
			k := it.appendKey(scratch[:0])
			copy(p[pageHeader:], k[:pl])
		}

		// The prefix of the page may be shorter or longer than that of the item.
		var suffix []byte
		if d := len(it.Prefix) - pl; d > 0 {
			suffix = append(append(scratch[:0], it.Prefix[pl:]...), it.Suffix...)
		} else {
			suffix = it.Suffix[-d:]
		}

		n := p.push(suffix, it.Val)
		p.setCount(i + 1)
		p.setSlot(i, head4(suffix), n)
	}
	return p
}
