package sorted

import (
	"bytes"
	"fmt"
	"io"

	"github.com/eider-dns/eider/zonefile"
)

const (
	// writeSize is the size of the write buffer, in bytes.
	writeSize = 1 << 20
	// readSize is the size of each run's buffer during the merge, in bytes. It exceeds the largest
	// record.
	readSize = 128 << 10
)

// run is a sorted section of the temporary file.
type run struct {
	start, end int64
	lastKey    []byte // sort key of its last record
}

// runReader iterates over the records of a run.
type runReader struct {
	file        io.ReaderAt
	offset, end int64 // file range that is not buffered yet
	buf         []byte
	consumed    int // number of bytes of buf
	index       int // of the run
	current     []byte
}

// next advances to the next record and reports whether there is one.
func (r *runReader) next() (ok bool, err error) {
	if r.current != nil {
		r.consumed += len(r.current)
	}
	if left := r.buf[r.consumed:]; (len(left) < headerSize || len(left) < sizeAt(left)) && r.offset < r.end {
		n := copy(r.buf[:cap(r.buf)], left)
		more := min(int64(cap(r.buf)-n), r.end-r.offset)
		r.buf = r.buf[:n+int(more)]
		r.consumed = 0
		if _, err := r.file.ReadAt(r.buf[n:], r.offset); err != nil {
			return false, fmt.Errorf("cannot sort the zone file: %w", err)
		}
		r.offset += more
	}
	left := r.buf[r.consumed:]
	if len(left) == 0 {
		return false, nil
	}
	r.current = left[:sizeAt(left)]
	return true, nil
}

// before reports whether the current record of r sorts before that of o.
func (r *runReader) before(o *runReader) bool {
	c := bytes.Compare(sortKeyAt(r.current), sortKeyAt(o.current))
	return c < 0 || (c == 0 && r.index < o.index)
}

// merge calls fn for the records of all runs in order, using a min-heap of readers.
func (r *Records) merge(fn func(zonefile.RR) error) error {
	var heap []*runReader
	for i := range r.runs {
		in := &runReader{file: r.file, offset: r.runs[i].start, end: r.runs[i].end, buf: make([]byte, 0, readSize), index: i}
		if _, err := in.next(); err != nil {
			return err
		}
		heap = append(heap, in)
	}
	for i := len(heap)/2 - 1; i >= 0; i-- {
		siftDown(heap, i)
	}
	var d decoder
	for len(heap) > 0 {
		first := heap[0]
		if err := fn(d.decode(first.current)); err != nil {
			return err
		}
		switch ok, err := first.next(); {
		case err != nil:
			return err
		case !ok:
			heap[0] = heap[len(heap)-1]
			heap = heap[:len(heap)-1]
		}
		siftDown(heap, 0)
	}
	return nil
}

// siftDown restores the heap order below element i.
func siftDown(heap []*runReader, i int) {
	for {
		least := i
		for _, child := range [2]int{2*i + 1, 2*i + 2} {
			if child < len(heap) && heap[child].before(heap[least]) {
				least = child
			}
		}
		if least == i {
			return
		}
		heap[i], heap[least] = heap[least], heap[i]
		i = least
	}
}
