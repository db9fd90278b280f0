package api

import (
	"errors"
	"net/http"
	"time"

	"github.com/eider-dns/eider/cluster/admin"
)

// getQueryCount counts the queries of a zone. It releases the slot of the request while it waits.
func (s *Server) getQueryCount(c *call) error {
	d := 2 * time.Second
	if text := c.r.URL.Query().Get("for"); text != "" {
		var err error
		if d, err = time.ParseDuration(text); err != nil || d <= 0 || d > admin.MaxAsked {
			return httpErrorf(http.StatusUnprocessableEntity, "for: invalid duration %.40q; expected at most %v, for example 2s", text, admin.MaxAsked)
		}
	}
	view, z, err := c.openZone()
	if err != nil {
		return err
	}
	view.Close()
	c.releaseSlot()
	out, err := c.s.admin.AskedOf(c.r.Context(), z.Apex, d)
	switch {
	case errors.Is(err, admin.ErrTooManyTails):
		return httpErrorf(http.StatusTooManyRequests, "%v", err)
	case err != nil:
		return httpErrorf(http.StatusNotFound, "Not Found: %v", err)
	}
	return c.writeJSON(http.StatusOK, out)
}
