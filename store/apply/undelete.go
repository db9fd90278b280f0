package apply

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// retainDeleted stores the content and settings of a deleted zone as a retained version. Call
// savepoint before. last is the last serial of the content.
func (zo *zoneOps) retainDeleted(z *zoneState, last uint32) {
	version := codec.Retained{
		ID:       z.id,
		Serial:   last,
		Deleted:  true,
		Signed:   zo.signed.hasClusterSignatures(z.apexKey),
		Apex:     z.apex,
		Settings: zo.encodeSettings(z.apexKey),
	}

	// The limits are settings of the zone, which the next step removes.
	bounds := zo.journals.bounds(z.apexKey)
	zo.dropZoneSettings(z.apexKey)

	if z.isNew() { // by this change, so it was never visible
		if !z.previous.wasCurrent {
			zo.retained.dropContents(&version)
			return
		}
		zo.retained.dropContent(z.id)
		version.ID = z.previous.id
		version.Serial = z.previous.serial
	}

	zo.restoreContent(version.ID)
	deletion := zo.ch.stamp(&journal.Writer{From: version.Serial, To: version.Serial, Deleted: true})
	zo.journals.appendDiffTo(version.ID, bounds, zo.journals.linkDiff(deletion, version.ID, zo.counters.NextDiff))
	if !zo.retained.retain(z.apexKey, version) {
		zo.retained.reportLoss()
	}
}

// encodeSettings encodes the settings of a zone for a retained version. It omits a pending serial
// jump, which the tombstone contains, and the recent removals.
func (zo *zoneOps) encodeSettings(apexKey []byte) (out []byte) {
	for _, s := range settingsOf(zo.tree.Root, apexKey) {
		if s.n != record.ZoneSerialJump && s.n != record.ZoneRemovals {
			out = codec.AppendRetainedSetting(out, s.n, s.value)
		}
	}
	return out
}

// restoreContent restores the RRsets that some content had before this change. They belong to its
// serial. Call savepoint before.
func (zo *zoneOps) restoreContent(id uint32) {
	restores := func(space byte) bool {
		return keyformat.HoldsSet(space) || (space == keyformat.InView && zo.level >= record.CorrectedLevel)
	}
	for _, u := range slices.Backward(zo.undo.writes) {
		switch {
		case u.isSavepoint() || !restores(u.key[0]) || u.contentID() != id:
		case u.had:
			zo.tree.Put(u.key, u.old)
		default:
			zo.tree.Delete(u.key)
		}
	}

	for i := range zo.ch.zones {
		if z := &zo.ch.zones[i]; z.id == id && z.signing.signedRoot != nil {
			zo.signatures.restoreSignatures(z)
		}
	}
}

// undelete applies OpZoneUndelete.
func (zo *zoneOps) undelete(op *record.Op) error {
	apexKey := zo.undo.save(op.Name.AppendKey(zo.name[:0]))
	deleted := zo.deletedVersionsOf(apexKey)
	at, err := zo.chooseDeleted(op, apexKey, deleted)
	if err != nil {
		return err
	}
	version := deleted[at]
	lastSerial, _, _ := zo.ch.lastSerial(apexKey)

	zo.savepoint()
	zo.retained.unlist(apexKey, &version)
	zo.ch.changed = true
	member := zo.restoreSettings(apexKey, &version)

	var signedRoot *btree.Node
	if version.Signed && !zo.clusterSigns(apexKey) { // it was deleted in the entry that ended its signing
		signedRoot = zo.signatures.removeSignatures(version.ID, apexKey)
		if zo.level < endOfSigningLevel {
			signedRoot = nil
		}
	}

	// An externally signed zone keeps its serial if there is no later one.
	soa := nameindex.SetIn(zo.tree.Root, version.ID, apexKey, record.TypeSOA)
	serial := version.Serial
	if zo.serials.assignsSerials(apexKey) {
		isExternallySigned := zo.externallySigned(apexKey, soa)
		if lastSerial != serial || !isExternallySigned {
			serial = zo.serials.next(apexKey, lastSerial, serial, isExternallySigned)
		}
	}

	z := zoneState{id: version.ID, apex: version.Apex, apexKey: apexKey, serial: version.Serial}
	z.signing.signedRoot = signedRoot
	if newest := &deleted[len(deleted)-1]; version.ID != newest.ID {
		// The journal is with the newest version, so an older one counts as new content.
		z.origin = contentRestored
		z.serial = serial
		z.restoredSerial = version.Serial
		z.previous = previousContent{id: newest.ID, serial: newest.Serial}
	}
	zo.grants.noteArrival(z.apex, apexKey)
	zo.ch.setZone(z)

	// By put, so that finish sees a modified SOA and adds a diff for the new serial.
	if serial != version.Serial {
		key := keyformat.AppendSet(nil, keyformat.RRset, version.ID, apexKey, record.TypeSOA)
		val := bytes.Clone(soa)
		record.Set(val).SetSerial(serial)
		zo.put(key, val)
	}

	// A zone that was deleted before new zones began to join the catalog was never offered to it.
	if catalog, since := zo.allZonesCatalog(); member == nil && catalog != "" && version.Index < since {
		return zo.catalogs.offer(zo.catalogs.newFilter(), version.Apex, version.ID)
	}
	return zo.rejoinCatalog(version.Apex, apexKey, member)
}

// deletedVersionsOf returns the versions that deletions of a zone have left, oldest first.
func (zo *zoneOps) deletedVersionsOf(apexKey []byte) []codec.Retained {
	return slices.DeleteFunc(zo.retained.versionsOf(apexKey), func(version codec.Retained) bool { return !version.Deleted })
}

// chooseDeleted returns the index of the version that an OpZoneUndelete restores: the one with its
// serial, or the newest if that is 0.
func (zo *zoneOps) chooseDeleted(op *record.Op, apexKey []byte, deleted []codec.Retained) (int, error) {
	newest := len(deleted) - 1
	switch existing := zo.ch.zoneAt(apexKey); {
	case existing != nil && len(deleted) == 0:
		return 0, refuse(record.ReasonUndeleteNone, existing.apex)
	case existing != nil:
		return 0, refuse(record.ReasonUndeleteExists, existing.apex, deleted[newest].Serial)
	case len(deleted) == 0:
		return 0, refuse(record.ReasonNoDeleted, op.Name)
	case op.Serial() == 0:
		return newest, nil
	}

	at := slices.IndexFunc(deleted, func(version codec.Retained) bool { return version.Serial == op.Serial() })
	if at < 0 {
		return 0, refuse(record.ReasonNoDeletedSerial, op.Name, op.Serial())
	}
	return at, nil
}

// restoreSettings restores the settings of a zone, except for its catalog, which it returns. It
// also omits ZoneOrigin, so that the catalog of another primary does not delete the zone again.
func (zo *zoneOps) restoreSettings(apexKey []byte, version *codec.Retained) (member []byte) {
	codec.EachRetainedSetting(version.Settings, func(n record.ZoneSetting, value []byte) {
		switch n {
		case record.ZoneMember:
			member = value
		case record.ZoneOrigin:
		case record.ZoneFeed:
			zo.put(codec.AppendZoneSettingKey(nil, apexKey, n), value)
			if record.Feed(value) == record.FeedAllZones && zo.level >= record.CatalogFeedLevel {
				zo.restoreAllZones(version.Apex, apexKey)
			}
		case record.ZoneDNSSEC:
			zo.counters.Signed++
			zo.put(codec.AppendZoneSettingKey(nil, apexKey, n), value)
		default:
			zo.put(codec.AppendZoneSettingKey(nil, apexKey, n), value)
		}
	})
	return member
}

// restoreAllZones makes new zones join a restored catalog again, unless they join another one by now.
func (zo *zoneOps) restoreAllZones(apex record.Name, apexKey []byte) {
	if current, _ := zo.allZonesCatalog(); current == "" || current.Equal(apex) {
		zo.put(codec.AppendSettingKey(nil, record.SettingAllZones), record.EncodeAllZones(apex, zo.index))
	} else {
		zo.put(codec.AppendZoneSettingKey(nil, apexKey, record.ZoneFeed), []byte(record.FeedNotify))
	}
}

// rejoinCatalog adds a restored zone to its previous catalog, if that still exists. The zone gets a
// new label, since consumers have deleted it. A zone with rules for queries is not published.
func (zo *zoneOps) rejoinCatalog(apex record.Name, apexKey, member []byte) error {
	if member == nil {
		return nil
	}

	m, err := record.DecodeMember(member)
	if err != nil || zo.catalogs.produced(m.Catalog) == nil {
		zo.ch.warning = record.NewReason(record.ReasonWarnMember, m.Catalog)
		return nil
	}

	if zo.level >= record.CatalogFeedLevel {
		allZones, _ := zo.allZonesCatalog()
		rules := feedRulesIn(zo.tree.Root)
		if rules.Closed[apex.Lower()] && (rules.Fed[m.Catalog] || m.Catalog == allZones) {
			zo.ch.warning = record.NewReason(record.ReasonWarnLeftOut, apex, m.Catalog, string(record.ExcludedClosed))
			return nil
		}
	}

	value, err := zo.catalogs.join(apex, apexKey, record.Member{Catalog: m.Catalog, Group: m.Group}.Encode())
	if err != nil {
		return err
	}
	zo.put(codec.AppendZoneSettingKey(nil, apexKey, record.ZoneMember), value)
	return nil
}

// returnToVersion applies OpZoneReturn.
func (zo *zoneOps) returnToVersion(op *record.Op) error {
	apexKey := zo.undo.save(op.Name.AppendKey(zo.name[:0]))
	old := zo.ch.zoneAt(apexKey)
	if old == nil {
		return refuse(record.ReasonRollbackNoZone, op.Name)
	}
	if old.isNew() {
		return refuse(record.ReasonRollbackNew, op.Name)
	}
	if zo.catalogs.produced(old.apex) != nil {
		return refuse(record.ReasonRollbackCatalog, op.Name)
	}

	list := zo.retained.versionsOf(apexKey)
	at := slices.IndexFunc(list, func(version codec.Retained) bool { return version.Serial == op.Serial() })
	if at < 0 {
		return refuse(record.ReasonNoVersion, op.Name, op.Serial())
	}

	version := list[at]
	old = zo.ch.zoneAt(apexKey) // looking up a catalog may have moved it

	zo.savepoint()
	zo.retained.unlist(apexKey, &version)
	zo.restoreAttributesID(apexKey, &version)
	if version.Signed && !zo.clusterSigns(apexKey) {
		zo.signatures.removeSignatures(version.ID, apexKey)
	}
	soa := nameindex.SetIn(zo.tree.Root, version.ID, apexKey, record.TypeSOA)
	next := zoneState{
		id:             version.ID,
		apex:           old.apex,
		apexKey:        apexKey,
		origin:         contentRestored,
		writes:         clientRecords,
		restoredSerial: version.Serial,
	}
	next.serial = zo.serials.next(apexKey, old.serial, version.Serial, zo.externallySigned(apexKey, soa))
	zo.replaceContent(&next, old)
	zo.serials.writeSerial(&next, next.serial)
	zo.ch.setZone(next)

	if zo.ch.restoring {
		return zo.generator.refreshSources(next.apex, next.id)
	}
	return nil
}

// restoreAttributesID gives a zone the comments and disabled records of a deleted version, unless
// it has comments and disabled records of its own or the change restores attributes by
// record.OpAttributes.
func (zo *zoneOps) restoreAttributesID(apexKey []byte, version *codec.Retained) {
	switch id := version.AttributesID(); {
	case id == 0:
	case !version.Deleted, zo.ch.restoring, zo.zoneSettingValue(apexKey, record.ZoneAttributesID) != nil:
		zo.retained.dropContent(id)
	default:
		zo.put(codec.AppendZoneSettingKey(nil, apexKey, record.ZoneAttributesID), binary.BigEndian.AppendUint32(nil, id))
	}
}

// replaceContent replaces the content of the zone old with next. continueJournal later decides
// whether the old content is retained.
func (zo *zoneOps) replaceContent(next, old *zoneState) {
	if old.isNew() { // by this change, so it was never visible
		next.previous = old.previous
		zo.retained.dropContent(old.id)
	} else {
		next.previous = previousContent{id: old.id, serial: old.serial, wasCurrent: true}
		zo.restoreContent(old.id)
	}
	old.fate = zoneSuperseded
}

// continueDeleted makes a new zone continue the journal of the last deleted zone of that name, if
// it is retained.
func (zo *zoneOps) continueDeleted(next *zoneState) {
	list := zo.deletedVersionsOf(next.apexKey)
	if len(list) > 0 {
		version := &list[len(list)-1]
		next.previous = previousContent{id: version.ID, serial: version.Serial}
	}
}
