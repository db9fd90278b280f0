package access

import (
	"encoding/json"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/slots"
)

// counter is shared by keys and rules. Its further data is the fingerprint of the secret.
var counter = slots.Counter{Setting: record.SettingAccess, Lists: 2, Extra: 8}

var keyList = slots.Declare(slots.List[sealedKey]{
	Kind: slots.Kind{
		Name: "key", Plural: "keys", First: record.SettingKeys, Limit: record.MaxAccess,
		Counter: counter, Level: 1, Restore: slots.WithZones,
	},
	Key:    func(k sealedKey) string { return k.Name },
	Decode: decodeKey,
})

var ruleList = slots.Declare(slots.List[Rule]{Kind: slots.Kind{
	Name: "rule", Plural: "access rules", First: record.SettingRules, Limit: record.MaxAccess,
	Counter: counter, Position: 1, Level: 1, ValueLevel: ruleLevel, Restore: slots.WithZones,
}})

// ruleLevel returns the feature level of a rule with Shared or Expires. Earlier releases ignore such
// a rule, and thus also its limit to own records.
func ruleLevel(value []byte) uint16 {
	var r Rule
	if json.Unmarshal(value, &r) == nil && (r.Shared || r.Expires != 0) {
		return record.GrantLevel
	}
	return 0
}
