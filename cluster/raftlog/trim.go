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
func (l *Store) DeleteRange(low, high uint64) error {
	first, last, err := Span(l)
	if err != nil {
		return err
	}
	if high >= last {
		l.deleteMu.Lock()
		defer l.deleteMu.Unlock()
		if low > first {
			l.terms.keepUpTo(low - 1)
		} else {
			l.terms.keepUpTo(0)
		}
		err := l.timeWrite(func() error { return l.deleteEntries(low, high) })
		if err == nil {
			err = l.LookAtEnds()
		}
		if err != nil {
			l.reportFailure(fmt.Errorf("delete the end of the log: %w", err))
		}
		return err
	}
	return l.DropPrefix(min(high, l.lastDeletable(first, last)))
}

// DropPrefix deletes the entries up to high, even if other nodes lack them. It keeps the last entry.
func (l *Store) DropPrefix(high uint64) error {
	low, last, err := Span(l)
	if err != nil || last == 0 {
		return err
	}
	entries := last - low + 1
	high = min(high, last-1)
	if low <= high {
		// The terms outlive their entries, so that nodes can still detect conflicting histories.
		l.KeepTerms(l.Terms(high))
	}

	for low <= high {
		if err := l.checkDir(); err != nil {
			return err
		}

		batchEnd := min(low+deleteBatch-1, high) // in segments, this removes files with a sync for each; appends only wait for one batch
		l.first.Store(batchEnd + 1)              // first, so that ReadEntry does not miss these entries
		if err := l.LogStore.DeleteRange(low, batchEnd); err != nil {
			return fmt.Errorf("delete the beginning of the log: %w", err)
		}

		size := l.size.Load()
		l.size.Add(-size * int64(batchEnd-low+1) / int64(entries))
		low = batchEnd + 1
		if l.ctx.Err() != nil {
			return nil // the next snapshot deletes the rest
		}
	}
	return nil
}

// Trim deletes the beginning of the log up to an index, within the limits of DeleteRange. It does
// nothing if fewer than least entries, and fewer than a batch, would be deleted.
func (l *Store) Trim(to, least uint64) error {
	first, last, err := Span(l)
	if err != nil || first == 0 {
		return err
	}
	to = min(to, l.lastDeletable(first, last))
	if to < first+min(least, deleteBatch) {
		return nil
	}
	return l.DeleteRange(first, to)
}

// lastDeletable returns the last index up to which a prefix may be deleted.
func (l *Store) lastDeletable(first, last uint64) uint64 {
	if last < l.options.KeepEntries {
		return 0
	}
	limit := last - l.options.KeepEntries
	// A lagging node holds entries back only within these limits, so that it cannot fill the disk.
	if last-first < maxHeldEntries && l.size.Load() < cmp.Or(l.options.HeldBytes, maxHeldBytes) {
		limit = min(limit, l.safeIndex())
	}
	return limit
}

func (l *Store) safeIndex() uint64 {
	if l.options.Safe == nil {
		return 0
	}
	return l.options.Safe()
}

// DropStale removes the whole log if it ends before a snapshot with the given index (Raft section
// 7). Raft would keep these entries, but they were never compared with those of the cluster, and
// the last ones may not have been committed. This node would send them to others as the leader, and
// there would be a gap after them.
func (l *Store) DropStale(index uint64) error {
	first, last, err := Span(l)
	if err != nil || last == 0 || last >= index {
		return err
	}
	l.options.Log.Info("removed the log, which ended before the snapshot",
		slog.Uint64("index", index), slog.Uint64("first", first), slog.Uint64("last", last))
	return l.DeleteRange(first, last)
}
