package api

import (
	"net/http"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// zoneSettings contains the data of `eider zone show`.
type zoneSettings struct {
	Zone     string                       `json:"zone"`
	Serial   uint32                       `json:"serial"`
	Account  string                       `json:"account,omitempty"`
	Settings []zoneconfig.ZoneSettingInfo `json:"settings"`

	CompleteSince time.Time `json:"history_complete_since,omitzero"` // only if the zone has dropped changes
}

func getSettings(c *endpoint.Call, view store.Reader, z record.Zone) error {
	out := zoneSettings{Zone: z.Apex.String(), Serial: z.Serial, Settings: zoneconfig.Settings(view, z)}
	out.Account = zoneconfig.AccountOf(view, z.Apex)
	if start, hasDropped := history.StartOf(view, z); hasDropped {
		out.CompleteSince = start.Since
	}
	return c.WriteJSON(http.StatusOK, out)
}

// patchSettings changes the settings in the body. null or an empty value removes a setting.
func patchSettings(c *endpoint.Call) error {
	var body map[string]string
	if err := c.ReadJSON(&body); err != nil {
		return err
	}
	apex, err := endpoint.ParseZoneID(c.R.PathValue("zone"))
	if err != nil {
		return err
	}
	ops, err := zoneconfig.SettingOps(apex, body)
	if err != nil {
		return endpoint.Invalidf("%v", err)
	}
	return submitAndRespond(c, apex, record.Change{Ops: ops})
}
