package codec

import (
	"encoding/binary"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// CountersKey is the key of the Counters.
var CountersKey = []byte{keyformat.Meta}

// ClusterKey is the key of the setting record.SettingCluster.
var ClusterKey = AppendSettingKey(nil, record.SettingCluster)

// AppendLoadKey appends the key of an open load.
func AppendLoadKey(dst []byte, id record.LoadID) []byte {
	return append(append(dst, keyformat.Load), id[:]...)
}

// AppendObservationKey appends the key of the observation of a subject.
func AppendObservationKey(dst []byte, s record.Subject) []byte {
	return append(append(dst, keyformat.Observation), s...)
}

// SettingKeyLen is the length of a key in keyformat.Setting.
const SettingKeyLen = 1 + 2

// AppendSettingKey appends the key of a setting.
func AppendSettingKey(dst []byte, id record.Setting) []byte {
	return binary.BigEndian.AppendUint16(append(dst, keyformat.Setting), uint16(id))
}

// zoneSettingKeyLen is the minimum length of a key in keyformat.ZoneSetting.
const zoneSettingKeyLen = 1 + 3

// AppendZoneSettingKey appends the key of a setting of a zone.
func AppendZoneSettingKey(dst, apexKey []byte, n record.ZoneSetting) []byte {
	return record.AppendTypeKey(append(append(dst, keyformat.ZoneSetting), apexKey...), n)
}

// SplitZoneSettingKey splits a key in keyformat.ZoneSetting.
func SplitZoneSettingKey(key []byte) (apexKey []byte, n record.ZoneSetting, ok bool) {
	if len(key) < zoneSettingKeyLen {
		return nil, 0, false
	}
	end := len(key) - 3
	return key[1:end], record.ZoneSetting(key[end+1])<<8 | record.ZoneSetting(key[end+2]), true
}

// AppendRetainedPrefix appends the prefix of the keys of all versions of a zone. No label of a name
// below it begins with 0.
func AppendRetainedPrefix(dst, apexKey []byte) []byte {
	return append(append(append(dst, keyformat.Retained), apexKey...), 0)
}

// AppendRetainedKey appends the key of a retained version.
func AppendRetainedKey(dst, apexKey []byte, id uint32) []byte {
	return binary.BigEndian.AppendUint32(AppendRetainedPrefix(dst, apexKey), id)
}

// AppendAgeKey appends the key that sorts versions by age.
func AppendAgeKey(dst []byte, index uint64, id uint32) []byte {
	return binary.BigEndian.AppendUint32(keyformat.AppendSeq(dst, keyformat.RetainedAge, index), id)
}
