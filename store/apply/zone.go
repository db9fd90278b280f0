package apply

import (
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
)

// zoneOps applies the ops that create, delete and restore zones.
type zoneOps struct {
	*transaction
	ch          *changeState
	serials     *serialAssigner
	journals    *journalStore
	retained    *retainedVersions
	rrsets      *rrsetStore
	signed      *signedZones
	signatures  *signatureStore
	generator   *rrsetGenerator
	catalogs    *catalogProducer
	delegations *delegationKeeper
	guards      *guardRules
	grants      *grantKeeper
}

// create applies OpZoneCreate.
func (zo *zoneOps) create(op *record.Op) error { return zo.createZone(op, op.Name) }

// ensure applies OpZoneEnsure.
func (zo *zoneOps) ensure(op *record.Op) error {
	if !op.Zone.Valid() || !op.Name.In(op.Zone) {
		return refuse(record.ReasonNotInZone, op.Name, op.Zone)
	}
	if _, ok := nameindex.ZoneIn(zo.tree.Root, op.Name.Key()); ok {
		return nil
	}
	return zo.createZone(op, op.Zone)
}

// createZone creates a zone with the SOA and NS records of op. The serial follows that of a deleted
// zone of this name.
func (zo *zoneOps) createZone(op *record.Op, apex record.Name) error {
	apexKey := zo.undo.save(apex.AppendKey(zo.name[:0]))
	last, exists, tombstone := zo.ch.lastSerial(apexKey)
	switch {
	case (exists || tombstone) && op.HasFlag(record.OpIfAbsent):
		return zoneNotAbsent(apex, last, exists)
	case exists:
		return refuse(record.ReasonZoneExists, apex)
	case len(op.Data) < 2:
		return refuse(record.ReasonZoneApex, apex)
	}

	if err := checkTTL(op.TTL); err != nil {
		return err
	}

	soa, err := zo.rrsets.checkRData(record.TypeSOA, op.Data[:1])
	if err != nil {
		return err
	}
	numbers, _ := record.ParseSOA(soa[0])
	serial := numbers.Serial
	if tombstone {
		serial = zo.serials.next(apexKey, last, serial, false)
	}
	soaRData := record.WithSerial(soa[0], serial) // now, since the next checkRData overwrites soa

	ns, err := zo.rrsets.checkRData(record.TypeNS, op.Data[1:])
	if err != nil {
		return err
	}
	if err := checkSize(apex, record.TypeNS, ns, nil, op.HasFlag(record.OpLenient)); err != nil {
		return err
	}

	id, err := zo.newContentID()
	if err != nil {
		return err
	}

	for _, set := range [2]record.RRset{
		{Name: apex, Type: record.TypeSOA, TTL: op.TTL, Data: [][]byte{soaRData}},
		{Name: apex, Type: record.TypeNS, TTL: op.TTL, Data: ns},
	} {
		zo.val = set.Append(zo.val[:0])
		zo.put(keyformat.AppendSet(zo.key[:0], keyformat.RRset, id, apexKey, set.Type), zo.val)
	}

	next := zoneState{id: id, apex: apex, apexKey: apexKey, serial: serial, origin: contentCreated, previous: previousContent{serial: last}}
	if zo.level >= continuedJournalLevel && tombstone {
		zo.continueDeleted(&next)
	}
	if op.Kind == record.OpZoneEnsure && !tombstone {
		next.origin = contentInvented
	}
	zo.grants.noteNewZone(apex, apexKey)
	zo.ch.setZone(next)
	return nil
}

// deleteZone applies OpZoneDelete.
func (zo *zoneOps) deleteZone(op *record.Op) error {
	z := zo.ch.zoneAt(op.Name.AppendKey(zo.name[:0]))
	if z == nil {
		zo.ch.absentTargets++
		return nil
	}

	if zo.level >= keepCatalogLevel && zo.catalogs.produced(z.apex) != nil && zo.catalogs.hasMembers(z) {
		return refuse(record.ReasonCatalogDelete, z.apex)
	}
	if err := zo.guards.checkDeletion(z); err != nil {
		return err
	}

	apexKey := z.apexKey
	apex := z.apex
	zo.catalogs.leave(apexKey)
	zo.delegations.removeParentDS(apex, apexKey)
	z = zo.ch.zoneAt(apexKey) // looking up other zones may have moved it

	// A pending jump is a setting, which is deleted with the zone, so the tombstone takes it over.
	last := z.serial
	if zo.serials.needsJump(apexKey) {
		z.serial = record.SerialIncrement.Jump(z.serial, zo.time)
	}

	if zo.signed.scope != nil && !op.HasFlag(record.OpLenient) && zo.clusterSigns(apexKey) {
		zo.signed.scope.delete(z.apex, zo.zoneSettingValue(apexKey, record.ZoneDNSSEC), zo.zoneSettingValue(apexKey, record.ZoneSigning))
	}

	generation := zo.generationOf(apexKey)
	zo.grants.noteDeletion(apex)

	zo.savepoint()
	if zo.level >= record.UndeleteLevel {
		zo.retainDeleted(z, last)
	} else {
		zo.retained.dropContent(z.id)
		zo.dropZoneSettings(z.apexKey)
	}

	zo.tree.Delete(append(append(zo.key[:0], keyformat.Zone), z.apexKey...))
	tombstoneKey := append(append(zo.key[:0], keyformat.Tombstone), z.apexKey...)
	zo.tree.Put(tombstoneKey, codec.AppendTombstone(zo.val[:0], z.serial, z.apex, generation))

	z.fate = zoneRemoved
	z.effect.newVersion = true
	zo.ch.changed = true
	zo.ch.removed++
	return nil
}

// zoneNotAbsent returns the error that ends a change with OpIfAbsent if the zone exists or was
// deleted.
func zoneNotAbsent(apex record.Name, serial uint32, exists bool) error {
	reason := record.ReasonWarnExists
	if !exists {
		reason = record.ReasonWarnDeleted
	}
	return &refusal{status: record.Unchanged, zone: apex, serial: serial, reason: record.NewReason(reason)}
}

// touch applies OpTouch.
func (zo *zoneOps) touch(op *record.Op) error {
	if op.Zone != "" || op.Type != 0 || !hasOnlyName(op) {
		return refuse(record.ReasonBadTouch, op.Kind)
	}

	zo.name = op.Name.AppendKey(zo.name[:0])
	z := zo.ch.zoneAt(zo.name)
	if z == nil {
		return refuse(record.ReasonNoSuchZone, op.Name)
	}

	if !zo.serials.hasOwnSerials(z.apexKey) { // otherwise this would count as a change of a secondary zone
		z.recordWrite(op.Flags)
	}
	z.pending |= raiseSerial
	return nil
}
