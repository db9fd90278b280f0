package admin

import (
	"fmt"

	"github.com/eider-dns/eider/store/record"
)

// internalZoneSettings are the names, in the audit log, of zone settings that the cluster
// maintains. The other names are in package zoneconfig.
var internalZoneSettings = map[record.ZoneSetting]string{
	record.ZoneRefresh:       "transfer state",
	record.ZoneConfirmed:     "confirmed removal of members",
	record.ZoneLeap:          "serial jump",
	record.ZoneNotes:         "comments",
	record.ZoneSigning:       "signing state",
	record.ZonePrimarySerial: "serial of the primary",
	record.ZoneClient:        "metadata of API clients",
	record.ZoneWent:          "recent removals",
}

// zoneSettingName returns the name of a zone setting: the key of `eider zone set`, or a
// description.
func zoneSettingName(n record.ZoneSetting) string {
	if n >= record.ZoneKey && n < record.ZoneKey+record.MaxZoneKeys {
		return fmt.Sprintf("signing key %d", n-record.ZoneKey+1)
	}
	if name, ok := internalZoneSettings[n]; ok {
		return name
	}
	return settingKey(n)
}

// settingNames are the names of the cluster settings that have a single number.
var settingNames = map[record.Setting]string{
	record.SettingCluster:   "cluster identity",
	record.SettingCookies:   "cookie secrets",
	record.SettingAccess:    "keys and access rules",
	record.SettingTokens:    "tokens",
	record.SettingLevel:     "feature level",
	record.SettingLeap:      "serial jump",
	record.SettingKept:      "retention of deleted zones",
	record.SettingPeople:    "users",
	record.SettingUpgrade:   "end of the upgrade",
	record.SettingTemplates: "templates",
	record.SettingViews:     "views",
	record.SettingMap:       "GeoIP database",
}
