package apply

import (
	"bytes"
	"encoding/binary"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/tree"
)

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

// needsSerialJump reports whether the next serial of a zone must jump ahead, past serials that lost
// changes may have used (record.ZoneLeap).
func (b *batchState) needsSerialJump(apexKey []byte) bool {
	return b.level >= record.Level3 && b.zoneSettingValue(apexKey, record.ZoneLeap) != nil && b.assignsSerials(apexKey)
}

// jumpSerials makes the next serial of each zone jump, including deleted ones. Secondary zones keep
// the serials of their primaries.
func (b *batchState) jumpSerials() {
	keys := func(space byte) (list [][]byte) { // collected first, since writes invalidate a cursor
		var c tree.Cursor
		for ok := c.Seek(b.tree.Root, []byte{space}); ok && c.HasPrefix([]byte{space}); ok = c.Next() {
			list = append(list, c.AppendKey(nil))
		}
		return list
	}
	for _, key := range keys(layout.Tombstone) { // a zone of that name may be created again
		val, _ := b.tree.Get(key)
		val = bytes.Clone(val)
		serial, _ := codec.DecodeTombstone(val)
		binary.BigEndian.PutUint32(val, record.SerialIncrement.Leap(serial, b.time))
		b.put(key, val)
	}
	for _, key := range keys(layout.Zone) {
		if apexKey := key[1:]; b.assignsSerials(apexKey) {
			b.put(codec.AppendZoneSettingKey(nil, apexKey, record.ZoneLeap), []byte{1})
		}
	}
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
