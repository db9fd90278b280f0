package endpoint

import (
	"context"
	"net/url"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store/record"
)

const (
	// defaultSecondaryWait and maxSecondaryWait are the default and the maximum of the parameter
	// within.
	defaultSecondaryWait = 10 * time.Second
	maxSecondaryWait     = 10 * time.Minute
)

// SecondaryStatus is the result of waiting for secondaries.
type SecondaryStatus = client.SecondaryStatus

// parseWithin returns the time to wait for secondaries.
func parseWithin(q url.Values) (time.Duration, error) {
	text := q.Get("within")
	if text == "" {
		return defaultSecondaryWait, nil
	}
	d, err := time.ParseDuration(text)
	if err != nil || d < 0 || d > maxSecondaryWait {
		return 0, Invalidf("within: invalid duration %.40q; expected at most %v, for example 30s", text, maxSecondaryWait)
	}
	return d, nil
}

// WaitForSecondaries waits until the secondaries have the zones, up to the time in the request. It
// releases the slot of the request.
func (c *Call) WaitForSecondaries(zones []record.ZoneSerial) (out SecondaryStatus, err error) {
	timeout, err := parseWithin(c.R.URL.Query())
	if err != nil {
		return out, err
	}
	c.ReleaseSlot()
	ctx, cancel := context.WithTimeout(c.R.Context(), timeout)
	defer cancel()

	// Their lookups must not use up the time for the secondaries.
	unawaited := make(chan []notify.UnawaitedServer, 1)
	go func() { unawaited <- c.Admin.UnawaitedServers(ctx, zones) }()

	out.Lacking, err = c.Admin.WaitForSecondaries(ctx, zones)
	out.Unawaited = <-unawaited
	out.Arrived = err == nil && len(out.Lacking) == 0
	out.NoSecondaries = out.Arrived && c.Admin.LacksSecondaries(zones)
	if err != nil {
		out.Error = err.Error()
	}
	c.ExtendWriteDeadline()
	c.hideSecondaries(&out)
	return out, nil
}

// hideSecondaries removes the secondaries that the caller may not know, with their addresses and keys.
func (c *Call) hideSecondaries(status *SecondaryStatus) {
	if !c.IsRestricted() {
		return
	}

	all, err := c.Admin.LocalView()
	if err != nil {
		status.Lacking = nil
		status.Unawaited = nil
		return
	}
	defer all.Close()

	view := c.Restrict(all)
	isHidden := func(zone string) bool {
		apex, err := record.ParseName(zone)
		return err != nil || !IsZoneVisible(view, apex) || IsNarrow(view, apex)
	}
	status.Lacking = slices.DeleteFunc(status.Lacking, func(s notify.SecondaryStatus) bool { return isHidden(s.Zone) })
	status.Unawaited = slices.DeleteFunc(status.Unawaited, func(s notify.UnawaitedServer) bool { return isHidden(s.Zone) })
}
