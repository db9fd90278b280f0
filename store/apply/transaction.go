package apply

import (
	"bytes"
	"math"
	"slices"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/dbfile"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// transaction is the access of a batch to the replicated state. It knows keys, values and the
// settings of zones, but no rules for changes.
//
// There are two ways to write. put and delete record the previous value in the undo log. Writes
// directly to the tree are cheaper, but not always allowed (rollback.go). Any write invalidates
// cursors and the values that the tree has returned.
type transaction struct {
	entryInfo

	tree     *trackedTree
	counters codec.Counters // a copy until the batch is committed; rollback does not restore it
	format   byte           // required version of the store's file; never decreases
	undo     undoLog

	settingsVersion *SettingsVersion // never decreases, so a rollback counts as a further write
	settingsWritten bool             // by the current change

	// Caches. Nodes divide the log into batches differently, so a result must not depend on whether
	// a cache is filled.
	zoneSettings cachedSettings
	sources      sourcePresence
	noOwnership  bool // see anyOwnership

	// Scratch buffers. Any call may overwrite key and val.
	key, val []byte
	name     []byte // key of the name of the current op
}

// entryInfo describes the log entry that is being applied.
type entryInfo struct {
	index uint64
	time  int64  // Entry.Time, the only clock of the state machine
	level uint16 // the highest feature level of all entries so far
}

// open prepares tx for a batch after the position at, and keeps its buffers.
func (tx *transaction) open(state *machineState, at *dbfile.Meta) {
	tx.tree = &state.tree
	tx.counters = state.counters
	tx.settingsVersion = &state.settings
	tx.format = at.Format
	tx.level = at.Level
	tx.zoneSettings.valid = false
	tx.sources = sourcesUnknown
	tx.noOwnership = false
}

// begin sets the point to which rollback returns.
func (tx *transaction) begin() {
	tx.undo.reset()
	tx.settingsWritten = false
}

// put sets a key and reports whether its value has changed. It can be rolled back.
func (tx *transaction) put(key, val []byte) bool {
	old, had := tx.tree.Get(key)
	if had && bytes.Equal(old, val) {
		return false
	}
	tx.replace(key, old, had, val)
	return true
}

// replace is put for a key whose value is known: old, if had, which differs from val.
func (tx *transaction) replace(key, old []byte, had bool, val []byte) {
	tx.undo.recordPrevious(key, old, had)
	tx.tree.Put(key, val)
	tx.countSettingWrite(key)
}

// delete removes a key. It can be rolled back.
func (tx *transaction) delete(key []byte) bool {
	old, had := tx.tree.Get(key)
	if !had {
		return false
	}
	tx.undo.recordPrevious(key, old, true)
	tx.tree.Drop(key)
	tx.countSettingWrite(key)
	return true
}

// countSettingWrite counts a write if it affects the settings of a zone.
func (tx *transaction) countSettingWrite(key []byte) {
	if key[0] != keyformat.ZoneSetting {
		return
	}

	_, n, ok := codec.SplitZoneSettingKey(key)
	if ok && n == record.ZoneRemovals { // only checkRemovals reads it
		return
	}

	tx.settingsVersion.All++
	tx.settingsWritten = true
	if ok && n == record.ZoneCatalog {
		tx.settingsVersion.Catalogs++
	}
	if ok && n == record.ZoneValidation {
		tx.settingsVersion.Validations++
	}
	if ok && n == record.ZoneReverse {
		tx.settingsVersion.Reverses++
	}
}

// valueBefore returns the value of a key before the change, or before the op if the ops are
// independent. It searches all writes.
func (tx *transaction) valueBefore(key []byte) []byte {
	for _, u := range tx.undo.current() {
		if bytes.Equal(u.key, key) {
			return u.old
		}
	}
	val, _ := tx.tree.Get(key)
	return val
}

// stateBefore returns the state before the change. Nothing may be written to it.
func (tx *transaction) stateBefore() *btree.Node {
	writes := tx.undo.writes
	tx.tree.Freeze()
	before := tx.tree.Fork()
	// Writes after the first savepoint may be missing from the log, so start from its root.
	if i := slices.IndexFunc(writes, func(u undoEntry) bool { return u.isSavepoint() }); i >= 0 {
		before.Revert(writes[i].root, writes[i].entries)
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
func (tx *transaction) newContentID() (uint32, error) {
	if tx.counters.NextZone == math.MaxUint32 {
		return 0, refuse(record.ReasonNoZoneIDs)
	}
	tx.counters.NextZone++
	return tx.counters.NextZone - 1, nil
}

// deleteSpace removes the keys with a content id from one key space.
func (tx *transaction) deleteSpace(space byte, id uint32) {
	var from, end [keyformat.IDLen]byte
	tx.tree.DeleteRange(keyformat.AppendID(from[:0], space, id), keyformat.AppendID(end[:0], space, id+1))
}
