package view

import (
	"encoding/binary"
	"iter"

	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// Setting returns the value of a setting, or nil. It is valid while the View is open.
func (v *View) Setting(id record.Setting) []byte {
	var buf [codec.SettingKeyLen]byte
	val, _ := v.data.Get(codec.AppendSettingKey(buf[:0], id))
	return val
}

// SettingsFrom iterates over the settings with a value, starting at first.
func (v *View) SettingsFrom(first record.Setting) iter.Seq2[record.Setting, []byte] {
	return func(yield func(record.Setting, []byte) bool) {
		start := codec.AppendSettingKey(nil, first)
		for key, val := range v.data.From(start, start[:1]) {
			if !yield(record.Setting(binary.BigEndian.Uint16(key[1:])), val) {
				return
			}
		}
	}
}

// ZoneSetting returns the value of a setting of the zone with that apex, or nil. It is valid while
// the View is open.
func (v *View) ZoneSetting(apex record.Name, n record.ZoneSetting) []byte {
	if !apex.Valid() {
		return nil
	}
	var buf [keyformat.MaxKey]byte
	val, _ := v.data.Get(record.AppendTypeKey(apex.AppendKey(append(buf[:0], keyformat.ZoneSetting)), n))
	return val
}

// ZoneSettings iterates over the zones that have a value for a setting.
func (v *View) ZoneSettings(n record.ZoneSetting) iter.Seq2[record.Zone, []byte] {
	return func(yield func(record.Zone, []byte) bool) {
		for key, val := range v.data.Prefix([]byte{keyformat.ZoneSetting}) {
			name, t, ok := codec.SplitZoneSettingKey(key)
			if !ok || t != n {
				continue
			}
			apex, err := record.NameFromKey(name)
			if err != nil {
				continue
			}
			if z, ok := v.FindZone(apex); ok && !yield(z, val) {
				return
			}
		}
	}
}

// SecurityContext returns the context with a key name, which may have expired. It is valid while the
// View is open.
func (v *View) SecurityContext(name record.Name) (c record.SecurityContext, exists bool) {
	val, _ := v.data.Get(keyformat.ContextKey(name))
	return record.DecodeSecurityContext(val)
}

// SecurityContexts iterates over all contexts of a view by their key names, like View.SecurityContext.
func (v *View) SecurityContexts() iter.Seq2[record.Name, record.SecurityContext] {
	return func(yield func(record.Name, record.SecurityContext) bool) {
		prefix := []byte{keyformat.Context, keyformat.ContextByName}
		for key, val := range v.data.Prefix(prefix) {
			name, _ := record.NameFromKey(key[len(prefix):])
			if c, ok := record.DecodeSecurityContext(val); ok && !yield(name, c) {
				return
			}
		}
	}
}
