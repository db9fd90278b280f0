package apply

import (
	"bytes"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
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
func (tx *transaction) zoneSettingValue(apexKey []byte, n record.ZoneSetting) []byte {
	if s := &tx.zoneSettings; !s.valid || s.version != tx.settingsVersion.All || !bytes.Equal(s.apexKey, apexKey) {
		tx.loadSettings(apexKey)
	}

	for i := range tx.zoneSettings.list {
		if tx.zoneSettings.list[i].n == n {
			return tx.zoneSettings.list[i].value
		}
	}
	return nil
}

func (tx *transaction) loadSettings(apexKey []byte) {
	s := &tx.zoneSettings
	clear(s.list)
	s.valid = true
	s.version = tx.settingsVersion.All
	s.apexKey = append(s.apexKey[:0], apexKey...)

	tx.key = append(append(append(tx.key[:0], keyformat.ZoneSetting), apexKey...), 0)
	s.list = appendSettings(s.list[:0], tx.tree.Root, tx.key)
}

// settingsOf returns a copy of the settings of a zone, ordered by number.
func settingsOf(root *btree.Node, apexKey []byte) []zoneSettingEntry {
	return appendSettings(nil, root, append(append([]byte{keyformat.ZoneSetting}, apexKey...), 0))
}

func appendSettings(list []zoneSettingEntry, root *btree.Node, prefix []byte) []zoneSettingEntry {
	var c btree.Cursor
	for ok := c.Seek(root, prefix); ok && c.HasPrefix(prefix); ok = c.Next() {
		suffix, value := c.Entry()
		list = append(list, zoneSettingEntry{record.Type(c.Tail(suffix, len(prefix))), bytes.Clone(value)})
	}
	return list
}

// dropZoneSettings removes all settings of a zone. Call savepoint before.
func (tx *transaction) dropZoneSettings(apexKey []byte) {
	catalog := tx.zoneSettingValue(apexKey, record.ZoneCatalog) != nil
	if tx.zoneSettingValue(apexKey, record.ZoneReverse) != nil {
		tx.settingsVersion.Reverses++
	}
	if tx.clusterSigns(apexKey) {
		tx.counters.Signed--
	}

	prefix := append([]byte{keyformat.ZoneSetting}, apexKey...)
	// A 0 separates a name from its settings. No label of a name below begins with 0.
	tx.tree.DeleteRange(append(bytes.Clone(prefix), 0), append(prefix, 1))

	tx.settingsVersion.All++
	tx.settingsWritten = true
	if catalog {
		tx.settingsVersion.Catalogs++
	}
}

// isSecondary reports whether the zone is transferred from a primary.
func (tx *transaction) isSecondary(apexKey []byte) bool {
	return tx.zoneSettingValue(apexKey, record.ZoneSecondary) != nil
}

// clusterSigns reports whether the cluster signs the zone.
func (tx *transaction) clusterSigns(apexKey []byte) bool {
	return tx.counters.Signed > 0 && tx.zoneSettingValue(apexKey, record.ZoneDNSSEC) != nil
}

// externallySigned reports whether the SOA of a zone has a signature that the cluster cannot renew
// for another serial.
func (tx *transaction) externallySigned(apexKey []byte, soa record.Set) bool {
	return soa.SigCount() > 0 && !tx.clusterSigns(apexKey)
}

// isExternallySigned is externallySigned for the current SOA of a zone.
func (tx *transaction) isExternallySigned(z *zoneState) bool {
	soa := nameindex.SetIn(tx.tree.Root, z.id, z.apexKey, record.TypeSOA)
	return soa != nil && tx.externallySigned(z.apexKey, soa)
}

// ownKeys returns the keys of a zone whose private part the cluster has.
func (tx *transaction) ownKeys(apexKey []byte) (keys ownKeys) {
	for n := record.ZoneKey; n < record.ZoneKey+record.MaxZoneKeys; n++ {
		if dnskey, private, ok := record.SplitZoneKey(tx.zoneSettingValue(apexKey, n)); ok && len(private) > 0 {
			keys = append(keys, dnskey)
		}
	}
	return keys
}
