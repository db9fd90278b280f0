package slots

import "github.com/eider-dns/eider/store/record"

// SettingIs returns the precondition that a setting has a value, or none if value is empty.
//
// Deprecated: use [record.SettingIs].
func SettingIs(id record.Setting, value []byte) record.Precondition {
	return record.SettingIs(id, value)
}
