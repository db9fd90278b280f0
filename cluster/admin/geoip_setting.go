package admin

import (
	"bytes"

	"github.com/eider-dns/eider/nameserver/countries"
	"github.com/eider-dns/eider/store/record"
)

// GeoIPUnchanged returns the precondition that the description of the GeoIP database is still
// value.
func GeoIPUnchanged(value []byte) record.Precondition { return settingIs(record.SettingMap, value) }

// settingIs returns the precondition that a setting has a value, or none if value is empty.
func settingIs(id record.Setting, value []byte) record.Precondition {
	pre := record.Precondition{Kind: record.PreSettingIs, Type: id}
	if len(value) > 0 {
		pre.Data = [][]byte{bytes.Clone(value)}
	}
	return pre
}

// SetGeoIP returns the change that replaces the description of the GeoIP database; nil removes it.
// It fails with countries.ErrSuperseded if the current description is not previous.
func SetGeoIP(view Reader, previous, next []byte) (record.Change, error) {
	if !bytes.Equal(view.Setting(record.SettingMap), previous) {
		return record.Change{}, countries.ErrSuperseded
	}
	c := versionedSettingChange(view, record.SettingViews, record.SettingMap, next)
	c.Pre = append(c.Pre, GeoIPUnchanged(previous))
	return c, nil
}
