package zoneconfig

import (
	"slices"

	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// settingsWithKeys are the zone settings that can refer to TSIG keys.
var settingsWithKeys = []record.ZoneSetting{record.ZoneSecondary, record.ZoneTemplate, record.ZoneNotify}

// KeyUses returns the zone settings that refer to each of some TSIG keys, as zone and setting. Without the key,
// transfers or notifications of these zones would fail. The names of the keys must be in lower case.
func KeyUses(view *store.View, keys ...record.Name) map[record.Name][]string {
	uses := map[record.Name][]string{}
	for _, key := range keys {
		uses[key] = nil
	}

	for _, n := range settingsWithKeys {
		for zone, value := range view.ZoneSettings(n) {
			for _, key := range distinct(keysInSetting(n, value)) {
				if list, isWanted := uses[key]; isWanted {
					uses[key] = append(list, zone.Apex.String()+" "+SettingKey(n))
				}
			}
		}
	}
	return uses
}

// distinct sorts keys, and removes duplicates.
func distinct(keys []record.Name) []record.Name {
	slices.Sort(keys)
	return slices.Compact(keys)
}

// CountKeyUses returns the number of KeyUses for all keys, by their names in presentation format.
func CountKeyUses(view *store.View) map[string]int {
	counts := map[string]int{}
	for _, n := range settingsWithKeys {
		for _, value := range view.ZoneSettings(n) {
			for _, key := range distinct(keysInSetting(n, value)) {
				counts[key.String()]++
			}
		}
	}
	return counts
}

// ReferencedKeys returns the TSIG keys to which zone settings in ops refer.
func ReferencedKeys(ops []record.Op) (keys []record.Name) {
	for i := range ops {
		if op := &ops[i]; op.Kind == record.OpZoneSetting && len(op.Data) == 1 {
			keys = append(keys, keysInSetting(op.Type, op.Data[0])...)
		}
	}
	return distinct(keys)
}

// keysInSetting returns the TSIG keys to which the value of a setting refers.
func keysInSetting(n record.ZoneSetting, value []byte) (keys []record.Name) {
	switch n {
	case record.ZoneSecondary, record.ZoneTemplate:
		list, err := secondary.DecodePrimaries(value)
		for i := 0; err == nil && i < len(list); i++ {
			keys = append(keys, list[i].Key)
		}
	case record.ZoneNotify:
		settings, err := notify.Decode(value)
		for i := 0; err == nil && i < len(settings.Targets); i++ {
			keys = append(keys, settings.Targets[i].Key)
		}
	}
	return slices.DeleteFunc(keys, func(k record.Name) bool { return k == "" })
}
