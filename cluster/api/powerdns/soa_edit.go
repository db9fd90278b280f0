package powerdns

import (
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// soaEditPolicies maps the values of soa_edit_api to serial policies.
var soaEditPolicies = map[string]record.SerialPolicy{
	"":                  "",
	"DEFAULT":           record.SerialDate,
	"INCREASE":          record.SerialIncrement,
	"EPOCH":             record.SerialUnixTime,
	"SOA-EDIT":          record.SerialIncrement,
	"SOA-EDIT-INCREASE": record.SerialIncrement,
	"NONE":              record.SerialIncrement,
	"OFF":               record.SerialIncrement,
}

func parseSOAEdit(name string) (record.SerialPolicy, error) {
	policy, ok := soaEditPolicies[strings.ToUpper(name)]
	if !ok {
		return "",
			endpoint.Invalidf("invalid soa_edit_api %.40q; valid values: DEFAULT, INCREASE, EPOCH, SOA-EDIT, SOA-EDIT-INCREASE, NONE, OFF",
				name)
	}
	return policy, nil
}

// knownSOAEdits lists the values of soa_edit. They are stored for clients that compare them, but
// have no effect: each change of signatures increases the serial, so that secondaries transfer it.
var knownSOAEdits = []string{"", "NONE", "EPOCH", "INCREMENT-WEEKS", "INCEPTION-EPOCH", "INCEPTION-INCREMENT"}

// soaEditAPI returns the soa_edit_api of a zone. It is the client's spelling if that still matches
// the serial policy.
func soaEditAPI(state operator.Reader, apex record.Name) string {
	name := soaEditName(record.SerialPolicy(state.ZoneSetting(apex, record.ZoneSerialPolicy)))
	original := apiClientDataOf(state, apex).SOAEditAPI
	if original != nil && soaEditName(soaEditPolicies[strings.ToUpper(*original)]) == name {
		return *original
	}
	return name
}

func soaEditName(policy record.SerialPolicy) string {
	switch policy {
	case record.SerialDate:
		return "DEFAULT"
	case record.SerialUnixTime:
		return "EPOCH"
	}
	return "INCREASE"
}
