package zoneconfig

import "github.com/eider-dns/eider/store/record"

// FormatSetting returns a stored value of a setting as `eider zone show` prints it.
func FormatSetting(n record.ZoneSetting, value []byte) string {
	if format := settingOf(n).format; format != nil {
		return format(value)
	}
	return formatText(value)
}
