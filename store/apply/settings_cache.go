package apply

import (
	"bytes"

	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/tree"
)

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

// clusterSigns reports whether the cluster signs the zone.
func (b *batchState) clusterSigns(apexKey []byte) bool {
	return b.counters.Signed > 0 && b.zoneSettingValue(apexKey, record.ZoneDNSSEC) != nil
}

// externallySigned reports whether the SOA of a zone has a signature that the cluster cannot renew
// for another serial.
func (b *batchState) externallySigned(apexKey []byte, soa record.Set) bool {
	return soa.SigCount() > 0 && !b.clusterSigns(apexKey)
}

// isExternallySigned reports whether a zone has signatures that the cluster cannot generate.
func (b *batchState) isExternallySigned(z *zoneState) bool {
	soa := names.SetIn(b.tree.Root, z.id, z.apexKey, record.TypeSOA)
	return soa != nil && b.externallySigned(z.apexKey, soa)
}

func (b *batchState) ownKeys(apexKey []byte) (keys ownKeys) {
	for n := record.ZoneKey; n < record.ZoneKey+record.MaxZoneKeys; n++ {
		if dnskey, private, ok := record.SplitZoneKey(b.zoneSettingValue(apexKey, n)); ok && len(private) > 0 {
			keys = append(keys, dnskey)
		}
	}
	return keys
}
