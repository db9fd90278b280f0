package dbfile

import (
	"bytes"
	"context"
	"encoding/binary"
	"runtime"
	"sync"
	"sync/atomic"

	"go.etcd.io/bbolt"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
)

const (
	// parallelReadKeys is the minimum number of keys for reading a file in parallel.
	parallelReadKeys = 100_000
	// maxReaders limits the reading goroutines, so that other processors can answer queries.
	maxReaders = 4
	// readParts is the number of ranges into which a key space of contents is split.
	readParts = 16
)

// keyRange is a range of keys that one goroutine reads into memory.
type keyRange struct {
	from, to []byte // nil: to the end
	tree     btree.Builder
	entries  uint64
	sum      uint64
	err      error
}

// read loads and verifies a whole file. It must not be written concurrently.
func (f *File) read(ctx context.Context, db *handle, each func(key, val []byte)) (t btree.Tree, at Meta, err error) {
	var m fileMeta
	var ranges []keyRange
	err = db.view(func(tx *bbolt.Tx) (err error) {
		var data *bbolt.Bucket
		if m, data, err = readMeta(tx); err != nil {
			return err
		}
		ranges = splitRanges(data, m.Entries >= f.parallelKeys)
		return nil
	})
	if err != nil {
		return t, at, err
	}

	var ahead sync.WaitGroup
	done := make(chan struct{})
	ahead.Go(func() { readAhead(db.file, done) })
	defer ahead.Wait()
	defer close(done)

	f.readRanges(ctx, db, &m, ranges)

	var builder btree.Builder
	var entries, sum uint64
	for i := range ranges {
		part := &ranges[i]
		if part.err != nil {
			return t, at, part.err
		}
		builder.Join(&part.tree)
		entries += part.entries
		sum += part.sum
	}
	if err := m.checkTotals(entries, sum); err != nil {
		return t, at, err
	}

	t = builder.Finish()
	if each != nil {
		var c btree.Cursor
		for ok := c.First(t.Root); ok; ok = c.Next() {
			each(c.AppendKey(nil), c.Val())
		}
	}
	return t, m.Meta, nil
}

// readRanges reads ranges in parallel, and leaves the result or error of each in its keyRange.
func (f *File) readRanges(ctx context.Context, db *handle, m *fileMeta, ranges []keyRange) {
	var remaining atomic.Int64 // start with the last range, which is the largest
	remaining.Store(int64(len(ranges)))

	var reading sync.WaitGroup
	for range min(len(ranges), maxReaders, runtime.GOMAXPROCS(0)) {
		reading.Go(func() {
			for i := remaining.Add(-1); i >= 0; i = remaining.Add(-1) {
				if f.readRange(ctx, db, m, &ranges[i]) != nil {
					remaining.Store(0) // skip the remaining ranges
				}
			}
		})
	}
	reading.Wait()
}

// splitRanges splits a file into ranges that can be read in parallel. It splits by content ID, so a
// single large zone is read sequentially.
func splitRanges(data *bbolt.Bucket, parallel bool) (ranges []keyRange) {
	if !parallel {
		return make([]keyRange, 1)
	}

	var from []byte
	cut := func(to []byte) {
		ranges = append(ranges, keyRange{from: from, to: to})
		from = to
	}

	c := data.Cursor()
	for _, space := range [2]byte{keyformat.Journal, keyformat.RRset} {
		last, _ := seekFloor(c, []byte{space + 1})
		if len(last) < keyformat.IDLen || last[0] != space {
			continue
		}

		first, _ := c.Seek([]byte{space}) // exists, since last does
		lo := uint64(binary.BigEndian.Uint32(first[1:]))
		hi := uint64(binary.BigEndian.Uint32(last[1:]))
		for i := range uint64(readParts) {
			if at := keyformat.AppendID(nil, space, uint32(lo+(hi-lo)*i/readParts)); bytes.Compare(from, at) < 0 {
				cut(at)
			}
		}
	}

	cut([]byte{keyformat.Zone})
	cut(nil)
	return ranges
}

// readRange reads the keys of a range, skipping garbage.
func (f *File) readRange(ctx context.Context, db *handle, m *fileMeta, r *keyRange) error {
	r.err = db.view(func(tx *bbolt.Tx) error {
		c := tx.Bucket(dataBucket).Cursor()
		n := 0
		for key, stored := c.Seek(r.from); key != nil && (r.to == nil || bytes.Compare(key, r.to) < 0); key, stored = c.Next() {
			if n%checkEvery == 0 && ctx.Err() != nil {
				return ctx.Err()
			}
			n++
			if m.isGarbage(key) {
				continue
			}

			val, crc, err := verifyValue(key, stored)
			if err != nil {
				return err
			}
			if err := f.o.Check(key, val); err != nil {
				return err
			}

			r.tree.Add(key, val)
			r.entries++
			r.sum += mixCRC(crc)
		}

		r.tree.Settle() // the keys are only valid during the transaction
		return nil
	})
	return r.err
}
