package record

import (
	"bytes"
	"encoding/binary"
)

// Setting identifies a replicated value that belongs to no zone. Ops and preconditions carry it in
// Type. The numbers must never change.
type Setting = Type

// The settings.
//
// A list, such as that of tokens, is a range of settings with one element each (its slots). Its
// version counter is one more setting, which each edit of the list changes.
const (
	// SettingCluster is the ID of the cluster that owns the state. The first entry sets it, and no
	// op may change it.
	SettingCluster Setting = 0
	// SettingCookies holds the secrets for DNS Cookies, as encoded by nameserver/access/cookiekeys.
	SettingCookies Setting = 1
	// SettingAccess is the version counter of TSIG keys and access rules. It serializes their
	// changes and lets readers detect them (nameserver/access).
	SettingAccess Setting = 2
	// SettingTokens is the version counter of tokens (cluster/auth/tokens).
	SettingTokens Setting = 3
	// SettingLevel is the feature level that all nodes support, in two bytes. Package consensus
	// raises it.
	SettingLevel Setting = 4
	// SettingSerialJump is set to any new value after the end of the log was lost. The next serial of
	// each zone then skips those that may have been served, so that no serial identifies two
	// versions.
	SettingSerialJump Setting = 5
	// SettingRetention holds the RetentionBounds for deleted and replaced content.
	SettingRetention Setting = 6
	// SettingUsers is the version counter of users (cluster/auth/tokens).
	SettingUsers Setting = 7
	// SettingUpgrade describes an unfinished upgrade, as encoded by package consensus.
	SettingUpgrade Setting = 8
	// SettingTemplates is the version counter of templates.
	SettingTemplates Setting = 9
	// SettingViews is the version counter of views.
	SettingViews Setting = 10
	// SettingMap identifies the GeoIP database, as encoded by nameserver/views/geoip.
	SettingMap Setting = 11
	// SettingSessions is the version counter of sessions.
	SettingSessions Setting = 12
	// SettingGrace is the time before which no lease ends, as encoded by cluster/autorecords/leases.
	SettingGrace Setting = 13
	// SettingRevocations is the version counter of revoked operator certificates.
	SettingRevocations Setting = 14
	// SettingNodeCertificates is the version counter of node certificates.
	SettingNodeCertificates Setting = 27
	// SettingKeytabs is the version counter of keytab entries.
	SettingKeytabs Setting = 15
	// SettingClockGaps lists the periods that steps of the agreed time have skipped, as encoded by
	// nameserver/signing/signer.
	SettingClockGaps Setting = 16
	// SettingSecret identifies the secret that an operator has chosen, and those that it replaces
	// (nameserver/access).
	SettingSecret Setting = 17
	// SettingAllZones names the catalog that last got FeedAllZones. Only the state machine sets it.
	SettingAllZones Setting = 30
	// SettingConnections is the version counter of connected secondaries.
	SettingConnections Setting = 42
	// SettingKeys is the first of MaxCredentials settings with one TSIG key each. SettingRules is the
	// same for access rules.
	SettingKeys  Setting = 0x1000
	SettingRules Setting = 0x2000
	// SettingMembers is the first of MaxMemberParts settings that together hold the member table,
	// as encoded by package consensus.
	SettingMembers Setting = 0x3000
	// SettingToken is the first of MaxCredentials settings with one token each.
	SettingToken Setting = 0x4000
	// SettingUser is the first of MaxCredentials settings with one user each.
	SettingUser Setting = 0x5000
	// SettingUnconfirmed is the first of MaxUnconfirmed settings with one Unconfirmed each. Only the state machine
	// sets them. Deleting one confirms its change.
	SettingUnconfirmed Setting = 0x6000
	// SettingPartlyUndone is the first of MaxPartlyUndone settings with one Unconfirmed each, which was
	// not confirmed and could not be undone completely. Deleting one confirms the rest.
	SettingPartlyUndone Setting = 0x6100
	// SettingTemplate is the first of MaxTemplates settings with one zone template each.
	SettingTemplate Setting = 0x7000
	// SettingView is the first of MaxViews settings with one ClientView each.
	SettingView Setting = 0x8000
	// SettingMapParts is the first of 2 * MaxMapParts settings that hold two GeoIP databases: the
	// current one, and one that is being uploaded.
	SettingMapParts Setting = 0x9000
	// SettingSession is the first of MaxSessions settings, each of which describes a browser
	// session (cluster/auth/tokens).
	SettingSession Setting = 0xA000
	// SettingRevocation is the first of MaxRevocations settings, each of which revokes certificates of
	// an operator (cluster/auth/tokens).
	SettingRevocation Setting = 0xB000
	// SettingNodeCertificate is the first of MaxNodeCertificates settings, each with a certificate of a
	// node and its revocation (cluster/config/nodecerts).
	SettingNodeCertificate Setting = 0xB400
	// SettingKeytab is the first of MaxKeytabEntries settings, each with one key version of a Kerberos
	// service (nameserver/access/gss).
	SettingKeytab Setting = 0xC000
	// SettingConnection is the first of MaxConnections settings, each with a secondary that
	// `eider connect` has set up (nameserver/transfer/notify).
	SettingConnection Setting = 0xD400
	// SettingAlert is the first of MaxAlertTargets settings with one target of alerts each, and
	// SettingAlerts is their version counter.
	SettingAlert  Setting = 0xD000
	SettingAlerts Setting = 50
	// SettingTheft is the first of MaxTheftParts settings that identify stolen secrets and keys, and
	// SettingThefts is their version counter (nameserver/access).
	SettingTheft  Setting = 0xD040
	SettingThefts Setting = 51
	// SettingConfig is the first of MaxConfigEntries settings with the values of `eider config set`, and
	// SettingConfigs is their version counter (cluster/config/replicated).
	SettingConfig  Setting = 0xE000
	SettingConfigs Setting = 28
	// SettingDeclared is the first of MaxDeclared settings, each with the owner of a key, view or access rule
	// that `eider sync` manages. After the highest setting, they continue at SettingDeclaredRest.
	// SettingDeclarations is their version counter (cluster/procedures/configsync/declared).
	SettingDeclared     Setting = 0xE100
	SettingDeclaredRest Setting = 0x7100
	SettingDeclarations Setting = 60
)

// MaxDeclared is the number of slots for declared objects: all keys, views and access rules, and 3,552
// former keys.
const MaxDeclared = (0x10000 - int(SettingDeclared)) + int(SettingView-SettingDeclaredRest)

// MaxConfigEntries is the number of slots for the values of `eider config set`.
const MaxConfigEntries = 256

// IsConfigSetting reports whether a setting is one of these slots, or their counter.
func IsConfigSetting(t Setting) bool {
	return t == SettingConfigs || (t >= SettingConfig && t < SettingConfig+MaxConfigEntries)
}

// IsGeoIPSetting reports whether a setting holds a part of a GeoIP database.
func IsGeoIPSetting(t Setting) bool { return t >= SettingMapParts && t < SettingMapParts+2*MaxMapParts }

// MaxSessions is the maximum number of sessions that a cluster lists. Each uses one setting until
// it expires, which takes at most a day.
const MaxSessions = 4096

// MaxRevocations is the maximum number of revocations. Each request with a certificate reads all.
const MaxRevocations = 1024

// MaxNodeCertificates is the maximum number of recorded node certificates.
const MaxNodeCertificates = 1024

// MaxConnections is the maximum number of connected secondaries that a cluster stores.
const MaxConnections = 1024

// MaxKeytabEntries is the maximum number of keytab entries. A negotiation may try all of them.
const MaxKeytabEntries = 64

// MaxAlertTargets is the maximum number of targets of alerts, including heartbeats.
const MaxAlertTargets = 16

// MaxTheftParts is the maximum number of settings that identify stolen keys. Each has up to 360
// fingerprints.
const MaxTheftParts = 960

// MaxTemplates is the maximum number of templates. Users choose one from a list.
const MaxTemplates = 64

// MaxCredentials is the maximum number of tokens, of users, of TSIG keys and of access rules, from
// CredentialsLevel on.
const MaxCredentials = 4096

// MaxUsers is the maximum number of users who sign in by name, below CredentialsLevel.
const MaxUsers = 256

// MaxMemberParts is the maximum number of settings for the member table. 100 nodes with the longest
// IDs, plus the removed disks, need five.
const MaxMemberParts = 8

// MaxMapParts is the maximum number of settings for a GeoIP database, 4 MiB in total. A database of
// all countries needs a quarter of that.
const MaxMapParts = 1024

// MaxAccess is the maximum number of TSIG keys, and of access rules, below CredentialsLevel.
const MaxAccess = 1000

// MaxTokens is the maximum number of tokens below CredentialsLevel.
const MaxTokens = 256

// MaxSetting is the maximum length of a setting in bytes. Settings are read completely and are part
// of every snapshot, so they are meant for keys and options, not bulk data.
const MaxSetting = 4096

// MaxSettingSize returns the maximum length of a stored setting in bytes, from DormantGrantsLevel on. An
// access rule has room to list all its zones once more, as dormant.
func MaxSettingSize(id Setting) int {
	if IsRuleSetting(id) {
		return 2 * MaxSetting
	}
	return MaxSetting
}

// IsRuleSetting reports whether a setting holds an access rule.
func IsRuleSetting(id Setting) bool { return id >= SettingRules && id < SettingRules+MaxCredentials }

// SettingIs returns the precondition that a setting has a value, or is not set if value is empty.
func SettingIs(setting Setting, value []byte) Precondition {
	return Precondition{Kind: PreSettingIs, Type: setting, Data: expectedValue(value)}
}

// ZoneSettingIs is SettingIs for a setting of a zone.
func ZoneSettingIs(apex Name, setting ZoneSetting, value []byte) Precondition {
	return Precondition{Kind: PreZoneSettingIs, Name: apex, Type: setting, Data: expectedValue(value)}
}

// expectedValue copies the value of a setting, since a change outlives the view that it was read from.
func expectedValue(value []byte) [][]byte {
	if len(value) == 0 {
		return nil
	}
	return [][]byte{bytes.Clone(value)}
}

// DecodeLevel returns the feature level in the value of SettingLevel, or 0 if none is set yet.
func DecodeLevel(value []byte) uint16 {
	if len(value) != 2 {
		return 0
	}
	return binary.BigEndian.Uint16(value)
}

// ClusterLevel returns the feature level in the settings of a cluster, or 0 if none is set yet.
func ClusterLevel(state interface{ Setting(Setting) []byte }) uint16 {
	return DecodeLevel(state.Setting(SettingLevel))
}
