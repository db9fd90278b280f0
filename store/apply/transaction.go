package apply

import (
	"bytes"
	"math"
	"slices"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/tree"
)

// put sets a key and reports whether its value has changed. It can be rolled back.
func (b *batchState) put(key, val []byte) bool {
	old, had := b.tree.Get(key)
	if had && bytes.Equal(old, val) {
		return false
	}
	b.replace(key, old, had, val)
	return true
}

// replace is put for a key whose value is known: old, if had, which differs from val.
func (b *batchState) replace(key, old []byte, had bool, val []byte) {
	b.ch.recordPrevious(key, old, had)
	b.tree.Put(key, val)
	b.countSettingWrite(key)
}

// delete removes a key. It can be rolled back.
func (b *batchState) delete(key []byte) bool {
	old, had := b.tree.Get(key)
	if !had {
		return false
	}
	b.ch.recordPrevious(key, old, true)
	b.tree.Drop(key)
	b.countSettingWrite(key)
	return true
}

// countSettingWrite counts a write if it affects the settings of a zone.
func (b *batchState) countSettingWrite(key []byte) {
	if key[0] != layout.ZoneSetting {
		return
	}
	_, n, ok := codec.SplitZoneSettingKey(key)
	if ok && n == record.ZoneRemovals { // only checkRemovals reads it
		return
	}
	b.m.settings.All++
	b.ch.settingsWritten = true
	if ok && n == record.ZoneCatalog {
		b.m.settings.Catalogs++
	}
	if ok && n == record.ZoneValidation {
		b.m.settings.Validations++
	}
	if ok && n == record.ZoneReverse {
		b.m.settings.Reverses++
	}
}

// savepoint makes rollback restore the current tree. Use it before writes that are too many to
// record by key.
func (b *batchState) savepoint() {
	entries := b.tree.Entries
	b.ch.undo = append(b.ch.undo, undo{root: b.tree.Freeze(), entries: entries})
}

// rollback reverts all writes of the change.
func (b *batchState) rollback() {
	if b.ch.settingsWritten {
		b.m.settings.All++
	}
	b.revertWrites(b.ch.undo)
}

// revertWrites reverts writes, the last one first.
func (b *batchState) revertWrites(undos []undo) {
	b.noOwnership = false
	if b.level >= record.Level7 { // the writes may have removed the last source
		b.sources = sourcesUnknown
	}
	for i := len(undos) - 1; i >= 0; i-- {
		switch u := &undos[i]; {
		case u.root != nil:
			b.tree.Back(u.root, u.entries)
		case u.had:
			b.tree.Put(u.key, u.old)
		default:
			b.tree.Delete(u.key)
		}
	}
}

// valueBefore returns the value of a key before the change, or before the op if the ops are
// independent. It searches all writes.
func (b *batchState) valueBefore(key []byte) []byte {
	for _, u := range b.ch.undo[b.ch.opStart:] {
		if bytes.Equal(u.key, key) {
			return u.old
		}
	}
	val, _ := b.tree.Get(key)
	return val
}

// stateBefore returns the state before the change. Nothing may be written to it.
func (b *batchState) stateBefore() *tree.Node {
	writes := b.ch.undo
	b.tree.Freeze()
	before := b.tree.Fork()
	if i := slices.IndexFunc(writes, func(u undo) bool { return u.root != nil }); i >= 0 {
		before.Back(writes[i].root, writes[i].entries)
		writes = writes[:i]
	}
	for _, u := range slices.Backward(writes) {
		if u.had {
			before.Put(u.key, u.old)
		} else {
			before.Delete(u.key)
		}
	}
	return before.Freeze()
}

// newContentID allocates the ID under which the records of a new zone, load or set of comments are
// stored.
func (b *batchState) newContentID() (uint32, error) {
	if b.counters.NextZone == math.MaxUint32 {
		return 0, refuse(record.ReasonNoZoneIDs)
	}
	b.counters.NextZone++
	return b.counters.NextZone - 1, nil
}

// deleteSpace removes the keys with a content id from one key space.
func (b *batchState) deleteSpace(space byte, id uint32) {
	var from, end [layout.IDLen]byte
	b.tree.DeleteRange(layout.AppendID(from[:0], space, id), layout.AppendID(end[:0], space, id+1))
}
