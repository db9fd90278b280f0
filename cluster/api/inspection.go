package api

import (
	"cmp"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor/inspect"
	"github.com/eider-dns/eider/cluster/monitor/statistics"
	"github.com/eider-dns/eider/cluster/monitor/tail"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// inspectionRoutes returns the routes for statistics, lookups and delegations.
func inspectionRoutes() []*endpoint.Route {
	period := []endpoint.Parameter{{"period", "hour, day (the default), week or month"}}
	lookup := []endpoint.Parameter{
		{"name", "query name, or an address to query its PTR record"},
		{"type", "query type, by default A"},
		{"node", "ID of a member, by default all members"},
		{"from", "address of the client, for views, weighted pools and access rules"},
		{"dnssec", "1: set the DO bit"},
	}
	get := func(path string, role callers.Role, summary string, query []endpoint.Parameter, out any, handle func(
		*endpoint.Call,
	) error,
	) *endpoint.Route {
		return endpoint.NewRoute(http.MethodGet, path, role, summary, query, nil, out, http.StatusOK, withInspector(handle))
	}
	return []*endpoint.Route{
		get(endpoint.EiderPath+"/statistics", callers.Read, "show the query statistics of all nodes", period,
			inspect.QueryStatistics{}, getStatistics),
		get(endpoint.EiderPath+"/statistics/top", callers.Admin,
			"list the most frequent names, clients and zones of the nodes with top_queries", period, inspect.TopQueries{}, getTopQueries),
		get(endpoint.EiderPath+"/lookup", callers.Read, "show the response of each node to a query", lookup,
			lookupResult{}, endpoint.OnView(getLookup)).AllowRules(),
		endpoint.Handle(client.RouteDelegation.Route, withInspector(getDelegation)),
	}
}

// withInspector refuses a request if the node has no Inspector.
func withInspector(handle func(*endpoint.Call) error) func(*endpoint.Call) error {
	return func(c *endpoint.Call) error {
		if c.Inspector == nil {
			return endpoint.NotFoundf("the backend of this node does not support this request")
		}
		return handle(c)
	}
}

func parsePeriod(c *endpoint.Call) (statistics.Period, error) {
	name := cmp.Or(c.R.URL.Query().Get("period"), "day")
	p, ok := statistics.PeriodNamed(name)
	if !ok {
		return p, endpoint.Invalidf("period: unknown period %.40q; valid periods: hour, day, week, month", name)
	}
	return p, nil
}

func getStatistics(c *endpoint.Call) error {
	p, err := parsePeriod(c)
	if err != nil {
		return err
	}
	return c.WriteJSON(http.StatusOK, c.Inspector.QueryStatistics(c.R.Context(), p))
}

func getTopQueries(c *endpoint.Call) error {
	p, err := parsePeriod(c)
	if err != nil {
		return err
	}
	return c.WriteJSON(http.StatusOK, c.Inspector.TopQueries(c.R.Context(), p))
}

func parseLookup(c *endpoint.Call) (q inspect.Query, err error) {
	params := c.R.URL.Query()
	q.Node = params.Get("node")
	q.DNSSEC = endpoint.IsSet(c.R, "dnssec")

	name := params.Get("name")
	typeName := cmp.Or(params.Get("type"), "A")
	if address, err := netip.ParseAddr(name); err == nil {
		address = address.Unmap()
		name = diagnose.ReverseName(netip.PrefixFrom(address, address.BitLen()))
		typeName = cmp.Or(params.Get("type"), "PTR")
	}

	if q.Name, err = zonefile.ParseName(name); err != nil {
		return q, endpoint.InvalidField("name", "%v", err)
	}
	var ok bool
	if q.Type, ok = zonefile.ParseType(typeName); !ok {
		return q, endpoint.InvalidField("type", "unknown record type %.40q; for example AAAA", params.Get("type"))
	}

	if text := params.Get("from"); text != "" {
		if q.From, err = netip.ParseAddr(text); err != nil {
			return q, endpoint.InvalidField("from", "invalid address %.40q; for example 192.0.2.1", text)
		}
		q.From = q.From.Unmap().WithZone("")
	}
	return q, nil
}

// lookupResult contains the responses of nodes, and the access rules that cause a REFUSED.
type lookupResult struct {
	inspect.LookupResult
	Refusal *diagnose.Refusal `json:"refusal,omitempty"` // not for the role rules
}

// getLookup responds with the responses of nodes to a query. Callers of role rules can only look up
// names in their zones, and get no records of other zones, to which a CNAME may lead. Limited
// callers get only their own records.
func getLookup(c *endpoint.Call, view store.Reader) error {
	q, err := parseLookup(c)
	if err != nil {
		return err
	}

	if c.IsRestricted() {
		if err := checkRestrictedLookup(c, view, &q); err != nil {
			return err
		}
		q.IsDataVisible = func(owner record.Name, t record.Type, data []byte) bool {
			return !endpoint.IsAnswerOfOthers(view, owner, t, data) && !endpoint.IsClosedAnswer(view, owner, t, data)
		}
	}
	q.IsVisible = func(owner record.Name, t record.Type) bool {
		z, ok := record.ZoneFor(endpoint.Unrestricted(view), owner, t)
		isReadable := ok && endpoint.IsZoneVisible(view, z.Apex) && endpoint.IsRRsetReadable(view, z.Apex, owner, t)
		return !c.IsRestricted() || (isReadable && !endpoint.HasClosedNames(view, z.Apex, owner, t))
	}

	var out lookupResult
	if out.LookupResult, err = c.Inspector.Lookup(c.R.Context(), q); err != nil {
		return endpoint.InvalidInput(err)
	}
	if !c.IsRestricted() && slices.ContainsFunc(out.Nodes, inspect.NodeResponse.IsRefused) {
		out.Refusal = diagnose.ExplainRefusal(view, q.Name, q.Type, q.From)
	}
	return c.WriteJSON(http.StatusOK, out)
}

// checkRestrictedLookup returns an error if a caller of role rules may not send a query.
func checkRestrictedLookup(c *endpoint.Call, view store.Reader, q *inspect.Query) error {
	if q.From.IsValid() { // the responses would reveal views and access rules
		return endpoint.FieldErrorf(http.StatusForbidden, "from", "%s cannot choose a client address; %s", c.Caller.Who, c.AdminContacts())
	}

	z, ok := view.ZoneOf(q.Name)
	if !ok {
		return endpoint.FieldErrorf(http.StatusNotFound, "name", "no zone contains %s", q.Name)
	}
	return c.CheckReadable(view, z.Apex, q.Name)
}

// getDelegation verifies the delegation of a zone. It releases the slot of the request while it
// waits for the parent zone.
func getDelegation(c *endpoint.Call) error {
	view, z, err := c.OpenZone()
	if err != nil {
		return err
	}
	child := inspect.ReadChildZone(view, z)
	view.Close()
	c.ReleaseSlot()
	out, err := c.Inspector.VerifyDelegation(c.R.Context(), child)
	if err != nil {
		return endpoint.Errorf(http.StatusTooManyRequests, "%v", err)
	}
	return c.WriteJSON(http.StatusOK, out)
}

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
	if c.Caller.Role != callers.Admin { // names reveal what clients do
		out.Names = []tail.TopEntry{}
	}
	return c.WriteJSON(http.StatusOK, out)
}
