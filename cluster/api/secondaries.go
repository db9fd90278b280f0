package api

import (
	"net/http"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

func getZoneSerials(c *endpoint.Call, view store.Reader, z record.Zone) error {
	propagation, err := c.Admin.Propagation(c.R.Context(), endpoint.Unrestricted(view), z)
	if err != nil {
		return endpoint.Errorf(http.StatusServiceUnavailable, "%v", err)
	}
	if c.IsRestricted() { // the copies name other zones
		propagation.Catalog = nil
	}
	return c.WriteJSON(http.StatusOK, propagation)
}

func getSecondaryStatus(c *endpoint.Call) error {
	z, err := c.Zone()
	if err != nil {
		return err
	}
	return awaitSecondaries(c, []record.ZoneSerial{{Zone: z.Apex, Serial: z.Serial}}, []string{c.R.URL.Query().Get("serial")})
}

func getSecondaryStatusOfZones(c *endpoint.Call) error {
	query := c.R.URL.Query()
	if len(query["zone"]) == 0 {
		return endpoint.Invalidf("zone: name at least one zone")
	}
	serials := strings.Split(query.Get("serials"), ",")
	if query.Get("serials") != "" && len(serials) != len(query["zone"]) {
		return endpoint.Invalidf("serials: give one for each zone, or none")
	}

	zones, err := currentSerials(c, query["zone"])
	if err != nil {
		return err
	}
	return awaitSecondaries(c, zones, serials)
}

func currentSerials(c *endpoint.Call, names []string) (zones []record.ZoneSerial, _ error) {
	view, err := c.OpenView()
	if err != nil {
		return nil, err
	}
	defer view.Close()

	for _, name := range names {
		apex, err := record.ParseName(name)
		if err != nil {
			return nil, endpoint.Invalidf("zone: %v", err)
		}
		z, ok := record.ZoneAt(view, apex)
		if !ok {
			return nil, endpoint.ZoneNotFound(apex)
		}
		zones = append(zones, record.ZoneSerial{Zone: z.Apex, Serial: z.Serial})
	}
	return zones, nil
}

// awaitSecondaries waits and responds. Each of serials that is not empty replaces that of its zone.
func awaitSecondaries(c *endpoint.Call, zones []record.ZoneSerial, serials []string) error {
	for i, text := range serials {
		if text == "" {
			continue
		}
		n, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return endpoint.Invalidf("serial: invalid number %.40q", text)
		}
		zones[i].Serial = uint32(n)
	}

	out, err := c.WaitForSecondaries(zones)
	if err != nil {
		return err
	}
	return c.WriteJSON(http.StatusOK, out)
}

func getLaggingSecondaries(c *endpoint.Call) error {
	limit, err := rowLimit(c)
	if err != nil {
		return err
	}
	ctx, cancel := c.WriteContext()
	defer cancel()
	list, err := c.Admin.LaggingSecondaries(ctx, c.R.URL.Query().Get("after"), limit)
	if err != nil {
		return endpoint.Errorf(http.StatusServiceUnavailable, "cannot get the lagging secondaries from the leader: %v", err)
	}
	out := client.LaggingPage{Behind: list.Secondaries, Complete: list.Complete}
	if len(list.Secondaries) == limit {
		out.Next = list.Secondaries[limit-1].Key()
	}
	return c.WriteJSON(http.StatusOK, out)
}
