package apply

import (
	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
)

// zoneCreate applies OpZoneCreate.
func (b *batchState) zoneCreate(op *record.Op) error { return b.createZone(op, op.Owner) }

// zoneEnsure applies OpZoneEnsure.
func (b *batchState) zoneEnsure(op *record.Op) error {
	if !op.Zone.Valid() || !op.Owner.In(op.Zone) {
		return refuse(record.ReasonNotInZone, op.Owner, op.Zone)
	}
	if _, ok := names.ZoneIn(b.tree.Root, op.Owner.Key()); ok {
		return nil
	}
	return b.createZone(op, op.Zone)
}

// createZone creates a zone with the SOA and NS records of op. The serial follows that of a deleted
// zone of this name.
func (b *batchState) createZone(op *record.Op, apex record.Name) error {
	apexKey := b.ch.save(apex.AppendKey(b.name[:0]))
	last, exists, tombstone := b.lastSerial(apexKey)
	switch {
	case (exists || tombstone) && op.Flags&record.OpIfAbsent != 0:
		return zoneNotAbsent(apex, last, exists)
	case exists:
		return refuse(record.ReasonZoneExists, apex)
	case len(op.Data) < 2:
		return refuse(record.ReasonZoneApex, apex)
	}
	if err := checkTTL(op.TTL); err != nil {
		return err
	}
	soa, err := b.checkRData(record.TypeSOA, op.Data[:1])
	if err != nil {
		return err
	}
	numbers, _ := record.ParseSOA(soa[0])
	serial := numbers.Serial
	if tombstone {
		serial = b.nextSerial(apexKey, last, serial, false)
	}
	first := record.WithSerial(soa[0], serial)
	ns, err := b.checkRData(record.TypeNS, op.Data[1:])
	if err != nil {
		return err
	}
	if err := checkSize(apex, record.TypeNS, ns, nil, op.Flags&record.OpLenient != 0); err != nil {
		return err
	}
	id, err := b.newContentID()
	if err != nil {
		return err
	}
	for _, set := range [2]record.RRset{
		{Owner: apex, Type: record.TypeSOA, TTL: op.TTL, Data: [][]byte{first}},
		{Owner: apex, Type: record.TypeNS, TTL: op.TTL, Data: ns},
	} {
		b.val = set.Append(b.val[:0])
		b.put(layout.AppendSet(b.key[:0], layout.RRset, id, apexKey, set.Type), b.val)
	}
	next := zoneState{id: id, apex: apex, apexKey: apexKey, previousSerial: last, serial: serial, created: true, changed: true}
	if b.level >= record.Level4 && tombstone {
		b.continueDeleted(&next)
	}
	b.setZone(next)
	return nil
}

// zoneDelete applies OpZoneDelete.
func (b *batchState) zoneDelete(op *record.Op) error {
	z := b.zoneAt(op.Owner.AppendKey(b.name[:0]))
	if z == nil {
		b.ch.absentTargets++
		return nil
	}
	if b.level >= record.Level3 && b.producedCatalog(z.apex) != nil && b.hasRecordsAtOrBelow(z, z.apex.Lower().Below("zones").Key()) {
		return refuse(record.ReasonCatalogDelete, z.apex)
	}
	if err := b.checkDeletion(z); err != nil {
		return err
	}
	apexKey, apex := z.apexKey, z.apex
	b.leaveCatalog(apexKey)
	b.removeParentDS(apex, apexKey)
	z = b.zoneAt(apexKey) // looking up other zones may have moved it
	last := z.serial
	if b.needsSerialJump(apexKey) {
		z.serial = record.SerialIncrement.Leap(z.serial, b.time)
	}
	if b.signingScope != nil && op.Flags&record.OpLenient == 0 && b.clusterSigns(apexKey) {
		b.signingScope.delete(z.apex, b.zoneSettingValue(apexKey, record.ZoneDNSSEC), b.zoneSettingValue(apexKey, record.ZoneSigning))
	}
	b.savepoint()
	if b.level >= record.Level4 {
		b.retainDeleted(z, last)
	} else {
		b.dropContent(z.id)
		b.dropZoneSettings(z.apexKey)
	}
	b.tree.Delete(append(append(b.key[:0], layout.Zone), z.apexKey...))
	b.tree.Put(append(append(b.key[:0], layout.Tombstone), z.apexKey...), codec.AppendTombstone(b.val[:0], z.serial, z.apex))
	z.deleted, z.changed = true, true
	b.ch.changed = true
	b.ch.removed++
	return nil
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

// zoneNotAbsent returns the error that ends a change with OpIfAbsent if the zone exists or was
// deleted.
func zoneNotAbsent(apex record.Name, serial uint32, exists bool) error {
	reason := record.ReasonNoteExists
	if !exists {
		reason = record.ReasonNoteDeleted
	}
	return &refusal{status: record.Unchanged, zone: apex, serial: serial, reason: record.NewReason(reason)}
}

// setZone stores z as the zone at its apex and removes the tombstone.
func (b *batchState) setZone(z zoneState) {
	v := codec.Zone{ID: z.id, Serial: z.serial, Apex: z.apex}
	b.put(append(append(b.key[:0], layout.Zone), z.apexKey...), v.Append(b.val[:0]))
	b.delete(append(append(b.key[:0], layout.Tombstone), z.apexKey...))
	for i := range b.ch.zones {
		if old := &b.ch.zones[i]; old.deleted && old.isApex(z.apexKey) {
			old.hidden = true // deleted and created again in the same change
		}
	}
	b.ch.zones = append(b.ch.zones, z)
	b.ch.changed = true
}

// dropContent removes all keys with a content id from the tree at once. Fold removes them from the
// file in limited steps. Call savepoint before.
func (b *batchState) dropContent(id uint32) {
	b.dropJournal(id)
	b.tree.written.Drop(id)
	for _, space := range layout.OfContent {
		b.deleteSpace(space, id)
	}
}

// deleteSpace removes the keys with a content id from one key space.
func (b *batchState) deleteSpace(space byte, id uint32) {
	var from, end [layout.IDLen]byte
	b.tree.DeleteRange(layout.AppendID(from[:0], space, id), layout.AppendID(end[:0], space, id+1))
}

// writeSerial sets the serial in the SOA of z.
func (b *batchState) writeSerial(z *zoneState, serial uint32) {
	key := layout.AppendSet(b.key[:0], layout.RRset, z.id, z.apexKey, record.TypeSOA)
	val, _ := b.tree.Get(key)
	b.val = append(b.val[:0], val...)
	record.Set(b.val).SetSerial(serial)
	b.tree.Put(key, b.val)
	b.key = key
}

// writeZone writes the zone value. It is called after the checks of finish.
func (b *batchState) writeZone(z *zoneState) {
	v := codec.Zone{ID: z.id, Serial: z.serial, Apex: z.apex}
	b.tree.Put(append(append(b.key[:0], layout.Zone), z.apexKey...), v.Append(b.val[:0]))
}

// needsSerialJump reports whether the next serial of a zone must jump ahead, past serials that lost
// changes may have used (record.ZoneLeap).
func (b *batchState) needsSerialJump(apexKey []byte) bool {
	return b.level >= record.Level3 && b.zoneSettingValue(apexKey, record.ZoneLeap) != nil && b.assignsSerials(apexKey)
}

// nextSerial returns the given serial if it is later than last, else the next one according to the
// policy of the zone. It applies a pending serial jump, unless the given serial is signed:
// validators would reject another one.
func (b *batchState) nextSerial(apexKey []byte, last, given uint32, signed bool) uint32 {
	jump, later := b.needsSerialJump(apexKey), record.SerialLess(last, given)
	if !jump && later {
		return given
	}
	policy := record.SerialPolicy(b.zoneSettingValue(apexKey, record.ZoneSerialPolicy))
	if !jump {
		return policy.Next(last, b.time)
	}
	b.delete(codec.AppendZoneSettingKey(nil, apexKey, record.ZoneLeap))
	if b.level >= record.Level5 {
		last = policy.Next(last, b.time) // lost changes may have used serials of the current day
	}
	if jump := policy.Leap(last, b.time); !record.SerialLess(jump, given) && !(signed && later) {
		return jump
	}
	return given
}
