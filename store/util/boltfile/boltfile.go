// Package boltfile verifies and writes bbolt files without using bbolt.
//
// On a damaged file, bbolt may panic (sometimes in its own goroutine), loop over pages forever, or
// access memory past the end of the file, which kills the process. Walk uses plain reads, checks
// every length, and visits each page at most once. For any file it returns the content or an error,
// in time and memory bounded by the file size. Writer creates a new file from sorted keys.
//
// The package implements the format of bbolt v1.5.1, whose version is pinned. It does not interpret
// keys and values.
package boltfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"math"
	"os"
	"syscall"

	"github.com/eider-dns/eider/store/util/disk"
)

// Errors of Walk.
var (
	// ErrDamaged means that the file is not a valid bbolt file.
	ErrDamaged = errors.New("it is damaged")
	// ErrTruncated is wrapped, in addition to ErrDamaged, if pages are missing at the end of the file.
	ErrTruncated = errors.New("it is truncated")
	// ErrLocked means that a process has the file open and may change it.
	ErrLocked = errors.New("it is in use by another process")
)

// All numbers in a file are little-endian. The byte offsets of the fields that this package uses:
//
//	page header:     0 ID, 8 flags, 10 number of elements, 12 number of overflow pages
//	meta page body:  0 magic, 4 version, 8 page size, 16 root page, 32 page of the free list,
//	                 40 number of pages, 48 transaction ID, 56 checksum
//	branch element:  0 position of the key, 4 length of the key, 8 child page
//	leaf element:    0 flags, 4 position of the key, 8 length of the key, 12 length of the value
//
// The body or the elements follow the page header. A position is relative to its element, and a value
// follows its key. Pages 0 and 1 are the meta pages. Overflow pages continue a page without a header.

// The file format, from internal/common of bbolt v1.5.1.
const (
	magic         = 0xED0CDAED
	version       = 2
	pageHeader    = 16 // id u64, flags u16, count u16, overflow u32
	elementSize   = 16 // branch: position u32, key u32, child u64; leaf: flags, position, key, value, u32 each
	metaLength    = pageHeader + 64
	flagBranch    = 0x01
	flagLeaf      = 0x02
	flagFreelist  = 0x10
	leafBucket    = 0x01 // flag of a leaf element whose value is a bucket
	bucketHeader  = 16   // root u64, sequence u64; root 0: the page follows in the value
	noFreelist    = ^uint64(0)
	manyFree      = 0xFFFF // in the count of a freelist page: the real count precedes the IDs
	minPage       = 512
	maxPage       = 64 << 10
	firstDataPage = 2
	// maxDepth limits the depth of the tree. Even a binary tree of this depth has 2^40 pages.
	maxDepth = 40
	// maxSpan is the maximum size of a page with its overflow in bytes. It exceeds any stored
	// value.
	maxSpan = 256 << 20
)

// Info describes a file according to its newest meta page.
type Info struct {
	PageSize int
	Pages    uint64 // total, including free pages
	TxID     uint64
	Free     uint64 // pages in the free list; 0 if the file stores no free list
	OneMeta  bool   // one of the two meta pages is damaged, so the last transaction may be lost
}

// walker holds the state of one Walk.
type walker struct {
	Info
	r       io.ReaderAt
	size    uint64   // of the file in bytes
	visited []uint64 // bitmap of pages
	fn      Func
	path    []byte // path of the current bucket, as passed to fn

	leaves    leafMode
	leafDepth int // of all leaves of the current bucket; 0 until the first one was read
}

// Func is called for every key of every bucket, in order. bucket is the path from the root, with a
// / before each name. The slices are only valid during the call.
type Func func(bucket, key, value []byte) error

// Walk reads the whole file at path and calls fn for each key. It takes bbolt's file lock, and
// returns ErrLocked if that is held. An error from fn stops the walk and is returned unchanged.
func Walk(path string, fn Func) (Info, error) { return WalkOn(disk.System{}, path, fn) }

// WalkOn is like Walk, but opens the file on d.
func WalkOn(d disk.Disk, path string, fn Func) (Info, error) {
	return walkPath(d, path, &walker{fn: fn})
}

func walkPath(d disk.Disk, path string, w *walker) (Info, error) {
	f, err := d.OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return Info{}, err
	}
	defer f.Close()

	info, err := f.Stat()
	if err != nil {
		return Info{}, err
	}
	if !info.Mode().IsRegular() {
		return Info{}, fmt.Errorf("%w: it is not a regular file", ErrDamaged)
	}
	if err := lock(disk.Of(f)); err != nil {
		return Info{}, err
	}

	w.r = f
	w.size = uint64(info.Size())
	if err := w.walk(); err != nil {
		return Info{}, asDamage(err)
	}
	return w.Info, nil
}

// asDamage wraps ErrDamaged around a read error that means that data is lost.
func asDamage(err error) error {
	if errors.Is(err, syscall.EIO) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return err
}

// CheckMeta returns ErrDamaged if f has no valid meta page. In that case bbolt's DB.Begin would
// panic and never release its lock. CheckMeta returns nil if it cannot examine f, for example
// because f is closed.
func CheckMeta(f *os.File) error {
	w := &walker{r: f, size: math.MaxUint64}
	_, _, err := w.readMeta()
	info, statErr := f.Stat() // afterwards, since a concurrent commit may enlarge the file
	if statErr != nil {
		return nil //nolint:nilerr // as above
	}

	if err == nil {
		w.size = uint64(info.Size())
		err = w.checkSize()
	}
	if errors.Is(err, syscall.EIO) {
		err = fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if errors.Is(err, os.ErrClosed) {
		return nil
	}
	return err
}

func damaged(page uint64, format string, args ...any) error {
	return fmt.Errorf("%w: page %d %s", ErrDamaged, page, fmt.Sprintf(format, args...))
}

func (w *walker) walk() error {
	root, freelist, err := w.readMeta()
	if err != nil {
		return err
	}

	w.visited = make([]uint64, w.Pages/64+1)
	if err := w.walkTree(root, nil, nil, 0); err != nil {
		return err
	}
	if freelist != noFreelist {
		return w.checkFreelist(freelist)
	}
	return nil
}

// readMeta finds the newest valid meta page, sets w.Info from it, and returns the IDs of the root page
// and of the free list. The offset of the second meta page depends on the page size, and the first
// may be damaged, so it tries all sizes.
func (w *walker) readMeta() (root, freelist uint64, err error) {
	offsets := []int64{0}
	for size := int64(minPage); size <= maxPage; size *= 2 {
		offsets = append(offsets, size)
	}

	found := 0
	for _, at := range offsets {
		if found > 0 && at != int64(w.PageSize) {
			continue
		}
		m := make([]byte, metaLength)
		if _, err := w.r.ReadAt(m, at); err != nil {
			if errors.Is(err, io.EOF) {
				continue
			}
			return 0, 0, err
		}

		le := binary.LittleEndian
		meta := m[pageHeader:]
		size := le.Uint32(meta[8:])
		isMisplaced := at != 0 && int64(size) != at // the second meta page is one page into the file
		if !isIntactMeta(meta) || isMisplaced || !isValidPageSize(size) {
			continue
		}

		found++
		if tx := le.Uint64(meta[48:]); found == 1 || tx > w.TxID {
			w.Info = Info{PageSize: int(size), Pages: le.Uint64(meta[40:]), TxID: tx}
			root = le.Uint64(meta[16:])
			freelist = le.Uint64(meta[32:])
		}
	}

	if found == 0 {
		return 0, 0, fmt.Errorf("%w: neither of its meta pages is valid", ErrDamaged)
	}
	w.OneMeta = found == 1
	return root, freelist, w.checkSize()
}

// isIntactMeta reports whether the body of a meta page has the right magic number, version and
// checksum.
func isIntactMeta(meta []byte) bool {
	const checksumAt = 56
	sum := fnv.New64a()
	sum.Write(meta[:checksumAt])

	le := binary.LittleEndian
	return le.Uint32(meta) == magic && le.Uint32(meta[4:]) == version && sum.Sum64() == le.Uint64(meta[checksumAt:])
}

func isValidPageSize(size uint32) bool {
	isPowerOfTwo := size&(size-1) == 0
	return size >= minPage && size <= maxPage && isPowerOfTwo
}

func (w *walker) checkSize() error {
	if w.Pages > w.size/uint64(w.PageSize) {
		return fmt.Errorf("%w: %w: it has %d bytes, but needs %d pages of %d", ErrDamaged, ErrTruncated, w.size, w.Pages, w.PageSize)
	}
	return nil
}

// readPage reads a page with its overflow pages and marks them as visited.
func (w *walker) readPage(id uint64) ([]byte, error) {
	if id < firstDataPage || id >= w.Pages {
		return nil, damaged(id, "is beyond the %d in use", w.Pages)
	}

	at := int64(id) * int64(w.PageSize)
	p := make([]byte, w.PageSize)
	if _, err := w.r.ReadAt(p, at); err != nil {
		return nil, err
	}
	if storedID := binary.LittleEndian.Uint64(p); storedID != id {
		return nil, damaged(id, "has the ID %d", storedID)
	}

	span := uint64(binary.LittleEndian.Uint32(p[12:])) + 1
	if err := w.visit(id, span); err != nil {
		return nil, err
	}
	if span > 1 {
		full := make([]byte, span*uint64(w.PageSize))
		if _, err := w.r.ReadAt(full, at); err != nil {
			return nil, err
		}
		p = full
	}
	return p, nil
}

// visit marks a page with its overflow as visited.
func (w *walker) visit(id, span uint64) error {
	if span > w.Pages-id || span*uint64(w.PageSize) > maxSpan {
		return damaged(id, "has an invalid length of %d pages", span)
	}
	for i := id; i < id+span; i++ {
		if w.visited[i/64]>>(i%64)&1 != 0 {
			return damaged(i, "is used twice")
		}
		w.visited[i/64] |= 1 << (i % 64)
	}
	return nil
}

// walkTree walks the subtree at page id, whose keys must be in [low, high). nil means unbounded.
func (w *walker) walkTree(id uint64, low, high []byte, depth int) error {
	if depth > maxDepth {
		return damaged(id, "is more than %d deep", maxDepth)
	}
	if w.leaves != wholeLeaves && len(w.path) > 0 && depth == w.leafDepth {
		return w.skipLeaf(id)
	}

	p, err := w.readPage(id)
	if err != nil {
		return err
	}
	return w.walkPage(id, p, low, high, depth)
}

// walkPage walks the branch or leaf page p. For an inline bucket, id is the page that contains p.
func (w *walker) walkPage(id uint64, p, low, high []byte, depth int) error {
	flags := binary.LittleEndian.Uint16(p[8:])
	count := int(binary.LittleEndian.Uint16(p[10:]))
	if (flags != flagBranch && flags != flagLeaf) || pageHeader+count*elementSize > len(p) {
		return damaged(id, "has the kind %#x and %d elements", flags, count)
	}

	if flags == flagBranch {
		if count == 0 {
			return damaged(id, "is a branch without children")
		}
		return w.walkBranch(id, p, count, low, high, depth)
	}
	w.leafDepth = depth
	return w.walkLeaf(id, p, count, low, high, depth)
}

// checkOrder checks the i-th key of a page against high and prev, which is the previous key or the
// lower bound of the page.
func checkOrder(id uint64, i int, key, prev, high []byte) error {
	switch c := bytes.Compare(prev, key); {
	case i > 0 && c >= 0, i == 0 && prev != nil && c > 0:
		return damaged(id, "has keys out of order")
	case high != nil && bytes.Compare(key, high) >= 0:
		return damaged(id, "has keys above its upper bound")
	}
	return nil
}

func (w *walker) walkBranch(id uint64, p []byte, count int, low, high []byte, depth int) error {
	// key returns the key of element i, or nil if it extends beyond the page.
	key := func(i int) []byte {
		at := pageHeader + i*elementSize
		from := uint64(at) + uint64(binary.LittleEndian.Uint32(p[at:]))
		to := from + uint64(binary.LittleEndian.Uint32(p[at+4:]))
		if to > uint64(len(p)) {
			return nil
		}
		return p[from:to:to]
	}

	prev := low
	for i := range count {
		k := key(i)
		if k == nil {
			return damaged(id, "has keys beyond its end")
		}
		if err := checkOrder(id, i, k, prev, high); err != nil {
			return err
		}
		prev = k
	}

	for i := range count {
		next := high
		if i+1 < count {
			next = key(i + 1)
		}
		if err := w.walkTree(binary.LittleEndian.Uint64(p[pageHeader+i*elementSize+8:]), key(i), next, depth+1); err != nil {
			return err
		}
	}
	return nil
}

func (w *walker) walkLeaf(id uint64, p []byte, count int, low, high []byte, depth int) error {
	prev := low
	for i := range count {
		at := pageHeader + i*elementSize
		e := p[at : at+elementSize]
		from := uint64(at) + uint64(binary.LittleEndian.Uint32(e[4:]))
		mid := from + uint64(binary.LittleEndian.Uint32(e[8:]))
		to := mid + uint64(binary.LittleEndian.Uint32(e[12:]))
		if to > uint64(len(p)) {
			return damaged(id, "has values beyond its end")
		}

		key := p[from:mid:mid]
		val := p[mid:to:to]
		if err := checkOrder(id, i, key, prev, high); err != nil {
			return err
		}
		prev = key

		switch binary.LittleEndian.Uint32(e) {
		case 0: // an ordinary key
			if err := w.fn(w.path, key, val); err != nil {
				return err
			}
		case leafBucket:
			if err := w.walkBucket(id, key, val, depth+1); err != nil {
				return err
			}
		default:
			return damaged(id, "has an element of an unknown kind")
		}
	}
	return nil
}

// walkBucket walks a nested bucket, given its element in the leaf page id.
func (w *walker) walkBucket(id uint64, name, val []byte, depth int) error {
	if len(val) < bucketHeader || depth > maxDepth {
		return damaged(id, "has a bucket that is truncated or nested too deeply")
	}

	length := len(w.path)
	w.leafDepth = 0
	w.path = append(append(w.path, '/'), name...)
	defer func() { w.path = w.path[:length] }()

	root := binary.LittleEndian.Uint64(val)
	if root != 0 {
		return w.walkTree(root, nil, nil, depth)
	}

	inline := val[bucketHeader:]
	if len(inline) < pageHeader || binary.LittleEndian.Uint16(inline[8:]) != flagLeaf {
		return damaged(id, "has an inline bucket that is not a leaf")
	}
	return w.walkPage(id, inline, nil, nil, depth)
}

// checkFreelist checks that no page is both free and in use, since bbolt would overwrite it.
func (w *walker) checkFreelist(id uint64) error {
	p, err := w.readPage(id)
	if err != nil {
		return err
	}
	if flags := binary.LittleEndian.Uint16(p[8:]); flags != flagFreelist {
		return damaged(id, "has the kind %#x and should be the free list", flags)
	}

	ids := p[pageHeader:]
	count := uint64(binary.LittleEndian.Uint16(p[10:]))
	if count == manyFree {
		if len(ids) < 8 {
			return damaged(id, "has a truncated free list")
		}
		count = binary.LittleEndian.Uint64(ids)
		ids = ids[8:]
	}
	if count > uint64(len(ids))/8 {
		return damaged(id, "has a free list of %d pages", count)
	}
	w.Free = count

	last := uint64(firstDataPage - 1)
	for ; count > 0; count, ids = count-1, ids[8:] {
		free := binary.LittleEndian.Uint64(ids)
		if free <= last || free >= w.Pages {
			return damaged(id, "has a free list out of order")
		}
		if w.visited[free/64]>>(free%64)&1 != 0 {
			return damaged(free, "is free and in use")
		}
		last = free
	}
	return nil
}
