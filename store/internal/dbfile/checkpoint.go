package dbfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"

	"go.etcd.io/bbolt"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/threshold"
	"github.com/eider-dns/eider/store/util/disk"
)

const (
	// purgePerCheckpoint limits the garbage keys that one checkpoint deletes, so that removing a
	// zone of a million names is spread over many short checkpoints.
	purgePerCheckpoint = 20000
	// checkpointFill is the fill factor of the pages that bbolt splits. It is high, since most keys
	// of a checkpoint are sequential (loads, journals, requests).
	checkpointFill = 0.9
	// minValueBlock and maxValueBlock limit the size in bytes of the buffers for values, which
	// bbolt retains until the transaction ends. Each buffer is valueBlockGrowth times larger than
	// the previous one, since most checkpoints are small.
	minValueBlock, maxValueBlock = 4 << 10, 1 << 20
	valueBlockGrowth             = 4
)

var errOtherState = fmt.Errorf("%w: its state differs from the last one written", ErrDamaged)

// Checkpoint updates the file to a state and its log position in one synced transaction, and returns the
// number of changed keys. If many have changed, it rewrites the file instead.
//
// If the commit fails, the file keeps the previous state. Checkpoint then reopens it, since a bbolt
// handle is unreliable after a failed sync, and returns the error.
func (f *File) Checkpoint(to State) (written int, err error) {
	if err := f.checkPath(); err != nil {
		return 0, err
	}
	if err := f.SyncName(); err != nil {
		return 0, err
	}
	if durable := f.Durable(); to.Root == f.checkpointed && to.At.Index == durable.Index && to.At.ConfigIndex == durable.ConfigIndex {
		return 0, nil
	}
	if written, err = f.checkpointTo(to); err != nil {
		return 0, fmt.Errorf("fold up to index %d into %s: %w", to.At.Index, f.path, err)
	}
	return written, nil
}

func (f *File) checkpointTo(to State) (written int, err error) {
	if changed, worth := f.shouldRewrite(to); worth {
		if err := f.rewrite(to, func(string) {}); err == nil || f.unsyncedRename != nil {
			return changed, err
		} // otherwise there may still be space for a transaction
	}
	run := checkpointRun{meta: fileMeta{Meta: to.At}, from: f.checkpointed, to: to, sum: f.sum, inUse: f.o.InUse}
	if err := f.commit(run.write); err != nil { //chaos:checkpoint-before
		if !errors.Is(err, errOtherState) {
			f.isCommitUnsure = true
		} else if !f.isCommitUnsure { // cp keeps the inode
			err = fmt.Errorf("%w: it was %w", err, disk.ErrReplaced)
		}
		if reopenErr := f.reopen(); reopenErr != nil {
			return 0, fmt.Errorf("%w; cannot reopen the file: %w", err, reopenErr)
		}
		return 0, err
	}
	f.checkpointed = to.Root
	f.sum = run.meta.Sum
	f.isCommitUnsure = false
	f.durable.Store(&run.meta.Meta) //chaos:checkpoint-after
	return run.written, nil
}

// commit runs a write transaction, and rolls it back if bbolt panics on damage. DB.Update would
// read the free list in that case. If that is also damaged, it panics again and never releases its
// locks. Rollback reads nothing.
func (f *File) commit(write func(*bbolt.Tx) error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	tx, err := f.db.Load().begin(true)
	if err != nil {
		return err
	}
	defer func() {
		if p := recover(); p != nil {
			_ = tx.Rollback() // the handle is closed next
			err = fmt.Errorf("%w: %v", ErrDamaged, p)
		}
	}()
	if err := write(tx); err != nil {
		_ = tx.Rollback()
		return err
	}
	if f.o.LowMemory {
		unmapPages(tx)
	}
	return tx.Commit()
}

// checkpointRun holds the state of one Checkpoint.
type checkpointRun struct {
	meta        fileMeta
	from        *btree.Node
	to          State
	sum         uint64
	inUse       func(root *btree.Node) map[uint32]bool
	live        map[uint32]bool // result of inUse, computed when first needed
	block       []byte
	lastGarbage uint32 // the most recent garbage ID

	written int // number of changed keys
}

func (r *checkpointRun) write(tx *bbolt.Tx) error {
	old, data, err := readMeta(tx)
	if err != nil {
		return err
	}
	if old.Sum != r.sum {
		// A commit whose last sync failed may have reached the file anyway, but this diff is
		// relative to the state before it.
		return errOtherState
	}

	r.meta.garbage = old.garbage
	data.FillPercent = checkpointFill
	err = btree.Diff(r.from, r.to.Root, func(key, oldVal, val []byte, had, has bool) error {
		r.written++
		if had {
			r.sum -= mixCRC(sum(key, oldVal))
		}
		if has {
			r.sum += mixCRC(sum(key, val))
			return data.Put(key, r.encodeValue(key, val))
		}
		if keyformat.IsContent(key[0]) && !r.isLive(binary.BigEndian.Uint32(key[1:])) {
			return nil // purged later
		}
		return data.Delete(key)
	})
	if err != nil {
		return err
	}

	if err := r.purge(data); err != nil {
		return err
	}

	r.meta.Entries = uint64(r.to.Entries)
	r.meta.Sum = r.sum
	return putMeta(tx, &r.meta)
}

// encodeValue returns a value with its checksum, as it is stored.
func (r *checkpointRun) encodeValue(key, val []byte) []byte {
	if n := crcSize + len(val); cap(r.block)-len(r.block) < n {
		r.block = make([]byte, 0, max(min(valueBlockGrowth*cap(r.block), maxValueBlock), minValueBlock, n))
	}
	start := len(r.block)
	r.block = appendWithCRC(r.block, key, val)
	return r.block[start:len(r.block):len(r.block)]
}

// isLive reports whether the state refers to the content id. If not, it marks the ID as garbage.
func (r *checkpointRun) isLive(id uint32) bool {
	if id == r.lastGarbage && id != 0 {
		return false
	}
	if r.live == nil {
		r.live = r.inUse(r.to.Root)
	}
	if r.live[id] {
		return true
	}
	r.lastGarbage = id
	if at, found := slices.BinarySearch(r.meta.garbage, id); !found {
		r.meta.garbage = slices.Insert(r.meta.garbage, at, id)
	}
	return false
}

// purge deletes up to purgePerCheckpoint keys of garbage contents.
func (r *checkpointRun) purge(data *bbolt.Bucket) error {
	budget := threshold.Select(purgePerCheckpoint, 50)
	for len(r.meta.garbage) > 0 {
		id := r.meta.garbage[0]
		for _, space := range keyformat.OfContent {
			prefix := keyformat.AppendID(nil, space, id)
			for budget > 0 {
				// Deleting invalidates the position of a cursor, so collect the keys first.
				keys := prefixKeys(data, prefix, min(budget, 1000))
				if len(keys) == 0 {
					break
				}
				for _, k := range keys {
					if err := data.Delete(k); err != nil {
						return err
					}
				}
				budget -= len(keys)
			}
		}
		if budget == 0 {
			return nil
		}
		r.meta.garbage = r.meta.garbage[1:]
	}
	return nil
}

func prefixKeys(data *bbolt.Bucket, prefix []byte, limit int) (keys [][]byte) {
	c := data.Cursor()
	for k, _ := c.Seek(prefix); k != nil && len(keys) < limit && bytes.HasPrefix(k, prefix); k, _ = c.Next() {
		keys = append(keys, bytes.Clone(k))
	}
	return keys
}
