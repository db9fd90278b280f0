package apply

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/tree"
)

// changeState is the state of the change that is being applied. Its slices are reused.
type changeState struct {
	undo            []undo
	opStart         int                 // index in undo where the current op starts, if it can be reverted alone
	keys            map[string]struct{} // of the first entries in undo, once there are many
	indexedWrites   int
	arena           []byte // backs data that must outlive writes to the tree: undo keys and values, rdata
	zones           []zoneState
	touched         []undo // scratch of finish
	changed         bool   // the state has changed
	settingsWritten bool   // settings of zones were written
	removed         int    // number of removed records, RRsets and zones
	absentTargets   int    // number of removing ops that found nothing
	warning         error  // a record.Reason for the result of a change that is not refused

	diffs        uint64 // number of diffs of the change so far
	lastDiffZone uint32 // content ID of the last one

	ops             []record.Op
	preconditions   []record.Precondition
	writer          record.Writer
	limited         *limitedPlan // of a limited writer
	conflicts       conflicts    // the same below level 7
	replacedName    record.Name  // of the last OpReplaceRRset
	replacedType    record.Type
	enablesDisabled bool // the current op has record.OpNoted, so it enables the disabled records that it adds

	overridden record.Override // protections that do not apply (record.OpOverrule)

	maintenance   bool // it only updates generated records or ends leases (isMaintenance)
	guardsChecked bool // guards and owners were checked for each op
	unconfirmed   bool // it will be undone unless a user confirms it (record.OpConfirm)
	restoring     bool // it is an undo or a rollback (record.OpRestoring)
	contentLost   bool // some removed content was not stored and cannot be restored
}

// maxReusedArena is the largest arena in bytes that is reused.
const maxReusedArena = 1 << 20

func (ch *changeState) reset() {
	if cap(ch.arena) > maxReusedArena {
		ch.arena = nil
	}
	clear(ch.zones)
	clear(ch.undo)
	ch.keys, ch.indexedWrites, ch.opStart, ch.preconditions = nil, 0, 0, nil
	ch.undo, ch.arena, ch.zones = ch.undo[:0], ch.arena[:0], ch.zones[:0]
	ch.changed, ch.settingsWritten, ch.removed, ch.absentTargets, ch.warning = false, false, 0, 0, nil
	ch.overridden, ch.maintenance, ch.guardsChecked, ch.unconfirmed, ch.contentLost = 0, false, false, false, false
	ch.writer, ch.limited, ch.conflicts, ch.replacedType = record.Writer{}, nil, conflicts{}, 0
	ch.ops, ch.restoring, ch.diffs = nil, false, 0
}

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

// undo reverts one write: key had the value old, or did not exist. With a root, it reverts all
// writes since then at once.
type undo struct {
	key, old []byte
	had      bool
	root     *tree.Node
	entries  int
}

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

// zoneState is the state of a zone or a load in the current change. Its content is the set of
// records stored under id; replacing the whole zone creates content with a new id.
type zoneState struct {
	id               uint32
	apex             record.Name
	apexKey          []byte
	serial           uint32
	previousSerial   uint32 // with created: the last serial of the previous content, if there is one
	previousContent  uint32 // with created: the id of the previous content, whose journal continues; 0: none
	replacesPrevious bool   // the previous content was current until this change, and is not retained yet
	restoredSerial   uint32 // with created: the serial of the restored version that this change started from; 0: none
	isLoad           bool
	loadInfo         codec.Load
	loadID           record.LoadID
	created          bool // this change created the content: it needs no diff, and its serial is set
	loaded           bool // with created: by OpLoadCommit
	changed          bool // it has another serial, or was deleted
	deleted          bool // deleted, or only listed in the result
	hidden           bool // replaced, and not listed in the result
	checkNS          bool // an NS record was removed from the apex
	transferred      bool // by ops with OpPulled
	edited           bool // by other ops
	annotated        bool // ops have written its attributes directly
	hasAttributeDiff bool // only its attributes have changed, and the history has a diff for that
	trimJournal      bool // the limits of its journal were set
	needsSerial      bool // it gets a new serial even without changed records
	signingEnded     bool // the cluster no longer signs it
	signingStarted   bool // the cluster signs it from now on

	// signedRoot is the state in which the restored content still has its signatures. It is nil if
	// the signatures were not removed.
	signedRoot *tree.Node

	external externalVersion

	guardSet      bool // its guard was set
	digestChanged bool // the setting for its ZONEMD record was changed

	// Results of checks by previous ops of this change.
	noOrphans    bool   // there are no signatures without an RRset
	withoutDNAME []byte // the key of a name that has no DNAME record at or above it
}

func (z *zoneState) isApex(ownerKey []byte) bool { return bytes.Equal(z.apexKey, ownerKey) }

// zoneByID returns the state of a zone that this change has used, or nil.
func (ch *changeState) zoneByID(id uint32) *zoneState {
	for i := range ch.zones {
		if z := &ch.zones[i]; z.id == id && !z.deleted {
			return z
		}
	}
	return nil
}

// zoneAt returns the zone with that apex, or nil. The pointer is valid until the next zone is
// looked up.
func (b *batchState) zoneAt(apexKey []byte) *zoneState {
	b.key = append(append(b.key[:0], layout.Zone), apexKey...)
	val, ok := b.tree.Get(b.key)
	if !ok {
		return nil
	}
	ch := &b.ch
	if z := ch.zoneByID(layout.ZoneID(val)); z != nil {
		return z
	}
	v, _ := codec.DecodeZone(val)
	ch.zones = append(ch.zones, zoneState{id: v.ID, apex: v.Apex, apexKey: ch.save(apexKey), serial: v.Serial})
	return &ch.zones[len(ch.zones)-1]
}

// zoneFor returns the zone of an op or a precondition: the named one, or the one that an RRset of
// type t at owner belongs to (record.ZoneFor).
func (b *batchState) zoneFor(zone, owner record.Name, ownerKey []byte, t record.Type) (*zoneState, error) {
	if zone != "" {
		if n := len(b.ch.zones); n > 0 { // usually that of the previous op
			if z := &b.ch.zones[n-1]; z.apex == zone && !z.deleted && !z.isLoad && bytes.HasPrefix(ownerKey, z.apexKey) {
				return z, nil
			}
		}
		apexKey := zone.AppendKey(make([]byte, 0, 64))
		z := b.zoneAt(apexKey)
		if z == nil {
			return nil, refuse(record.ReasonNoZone, zone)
		}
		if !bytes.HasPrefix(ownerKey, apexKey) {
			return nil, refuse(record.ReasonNotInZone, owner, zone)
		}
		return z, nil
	}
	ref, ok := record.ZoneForKey(zonesIn{b.tree.Root}, ownerKey, t)
	if !ok {
		return nil, refuse(record.ReasonNoZoneOf, owner, guessApex(owner))
	}
	if z := b.ch.zoneByID(ref.ID); z != nil {
		return z, nil
	}
	return b.zoneAt(ownerKey[:ref.KeyLen]), nil
}

// zonesIn finds zones in a tree.
type zonesIn struct{ root *tree.Node }

func (z zonesIn) Zone(key []byte) (record.ZoneRef, bool) { return names.ZoneIn(z.root, key) }

// guessApex returns the most likely apex of the missing zone of owner: its last two labels.
func guessApex(owner record.Name) record.Name {
	for owner.Labels() > 2 {
		owner = owner.Parent()
	}
	return owner
}

// collectTouched lists the RRsets that the change has modified, in key order, with their previous
// values. If an RRset was removed and added again with another case of its owner name, it gets the
// previous case again, since that is no change (RFC 4343, section 3).
func (ch *changeState) collectTouched(t *trackedTree) {
	ch.touched = ch.touched[:0]
	id, isNew := uint32(0), false
	for _, u := range ch.undo {
		if u.root != nil || !layout.HoldsSet(u.key[0]) {
			continue
		}
		if of := binary.BigEndian.Uint32(u.key[1:]); of != id {
			id, isNew = of, ch.isNewContent(of)
		}
		if u.had || !isNew {
			ch.touched = append(ch.touched, u)
		}
	}
	sortUndo(ch.touched)
	kept := ch.touched[:0]
	for i, u := range ch.touched {
		if i > 0 && bytes.Equal(u.key, ch.touched[i-1].key) {
			continue // only the first write has the previous value
		}
		kept = append(kept, u)
	}
	ch.touched = kept
	kept = kept[:0]
	for _, u := range ch.touched {
		val, has := t.Get(u.key)
		switch {
		case has != u.had || has && !record.Set(val).EqualFold(u.old):
			kept = append(kept, u)
		case has && !bytes.Equal(val, u.old):
			t.Put(u.key, u.old)
		}
	}
	ch.touched = kept
}

// isNewContent reports whether this change or a load creates the content, so that previous values
// do not matter.
func (ch *changeState) isNewContent(id uint32) bool {
	z := ch.zoneByID(id)
	return z != nil && (z.isLoad || z.created && z.restoredSerial == 0)
}

// touchedIn returns the modified RRsets of a zone's content. The result may share memory with
// touched.
func (ch *changeState) touchedIn(id uint32) (writes []undo) {
	other := func(u undo) bool { return binary.BigEndian.Uint32(u.key[1:]) != id }
	if !slices.ContainsFunc(ch.touched, other) {
		return slices.Clip(ch.touched)
	}
	for _, u := range ch.touched {
		if !other(u) {
			writes = append(writes, u)
		}
	}
	return writes
}

// sortUndo sorts writes by key, and the writes of a key by their order.
func sortUndo(list []undo) {
	byKey := func(a, b undo) int { return bytes.Compare(a.key, b.key) }
	if !slices.IsSortedFunc(list, byKey) {
		slices.SortStableFunc(list, byKey)
	}
}
