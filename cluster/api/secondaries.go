package api

import (
	"net/http"
	"strconv"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

func getZoneSerials(c *endpoint.Call, view operator.Reader, z record.Zone) error {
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
	if text := c.R.URL.Query().Get("serial"); text != "" {
		n, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return endpoint.Invalidf("serial: invalid number %.40q", text)
		}
		z.Serial = uint32(n)
	}
	out, err := c.WaitForSecondaries([]record.ZoneSerial{{Zone: z.Apex, Serial: z.Serial}})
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
	out := client.LaggingPage{Behind: list.Places, Complete: list.Complete}
	if len(list.Places) == limit {
		out.Next = list.Places[limit-1].Key()
	}
	return c.WriteJSON(http.StatusOK, out)
}
