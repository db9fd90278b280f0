package endpoint

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/cluster/operator/route"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// EiderPath is the path prefix of the Eider API.
const EiderPath = client.EiderPath

// isEiderAPI reports whether the request is for the Eider API.
func isEiderAPI(r *http.Request) bool { return strings.HasPrefix(r.URL.Path, EiderPath+"/") }

// Route is the declaration of an HTTP route together with its handler.
//
// NewRoute or Handle creates it. Methods such as AllowRules and Once then set options: they
// modify the route and return it for chaining, and must be called before it serves requests. For
// each request, the server authorizes the caller, and then calls Check and Serve.
type Route struct {
	route.Route
	handle       func(*Call) error // sends the response, or returns the error to send
	anyQuery     bool              // unknown query parameters are ignored
	repeatable   []string          // the query parameters that may occur several times
	checkVariant variantCheck      // nil: the route does not accept IDs of zone variants
	headers      []Parameter       // request headers that the handler reads itself (WithHeader)

	isOnce bool                             // a repeated request with the same Idempotency-Key is applied only once (Once)
	replay func(*Call, record.Result) error // responds to such a repeated request
}

// Parameter is the name and the description of a query parameter or a header.
type Parameter = route.Parameter

// NewRoute returns a route that requires role, and responds with status on success. in and out are
// values of the types of the request and response body; nil means no body, or one that is not JSON.
func NewRoute(
	method, path string, role callers.Role, summary string, query []Parameter, in, out any, status int, handle func(*Call) error,
) *Route {
	r := route.Route{Method: method, Path: path, Role: role, Summary: summary, Query: query, In: in, Out: out, Status: status}
	return Handle(&r, handle)
}

// Handle returns a copy of a declared route, such as one of package client, with its handler.
func Handle(declared *route.Route, handle func(*Call) error) *Route {
	r := &Route{Route: *declared, handle: handle}
	r.Query = slices.Clip(r.Query) // WithSandbox appends to it
	if r.HasParameter(parameters.DryRunName) {
		r.Preview = ChangeResult{}
	}
	return r
}

// AllowRules also admits callers of the role callers.Rules, whose permissions come from access rules.
// checkPermission decides about their changes, and their views only contain the zones for which they
// have an access rule. Handlers of such routes must not reveal data from other sources than
// Call.OpenView.
func (r *Route) AllowRules() *Route {
	r.Ruled = true
	return r
}

// AllowAnyQuery marks a route that ignores unknown query parameters, since a third party adds them.
func (r *Route) AllowAnyQuery() *Route {
	r.anyQuery = true
	return r
}

// AllowRepeated marks a route whose handler reads all values of some query parameters.
func (r *Route) AllowRepeated(names ...string) *Route {
	r.repeatable = names
	return r
}

// cacheBusterParam is the parameter with which jQuery and other clients bypass caches.
const cacheBusterParam = "_"

// Check rejects parameters that would be ignored, such as a misspelled filter or dry_run.
//
// The Eider API is strict: it rejects unknown parameters, and conflicting values of one parameter.
// PowerDNS clients may send unknown parameters, so their GET requests are not checked, and their
// other requests only for dry_run, wait and within.
func (r *Route) Check(req *http.Request) error {
	isStrict := isEiderAPI(req) && !r.anyQuery
	if r.Method == http.MethodGet && !isStrict {
		return nil
	}

	query, err := url.ParseQuery(req.URL.RawQuery)
	if err != nil && isStrict {
		return Invalidf("invalid query: %v; nothing was changed", err)
	}

	if err := parameters.CheckDryRun(req.URL.RawQuery, r.HasParameter(parameters.DryRunName)); err != nil {
		return Invalidf("%s %s: %v", r.Method, r.Path, err)
	}

	for name, values := range query {
		switch {
		case name == cacheBusterParam && r.Method == http.MethodGet:
			// Accepted with any values.
		case isStrict && !slices.Contains(r.repeatable, name) && slices.ContainsFunc(values, func(v string) bool { return v != values[0] }):
			return Invalidf("the parameter %.40q has several values, expected one; nothing was changed", name)
		case r.HasParameter(name), name == parameters.DryRunName:
			// Accepted: a declared parameter, or dry_run=0, which asks nothing of the route.
		case isStrict:
			return Invalidf("%s %s has no parameter %.40q; valid parameters: %s; nothing was changed",
				r.Method, r.Path, name, r.parameterNames())
		}
	}

	if slices.Contains(r.Query, parameters.Consent) {
		if _, err := operator.ParseChangeOptions(url.Values{ForceParam: query[ForceParam]}); err != nil {
			return Invalidf("%v; nothing was changed", err)
		}
	}
	return r.checkWait(query, isStrict)
}

// checkWait validates the parameters wait and within, if the route has them. wait names the servers
// that must have a change before the response, and within is the time to wait for secondaries.
func (r *Route) checkWait(query url.Values, isStrict bool) error {
	wait := query.Get("wait")
	isKnown := wait == "" || wait == "all" || wait == "secondaries"
	if r.HasParameter("wait") && !isKnown {
		return Invalidf("wait: invalid value %.40q, expected all or secondaries; nothing was changed", wait)
	}

	hasOnlyWithin := query.Get("within") != "" && wait == ""
	if isStrict && r.HasParameter("wait") && hasOnlyWithin {
		return Invalidf("within: only possible with wait=secondaries; nothing was changed")
	}

	if r.HasParameter("within") {
		_, err := parseWithin(query)
		return err
	}
	return nil
}

// maxEmptyBody is the maximum length in bytes of a body that counts as empty, such as {} with spaces.
const maxEmptyBody = 256

// checkNoBody rejects a body with content if a route of the Eider API would ignore it. Generated
// clients send {} or null.
func (r *Route) checkNoBody(w http.ResponseWriter, req *http.Request) error {
	if r.In != nil || req.ContentLength == 0 || !isEiderAPI(req) {
		return nil
	}

	body, err := io.ReadAll(http.MaxBytesReader(w, req.Body, maxEmptyBody))
	text := strings.Join(strings.Fields(string(body)), "")
	isEmpty := text == "" || text == "{}" || text == "null"
	if err == nil && isEmpty {
		return nil
	}
	return Invalidf("%s %s takes no body; valid query parameters: %s; nothing was changed", r.Method, r.Path, r.parameterNames())
}

// parameterNames lists the query parameters for a message.
func (r *Route) parameterNames() string {
	var names []string
	for _, p := range r.Query {
		names = append(names, p[0]) // the name; p[1] is the description
	}
	return cmp.Or(strings.Join(names, ", "), "none")
}

// SkipLeaderCheck marks a route for administrators that reveals no secrets and has no effect, so
// that it works without a quorum (route.CheckSkipped).
func (r *Route) SkipLeaderCheck() *Route {
	r.Confirm = route.CheckSkipped
	return r
}

// Serve runs the handler for an authorized caller. If it returns an error, the server must send that
// as the response.
//
// releaseSlot frees the place of the request among those that the server runs at the same time. The
// handler calls it, as Call.ReleaseSlot, before a long wait.
func (r *Route) Serve(env *Env, w http.ResponseWriter, req *http.Request, caller operator.Caller, releaseSlot func()) error {
	if err := r.checkNoBody(w, req); err != nil {
		return err
	}

	if err := env.Admin.ConfirmCaller(req, &r.Route, caller, WriteLeaderWait); err != nil {
		return ChangeError(err)
	}

	ctx := callContext(req, caller)
	err := r.handleOnce(&Call{
		Env: env, W: w, R: req.WithContext(ctx), Received: req, Caller: caller,
		bodyHash: sha256.New(), ReleaseSlot: releaseSlot, Route: r, bodyLimit: r.BodyLimit(maxBody),
	})
	if err == nil || errors.Is(err, errResponseSent) {
		return nil
	}

	if httpErr, ok := errors.AsType[*Error](err); ok && httpErr.Status == http.StatusGatewayTimeout {
		return err // the change may have been applied
	}

	// If the caller has lost access in the meantime, that is reported in place of the handler's error.
	if invalid := caller.Verify(); invalid != nil {
		return ChangeError(invalid)
	}

	harms := operator.HarmsOf(ctx)
	harms.WriteHeader(w.Header())
	return withRefusedHarms(err, harms)
}

// variantCheck returns an error if a zone has no variant for a view.
type variantCheck func(view store.Reader, z record.Zone, viewName string) error

// AllowVariants makes a route accept the IDs of zone variants. A variant is the PowerDNS term for a
// zone as the clients of one view see it: example.org..office is example.org in the view office.
func (r *Route) AllowVariants(check variantCheck) *Route {
	r.checkVariant = check
	return r
}
