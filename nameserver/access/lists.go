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
		Name: "key", Plural: "keys", First: record.SettingKeys, Limit: record.MaxCredentials, ReleasedLimit: record.MaxAccess,
		Counter: counter, Level: record.Level1, Restore: slots.WithZones,
	},
	Key:    func(k sealedKey) string { return k.Name },
	Decode: decodeKey,
})

var ruleList = slots.Declare(slots.List[Rule]{Kind: slots.Kind{
	Name: "rule", Plural: "access rules", First: record.SettingRules, Limit: record.MaxCredentials, ReleasedLimit: record.MaxAccess,
	Counter: counter, Position: 1, Level: record.Level1, ValueLevel: ruleLevel, Restore: slots.WithZones,
}})

// ruleLevel returns the feature level of a rule that the releases cannot parse. They ignore such a
// rule, and thus also its limit to own records and its restriction of queries.
func ruleLevel(value []byte) uint16 {
	var r Rule
	switch err := json.Unmarshal(value, &r); {
	case err != nil:
		return 0
	case r.Narrow:
		return record.NarrowReadLevel
	case r.Members:
		return record.CatalogFeedLevel
	case r.UsesKerberos():
		return record.KerberosLevel
	case len(r.Zones) > 0, r.isTokenSelf():
		return record.CredentialsLevel
	case r.Shared, r.Expires != 0:
		return record.GrantLevel
	}
	return 0
}
