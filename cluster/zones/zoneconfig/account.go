package zoneconfig

import (
	"encoding/json"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// AccountOf returns the customer of a zone, as a client of the PowerDNS API or an import has set it. It is
// empty if the zone has none. An account grants nothing.
func AccountOf(view store.Reader, apex record.Name) string {
	return AccountIn(view.ZoneSetting(apex, record.ZoneClient))
}

// AccountIn returns the account in a value of record.ZoneClient, which may be nil.
func AccountIn(value []byte) string {
	var data struct {
		Account string `json:"account"`
	}
	_ = json.Unmarshal(value, &data) // an invalid value has no account
	return data.Account
}
