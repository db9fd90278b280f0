package apply

import (
	"slices"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
)

// Ops write to the tree at once, and a later op or check may still refuse the change. There are
// three ways to take writes back, from the cheapest to the most expensive:
//
//  1. The undo log. transaction.put and delete record the previous value of a key, and rollback
//     writes it back. revertOp does the same for one independent op. Ordinary changes of records
//     need nothing else.
//
//  2. A savepoint. The tree is copy-on-write, so an earlier root is a complete earlier state.
//     savepoint appends the root to the undo log, and rollback returns to it before it reverts the
//     keys that were recorded earlier. This covers writes that are too many to record, such as the
//     deletion of a zone, but later writes must copy the pages that they modify. A change of
//     independent ops empties the undo log after each diff, so it keeps its root in a changeStart.
//
//  3. Running the batch again. Machine.applyBatch returns to the root before the batch, and applies
//     it again with exclusions, which refuse the offending changes. It does so after a panic, which
//     may have interrupted a write, and if an entry leaves a signed zone without signatures. That
//     shows only at the end of the entry, when the undo log of the change is gone.
//
// For example, a change adds a record, deletes another zone, and is then refused by a guard. Its
// undo log is [the previous RRset, a savepoint]. rollback restores the zone with the root of the
// savepoint, and then the RRset by its key.
//
// A write that bypasses the undo log (tx.tree.Put) must therefore follow a savepoint, or happen
// when the change can no longer be refused.
//
// The first two ways restore only the tree. Their callers restore transaction.counters and
// signedZones.changed where the change may have modified them.

// savepoint makes rollback restore the current tree, and returns its root. Use it before writes
// that are too many to record by key.
func (tx *transaction) savepoint() *btree.Node {
	entries := tx.tree.Entries
	root := tx.tree.Freeze()
	tx.undo.writes = append(tx.undo.writes, undoEntry{root: root, entries: entries})
	return root
}

// rollback reverts all writes of the change.
func (tx *transaction) rollback() {
	if tx.settingsWritten {
		tx.settingsVersion.All++ // cached settings may be those of reverted writes
	}
	tx.revertWrites(tx.undo.writes)
}

// revertOp reverts the writes of the current independent op, and forgets them.
func (tx *transaction) revertOp() {
	writes := tx.undo.current()
	tx.revertWrites(writes)

	clear(writes)
	tx.undo.writes = tx.undo.writes[:tx.undo.opStart]
}

// revertWrites reverts writes, the last one first.
func (tx *transaction) revertWrites(writes []undoEntry) {
	// The writes may have removed the last ownership, or the last POOL or ALIAS.
	tx.noOwnership = false
	if tx.level >= revertedSourcesLevel {
		tx.sources = sourcesUnknown
	}

	for i := len(writes) - 1; i >= 0; i-- {
		switch u := &writes[i]; {
		case u.isSavepoint():
			tx.tree.Revert(u.root, u.entries)
		case u.had:
			tx.tree.Put(u.key, u.old)
		default:
			tx.tree.Delete(u.key)
		}
	}
}

// changeStart is the state before a change of independent ops.
type changeStart struct {
	savepoint     undoEntry
	counters      codec.Counters
	signedChanged []signedZoneChange
}

// saveChangeStart returns the current state for rollbackTo.
func (b *batchState) saveChangeStart() changeStart {
	return changeStart{
		savepoint:     undoEntry{root: b.tree.Freeze(), entries: b.tree.Entries},
		counters:      b.counters,
		signedChanged: slices.Clone(b.signed.changed),
	}
}

// rollbackTo reverts a change of independent ops, including the diffs that it has finished.
func (b *batchState) rollbackTo(start *changeStart) {
	b.revertWrites([]undoEntry{start.savepoint})
	b.settingsVersion.All++ // cached settings may be those of reverted writes
	b.counters = start.counters
	b.signed.changed = append(b.signed.changed[:0], start.signedChanged...)
}
