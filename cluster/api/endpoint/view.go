package endpoint

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// OpenView returns a snapshot of the store as the client of the request may see it. The handler must
// close it. It contains every change that any node has acknowledged. If no leader confirms that
// within readLeaderWait, it is the state of this node, and the response gets the header Eider-Stale.
func (c *Call) OpenView() (store.Reader, error) {
	view, confirmed, err := c.openViewWithin(readLeaderWait)
	if err == nil && !confirmed {
		c.W.Header().Set("Eider-Stale", staleness(c.Admin.Status()))
	}
	return view, err
}

// openViewWithin waits up to the given time for a leader to confirm the view.
func (c *Call) openViewWithin(wait time.Duration) (view store.Reader, confirmed bool, err error) {
	ctx, cancel := context.WithTimeout(c.R.Context(), wait)
	defer cancel()
	if view, confirmed, err = c.Admin.View(ctx); err != nil {
		return nil, false, Errorf(http.StatusServiceUnavailable, "%v", err)
	}
	return c.Restrict(view), confirmed, nil
}

// findZone returns the zone in the path. For the ID of a variant, it also checks that the route
// accepts variants, and that this one exists.
func (c *Call) findZone(view store.Reader) (record.Zone, error) {
	apex, viewName, err := ParseVariantID(c.R.PathValue("zone"))
	if err != nil {
		return record.Zone{}, err
	}

	z, ok := record.ZoneAt(view, apex)
	switch {
	case !ok:
		return record.Zone{}, ZoneNotFound(apex)
	case viewName == "":
		return z, nil
	case c.Route.checkVariant == nil:
		return z, Invalidf("this is the same in all views; use the zone %s", z.Apex)
	}
	return z, c.Route.checkVariant(view, z, viewName)
}

// OpenLocalZone is like OpenZone, but does not ask the leader if this node has the zone. It is for
// changes that are evaluated when they are applied. Asking the leader took half of the time of a
// change.
func (c *Call) OpenLocalZone() (view store.Reader, z record.Zone, err error) {
	if view, err = c.Admin.LocalView(); err == nil {
		view = c.Restrict(view)
		if z, err = c.findZone(view); err == nil {
			return view, z, nil
		}
		view.Close()
	}
	return c.OpenZone()
}

// OpenZone returns the zone in the path and its view. Unless there is an error, the handler must
// close the view.
func (c *Call) OpenZone() (view store.Reader, z record.Zone, err error) {
	if view, err = c.OpenView(); err != nil {
		return nil, z, err
	}
	if z, err = c.findZone(view); err == nil {
		return view, z, nil
	}
	view.Close()

	if c.R.Method == http.MethodGet || IsPreview(c.R) || c.W.Header().Get("Eider-Stale") == "" {
		return nil, z, err
	}

	// The request is a change, and no leader has confirmed that the zone is missing. During an election
	// it may be missing only on this node, and a client would create it again. So wait longer.
	c.W.Header().Del("Eider-Stale")
	view, confirmed, err := c.openViewWithin(WriteLeaderWait)
	if err != nil {
		return nil, z, err
	}
	if z, err = c.findZone(view); err != nil {
		view.Close()
		if !confirmed {
			err = Errorf(http.StatusServiceUnavailable,
				"not done, may be repeated: this node has no such zone, and no leader can confirm that it does not exist")
		}
	}
	return view, z, err
}

// Zone returns the zone in the path, for handlers that need no view.
func (c *Call) Zone() (record.Zone, error) {
	view, z, err := c.OpenZone()
	if err == nil {
		view.Close()
	}
	return z, err
}

// CatchUp waits like OpenView until this node is up to date, for handlers that need no view.
func (c *Call) CatchUp() error {
	view, err := c.OpenView()
	if err == nil {
		view.Close()
	}
	return err
}

// OnView returns a handler that calls h with the result of Call.OpenView.
func OnView(h func(*Call, store.Reader) error) func(*Call) error {
	return func(c *Call) error {
		view, err := c.OpenView()
		if err != nil {
			return err
		}
		defer view.Close()
		return h(c, view)
	}
}

// OnZone returns a handler that calls h with the result of Call.OpenZone.
func OnZone(h func(*Call, store.Reader, record.Zone) error) func(*Call) error {
	return func(c *Call) error {
		view, z, err := c.OpenZone()
		if err != nil {
			return err
		}
		defer view.Close()
		return h(c, view, z)
	}
}

// staleness returns the number of seconds since the node was last current, as text.
func staleness(st monitor.NodeStatus) string { return strconv.Itoa(max(int(st.Staleness), 0)) }
