package apply

import (
	"encoding/binary"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/scan"
)

// A secondary zone has the setting record.ZoneSecondary. Its content only comes from its primaries,
// by changes with record.OpPulled, which use the serials of the primary.

// recordOrigin records whether a change of z comes from its primary or from others.
func (z *zoneState) recordOrigin(flags uint8) {
	if flags&record.OpPulled != 0 {
		z.transferred = true
	} else {
		z.edited = true
	}
}

// checkSecondary refuses changes of secondary zones that do not come from a primary, and the
// reverse. It runs at the end of a change, so that a change may convert a zone and fill it.
func (b *batchState) checkSecondary(z *zoneState) error {
	if z.deleted || z.isLoad || !z.transferred && !z.edited {
		return nil
	}
	secondary := b.zoneSettingValue(z.apexKey, record.ZoneSecondary) != nil
	switch {
	case secondary && z.edited:
		return refuse(record.ReasonSecondary, z.apex)
	case !secondary && z.transferred:
		return refuse(record.ReasonNoSecondary, z.apex)
	case !z.transferred || z.created:
		return nil
	case b.ch.absentTargets > 0:
		return refuse(record.ReasonTransferMissing, z.apex)
	case b.hasOwnSerials(z.apexKey):
		return nil
	}
	soa, _ := record.ParseSOA(names.SetIn(b.tree.Root, z.id, z.apexKey, record.TypeSOA).First())
	if !record.SerialLess(z.serial, soa.Serial) {
		return refuse(record.ReasonTransferSerial, z.apex, soa.Serial, z.serial)
	}
	return nil
}

// assignsSerials reports whether the cluster assigns the serials of a zone. A secondary zone has
// those of its primary, unless the cluster signs it (record.ZonePrimarySerial).
func (b *batchState) assignsSerials(apexKey []byte) bool {
	return b.zoneSettingValue(apexKey, record.ZoneSecondary) == nil || b.hasOwnSerials(apexKey)
}

func (b *batchState) hasOwnSerials(apexKey []byte) bool {
	return b.zoneSettingValue(apexKey, record.ZonePrimarySerial) != nil
}

// startOwnSerials makes the cluster assign the serials of a secondary zone, since it needs new ones
// for new signatures. This remains so after signing has ended, since serials must not decrease.
func (b *batchState) startOwnSerials(z *zoneState) {
	if !b.assignsSerials(z.apexKey) {
		b.put(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZonePrimarySerial), binary.BigEndian.AppendUint32(nil, z.serial))
	}
}

// setSecondary applies the zone setting ZoneSecondary and resets the state of transfers. A zone
// that becomes a primary zone also leaves the external catalog that listed it, so that this does
// not delete it.
//
// It refuses to convert catalogs that the cluster produces: the records of the primary would
// replace their members, and consumers would delete these. It also refuses zones with records that
// no primary sends.
func (b *batchState) setSecondary(z *zoneState, value []byte) error {
	if value != nil && b.producedCatalog(z.apex) != nil {
		return refuse(record.ReasonZoneIsProducer, z.apex)
	}
	was := b.zoneSettingValue(z.apexKey, record.ZoneSecondary) != nil
	if value != nil && !was && b.level >= record.Level5 && scan.HasSets(b.tree.Root, layout.Maker, z.id) {
		return refuse(record.ReasonSecondaryLocal, z.apex)
	}
	if value == nil || !was {
		b.delete(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZoneRefresh))
	}
	if value == nil {
		b.delete(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZoneOrigin))
		b.delete(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZonePrimarySerial))
	} else if b.clusterSigns(z.apexKey) && !b.hasOwnSerials(z.apexKey) {
		b.put(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZonePrimarySerial), binary.BigEndian.AppendUint32(nil, z.serial))
	}
	return nil
}
