package apply

import (
	"bytes"
	"encoding/binary"

	"github.com/eider-dns/eider/store/dnssec/zonemd"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// Settings of a zone are stored by apex and not with its content. They stay when the content is
// replaced and are deleted with the zone. The state machine only interprets those that it uses.

// settingValue returns the value in the Data of an op or a precondition, or nil.
func settingValue(data [][]byte, limit int) ([]byte, error) {
	switch {
	case len(data) == 0:
		return nil, nil
	case len(data) > 1:
		return nil, refuse(record.ReasonSettingValues, len(data))
	case len(data[0]) == 0 || len(data[0]) > limit:
		return nil, refuse(record.ReasonSettingSize, len(data[0]), limit)
	}
	return data[0], nil
}

// maxZoneSetting returns the maximum size of a zone setting in bytes.
func (tx *transaction) maxZoneSetting(n record.ZoneSetting) int {
	if tx.level < largeSigningStateLevel {
		return record.MaxSetting
	}
	return codec.MaxZoneSetting(n)
}

// setForZone applies OpZoneSetting.
func (so *settingOps) setForZone(op *record.Op) error {
	hasOptions := op.TTL != 0 || op.Flags&^record.OpSigner != 0
	if op.Zone != "" || op.Type == 0 || hasOptions {
		return refuse(record.ReasonBadZoneSetting, op.Kind)
	}

	value, err := settingValue(op.Data, so.maxZoneSetting(op.Type))
	if err != nil {
		return err
	}
	if err := so.checkWritable(op); err != nil {
		return err
	}
	if err := checkZoneSetting(op.Type, value); err != nil {
		return err
	}

	so.name = op.Name.AppendKey(so.name[:0])
	z := so.ch.zoneAt(so.name)
	if z == nil {
		return refuse(record.ReasonNoZone, op.Name)
	}

	switch op.Type {
	case record.ZoneSecondary:
		err = so.setSecondary(z, value)
	case record.ZoneDNSSEC:
		if so.hasNothingToUnsign(z, value) {
			return nil
		}
		so.setSigning(z, value)
	case record.ZoneNotify:
		so.setNotify(z, value)
	case record.ZoneReverse:
		z.external.reverseSet = value != nil
	case record.ZoneGuard:
		value, err = so.guards.setGuard(z, value)
	case record.ZoneCatalog:
		err = so.catalogs.setCatalog(z.apexKey, value)
	case record.ZoneFeed:
		err = so.catalogs.setFeed(z.apex, value)
	case record.ZoneMember:
		apexKey := z.apexKey
		value, err = so.catalogs.join(z.apex, apexKey, value)
		z = so.ch.zoneAt(apexKey) // looking up the catalog may have moved it
	}
	if err != nil {
		return err
	}

	if op.Type == record.ZoneJournal {
		z.pending |= trimJournal
	}
	if op.Type == record.ZoneZONEMD && !bytes.Equal(value, so.zoneSettingValue(z.apexKey, op.Type)) {
		z.pending |= updateDigest
	}
	if z.pending.has(updateDigest) && so.clusterSigns(z.apexKey) {
		z.pending |= raiseSerial // the signer generates the ZONEMD record
	}

	so.key = codec.AppendZoneSettingKey(so.key[:0], z.apexKey, op.Type)
	so.ch.setOrDelete(so.key, value)
	return nil
}

// checkWritable refuses an op on a setting that its sender may not write.
func (so *settingOps) checkWritable(op *record.Op) error {
	switch {
	case op.Type == record.ZoneAttributesID && so.level >= record.CommentsLevel:
		return refuse(record.ReasonSetAttributesID)
	case op.Type == record.ZoneRemovals:
		return refuse(record.ReasonSetRemovals)
	case isSignerSetting(op.Type) != op.HasFlag(record.OpSigner) && so.level >= signingLevel:
		return refuse(record.ReasonSignerSetting, uint16(op.Type))
	}
	return nil
}

// checkZoneSetting refuses invalid values of the settings that the state machine uses.
func checkZoneSetting(n record.ZoneSetting, value []byte) (err error) {
	if value == nil {
		return nil
	}
	switch n {
	case record.ZoneSerialPolicy:
		_, err = record.ParseSerialPolicy(string(value))
	case record.ZoneZONEMD:
		_, err = zonemd.ParseAlgorithm(string(value))
	case record.ZoneOrigin:
		_, err = record.DecodeOrigin(value)
	case record.ZoneJournal:
		_, err = record.DecodeJournalBounds(value)
	case record.ZonePrimarySerial:
		if len(value) != 4 {
			return refuse(record.ReasonSerialSize, len(value))
		}
	}
	if err != nil {
		return refuseError(record.CauseRule, err)
	}
	return nil
}

// setNotify applies the zone setting ZoneNotify. An operator releases a catalog after looking at the
// copies of its secondaries, so the release does not cover the copies of other ones.
func (so *settingOps) setNotify(z *zoneState, value []byte) {
	isProducer := string(so.zoneSettingValue(z.apexKey, record.ZoneCatalog)) == record.CatalogProducer
	if so.level >= boundReleaseLevel && isProducer && !bytes.Equal(value, so.zoneSettingValue(z.apexKey, record.ZoneNotify)) {
		so.delete(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZoneConfirmed))
	}
}

// setSigning applies the zone setting ZoneDNSSEC. Any new value gives the zone a new serial and new
// signatures.
func (so *settingOps) setSigning(z *zoneState, value []byte) {
	old := so.zoneSettingValue(z.apexKey, record.ZoneDNSSEC)
	if string(old) != string(value) {
		z.pending |= raiseSerial
	}

	if old == nil && value != nil {
		so.serials.startOwnSerials(z)
		so.counters.Signed++
		z.signing.started = true
	} else if old != nil && value == nil {
		so.counters.Signed--
		z.signing.ended = true
	}
}

// setSecondary applies the zone setting ZoneSecondary and resets the state of transfers. A zone
// that becomes a primary zone also leaves the external catalog that listed it, so that this does
// not delete it.
//
// It refuses to convert catalogs that the cluster produces: the records of the primary would
// replace their members, and consumers would delete these. It also refuses zones with records that
// no primary sends.
func (so *settingOps) setSecondary(z *zoneState, value []byte) error {
	if value == nil {
		so.makePrimary(z)
		return nil
	}

	if so.catalogs.produced(z.apex) != nil {
		return refuse(record.ReasonZoneIsProducer, z.apex)
	}
	if !so.isSecondary(z.apexKey) {
		if so.level >= sourcesLevel && scan.HasSets(so.tree.Root, keyformat.Source, z.id) {
			return refuse(record.ReasonSecondaryLocal, z.apex)
		}
		so.delete(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZoneRefresh))
	}

	if so.clusterSigns(z.apexKey) && !so.serials.hasOwnSerials(z.apexKey) {
		so.put(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZonePrimarySerial), binary.BigEndian.AppendUint32(nil, z.serial))
	}
	return nil
}

// makePrimary is setSecondary for the removal of the setting.
func (so *settingOps) makePrimary(z *zoneState) {
	// Secondaries of a signing primary have this serial with its signatures, and would keep them
	// until they expire.
	if so.level >= promotedSerialLevel && so.clusterSigns(z.apexKey) && so.serials.equalsPrimarySerial(z) {
		z.pending |= raiseSerial
	}

	so.delete(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZoneRefresh))
	so.delete(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZoneOrigin))
	so.delete(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZonePrimarySerial))
}

// A secondary zone has the setting record.ZoneSecondary. Its content only comes from its primaries,
// by changes with record.OpTransferred, which use the serials of the primary.

// checkSecondary refuses changes of secondary zones that do not come from a primary, and the
// reverse. It runs at the end of a change, so that a change may convert a zone and fill it.
func (zr *zoneRules) checkSecondary(z *zoneState) error {
	if !z.isLive() || !z.writes.has(clientRecords|primaryRecords) {
		return nil
	}

	secondary := zr.isSecondary(z.apexKey)
	switch {
	case secondary && z.writes.has(clientRecords):
		return refuse(record.ReasonSecondary, z.apex)
	case !secondary && z.writes.has(primaryRecords):
		return refuse(record.ReasonNoSecondary, z.apex)
	case !z.writes.has(primaryRecords) || z.isNew():
		return nil
	case zr.ch.absentTargets > 0:
		return refuse(record.ReasonTransferMissing, z.apex)
	case zr.serials.hasOwnSerials(z.apexKey):
		return nil
	}

	soa, _ := record.ParseSOA(nameindex.SetIn(zr.tree.Root, z.id, z.apexKey, record.TypeSOA).First())
	if !record.SerialLess(z.serial, soa.Serial) {
		return refuse(record.ReasonTransferSerial, z.apex, soa.Serial, z.serial)
	}
	return nil
}
