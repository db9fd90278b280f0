package timeline

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/invitation"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// fieldLabels replaces the stored names of fields that users know by other names.
var fieldLabels = map[string]string{"secret": "password", "invite": "invited", "factor": "2fa", "sum": "sha256"}

// fieldsNamedBy returns a function that describes a JSON object as KEY=VALUE words.
func fieldsNamedBy(nameField string) func([]byte) (name, text string) {
	return func(value []byte) (name, text string) {
		var fields map[string]json.RawMessage
		if json.Unmarshal(value, &fields) != nil {
			return "", string(value)
		}
		var words []string
		for _, key := range slices.Sorted(maps.Keys(fields)) {
			var shown string
			if json.Unmarshal(fields[key], &shown) != nil {
				shown = string(fields[key])
			}
			if key == nameField {
				name = shown
			} else {
				words = append(words, cmp.Or(fieldLabels[key], key)+"="+shown)
			}
		}
		return name, strings.Join(words, " ")
	}
}

func describeRule(value []byte) (name, text string) {
	var rule access.Rule
	if json.Unmarshal(value, &rule) != nil {
		return "", string(value)
	}
	return "", audit.RuleText(&rule)
}

func describeConfig(value []byte) (name, text string) {
	var setting struct{ Name, Value string }
	if json.Unmarshal(value, &setting) != nil {
		return "", string(value)
	}
	return setting.Name, setting.Value
}

// invitationEvent returns the step of an invitation that e records, or nil.
func invitationEvent(e *store.Event) *history.Event {
	if e.Zone != "" || e.Setting != record.SettingMembers {
		return nil
	}
	switch id, state, text := consensus.DescribeInvitation([]byte(e.Before), []byte(e.After)); {
	case id == "":
		return nil
	case state == invitation.Open:
		return &history.Event{Kind: "invitation", Name: id, Action: "added", After: text}
	default:
		return &history.Event{Kind: "invitation", Name: id, Action: "removed", Before: text}
	}
}

func describeView(value []byte) (name, text string) {
	view, ok := record.DecodeClientView(value)
	if !ok {
		return "", string(value)
	}
	return view.Name, zoneconfig.FormatViewClients(&view)
}

func describeMembers(value []byte) (name, text string) { return "", consensus.DescribeMembers(value) }
