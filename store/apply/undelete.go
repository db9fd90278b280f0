package apply

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/tree"
)

// retainDeleted stores the content and settings of a deleted zone as a retained version. Call
// savepoint before. last is the last serial of the content.
func (b *batchState) retainDeleted(z *zoneState, last uint32) {
	k := codec.Retained{
		ID:       z.id,
		Serial:   last,
		Deleted:  true,
		Signed:   b.hasClusterSignatures(z.apexKey),
		Apex:     z.apex,
		Settings: b.encodeSettings(z.apexKey),
	}
	bounds := b.journalBounds(z.apexKey)
	b.dropZoneSettings(z.apexKey)
	if z.isNew() { // by this change, so it was never visible
		if !z.previous.wasCurrent {
			b.dropContents(&k)
			return
		}
		b.dropContent(z.id)
		k.ID, k.Serial = z.previous.id, z.previous.serial
	}
	b.restoreContent(k.ID)
	deletion := b.stamp(&journal.Writer{From: k.Serial, To: k.Serial, Deleted: true})
	b.appendDiffTo(k.ID, bounds, b.numberPart(deletion, k.ID, b.counters.NextDiff))
	b.retain(z.apexKey, k)
}

// encodeSettings encodes the settings of a zone for a retained version. It omits a pending serial
// jump, which the tombstone contains, and the recent removals.
func (b *batchState) encodeSettings(apexKey []byte) (out []byte) {
	for _, s := range settingsOf(b.tree.Root, apexKey) {
		if s.n != record.ZoneLeap && s.n != record.ZoneRemovals {
			out = codec.AppendRetainedSetting(out, s.n, s.value)
		}
	}
	return out
}

// restoreContent restores the RRsets that some content had before this change. They belong to its
// serial. Call savepoint before.
func (b *batchState) restoreContent(id uint32) {
	restores := func(space byte) bool {
		return layout.HoldsSet(space) || space == layout.InView && b.level >= record.Level6
	}
	for _, u := range slices.Backward(b.ch.undo) {
		switch {
		case u.root != nil || !restores(u.key[0]) || binary.BigEndian.Uint32(u.key[1:]) != id:
		case u.had:
			b.tree.Put(u.key, u.old)
		default:
			b.tree.Delete(u.key)
		}
	}
	for i := range b.ch.zones {
		if z := &b.ch.zones[i]; z.id == id && z.signing.signedRoot != nil {
			b.restoreSignatures(z)
		}
	}
}

// zoneUndelete applies OpZoneUndelete.
func (b *batchState) zoneUndelete(op *record.Op) error {
	apexKey := b.ch.save(op.Owner.AppendKey(b.name[:0]))
	list := slices.DeleteFunc(b.retainedOf(apexKey), func(k codec.Retained) bool { return !k.Deleted })
	if z := b.zoneAt(apexKey); z != nil {
		if len(list) == 0 {
			return refuse(record.ReasonUndeleteNone, z.apex)
		}
		serial := list[len(list)-1].Serial
		return refuse(record.ReasonUndeleteExists, z.apex, serial)
	}
	if len(list) == 0 {
		return refuse(record.ReasonNoDeleted, op.Owner)
	}
	at := len(list) - 1
	if op.Serial() != 0 {
		at = slices.IndexFunc(list, func(k codec.Retained) bool { return k.Serial == op.Serial() })
		if at < 0 {
			return refuse(record.ReasonNoDeletedSerial, op.Owner, op.Serial())
		}
	}
	k, newest := list[at], list[len(list)-1]
	last, _, _ := b.lastSerial(apexKey)
	b.savepoint()
	b.unlistRetained(apexKey, &k)
	b.ch.changed = true
	member := b.restoreSettings(apexKey, &k)
	var signedRoot *tree.Node
	if k.Signed && !b.clusterSigns(apexKey) { // it was deleted in the entry that ended its signing
		signedRoot = b.removeSignatures(k.ID, apexKey)
		if b.level < record.Level5 {
			signedRoot = nil
		}
	}
	ownSerials := b.assignsSerials(apexKey)
	soa := names.SetIn(b.tree.Root, k.ID, apexKey, record.TypeSOA)
	serial := k.Serial
	// An externally signed zone keeps its serial if there is no later one.
	if ownSerials && (last != serial || !b.externallySigned(apexKey, soa)) {
		serial = b.nextSerial(apexKey, last, serial, b.externallySigned(apexKey, soa))
	}
	z := zoneState{id: k.ID, apex: k.Apex, apexKey: apexKey, serial: k.Serial, signing: signingTransition{signedRoot: signedRoot}}
	if k.ID != newest.ID {
		// The journal is with the newest version, so an older one counts as new content.
		z.origin, z.serial, z.restoredSerial = contentRestored, serial, k.Serial
		z.previous = previousContent{id: newest.ID, serial: newest.Serial}
	}
	b.setZone(z)
	if serial != k.Serial {
		key := layout.AppendSet(nil, layout.RRset, k.ID, apexKey, record.TypeSOA)
		val := bytes.Clone(soa)
		record.Set(val).SetSerial(serial)
		b.put(key, val)
	}
	return b.rejoinCatalog(k.Apex, apexKey, member)
}

// restoreSettings restores the settings of a zone, except for its catalog, which it returns. It
// also omits ZoneOrigin, so that the catalog of another primary does not delete the zone again.
func (b *batchState) restoreSettings(apexKey []byte, k *codec.Retained) (member []byte) {
	codec.EachRetainedSetting(k.Settings, func(n record.ZoneSetting, value []byte) {
		switch n {
		case record.ZoneMember:
			member = value
		case record.ZoneOrigin:
		case record.ZoneDNSSEC:
			b.counters.Signed++
			b.put(codec.AppendZoneSettingKey(nil, apexKey, n), value)
		default:
			b.put(codec.AppendZoneSettingKey(nil, apexKey, n), value)
		}
	})
	return member
}

// rejoinCatalog adds a restored zone to its previous catalog, if that still exists. The zone gets a
// new label, since consumers have deleted it.
func (b *batchState) rejoinCatalog(apex record.Name, apexKey, member []byte) error {
	if member == nil {
		return nil
	}
	m, err := record.DecodeMember(member)
	if err != nil || b.producedCatalog(m.Catalog) == nil {
		b.ch.warning = record.NewReason(record.ReasonNoteMember, m.Catalog)
		return nil
	}
	value, err := b.joinCatalog(apex, apexKey, record.Member{Catalog: m.Catalog, Group: m.Group}.Encode())
	if err != nil {
		return err
	}
	b.put(codec.AppendZoneSettingKey(nil, apexKey, record.ZoneMember), value)
	return nil
}

// zoneRollback applies OpZoneReturn.
func (b *batchState) zoneRollback(op *record.Op) error {
	apexKey := b.ch.save(op.Owner.AppendKey(b.name[:0]))
	old := b.zoneAt(apexKey)
	if old == nil {
		return refuse(record.ReasonRollbackNoZone, op.Owner)
	}
	if old.isNew() {
		return refuse(record.ReasonRollbackNew, op.Owner)
	}
	if b.producedCatalog(old.apex) != nil {
		return refuse(record.ReasonRollbackCatalog, op.Owner)
	}
	list := b.retainedOf(apexKey)
	at := slices.IndexFunc(list, func(k codec.Retained) bool { return k.Serial == op.Serial() })
	if at < 0 {
		return refuse(record.ReasonNoVersion, op.Owner, op.Serial())
	}
	k := list[at]
	old = b.zoneAt(apexKey) // looking up a catalog may have moved it
	b.savepoint()
	b.unlistRetained(apexKey, &k)
	b.restoreAttributesID(apexKey, &k)
	if k.Signed && !b.clusterSigns(apexKey) {
		b.removeSignatures(k.ID, apexKey)
	}
	soa := names.SetIn(b.tree.Root, k.ID, apexKey, record.TypeSOA)
	next := zoneState{id: k.ID, apex: old.apex, apexKey: apexKey, origin: contentRestored, writes: clientRecords, restoredSerial: k.Serial}
	next.serial = b.nextSerial(apexKey, old.serial, k.Serial, b.externallySigned(apexKey, soa))
	b.replaceContent(&next, old)
	b.writeSerial(&next, next.serial)
	b.setZone(next)
	if b.ch.restoring {
		return b.refreshSources(next.apex, next.id)
	}
	return nil
}

// restoreAttributesID gives a zone the comments and disabled records of a deleted version, unless
// it has comments and disabled records of its own or the change restores attributes by
// record.OpAttributes.
func (b *batchState) restoreAttributesID(apexKey []byte, k *codec.Retained) {
	switch id := k.NotesID(); {
	case id == 0:
	case !k.Deleted, b.ch.restoring, b.zoneSettingValue(apexKey, record.ZoneNotes) != nil:
		b.dropContent(id)
	default:
		b.put(codec.AppendZoneSettingKey(nil, apexKey, record.ZoneNotes), binary.BigEndian.AppendUint32(nil, id))
	}
}

// replaceContent replaces the content of the zone old with next. continueJournal later decides
// whether the old content is retained.
func (b *batchState) replaceContent(next, old *zoneState) {
	if old.isNew() { // by this change, so it was never visible
		next.previous = old.previous
		b.dropContent(old.id)
	} else {
		next.previous = previousContent{id: old.id, serial: old.serial, wasCurrent: true}
		b.restoreContent(old.id)
	}
	old.fate = zoneSuperseded
}

// continueDeleted makes a new zone continue the journal of the last deleted zone of that name, if
// it is retained.
func (b *batchState) continueDeleted(next *zoneState) {
	list := slices.DeleteFunc(b.retainedOf(next.apexKey), func(k codec.Retained) bool { return !k.Deleted })
	if len(list) > 0 {
		k := &list[len(list)-1]
		next.previous = previousContent{id: k.ID, serial: k.Serial}
	}
}
