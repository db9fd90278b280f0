package raftlog

import (
	"cmp"
	"fmt"
	"log/slog"
)

const (
	// deleteBatch is the number of entries deleted per transaction. Deleting 290,000 entries at
	// once would block appends for 1.2 s.
	deleteBatch = 2000
	// maxHeldEntries and maxHeldBytes limit the entries that are kept for nodes that lag behind.
	// Beyond them, these nodes receive a snapshot.
	maxHeldEntries = 200_000
	maxHeldBytes   = 1 << 30
)

// DeleteRange deletes entries. A suffix (after a conflict with the leader) is deleted in a single
// transaction, since a crash would otherwise leave a gap. A prefix (after a snapshot) is deleted in
// batches, starting with the oldest entries, and only as far as the log may be trimmed.
func (st *Store) DeleteRange(low, high uint64) error {
	first, last, err := Span(st)
	if err != nil {
		return err
	}
	if high >= last {
		st.deleteMu.Lock()
		defer st.deleteMu.Unlock()
		if low > first {
			st.terms.keepUpTo(low - 1)
		} else {
			st.terms.keepUpTo(0)
		}
		err := st.timeWrite(func() error { return st.deleteEntries(low, high) })
		if err == nil {
			err = st.ReadEnds()
		}
		if err != nil {
			st.reportFailure(fmt.Errorf("delete the end of the log: %w", err))
		}
		return err
	}
	return st.DropPrefix(min(high, st.lastDeletable(first, last)))
}

// DropPrefix deletes the entries up to high, even if other nodes lack them. It keeps the last entry.
func (st *Store) DropPrefix(high uint64) error {
	low, last, err := Span(st)
	if err != nil || last == 0 {
		return err
	}
	entries := last - low + 1
	high = min(high, last-1)
	if low <= high {
		// The terms outlive their entries, so that nodes can still detect conflicting histories.
		st.KeepTerms(st.Terms(high))
	}

	for low <= high {
		if err := st.checkDir(); err != nil {
			return err
		}

		batchEnd := min(low+deleteBatch-1, high) // in segments, this removes files with a sync for each; appends only wait for one batch
		st.first.Store(batchEnd + 1)             // first, so that ReadEntry does not miss these entries
		if err := st.LogStore.DeleteRange(low, batchEnd); err != nil {
			return fmt.Errorf("delete the beginning of the log: %w", err)
		}

		size := st.size.Load()
		st.size.Add(-size * int64(batchEnd-low+1) / int64(entries))
		low = batchEnd + 1
		if st.ctx.Err() != nil {
			return nil // the next snapshot deletes the rest
		}
	}
	return nil
}

// Trim deletes the beginning of the log up to an index, within the limits of DeleteRange. It does
// nothing if fewer than least entries, and fewer than a batch, would be deleted.
func (st *Store) Trim(to, least uint64) error {
	first, last, err := Span(st)
	if err != nil || first == 0 {
		return err
	}
	to = min(to, st.lastDeletable(first, last))
	if to < first+min(least, deleteBatch) {
		return nil
	}
	return st.DeleteRange(first, to)
}

// lastDeletable returns the last index up to which a prefix may be deleted.
func (st *Store) lastDeletable(first, last uint64) uint64 {
	if last < st.options.KeepEntries {
		return 0
	}
	limit := last - st.options.KeepEntries
	// A lagging node holds entries back only within these limits, so that it cannot fill the disk.
	if last-first < maxHeldEntries && st.size.Load() < cmp.Or(st.options.HeldBytes, maxHeldBytes) {
		limit = min(limit, st.safeIndex())
	}
	return limit
}

func (st *Store) safeIndex() uint64 {
	if st.options.Safe == nil {
		return 0
	}
	return st.options.Safe()
}

// DropStale removes the whole log if it ends before a snapshot with the given index (Raft section
// 7). Raft would keep these entries, but they were never compared with those of the cluster, and
// the last ones may not have been committed. This node would send them to others as the leader, and
// there would be a gap after them.
func (st *Store) DropStale(index uint64) error {
	first, last, err := Span(st)
	if err != nil || last == 0 || last >= index {
		return err
	}
	st.options.Log.Info("removed the log, which ended before the snapshot",
		slog.Uint64("index", index), slog.Uint64("first", first), slog.Uint64("last", last))
	return st.DeleteRange(first, last)
}
