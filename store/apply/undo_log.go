package apply

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
)

// undoEntry reverts one write: key had the value old, or did not exist. If it is a savepoint, it
// reverts all writes since then at once. It has nothing to do with the undo that a user requests.
type undoEntry struct {
	key, old []byte
	had      bool // the key existed

	root    *btree.Node // of a savepoint, which has no key
	entries int         // number of keys under root
}

func (u *undoEntry) isSavepoint() bool { return u.root != nil }

// isRRset reports whether u is the write of an RRset, not of another key or a savepoint.
func (u *undoEntry) isRRset() bool { return !u.isSavepoint() && keyformat.HoldsSet(u.key[0]) }

// contentID returns the content ID in the key, which must belong to some content.
func (u *undoEntry) contentID() uint32 { return binary.BigEndian.Uint32(u.key[1:]) }

// maxReusedArena is the largest arena in bytes that is reused.
const maxReusedArena = 1 << 20

// undoLog lists the previous values of the keys that the current change has written. It serves to
// revert the change, and to find its net effect for owners, guards and the journal.
type undoLog struct {
	writes  []undoEntry // in order; the first one of a key has its value before the change
	opStart int         // index of the first write of the current independent op, otherwise 0

	keys          map[string]struct{} // of the writes before indexedWrites; nil while there are few
	indexedWrites int

	arena []byte // backs data that must outlive writes to the tree: keys, previous values, rdata
}

// reset empties l, and invalidates all results of save.
func (l *undoLog) reset() {
	if cap(l.arena) > maxReusedArena {
		l.arena = nil
	}
	clear(l.writes) // savepoints would keep old trees alive
	*l = undoLog{writes: l.writes[:0], arena: l.arena[:0]}
}

// startOp starts an op that can be reverted alone. Keys that earlier ops have written are therefore
// recorded again.
func (l *undoLog) startOp() {
	l.opStart = len(l.writes)
	l.keys = nil
	l.indexedWrites = len(l.writes)
}

// endOps makes current return the writes of all independent ops since the last reset.
func (l *undoLog) endOps() { l.opStart = 0 }

// current returns the writes of the change, or of the current op if the ops are independent.
func (l *undoLog) current() []undoEntry { return l.writes[l.opStart:] }

// save returns a copy of b that stays valid until the next change.
func (l *undoLog) save(b []byte) []byte {
	if cap(l.arena)-len(l.arena) < len(b) { // allocate a new block: growing would copy data that existing slices keep alive anyway
		l.arena = make([]byte, 0, max(min(2*cap(l.arena), maxReusedArena), len(b), 4096))
	}

	start := len(l.arena)
	l.arena = append(l.arena, b...)
	return l.arena[start:len(l.arena):len(l.arena)]
}

// maxLinearSearch is the length up to which lists of writes or records are searched linearly.
const maxLinearSearch = 16

// recordPrevious stores the value that a key had before the change. Only the first value is stored:
// thousands of small ops on one RRset of 60 KB would otherwise take a gigabyte on every node. A key
// that did not exist may be listed more than once.
func (l *undoLog) recordPrevious(key, old []byte, had bool) {
	if !had || !l.isRecorded(key) {
		l.writes = append(l.writes, undoEntry{key: l.save(key), old: l.save(old), had: had})
	}
}

// isRecorded reports whether the current writes include the key.
func (l *undoLog) isRecorded(key []byte) bool {
	if len(l.writes)-l.opStart <= maxLinearSearch {
		return slices.ContainsFunc(l.current(), func(u undoEntry) bool { return bytes.Equal(u.key, key) })
	}

	if l.keys == nil {
		l.keys = make(map[string]struct{}, len(l.writes))
	}
	for ; l.indexedWrites < len(l.writes); l.indexedWrites++ {
		l.keys[string(l.writes[l.indexedWrites].key)] = struct{}{}
	}

	_, is := l.keys[string(key)]
	return is
}

// sortUndo sorts writes by key, and the writes of a key by their order.
func sortUndo(list []undoEntry) {
	byKey := func(a, b undoEntry) int { return bytes.Compare(a.key, b.key) }
	if !slices.IsSortedFunc(list, byKey) {
		slices.SortStableFunc(list, byKey)
	}
}

// writesOf returns those of the writes that are to RRsets of a zone.
func writesOf(z *zoneState, all []undoEntry) (writes []undoEntry) {
	for _, u := range all {
		if u.isRRset() && u.contentID() == z.id {
			writes = append(writes, u)
		}
	}
	return writes
}
