package apply

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/tree"
)

// undo reverts one write: key had the value old, or did not exist. With a root, it reverts all
// writes since then at once.
type undo struct {
	key, old []byte
	had      bool
	root     *tree.Node
	entries  int
}

// maxReusedArena is the largest arena in bytes that is reused.
const maxReusedArena = 1 << 20

// save returns a copy of b that stays valid until the next change.
func (ch *changeState) save(b []byte) []byte {
	if cap(ch.arena)-len(ch.arena) < len(b) { // allocate a new block: growing would copy data that existing slices keep alive anyway
		ch.arena = make([]byte, 0, max(min(2*cap(ch.arena), maxReusedArena), len(b), 4096))
	}
	start := len(ch.arena)
	ch.arena = append(ch.arena, b...)
	return ch.arena[start:len(ch.arena):len(ch.arena)]
}

// maxLinearSearch is the number of writes up to which a linear search is used.
const maxLinearSearch = 16

// recordPrevious stores the value that a key had before the change. Only the first value is stored:
// thousands of small ops on one RRset of 60 KB would otherwise take a gigabyte on every node. A key
// that did not exist may be listed more than once.
func (ch *changeState) recordPrevious(key, old []byte, had bool) {
	if !had || !ch.isRecorded(key) {
		ch.undo = append(ch.undo, undo{key: ch.save(key), old: ch.save(old), had: had})
	}
}

// isRecorded reports whether undo has the key.
func (ch *changeState) isRecorded(key []byte) bool {
	if len(ch.undo)-ch.opStart <= maxLinearSearch {
		return slices.ContainsFunc(ch.undo[ch.opStart:], func(u undo) bool { return bytes.Equal(u.key, key) })
	}
	if ch.keys == nil {
		ch.keys = make(map[string]struct{}, len(ch.undo))
	}
	for ; ch.indexedWrites < len(ch.undo); ch.indexedWrites++ {
		ch.keys[string(ch.undo[ch.indexedWrites].key)] = struct{}{}
	}
	_, is := ch.keys[string(key)]
	return is
}

// sortUndo sorts writes by key, and the writes of a key by their order.
func sortUndo(list []undo) {
	byKey := func(a, b undo) int { return bytes.Compare(a.key, b.key) }
	if !slices.IsSortedFunc(list, byKey) {
		slices.SortStableFunc(list, byKey)
	}
}

// writesOf returns the writes of an op to RRsets of a zone.
func writesOf(z *zoneState, undos []undo) (writes []undo) {
	for _, u := range undos {
		if u.root == nil && layout.HoldsSet(u.key[0]) && binary.BigEndian.Uint32(u.key[1:]) == z.id {
			writes = append(writes, u)
		}
	}
	return writes
}
