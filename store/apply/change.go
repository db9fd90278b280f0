package apply

import (
	"bytes"
	"errors"
	"slices"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// changeState is the state of the change that is being applied. Its slices are reused.
type changeState struct {
	*transaction
	changeOptions
	changeProgress

	// zones has the zones and loads that the change has used, in that order. Looking up a zone may
	// append to it, which invalidates all pointers to its elements.
	zones []zoneState
	// touched is the net effect on RRsets. It is valid only after collectTouched.
	touched []undoEntry

	// reset keeps the following fields, since it also runs between the diffs of independent ops.
	by           attribution
	independent  bool           // record.Change.Independent
	irreversible bool           // neither a diff nor a retained version leads back
	displaces    bool           // its diff fits only while changes are unconfirmed, and then displaces all others
	violations   *violationList // collects the overridden owners and guards; nil except in previews
}

// changeOptions is the request of the proposer. It is zero for independent ops, and for a signing
// change except for the field signing.
type changeOptions struct {
	ops           []record.Op
	preconditions []record.Precondition
	writer        record.Writer
	// overridden has the protections that do not apply (record.OpOverride). It is all or nothing for
	// maintenance, and below record.PartialOverrideLevel.
	overridden record.Override

	signing     bool // it is a signing change
	maintenance bool // it only updates generated records or ends leases, and overrides all protections
	unconfirmed bool // it will be undone unless a user confirms it (record.OpConfirm)
	restoring   bool // it is an undo or a rollback (record.OpRestoring)

	removableOwners []record.OwnerID // sorted; see record.RestoringFor
}

// changeProgress is the effect of the change so far.
type changeProgress struct {
	// changed decides between record.OK and record.Unchanged. Writes of RRsets do not set it, since
	// later ops may revert them; finish does.
	changed       bool
	removed       int   // number of removed records, RRsets and zones
	absentTargets int   // number of removing ops that found nothing
	warning       error // a record.Reason for the result of a change that is not refused

	contentLost bool // some removed content was not stored and cannot be restored

	nameChanges  []nameChange
	droppedRules []watchedSetting // the rules that have lost grants without an op of their own

	diffs        uint64 // number of diffs
	lastDiffZone uint32 // content ID of the last one

	limited   *limitedPlan // of a limited writer
	conflicts conflicts    // the same below limitedWriterLevel

	// The RRset of the last OpReplaceRRset. Ops that add to it continue the replacement.
	replacedName record.Name
	replacedType record.Type
}

// statusWithoutEffect returns the status of a change or an independent op that has changed nothing.
func (p *changeProgress) statusWithoutEffect() record.Status {
	if p.absentTargets > 0 && p.removed == 0 {
		return record.NotFound
	}
	return record.Unchanged
}

// start prepares ch for the change c.
func (ch *changeState) start(c *record.Change) {
	ch.reset()
	ch.by = attributionOf(c)
	ch.independent = c.Independent
	ch.irreversible = false
	ch.displaces = false
}

// reset forgets the zones, options and progress. Earlier writes can no longer be rolled back.
func (ch *changeState) reset() {
	ch.begin()
	clear(ch.zones)
	ch.zones = ch.zones[:0]
	ch.changeOptions = changeOptions{}
	ch.changeProgress = changeProgress{}
}

// readOptions sets the changeOptions of an ordinary change.
func (ch *changeState) readOptions(c *record.Change) error {
	var err error
	if ch.writer, err = c.Writer(); err != nil {
		return refuseError(record.CauseRule, err)
	}

	if ch.writer.ID != "" {
		ch.by.setOwner(ch.writer.ID)
	}

	ch.preconditions = c.Pre
	ch.ops = c.Ops
	ch.restoring = c.Marked(record.OpRestoring)
	if !ch.writer.Limited {
		ch.removableOwners = c.RestoringOwners()
		slices.Sort(ch.removableOwners)
	}
	ch.maintenance = ch.isMaintenance(c)

	ch.overridden = c.Overrides()
	if ch.maintenance || (ch.overridden != 0 && ch.level < record.PartialOverrideLevel) {
		ch.overridden = record.OverrideAll
	}

	ch.unconfirmed = c.ConfirmWithin() > 0
	if ch.unconfirmed {
		ch.by.setUnconfirmed(record.UnconfirmedID(c.ID))
	}
	return nil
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
func (ch *changeState) zoneAt(apexKey []byte) *zoneState {
	ch.key = append(append(ch.key[:0], keyformat.Zone), apexKey...)
	val, ok := ch.tree.Get(ch.key)
	if !ok {
		return nil
	}
	if z := ch.zoneByID(keyformat.ZoneID(val)); z != nil {
		return z
	}

	v, _ := codec.DecodeZone(val)
	ch.zones = append(ch.zones, zoneState{
		id: v.ID, apex: v.Apex, apexKey: ch.undo.save(apexKey), serial: v.Serial, origin: contentExisting,
	})
	return &ch.zones[len(ch.zones)-1]
}

// zoneFor returns the zone of an op or a precondition: the named one, or the one that an RRset of
// type t at owner belongs to (record.ZoneFor).
func (ch *changeState) zoneFor(zone, owner record.Name, ownerKey []byte, t record.Type) (*zoneState, error) {
	if zone != "" {
		if n := len(ch.zones); n > 0 { // usually that of the previous op
			if z := &ch.zones[n-1]; z.apex == zone && z.isLive() && bytes.HasPrefix(ownerKey, z.apexKey) {
				return z, nil
			}
		}

		apexKey := zone.AppendKey(make([]byte, 0, 64))
		z := ch.zoneAt(apexKey)
		if z == nil {
			return nil, refuse(record.ReasonNoZone, zone)
		}
		if !bytes.HasPrefix(ownerKey, apexKey) {
			return nil, refuse(record.ReasonNotInZone, owner, zone)
		}
		return z, nil
	}

	ref, ok := record.ZoneForKey(zonesIn{ch.tree.Root}, ownerKey, t)
	if !ok {
		return nil, refuse(record.ReasonNoZoneOf, owner, guessApex(owner))
	}
	if z := ch.zoneByID(ref.ID); z != nil {
		return z, nil
	}
	return ch.zoneAt(ownerKey[:ref.KeyLen]), nil
}

// zonesIn finds zones in a tree.
type zonesIn struct{ root *btree.Node }

func (z zonesIn) Zone(key []byte) (record.ZoneRef, bool) { return nameindex.ZoneIn(z.root, key) }

// guessApex returns the last two labels of owner, which are part of the stored result.
func guessApex(owner record.Name) record.Name {
	for owner.Labels() > 2 {
		owner = owner.Parent()
	}
	return owner
}

// collectTouched lists the RRsets that the change has modified, in key order, with their previous
// values. If an RRset was removed and added again with another case of its owner name, it gets the
// previous case again, since that is no change (RFC 4343, section 3).
func (ch *changeState) collectTouched() {
	ch.touched = ch.touched[:0]

	// Consecutive writes mostly have the same content, which is then looked up once.
	var content uint32
	isNew := false
	for _, u := range ch.undo.writes {
		if !u.isRRset() {
			continue
		}
		if u.contentID() != content {
			content = u.contentID()
			isNew = ch.isNewContent(content)
		}
		if u.had || !isNew {
			ch.touched = append(ch.touched, u)
		}
	}

	// Only the first write of a key has the previous value. The sort is stable, so it stays first.
	sortUndo(ch.touched)
	firstWrites := ch.touched[:0]
	for i, u := range ch.touched {
		if i == 0 || !bytes.Equal(u.key, ch.touched[i-1].key) {
			firstWrites = append(firstWrites, u)
		}
	}

	modified := firstWrites[:0]
	for _, u := range firstWrites {
		val, has := ch.tree.Get(u.key)
		switch {
		case has != u.had || (has && !record.Set(val).EqualFold(u.old)):
			modified = append(modified, u)
		case has && !bytes.Equal(val, u.old): // only the case differs
			ch.tree.Put(u.key, u.old)
		}
	}
	ch.touched = modified
}

// isNewContent reports whether this change or a load creates the content, so that previous values
// do not matter. Restored content does not count: diffSinceRollback needs the writes to it.
func (ch *changeState) isNewContent(id uint32) bool {
	z := ch.zoneByID(id)
	if z == nil {
		return false
	}
	return z.isLoad() || (z.isNew() && z.restoredSerial == 0)
}

// touchedIn returns the modified RRsets of a zone's content. The result may share memory with
// touched.
func (ch *changeState) touchedIn(id uint32) (writes []undoEntry) {
	other := func(u undoEntry) bool { return u.contentID() != id }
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
func (ch *changeState) resolveSet(op *record.Op) (ref rrsetRef, err error) {
	ref = rrsetRef{name: op.Name.Key(), t: op.Type}
	ref.z, err = ch.zoneFor(op.Zone, op.Name, ref.name, op.Type)
	return ref, err
}

// lastSerial returns the serial of the zone with that apex, or that of its tombstone.
func (ch *changeState) lastSerial(apexKey []byte) (serial uint32, exists, tombstone bool) {
	if z := ch.zoneAt(apexKey); z != nil {
		return z.serial, true, false
	}

	val, ok := ch.tree.Get(append(append(ch.key[:0], keyformat.Tombstone), apexKey...))
	if ok {
		serial, _ = codec.DecodeTombstone(val)
	}
	return serial, false, ok
}

// setZone stores z as the zone at its apex and removes the tombstone.
func (ch *changeState) setZone(z zoneState) {
	v := codec.Zone{ID: z.id, Serial: z.serial, Apex: z.apex}
	ch.put(append(append(ch.key[:0], keyformat.Zone), z.apexKey...), v.Append(ch.val[:0]))
	ch.delete(append(append(ch.key[:0], keyformat.Tombstone), z.apexKey...))

	z.appeared = true

	// The zone has not appeared if this change has deleted or replaced one that existed before.
	for i := range ch.zones {
		if old := &ch.zones[i]; old.isGone() && old.isApex(z.apexKey) {
			old.fate = zoneSuperseded // deleted and created again in the same change
			z.appeared = z.appeared && (old.appeared || old.isLoad())
		}
	}

	z.effect.newVersion = true
	ch.zones = append(ch.zones, z)
	ch.changed = true
}

// setOrDelete sets a key for an op, or deletes it if value is nil. It reports whether the state has
// changed.
func (ch *changeState) setOrDelete(key, value []byte) (changed bool) {
	if value != nil {
		changed = ch.put(key, value)
	} else {
		changed = ch.delete(key)
		if changed {
			ch.removed++
		} else {
			ch.absentTargets++
		}
	}

	ch.changed = ch.changed || changed
	return changed
}

// leaseStart returns the start of the leases of the change in Unix seconds: the one that the writer
// states, or else the first full second after the time of the entry.
func (ch *changeState) leaseStart() int64 {
	if ch.writer.Start != 0 {
		return ch.writer.Start
	}
	return max(ch.time, 0)/1e9 + 1
}

// hasWarning reports whether the change has a warning other than the given one.
func (ch *changeState) hasWarning(except record.ReasonNumber) bool {
	var reason *record.Reason
	return ch.warning != nil && (!errors.As(ch.warning, &reason) || reason.Number != except)
}

// isMaintenance reports whether a change only updates the records that POOL and ALIAS records
// generate, or ends leases. Guards protect against deletions and do not apply to such a change:
// they would keep the addresses of failed servers and stale records in responses.
func (ch *changeState) isMaintenance(c *record.Change) bool {
	hasOtherEffect := func(op record.Op) bool {
		switch op.Kind {
		case record.OpRemake, record.OpObserve, record.OpExpire:
			return false
		}
		return !op.Kind.Marker()
	}
	return ch.level >= maintenanceLevel && !slices.ContainsFunc(c.Ops, hasOtherEffect)
}

// stamp sets the index, time and attribution of the current change in w, and returns w.
func (ch *changeState) stamp(w *journal.Writer) *journal.Writer {
	w.Index = ch.index
	w.Time = ch.time
	w.By = ch.by.text
	w.Attribution = ch.by.fields
	return w
}

// attribution is what the history stores about the current change: fields, or one text for a change
// below level 7. The version of the change decides, since a node that lags may still propose a text.
type attribution struct {
	inFields bool
	fields   record.Attribution
	text     string
}

func attributionOf(c *record.Change) attribution {
	if c.Level >= record.AttributionLevel {
		return attribution{inFields: true, fields: c.Attribution()}
	}
	return attribution{text: c.By}
}

func (a *attribution) setOwner(id record.OwnerID) {
	if a.inFields {
		a.fields.Owner = id
	} else {
		a.text = record.OwnerBy(a.text, id)
	}
}

func (a *attribution) setUnconfirmed(id string) {
	if a.inFields {
		a.fields.UnconfirmedID = id
	} else {
		a.text = record.MarkUnconfirmed(a.text, id)
	}
}

// asciiText returns the attribution as a valid record.Guard.By.
func (a *attribution) asciiText() string {
	if a.inFields {
		return (&record.Change{By: a.fields.Author, Reason: a.fields.Reason}).ReleasedText()
	}
	return a.text
}

// completeImport sets the attribution of the diff of an OpZoneImport.
func (a *attribution) completeImport(w *journal.Writer, op *record.Op) {
	if a.inFields {
		w.Attribution = a.fields.OfImport(op)
	} else {
		w.By = op.ImportedBy(a.text)
	}
}
