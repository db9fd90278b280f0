package apply

import (
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
)

// A secondary zone has the setting record.ZoneSecondary. Its content only comes from its primaries,
// by changes with record.OpPulled, which use the serials of the primary.

// checkSecondary refuses changes of secondary zones that do not come from a primary, and the
// reverse. It runs at the end of a change, so that a change may convert a zone and fill it.
func (zr *zoneRules) checkSecondary(z *zoneState) error {
	if !z.isLive() || !z.writes.has(clientRecords|primaryRecords) {
		return nil
	}
	secondary := zr.zoneSettingValue(z.apexKey, record.ZoneSecondary) != nil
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
	soa, _ := record.ParseSOA(names.SetIn(zr.tree.Root, z.id, z.apexKey, record.TypeSOA).First())
	if !record.SerialLess(z.serial, soa.Serial) {
		return refuse(record.ReasonTransferSerial, z.apex, soa.Serial, z.serial)
	}
	return nil
}
