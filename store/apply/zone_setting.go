package apply

import (
	"bytes"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/tree"
	"github.com/eider-dns/eider/store/zonemd"
)

// Settings of a zone are stored by apex and not with its content. They stay when the content is
// replaced and are deleted with the zone. The state machine only interprets those that it uses.

// zoneSettingValue returns the value of a setting in the current state.
func (b *batchState) zoneSettingValue(apexKey []byte, n record.ZoneSetting) []byte {
	if s := &b.zoneSettings; !s.valid || s.version != b.m.settings.All || !bytes.Equal(s.apexKey, apexKey) {
		b.loadSettings(apexKey)
	}
	for i := range b.zoneSettings.list {
		if b.zoneSettings.list[i].n == n {
			return b.zoneSettings.list[i].value
		}
	}
	return nil
}

// cachedSettings contains the settings of the zone that was read last. Each change of a zone reads
// about six of them.
type cachedSettings struct {
	valid   bool
	version uint64 // value of SettingsVersion.All at that time
	apexKey []byte
	list    []zoneSettingEntry
}

type zoneSettingEntry struct {
	n     record.ZoneSetting
	value []byte
}

func (b *batchState) loadSettings(apexKey []byte) {
	s := &b.zoneSettings
	clear(s.list)
	s.valid, s.version, s.apexKey = true, b.m.settings.All, append(s.apexKey[:0], apexKey...)
	b.key = append(append(append(b.key[:0], layout.ZoneSetting), apexKey...), 0)
	s.list = appendSettings(s.list[:0], b.tree.Root, b.key)
}

// settingsOf returns a copy of the settings of a zone, ordered by number.
func settingsOf(root *tree.Node, apexKey []byte) []zoneSettingEntry {
	return appendSettings(nil, root, append(append([]byte{layout.ZoneSetting}, apexKey...), 0))
}

func appendSettings(list []zoneSettingEntry, root *tree.Node, prefix []byte) []zoneSettingEntry {
	var c tree.Cursor
	for ok := c.Seek(root, prefix); ok && c.HasPrefix(prefix); ok = c.Next() {
		suffix, value := c.Entry()
		list = append(list, zoneSettingEntry{record.Type(c.Tail(suffix, len(prefix))), bytes.Clone(value)})
	}
	return list
}

// dropZoneSettings removes all settings of a zone. Call savepoint before.
func (b *batchState) dropZoneSettings(apexKey []byte) {
	catalog := b.zoneSettingValue(apexKey, record.ZoneCatalog) != nil
	if b.zoneSettingValue(apexKey, record.ZoneReverse) != nil {
		b.m.settings.Reverses++
	}
	if b.clusterSigns(apexKey) {
		b.counters.Signed--
	}
	prefix := append([]byte{layout.ZoneSetting}, apexKey...)
	// A 0 separates a name from its settings. No label of a name below begins with 0.
	b.tree.DeleteRange(append(bytes.Clone(prefix), 0), append(prefix, 1))
	b.m.settings.All++
	b.ch.settingsWritten = true
	if catalog {
		b.m.settings.Catalogs++
	}
}

// settingValue returns the value in the Data of an op or a precondition, or nil.
func settingValue(data [][]byte) ([]byte, error) {
	switch {
	case len(data) == 0:
		return nil, nil
	case len(data) > 1:
		return nil, refuse(record.ReasonSettingValues, len(data))
	case len(data[0]) == 0 || len(data[0]) > record.MaxSetting:
		return nil, refuse(record.ReasonSettingSize, len(data[0]), record.MaxSetting)
	}
	return data[0], nil
}

// zoneSetting applies OpZoneSetting.
func (b *batchState) zoneSetting(op *record.Op) error {
	if op.Zone != "" || op.TTL != 0 || op.Flags&^record.OpSigner != 0 || op.Type == 0 {
		return refuse(record.ReasonBadZoneSetting, op.Kind)
	}
	value, err := settingValue(op.Data)
	if err != nil {
		return err
	}
	if op.Type == record.ZoneNotes && b.level >= record.Level4 {
		return refuse(record.ReasonSetNotes)
	}
	if op.Type == record.ZoneRemovals {
		return refuse(record.ReasonSetRemovals)
	}
	if isSignerSetting(op.Type) != (op.Flags&record.OpSigner != 0) && b.level >= record.Level4 {
		return refuse(record.ReasonSignerSetting, uint16(op.Type))
	}
	if err := checkZoneSetting(op.Type, value); err != nil {
		return err
	}
	b.name = op.Owner.AppendKey(b.name[:0])
	z := b.zoneAt(b.name)
	if z == nil {
		return refuse(record.ReasonNoZone, op.Owner)
	}
	switch op.Type {
	case record.ZoneSecondary:
		err = b.setSecondary(z, value)
	case record.ZoneDNSSEC:
		if b.hasNothingToUnsign(z, value) {
			return nil
		}
		b.setSigning(z, value)
	case record.ZoneReverse:
		z.external.reverseSet = value != nil
	case record.ZoneGuard:
		value, err = b.setGuard(z, value)
	case record.ZoneCatalog:
		err = b.setCatalog(z.apexKey, value)
	case record.ZoneMember:
		apexKey := z.apexKey
		value, err = b.joinCatalog(z.apex, apexKey, value)
		z = b.zoneAt(apexKey) // looking up the catalog may have moved it
	}
	if err != nil {
		return err
	}
	z.trimJournal = z.trimJournal || op.Type == record.ZoneJournal
	z.digestChanged = z.digestChanged || op.Type == record.ZoneZONEMD && !bytes.Equal(value, b.zoneSettingValue(z.apexKey, op.Type))
	z.needsSerial = z.needsSerial || z.digestChanged && b.clusterSigns(z.apexKey) // the signer generates the ZONEMD record
	b.key = codec.AppendZoneSettingKey(b.key[:0], z.apexKey, op.Type)
	b.setOrDelete(b.key, value)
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

// checkZoneSettingIs evaluates PreZoneSettingIs.
func (b *batchState) checkZoneSettingIs(p *record.Precondition, z *zoneState) error {
	want, err := settingValue(p.Data)
	if err != nil {
		return err
	}
	if z == nil {
		return refuse(record.ReasonNoSuchZone, p.Owner)
	}
	if !bytes.Equal(b.zoneSettingValue(z.apexKey, p.Type), want) { // values are never empty
		return refuse(record.ReasonZoneSettingChanged, uint16(p.Type), p.Owner)
	}
	return nil
}
