package api

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/eider-dns/eider/nameserver/notify"
	"github.com/eider-dns/eider/store/record"
)

func (s *Server) getZoneSerials(c *call) error {
	view, z, err := c.openZone()
	if err != nil {
		return err
	}
	defer view.Close()
	where, err := c.s.admin.WhereIs(c.r.Context(), unrestricted(view), z)
	if err != nil {
		return httpErrorf(http.StatusServiceUnavailable, "%v", err)
	}
	return c.writeJSON(http.StatusOK, where)
}

const (
	// defaultSecondaryWait and maxSecondaryWait are the default and the maximum of the parameter
	// within.
	defaultSecondaryWait = 10 * time.Second
	maxSecondaryWait     = 10 * time.Minute
)

// secondaryStatus is the result of waiting for secondaries.
type secondaryStatus struct {
	Arrived bool           `json:"arrived"`           // all secondaries have the serial
	Lacking []notify.Place `json:"lacking,omitempty"` // secondaries that do not have it yet
	Error   string         `json:"error,omitempty"`   // reason why the status is unknown
}

// parseWithin returns the time to wait for secondaries.
func parseWithin(q url.Values) (time.Duration, error) {
	text := q.Get("within")
	if text == "" {
		return defaultSecondaryWait, nil
	}
	d, err := time.ParseDuration(text)
	if err != nil || d < 0 || d > maxSecondaryWait {
		return 0, httpErrorf(http.StatusUnprocessableEntity, "within: invalid duration %.40q; expected at most %v, for example 30s", text, maxSecondaryWait)
	}
	return d, nil
}

// waitForSecondaries waits until the secondaries have the zones, up to the time in the request. It
// releases the slot of the request.
func (c *call) waitForSecondaries(zones []record.ZoneSerial) (out secondaryStatus, err error) {
	if c.s.admin == nil {
		return out, errUnsupported
	}
	timeout, err := parseWithin(c.r.URL.Query())
	if err != nil {
		return out, err
	}
	c.releaseSlot()
	ctx, cancel := context.WithTimeout(c.r.Context(), timeout)
	defer cancel()
	out.Lacking, err = c.s.admin.Arrived(ctx, zones)
	if out.Arrived = err == nil && len(out.Lacking) == 0; err != nil {
		out.Error = err.Error()
	}
	c.extendWriteDeadline()
	return out, nil
}

func (s *Server) getSecondaryStatus(c *call) error {
	view, z, err := c.openZone()
	if err != nil {
		return err
	}
	view.Close()
	if text := c.r.URL.Query().Get("serial"); text != "" {
		n, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return httpErrorf(http.StatusUnprocessableEntity, "serial: invalid number %.40q", text)
		}
		z.Serial = uint32(n)
	}
	out, err := c.waitForSecondaries([]record.ZoneSerial{{Zone: z.Apex, Serial: z.Serial}})
	if err != nil {
		return err
	}
	return c.writeJSON(http.StatusOK, out)
}

// laggingPage is a page of the secondaries that lag behind.
type laggingPage struct {
	Behind   []notify.Place `json:"behind"`
	Next     string         `json:"next,omitempty"`
	Complete bool           `json:"complete"` // the status of all other secondaries is known
}

func (s *Server) getLaggingSecondaries(c *call) error {
	limit, err := c.rowLimit()
	if err != nil {
		return err
	}
	ctx, cancel := c.writeContext()
	defer cancel()
	list, err := c.s.admin.BehindAt(ctx, c.r.URL.Query().Get("after"), limit)
	if err != nil {
		return httpErrorf(http.StatusServiceUnavailable, "cannot get the lagging secondaries from the leader: %v", err)
	}
	out := laggingPage{Behind: list.Places, Complete: list.Complete}
	if len(list.Places) == limit {
		out.Next = list.Places[limit-1].Key()
	}
	return c.writeJSON(http.StatusOK, out)
}
