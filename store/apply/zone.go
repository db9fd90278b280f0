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
	next := zoneState{id: id, apex: apex, apexKey: apexKey, serial: serial, origin: contentCreated, previous: previousContent{serial: last}}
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
	z.fate, z.effect.newVersion = zoneRemoved, true
	b.ch.changed = true
	b.ch.removed++
	return nil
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

// touch applies OpTouch.
func (b *batchState) touch(op *record.Op) error {
	if op.Zone != "" || op.Type != 0 || op.TTL != 0 || op.Flags != 0 || len(op.Data) > 0 {
		return refuse(record.ReasonBadTouch, op.Kind)
	}
	b.name = op.Owner.AppendKey(b.name[:0])
	z := b.zoneAt(b.name)
	if z == nil {
		return refuse(record.ReasonNoSuchZone, op.Owner)
	}
	if !b.hasOwnSerials(z.apexKey) { // otherwise this would count as a change of a secondary zone
		z.recordWrite(op.Flags)
	}
	z.pending |= raiseSerial
	return nil
}
