// Package timeline describes the recorded changes of settings, access and members, and decides who
// may see them. The state machine has already removed their secrets.
package timeline

import (
	"cmp"
	"encoding/json"
	"iter"
	"slices"
	"strconv"

	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// kind defines how the events of a list or a setting appear.
type kind struct {
	name     string
	isPublic bool // the role "read" may see it
	describe func(value []byte) (name, text string)
}

func (k kind) isVisibleTo(role callers.Role) bool {
	return role == callers.Admin || (role == callers.Read && k.isPublic)
}

// kinds is indexed by the first setting of a list.
var kinds = map[record.Setting]kind{
	record.SettingNodeCertificate: {"revocation", false, fieldsNamedBy("revocation")},

	record.SettingRules:      {"rule", false, describeRule},
	record.SettingKeys:       {"key", false, fieldsNamedBy("name")},
	record.SettingSecret:     {"secret", false, fieldsNamedBy("")},
	record.SettingKeytab:     {"keytab", false, fieldsNamedBy("principal")},
	record.SettingAlert:      {"alert", false, fieldsNamedBy("host")},
	record.SettingToken:      {"token", false, fieldsNamedBy("name")},
	record.SettingUser:       {"user", false, fieldsNamedBy("name")},
	record.SettingRevocation: {"revocation", false, fieldsNamedBy("operator")},
	record.SettingView:       {"view", true, describeView},
	record.SettingTemplate:   {"template", true, fieldsNamedBy("name")},
	record.SettingConfig:     {"config", true, describeConfig},
	record.SettingMap:        {"geoip", true, fieldsNamedBy("")},
	record.SettingMembers:    {"members", true, describeMembers},
}

// List returns the changes that match a filter, with the events that a role may see.
func List(view store.Reader, f history.Filter, role callers.Role) (iter.Seq[history.ChangeEntry], error) {
	return history.Timeline(view, f, func(e *store.Event) *history.Event {
		k, known := kindOf(e)
		matches := concerns(e, f.Zone) && concerns(e, f.Name)
		if !known || !k.isVisibleTo(role) || !matches {
			return nil
		}
		return k.event(e)
	})
}

func kindOf(e *store.Event) (k kind, known bool) {
	switch {
	case e.Zone == "":
		k, known = kinds[firstSetting(e)]
		return k, known
	case e.Setting == record.ZoneSigning:
		return kind{"dnssec", true, func(value []byte) (string, string) { return "keys", signer.DescribeState(value) }}, true
	case e.Setting == record.ZoneClient:
		return kind{"setting", true, func(value []byte) (string, string) { return "account", zoneconfig.AccountIn(value) }}, true
	}
	return kind{"setting", true, func(value []byte) (string, string) {
		return zoneconfig.SettingKey(e.Setting), zoneconfig.FormatSetting(e.Setting, value)
	}}, true
}

// firstSetting returns the first setting of the list that e has changed, or else its own setting.
func firstSetting(e *store.Event) record.Setting {
	if list := settinglist.KindOf(e.Setting); list != nil {
		return list.First
	}
	return e.Setting
}

// concerns reports whether e has changed a setting or an access rule of a zone, or apex is empty.
func concerns(e *store.Event, apex record.Name) bool {
	if apex == "" || e.Zone.Equal(apex) {
		return true
	}
	applies := func(value string) bool {
		var rule access.Rule
		return json.Unmarshal([]byte(value), &rule) == nil && (rule.Zone == access.EveryZone || rule.NamesZone(apex))
	}
	return firstSetting(e) == record.SettingRules && (applies(e.Before) || applies(e.After))
}

func (k kind) event(e *store.Event) *history.Event {
	if step := invitationEvent(e); step != nil {
		step.Text = sentence(change{step, e})
		return step
	}

	out := &history.Event{Kind: k.name, Action: "changed"}
	formerName := ""
	if e.Before == "" {
		out.Action = "added"
	} else {
		formerName, out.Before = k.describe([]byte(e.Before))
	}
	if e.After == "" {
		out.Action = "removed"
	} else {
		out.Name, out.After = k.describe([]byte(e.After))
	}

	out.Name = cmp.Or(out.Name, formerName)
	if formerName != "" && formerName != out.Name { // another entry has taken the slot
		out.Before = formerName + " " + out.Before
	}
	if firstSetting(e) == record.SettingRules {
		out.Name = strconv.Itoa(int(e.Setting-record.SettingRules) + 1)
	}

	out.Text = sentence(change{out, e})
	if e.NewSecret {
		out.After += " (new secret)"
	}
	return out
}

// eventsAfter returns the events with an index above the given one, oldest first. Views that access
// rules restrict have none.
func eventsAfter(view store.Reader, index uint64) (list []store.Event) {
	source, ok := view.(interface{ Events() iter.Seq[store.Event] })
	if !ok {
		return nil
	}
	for e := range source.Events() {
		if e.Index <= index {
			break
		}
		list = append(list, e)
	}
	slices.Reverse(list)
	return list
}

// Previewed describes the changes outside of zones that a preview has made after an index, as far as a
// role may see them.
func Previewed(view store.Reader, index uint64, role callers.Role) (list []history.Event) {
	for _, e := range eventsAfter(view, index) {
		if k, known := kindOf(&e); known && e.Zone == "" && k.isVisibleTo(role) {
			list = append(list, *k.event(&e))
		}
	}
	return list
}

// AddedRule returns the access rule that was added at an index, if the history contains it.
func AddedRule(view store.Reader, index uint64) (rule access.Rule, ok bool) {
	for _, e := range eventsAfter(view, index-1) {
		isRule := e.Zone == "" && firstSetting(&e) == record.SettingRules
		if e.Index == index && isRule && rule.UnmarshalJSON([]byte(e.After)) == nil {
			rule.ID = int(e.Setting-record.SettingRules) + 1
			return rule, true
		}
	}
	return rule, false
}
