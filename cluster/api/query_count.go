package api

import (
	"errors"
	"net/http"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/tail"
	"github.com/eider-dns/eider/cluster/tokens"
)

// getQueryCount counts the queries of a zone. It releases the slot of the request while it waits.
func getQueryCount(c *endpoint.Call) error {
	d := 2 * time.Second
	if text := c.R.URL.Query().Get("for"); text != "" {
		var err error
		if d, err = time.ParseDuration(text); err != nil || d <= 0 || d > tail.MaxCountPeriod {
			return endpoint.Invalidf("for: invalid duration %.40q; expected at most %v, for example 2s", text, tail.MaxCountPeriod)
		}
	}
	z, err := c.Zone()
	if err != nil {
		return err
	}
	c.ReleaseSlot()
	out, err := c.Admin.CountQueries(c.R.Context(), z.Apex, d)
	switch {
	case errors.Is(err, tail.ErrTooManyObservers):
		return endpoint.Errorf(http.StatusTooManyRequests, "%v", err)
	case err != nil:
		return endpoint.NotFoundf("%v", err)
	}
	if c.Caller.Role != tokens.Admin { // names reveal what clients do
		out.Names = []tail.TopEntry{}
	}
	return c.WriteJSON(http.StatusOK, out)
}
