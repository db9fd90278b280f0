package apply

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// ruleValue is an access rule that the state machine can write again. It copies the bytes of the members,
// since the output of an encoder may differ between releases, and keeps those that it does not know.
type ruleValue struct {
	record.StoredRule
	setting   record.Setting
	spellings map[record.Name]string // the JSON strings of the zones
	others    []ruleMember           // all members except zone, zones and dormant, in their order
}

type ruleMember struct{ name, value string }

func decodeRuleValue(setting record.Setting, value []byte) (r ruleValue, ok bool) {
	r = ruleValue{setting: setting, spellings: map[record.Name]string{}}
	if r.StoredRule, ok = record.DecodeStoredRule(setting, value); !ok {
		return r, false
	}

	var zones []json.RawMessage
	decoder := json.NewDecoder(bytes.NewReader(value))
	_, _ = decoder.Token() // DecodeStoredRule has accepted the object, so nothing below fails
	for decoder.More() {
		token, _ := decoder.Token()
		var member json.RawMessage
		_ = decoder.Decode(&member)

		switch name, _ := token.(string); name {
		case "zone":
			zones = []json.RawMessage{member}
		case "zones":
			_ = json.Unmarshal(member, &zones)
		case "dormant":
		default:
			r.others = append(r.others, ruleMember{name, string(member)})
		}
	}

	if len(zones) != len(r.Zones) {
		return r, false
	}
	for i, zone := range r.Zones {
		r.spellings[zone] = string(zones[i])
	}
	return r, true
}

// withZones returns the value of the rule for some of its zones; nil for none.
func (r *ruleValue) withZones(zones, dormant []record.Name) []byte {
	if len(zones) == 0 {
		return nil
	}

	members := append([]ruleMember{r.zonesMember(zones)}, r.others...)
	if len(dormant) > 0 {
		members = append(members, ruleMember{"dormant", r.zoneList(dormant)})
	}
	return joinMembers(members)
}

// queryPart returns the value of a rule that lets the same clients only query one zone.
func (r *ruleValue) queryPart(apex record.Name) []byte {
	members := []ruleMember{r.zonesMember([]record.Name{apex})}
	for _, member := range r.others {
		switch member.name {
		case "allow":
			member.value = `["query"]`
		case "owner":
			member.value = `"any"`
		case "types":
			continue
		}
		members = append(members, member)
	}
	return joinMembers(members)
}

func (r *ruleValue) zonesMember(zones []record.Name) ruleMember {
	if len(zones) == 1 {
		return ruleMember{"zone", r.spellings[zones[0]]}
	}
	return ruleMember{"zones", r.zoneList(zones)}
}

// zoneList returns a JSON array of those zones of the rule that are in selected, in the order of the rule.
func (r *ruleValue) zoneList(selected []record.Name) string {
	var list []string
	for _, zone := range r.Zones {
		if slices.Contains(selected, zone) {
			list = append(list, r.spellings[zone])
		}
	}
	return "[" + strings.Join(list, ",") + "]"
}

func joinMembers(members []ruleMember) []byte {
	var list []string
	for _, member := range members {
		list = append(list, strconv.QuoteToASCII(member.name)+":"+member.value)
	}
	return []byte("{" + strings.Join(list, ",") + "}")
}
