package api

import (
	"net/http"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/store/record"
)

// zoneSettings contains the data of `eider zone show`.
type zoneSettings struct {
	Zone     string                       `json:"zone"`
	Serial   uint32                       `json:"serial"`
	Settings []zoneconfig.ZoneSettingInfo `json:"settings"`
}

func getSettings(c *endpoint.Call, view operator.Reader, z record.Zone) error {
	return c.WriteJSON(http.StatusOK, zoneSettings{z.Apex.String(), z.Serial, zoneconfig.Settings(view, z)})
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
