package apply

import (
	"slices"

	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
)

// A secondary zone has the serials of its primary. So a forced transfer, a restore or an undelete
// can give it a serial that it has already used for other records. The cluster's own secondaries
// compare only serials, and cannot notice that. For example:
//
//  1. A zone is promoted at serial 5 and changed twice. Its secondaries have serial 7.
//  2. A restore makes it follow its old primary again, at serial 5. record.ZoneUsedSerial becomes 7.
//  3. That primary reaches serial 7. The secondaries look current, but have other records.
//  4. At serial 8, the setting is removed, and the secondaries request the diff from serial 7. It
//     does not apply to their records, so it is marked, and they get the whole zone.
//
// Health reports the zone from step 2 to step 4.

// maxSecondaryLag is the number of serials by which a secondary may have been behind the replaced
// version. Without a limit, a zone whose serials restart at 1 after a date would never get an IXFR again.
const maxSecondaryLag = 1000

// servedVersion is the last version of a zone that secondaries could transfer.
type servedVersion struct {
	id, serial uint32
	usedSerial []byte // the value of record.ZoneUsedSerial with which it was deleted
}

// recordUsedSerial sets record.ZoneUsedSerial if the new content of z lacks a later serial. It reads
// the previous content, which continueJournal may drop.
func (db *diffBuilder) recordUsedSerial(z *zoneState) {
	if db.level < record.UsedSerialLevel || z.previous.id == 0 {
		return
	}
	last, ok := db.lastServedVersion(z)
	if !ok {
		return
	}

	// The secondaries may still have the version that caused an earlier value.
	used, wasSet := record.UsedSerial(last.usedSerial, last.serial)
	if !wasSet {
		used = last.serial
	}
	_, isRecorded := record.UsedSerial(db.zoneSettingValue(z.apexKey, record.ZoneUsedSerial), used)
	if isRecorded || record.SerialLess(used, z.serial) {
		return
	}

	isRepeated := !wasSet && z.serial == last.serial && db.sameContent(z.id, last.id, sameData)
	if !isRepeated {
		db.put(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZoneUsedSerial), record.EncodeUsedSerial(used))
	}
}

// lastServedVersion returns the version before the new content of z. If the zone was deleted, or has
// awaited its first transfer since, that is a retained version. Even the secondaries of a catalog may
// still have it, since they can miss a short absence of the zone.
func (db *diffBuilder) lastServedVersion(z *zoneState) (last servedVersion, ok bool) {
	wasServed := func(id uint32) bool {
		soa := nameindex.SetIn(db.tree.Root, id, z.apexKey, record.TypeSOA)
		return soa != nil && !record.IsPlaceholderSOA(soa.First())
	}
	if z.previous.wasCurrent && wasServed(z.previous.id) {
		return servedVersion{id: z.previous.id, serial: z.previous.serial}, true
	}

	for _, version := range slices.Backward(db.retained.versionsOf(z.apexKey)) {
		if !version.Deleted || !wasServed(version.ID) {
			continue
		}

		last = servedVersion{id: version.ID, serial: version.Serial}
		codec.EachRetainedSetting(version.Settings, func(n record.ZoneSetting, value []byte) {
			if n == record.ZoneUsedSerial {
				last.usedSerial = value
			}
		})
		return last, true
	}
	return last, false
}

// sameData is record.SameData for stored RRsets.
func sameData(t record.Type, a, b record.Set) bool {
	if a.EqualFold(b) {
		return true
	}

	// Both have the same key, and so the same name. Only a name with capitals is also in the value.
	first := a.RRset(record.Root, t)
	second := b.RRset(record.Root, t)
	second.Name = first.Name
	return record.SameData(first, second)
}

// advancePastUsedSerial marks db.diff if it starts at a used serial of z, and removes
// record.ZoneUsedSerial if it ends after all of them.
func (db *diffBuilder) advancePastUsedSerial(z *zoneState) {
	if db.level < record.UsedSerialLevel {
		return
	}
	value := db.zoneSettingValue(z.apexKey, record.ZoneUsedSerial)
	if value == nil {
		return
	}

	highest, startsAtUsed := record.UsedSerial(value, db.diff.From)
	db.diff.Ambiguous = startsAtUsed && highest-db.diff.From <= maxSecondaryLag

	if _, isUsed := record.UsedSerial(value, db.diff.To); !isUsed {
		db.delete(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZoneUsedSerial))
	}
}
