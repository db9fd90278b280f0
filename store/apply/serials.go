package apply

import (
	"bytes"
	"encoding/binary"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// serialAssigner chooses and writes serials. A serial that the cluster assigns identifies one
// version of a zone, even after a deletion or a loss of data.
type serialAssigner struct {
	*transaction
}

// next returns the given serial if it is later than last, else the next one according to the
// policy of the zone. It applies a pending serial jump, unless the given serial is signed:
// validators would reject another one.
func (sa *serialAssigner) next(apexKey []byte, last, given uint32, signed bool) uint32 {
	jump := sa.needsJump(apexKey)
	later := record.SerialLess(last, given)

	if !jump && later {
		return given
	}

	policy := record.SerialPolicy(sa.zoneSettingValue(apexKey, record.ZoneSerialPolicy))
	if !jump {
		return policy.Next(last, sa.time)
	}

	sa.delete(codec.AppendZoneSettingKey(nil, apexKey, record.ZoneSerialJump))
	if sa.level >= jumpPastDateLevel {
		last = policy.Next(last, sa.time) // lost changes may have used serials of the current day
	}

	// The given serial stays if it is beyond the jump, or if it is signed and at least later.
	jumped := policy.Jump(last, sa.time)
	mustKeepGiven := signed && later
	if !record.SerialLess(jumped, given) && !mustKeepGiven {
		return jumped
	}
	return given
}

// needsJump reports whether the next serial of a zone must jump ahead, past serials that lost
// changes may have used (record.ZoneSerialJump).
func (sa *serialAssigner) needsJump(apexKey []byte) bool {
	return sa.level >= serialJumpLevel && sa.zoneSettingValue(apexKey, record.ZoneSerialJump) != nil && sa.assignsSerials(apexKey)
}

// jumpAll makes the next serial of each zone jump, including deleted ones. Secondary zones keep
// the serials of their primaries.
func (sa *serialAssigner) jumpAll() {
	keys := func(space byte) (list [][]byte) { // collected first, since writes invalidate a cursor
		var c btree.Cursor
		for ok := c.Seek(sa.tree.Root, []byte{space}); ok && c.HasPrefix([]byte{space}); ok = c.Next() {
			list = append(list, c.AppendKey(nil))
		}
		return list
	}

	for _, key := range keys(keyformat.Tombstone) { // a zone of that name may be created again
		val, _ := sa.tree.Get(key)
		val = bytes.Clone(val)
		serial, _ := codec.DecodeTombstone(val)
		binary.BigEndian.PutUint32(val, record.SerialIncrement.Jump(serial, sa.time)) // a tombstone begins with its serial
		sa.put(key, val)
	}

	for _, key := range keys(keyformat.Zone) {
		if apexKey := key[1:]; sa.assignsSerials(apexKey) {
			sa.put(codec.AppendZoneSettingKey(nil, apexKey, record.ZoneSerialJump), []byte{1})
		}
	}
}

// assignsSerials reports whether the cluster assigns the serials of a zone. A secondary zone has
// those of its primary, unless the cluster signs it (record.ZonePrimarySerial).
func (sa *serialAssigner) assignsSerials(apexKey []byte) bool {
	return !sa.isSecondary(apexKey) || sa.hasOwnSerials(apexKey)
}

// hasOwnSerials reports whether a secondary zone counts its serials apart from those of its primary
// (startOwnSerials).
func (sa *serialAssigner) hasOwnSerials(apexKey []byte) bool {
	return sa.zoneSettingValue(apexKey, record.ZonePrimarySerial) != nil
}

// equalsPrimarySerial reports whether a secondary zone with its own serials currently has that of its primary.
func (sa *serialAssigner) equalsPrimarySerial(z *zoneState) bool {
	return bytes.Equal(sa.zoneSettingValue(z.apexKey, record.ZonePrimarySerial), binary.BigEndian.AppendUint32(nil, z.serial))
}

// startOwnSerials makes the cluster assign the serials of a secondary zone, since it needs new ones
// for new signatures. This remains so after signing has ended, since serials must not decrease.
func (sa *serialAssigner) startOwnSerials(z *zoneState) {
	if !sa.assignsSerials(z.apexKey) {
		sa.put(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZonePrimarySerial), binary.BigEndian.AppendUint32(nil, z.serial))
	}
}

// writeSerial sets the serial in the SOA of z.
func (sa *serialAssigner) writeSerial(z *zoneState, serial uint32) {
	key := keyformat.AppendSet(sa.key[:0], keyformat.RRset, z.id, z.apexKey, record.TypeSOA)
	val, _ := sa.tree.Get(key)
	sa.val = append(sa.val[:0], val...)
	record.Set(sa.val).SetSerial(serial)
	sa.tree.Put(key, sa.val)
	sa.key = key
}

// writeZone writes the zone value. It is called after the checks of finish.
func (sa *serialAssigner) writeZone(z *zoneState) {
	v := codec.Zone{ID: z.id, Serial: z.serial, Apex: z.apex}
	sa.tree.Put(append(append(sa.key[:0], keyformat.Zone), z.apexKey...), v.Append(sa.val[:0]))
}
