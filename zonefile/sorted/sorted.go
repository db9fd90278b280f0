// Package sorted sorts the records of a zone file into canonical order (RFC 4034 section 6.1), in
// which the store loads them much faster. Large zones are sorted externally in a temporary file.
//
// The records of an RRset keep their input order and are followed by their signatures.
package sorted

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"os"
	"slices"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// runSize is the number of bytes that are sorted in memory. Larger inputs are split into runs. One
// run is sorted and written while the next is collected, so memory use is twice this size.
const runSize = 16 << 20

// Records are stored in fixed-size blocks, to avoid copying a growing buffer. Any record fits into
// a block.
const (
	blockBits = 20
	blockSize = 1 << blockBits
)

// Records collects and sorts records. The zero value is ready to use. It is not safe for concurrent
// use.
type Records struct {
	batch          // being filled
	previous batch // being written, or available for reuse
	writing  chan error

	runs  []run    // in input order
	file  *os.File // file, runs and size belong to the writing goroutine until it sends on writing
	size  int64    // of file
	limit int      // overrides runSize in tests
}

// batch holds records in memory.
type batch struct {
	blocks  [][]byte // encoded by appendRecord
	current int      // index of the block being filled; later ones are empty
	bytes   int      // total bytes in blocks
	entries []entry  // one per record
	prefix  int      // length of the common prefix of all sort keys
	stale   int      // entries before this index have a head for a longer prefix
	spare   []entry  // scratch
}

// entry locates a record by block and offset. head is the start of its sort key after the common
// prefix.
type entry struct {
	head uint64
	at   uint32
}

// from returns the rest of the block, starting with the record at the given position.
func (b *batch) from(at uint32) []byte { return b.blocks[at>>blockBits][at&(blockSize-1):] }

// headerSize is the size of an encoded record's header: total size (u32), sort key size (u16), type
// (u16), TTL (u32), owner length (u8) and HasTTL (u8). The sort key, the owner in its original case
// and the rdata follow.
const headerSize = 4 + 2 + 2 + 4 + 1 + 1

// appendSortKey appends the owner, the type of the RRset, and a byte that sorts signatures last.
func appendSortKey(dst []byte, rr *zonefile.RR) []byte {
	t := rr.Type
	signature := byte(0)
	if t == record.TypeRRSIG && len(rr.Data) >= 2 {
		t = record.Covered(rr.Data)
		signature = 1
	}
	return append(record.AppendTypeKey(rr.Name.AppendKey(dst), t), signature)
}

func appendRecord(dst []byte, rr *zonefile.RR) []byte {
	start := len(dst)
	dst = appendSortKey(append(dst, make([]byte, headerSize)...), rr)
	h := dst[start:]
	binary.LittleEndian.PutUint16(h[4:], uint16(len(h)-headerSize))
	binary.LittleEndian.PutUint16(h[6:], uint16(rr.Type))
	binary.LittleEndian.PutUint32(h[8:], rr.TTL)
	h[12] = byte(len(rr.Name))
	if rr.HasTTL {
		h[13] = 1
	}
	dst = append(append(dst, rr.Name...), rr.Data...)
	binary.LittleEndian.PutUint32(dst[start:], uint32(len(dst)-start))
	return dst
}

// sizeAt and sortKeyAt decode the record at the start of b.
func sizeAt(b []byte) int { return int(binary.LittleEndian.Uint32(b)) }

func sortKeyAt(b []byte) []byte {
	return b[headerSize : headerSize+int(binary.LittleEndian.Uint16(b[4:]))]
}

// Add adds a record. After an error of the temporary file, all records are lost.
func (r *Records) Add(rr zonefile.RR) error {
	r.add(&rr)
	if r.bytes < cmp.Or(r.limit, runSize) {
		return nil
	}
	return r.startWrite()
}

func (b *batch) add(rr *zonefile.RR) {
	if len(b.blocks) > 0 && len(b.blocks[b.current])+maxEncodedSize(rr) > blockSize {
		b.current++
	}
	if b.current == len(b.blocks) {
		b.blocks = append(b.blocks, make([]byte, 0, blockSize))
	}
	block := b.blocks[b.current]
	start := len(block)
	block = appendRecord(block, rr)
	b.blocks[b.current] = block
	b.bytes += len(block) - start
	if len(b.entries) == cap(b.entries) {
		b.entries = slices.Grow(b.entries, max(len(b.entries), 1<<10))
	}
	key := sortKeyAt(block[start:])
	first := sortKeyAt(b.blocks[0])
	if len(b.entries) == 0 {
		b.prefix = len(first)
		b.stale = 0
	} else if n := commonPrefixLen(first[:b.prefix], key); n < b.prefix {
		b.prefix = n
		b.stale = len(b.entries)
	}
	b.entries = append(b.entries, entry{headOf(key[b.prefix:]), uint32(b.current<<blockBits | start)})
}

// headOf returns the first eight bytes of key as a number with the same order.
func headOf(key []byte) uint64 {
	if len(key) >= 8 {
		return binary.BigEndian.Uint64(key)
	}
	var head [8]byte
	copy(head[:], key)
	return binary.BigEndian.Uint64(head[:])
}

// maxEncodedSize returns an upper bound for the encoded size of rr. The sort key has up to two
// bytes per byte of the owner, plus the type and the signature flag.
func maxEncodedSize(rr *zonefile.RR) int { return headerSize + 3*len(rr.Name) + 8 + len(rr.Data) }

func commonPrefixLen(a, b []byte) int {
	n := 0
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// Sort must be called after the last Add. It returns the same errors.
func (r *Records) Sort() error {
	if r.writing == nil {
		r.sort()
		return nil
	}
	if len(r.entries) > 0 {
		if err := r.startWrite(); err != nil {
			return err
		}
	}
	err := r.waitForWrite()
	r.batch = batch{}
	r.previous = batch{}
	return err
}

// sort sorts the entries.
func (b *batch) sort() {
	for i := range b.entries[:b.stale] {
		e := &b.entries[i]
		e.head = headOf(sortKeyAt(b.from(e.at))[b.prefix:])
	}
	b.stale = 0
	b.sortByHead()
	for i := 0; i < len(b.entries); { // sort entries with equal heads by their full keys
		first := i
		for i++; i < len(b.entries) && b.entries[i].head == b.entries[first].head; i++ {
		}
		if i-first > 1 {
			slices.SortFunc(b.entries[first:i], func(x, y entry) int {
				return cmp.Or(bytes.Compare(sortKeyAt(b.from(x.at)), sortKeyAt(b.from(y.at))), cmp.Compare(x.at, y.at))
			})
		}
	}
}

const (
	// minRadixSort is the number of entries from which radix sort is used.
	minRadixSort = 1 << 10
	digitBits    = 11 // per radix sort pass
)

// sortByHead sorts the entries by head with an LSD radix sort, which is ten times as fast as a
// comparison sort.
func (b *batch) sortByHead() {
	from := b.entries
	if len(from) < minRadixSort {
		slices.SortFunc(from, func(x, y entry) int { return cmp.Compare(x.head, y.head) })
		return
	}

	to := slices.Grow(b.spare[:0], len(from))[:len(from)]
	for shift := 0; shift < 64; shift += digitBits {
		var ends [1 << digitBits]uint32 // count per digit, then the next output index
		for i := range from {
			ends[from[i].head>>shift&(1<<digitBits-1)]++
		}
		if ends[from[0].head>>shift&(1<<digitBits-1)] == uint32(len(from)) {
			continue // all entries have the same digit
		}

		sum := uint32(0)
		for i, n := range ends {
			ends[i] = sum
			sum += n
		}

		for _, e := range from {
			end := &ends[e.head>>shift&(1<<digitBits-1)]
			to[*end] = e
			*end++
		}
		from, to = to, from
	}

	b.entries = from
	b.spare = to
}

// startWrite writes the current batch in the background and starts a new one.
func (r *Records) startWrite() error {
	if err := r.waitForWrite(); err != nil {
		return err
	}
	r.batch, r.previous = r.previous, r.batch
	r.writing = make(chan error, 1)
	go func() { r.writing <- r.writeRun(&r.previous) }()
	return nil
}

// waitForWrite waits for the background write and returns its error.
func (r *Records) waitForWrite() error {
	if r.writing == nil {
		return nil
	}
	err := <-r.writing
	r.writing <- err // for the next call
	return err
}

// writeRun sorts a batch, appends it to the file and empties it. If it continues the last run, the
// two are merged.
func (r *Records) writeRun(b *batch) error {
	if r.file == nil {
		f, err := os.CreateTemp("", "eider-zone-")
		if err != nil {
			return fmt.Errorf("cannot sort the zone file: %w", err)
		}
		_ = os.Remove(f.Name()) // fails on systems that cannot remove open files
		r.file = f
	}

	b.sort()
	out := make([]byte, 0, writeSize+b.bytes/max(1, len(b.entries)))
	flush := func() error {
		n, err := r.file.WriteAt(out, r.size)
		r.size += int64(n)
		out = out[:0]
		return err
	}

	start := r.size
	for _, e := range b.entries {
		rec := b.from(e.at)
		out = append(out, rec[:sizeAt(rec)]...)
		if len(out) >= writeSize {
			if err := flush(); err != nil {
				return fmt.Errorf("cannot sort the zone file: %w", err)
			}
		}
	}
	if err := flush(); err != nil {
		return fmt.Errorf("cannot sort the zone file: %w", err)
	}

	first := sortKeyAt(b.from(b.entries[0].at))
	last := sortKeyAt(b.from(b.entries[len(b.entries)-1].at))
	if n := len(r.runs); n > 0 && bytes.Compare(r.runs[n-1].lastKey, first) <= 0 {
		r.runs[n-1].end = r.size
		r.runs[n-1].lastKey = bytes.Clone(last)
	} else {
		r.runs = append(r.runs, run{start: start, end: r.size, lastKey: bytes.Clone(last)})
	}

	for i := range b.blocks {
		b.blocks[i] = b.blocks[i][:0]
	}
	b.current = 0
	b.bytes = 0
	b.entries = b.entries[:0]
	return nil
}

// Each calls fn for all records in order, without their file positions, and stops at the first
// error. It may be called repeatedly after Sort.
func (r *Records) Each(fn func(zonefile.RR) error) error {
	if len(r.runs) > 0 {
		return r.merge(fn)
	}
	var d decoder
	for _, e := range r.entries {
		if err := fn(d.decode(r.from(e.at))); err != nil {
			return err
		}
	}
	return nil
}

// Close releases the memory and the temporary file.
func (r *Records) Close() error {
	_ = r.waitForWrite() // the result is no longer needed
	r.batch = batch{}
	r.previous = batch{}
	if r.file == nil {
		return nil
	}
	return r.file.Close()
}

// decoder decodes records. Consecutive records with the same owner share its memory.
type decoder struct {
	owner record.Name
	data  []byte // arena for rdata
}

// dataBlock is the allocation size of the arena, in bytes.
const dataBlock = 16 << 10

func (d *decoder) decode(b []byte) zonefile.RR {
	b = b[:sizeAt(b)]
	rest := b[headerSize+len(sortKeyAt(b)):]
	owner := rest[:b[12]]
	data := rest[b[12]:]
	if string(owner) != string(d.owner) {
		d.owner = record.Name(owner)
	}
	if cap(d.data)-len(d.data) < len(data) {
		d.data = make([]byte, 0, max(dataBlock, len(data)))
	}
	at := len(d.data)
	d.data = append(d.data, data...)
	return zonefile.RR{
		Name: d.owner, Type: record.Type(binary.LittleEndian.Uint16(b[6:])),
		TTL: binary.LittleEndian.Uint32(b[8:]), HasTTL: b[13] != 0, Data: d.data[at:len(d.data):len(d.data)],
	}
}
