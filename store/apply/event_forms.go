package apply

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// eventForm defines which parts of a value the history keeps. Settings and fields that this file does
// not list are never recorded, so that a new secret cannot leak. Any edit needs a new feature level.
type eventForm struct {
	level   uint16 // from which it applies, if that is above record.EventLevel
	class   byte
	fields  []string // members of the JSON object that are kept; nil: the whole value
	flags   []string // members of which only the presence is kept
	secrets []string // members whose replacement sets Event.NewSecret
}

var (
	zoneForm       = eventForm{class: keyformat.ZoneEvents}
	feedForm       = eventForm{class: keyformat.ZoneEvents, level: record.CatalogFeedLevel}
	usedSerialForm = eventForm{class: keyformat.ZoneEvents, level: record.UsedSerialLevel}
	accountForm    = eventForm{class: keyformat.ZoneEvents, level: record.Level15, fields: []string{"account"}}
	membersForm    = eventForm{fields: []string{"nodes", "cleanup", "recovered", "invitation"}} // no table has the last below level 9
)

// recordedSettings lists the ranges of settings of the cluster that the history records.
var recordedSettings = []struct {
	first, count record.Setting
	form         *eventForm
}{
	{record.SettingRules, record.MaxCredentials, &eventForm{}},
	{record.SettingSecret, 1, &eventForm{fields: []string{"current", "previous", "retired", "adopted"}}},
	{record.SettingView, record.MaxViews, &eventForm{}},
	{record.SettingTemplate, record.MaxTemplates, &eventForm{}},
	{record.SettingConfig, record.MaxConfigEntries, &eventForm{
		level: record.ConfigLevel, fields: []string{"name", "value"}, secrets: []string{"sealed"},
	}},
	{record.SettingMembers, 1, &membersForm},
	{record.SettingMap, 1, &eventForm{fields: []string{"sum"}}},
	{record.SettingRevocation, record.MaxRevocations, &eventForm{fields: []string{"operator", "serial", "revoked"}}},
	{record.SettingNodeCertificate, record.MaxNodeCertificates, &eventForm{level: revocationEventLevel, fields: []string{"revocation"}}},
	{record.SettingKeys, record.MaxCredentials, &eventForm{fields: []string{"name", "algorithm"}, secrets: []string{"sealed"}}},
	{record.SettingKeytab, record.MaxKeytabEntries, &eventForm{fields: []string{"principal", "kvno"}, secrets: []string{"sealed"}}},
	{record.SettingAlert, record.MaxAlertTargets, &eventForm{
		level: record.AlertsLevel, fields: []string{"id", "host", "format", "paused"}, secrets: []string{"sealed"},
	}},
	{record.SettingToken, record.MaxCredentials, &eventForm{
		fields: []string{"name", "role", "expires", "wait_all", "previous_expires"}, secrets: []string{"hash"},
	}},
	{record.SettingUser, record.MaxCredentials, &eventForm{ // each sign-in alters "factor"
		class: keyformat.UserEvents, fields: []string{"name", "role"},
		flags: []string{"invite", "secret", "factor"}, secrets: []string{"invite", "secret"},
	}},
}

// eventFormOf returns the form in which the effect of an op is recorded, or nil if it is not.
func eventFormOf(op *record.Op, author string) *eventForm {
	switch op.Kind {
	case record.OpSetting:
		for _, s := range recordedSettings {
			if op.Type >= s.first && op.Type-s.first < s.count {
				return s.form
			}
		}
	case record.OpZoneSetting:
		if op.Name.Valid() && op.Type == record.ZoneFeed {
			return &feedForm
		}
		if op.Name.Valid() && op.Type == record.ZoneUsedSerial {
			return &usedSerialForm
		}
		if op.Name.Valid() && op.Type == record.ZoneClient {
			return &accountForm
		}
		if op.Name.Valid() && isRecordedZoneSetting(op.Type, author) {
			return &zoneForm
		}
	}
	return nil
}

func isRecordedZoneSetting(n record.ZoneSetting, author string) bool {
	switch n {
	case record.ZoneSecondary, record.ZoneNotify, record.ZoneSerialPolicy, record.ZoneJournal, record.ZoneZONEMD, record.ZoneCatalog,
		record.ZoneMember, record.ZoneTemplate, record.ZoneOrigin, record.ZoneConfirmed, record.ZoneParent, record.ZoneGuard,
		record.ZoneValidation, record.ZoneReverse:
		return true
	case record.ZoneDNSSEC, record.ZoneSigning: // unless the signer acts on its own
		return author != "" && author != record.SignerAuthor && author != record.SignedBy
	}
	return false
}

// setValues stores the recorded parts of two values in e.
func (f *eventForm) setValues(e *journal.Event, before, after []byte) {
	if f.fields == nil {
		e.Before = string(before)
		e.After = string(after)
		return
	}

	old := objectMembers(before)
	current := objectMembers(after)
	e.Before = f.redact(old)
	e.After = f.redact(current)
	e.NewSecret = slices.ContainsFunc(f.secrets, func(name string) bool {
		return old[name] != nil && current[name] != nil && !bytes.Equal(old[name], current[name])
	})
}

// objectMembers returns the members of a JSON object, and nil for any other value.
func objectMembers(value []byte) (members map[string]json.RawMessage) {
	if json.Unmarshal(value, &members) != nil {
		return nil
	}
	return members
}

// redact returns the recorded members as a JSON object, or "" if there are none. It copies their
// bytes, since the output of an encoder may differ between releases.
func (f *eventForm) redact(members map[string]json.RawMessage) string {
	var kept []string
	for _, name := range f.fields {
		if value := string(members[name]); value != "" && value != `""` {
			kept = append(kept, `"`+name+`":`+value)
		}
	}

	for _, name := range f.flags {
		if members[name] != nil {
			kept = append(kept, `"`+name+`":true`)
		}
	}

	if kept == nil {
		return ""
	}
	return "{" + strings.Join(kept, ",") + "}"
}
