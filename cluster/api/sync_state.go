package api

import (
	"context"
	"net/http"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/zonesync"
	"github.com/eider-dns/eider/store/record"
)

// getSyncState needs a leader: a plan for outdated zones would be wrong, or wrongly empty.
func getSyncState(c *endpoint.Call) error {
	var apexes []record.Name
	for _, text := range c.R.URL.Query()["zone"] {
		apex, err := record.ParseName(text)
		if err != nil {
			return endpoint.Invalidf("zone: %v", err)
		}
		apexes = append(apexes, apex)
	}
	ctx, cancel := context.WithTimeout(c.R.Context(), endpoint.WriteLeaderWait)
	defer cancel()
	view, confirmed, err := c.Backend.View(ctx)
	if err != nil {
		return endpoint.Errorf(http.StatusServiceUnavailable, "%v", err)
	}
	defer view.Close()
	if !confirmed {
		return endpoint.Errorf(http.StatusServiceUnavailable, "no leader confirms that the zones of this node are current")
	}
	c.W.Header().Set("Content-Type", "application/x-ndjson")
	if zonesync.WriteState(c, view, c.Caller, apexes) != nil {
		panic(http.ErrAbortHandler)
	}
	return nil
}
