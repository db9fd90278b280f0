package apply

import (
	"bytes"
	"encoding/binary"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/tree"
)

// Settings are values that all nodes share and that belong to no zone. Each has a number and up to
// record.MaxSetting bytes, which the state machine does not interpret. They are replicated state
// like all other data.

// setCluster stores the cluster id of the first entry.
func (b *batchState) setCluster(cluster [16]byte) {
	if cluster == ([16]byte{}) {
		return
	}
	b.key = codec.AppendSettingKey(b.key[:0], record.SettingCluster)
	if _, bound := b.tree.Get(b.key); !bound {
		b.tree.Put(b.key, cluster[:])
	}
}

// setting applies OpSetting.
func (b *batchState) setting(op *record.Op) error {
	if op.Zone != "" || op.Owner != "" || op.TTL != 0 || op.Flags != 0 {
		return refuse(record.ReasonBadSetting, op.Kind)
	}
	if op.Type == record.SettingCluster {
		return refuse(record.ReasonSetCluster)
	}
	value, err := settingValue(op.Data)
	if err != nil {
		return err
	}
	if value != nil && b.level >= record.Level5 && record.IsTrialSetting(op.Type) {
		return refuse(record.ReasonSetTrials)
	}
	b.key = codec.AppendSettingKey(b.key[:0], op.Type)
	if b.setOrDelete(b.key, value) && value != nil && op.Type == record.SettingLeap {
		b.jumpSerials()
	}
	return nil
}

// setOrDelete sets a key for an op, or deletes it if value is nil. It reports whether the state has
// changed.
func (b *batchState) setOrDelete(key, value []byte) (changed bool) {
	if value != nil {
		changed = b.put(key, value)
	} else {
		changed = b.delete(key)
		if changed {
			b.ch.removed++
		} else {
			b.ch.absentTargets++
		}
	}
	b.ch.changed = b.ch.changed || changed
	return changed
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

// checkSetting evaluates PreSettingIs.
func (b *batchState) checkSetting(p *record.Precondition) error {
	want, err := settingValue(p.Data)
	if err != nil {
		return err
	}
	b.key = codec.AppendSettingKey(b.key[:0], p.Type)
	if value, _ := b.tree.Get(b.key); !bytes.Equal(value, want) { // values are never empty
		return refuse(record.ReasonSettingChanged, uint16(p.Type))
	}
	return nil
}
