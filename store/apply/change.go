package apply

import (
	"bytes"
	"encoding/binary"
	"errors"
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

// zoneByID returns the state of a zone that this change has used, or nil.
func (ch *changeState) zoneByID(id uint32) *zoneState {
	for i := range ch.zones {
		if z := &ch.zones[i]; z.id == id && !z.isGone() {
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
			if z := &b.ch.zones[n-1]; z.apex == zone && z.isLive() && bytes.HasPrefix(ownerKey, z.apexKey) {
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
	return z != nil && (z.isLoad() || z.isNew() && z.restoredSerial == 0)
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

// resolveSet returns the RRset of an op. Its zone is valid until the next zone is looked up.
func (b *batchState) resolveSet(op *record.Op) (s rrsetRef, err error) {
	s = rrsetRef{name: op.Owner.Key(), t: op.Type}
	s.z, err = b.zoneFor(op.Zone, op.Owner, s.name, op.Type)
	return s, err
}

// lastSerial returns the serial of the zone with that apex, or that of its tombstone.
func (b *batchState) lastSerial(apexKey []byte) (serial uint32, exists, tombstone bool) {
	if z := b.zoneAt(apexKey); z != nil {
		return z.serial, true, false
	}
	val, ok := b.tree.Get(append(append(b.key[:0], layout.Tombstone), apexKey...))
	if ok {
		serial, _ = codec.DecodeTombstone(val)
	}
	return serial, false, ok
}

// setZone stores z as the zone at its apex and removes the tombstone.
func (b *batchState) setZone(z zoneState) {
	v := codec.Zone{ID: z.id, Serial: z.serial, Apex: z.apex}
	b.put(append(append(b.key[:0], layout.Zone), z.apexKey...), v.Append(b.val[:0]))
	b.delete(append(append(b.key[:0], layout.Tombstone), z.apexKey...))
	for i := range b.ch.zones {
		if old := &b.ch.zones[i]; old.isGone() && old.isApex(z.apexKey) {
			old.fate = zoneSuperseded // deleted and created again in the same change
		}
	}
	z.effect.newVersion = true
	b.ch.zones = append(b.ch.zones, z)
	b.ch.changed = true
}

// setOrDelete sets a key for an op, or deletes it if value is nil. It reports whether the state has
// changed.
func (b *batchState) setOrDelete(key, value []byte) (changed bool) {
	if value != nil {
		changed = b.put(key, value)
	} else {
		changed = b.delete(key)
		if changed {
			b.ch.removed++
		} else {
			b.ch.absentTargets++
		}
	}
	b.ch.changed = b.ch.changed || changed
	return changed
}

// leaseStart returns the start of the leases of the change in Unix seconds.
func (b *batchState) leaseStart() int64 {
	if b.ch.writer.Start != 0 {
		return b.ch.writer.Start
	}
	return max(b.time, 0)/1e9 + 1
}

// hasWarning reports whether the change has a warning other than the given one.
func (b *batchState) hasWarning(except record.ReasonNumber) bool {
	var reason *record.Reason
	return b.ch.warning != nil && (!errors.As(b.ch.warning, &reason) || reason.Number != except)
}

// isMaintenance reports whether a change only updates the records that POOL and ALIAS records
// generate, or ends leases. Guards protect against deletions and do not apply to such a change:
// they would keep the addresses of failed servers and stale records in responses.
func (b *batchState) isMaintenance(c *record.Change) bool {
	return b.level >= record.Level6 && !slices.ContainsFunc(c.Ops, func(op record.Op) bool {
		return op.Kind != record.OpRemake && op.Kind != record.OpObserve && op.Kind != record.OpExpire && !op.Kind.Marker()
	})
}
