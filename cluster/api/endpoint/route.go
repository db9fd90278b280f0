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
	"github.com/eider-dns/eider/cluster/route"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/store/record"
)

// EiderPath is the path prefix of the Eider API.
const EiderPath = client.EiderPath

// isEiderAPI reports whether the request is for the Eider API.
func isEiderAPI(r *http.Request) bool { return strings.HasPrefix(r.URL.Path, EiderPath+"/") }

// Route is a route and its handler.
type Route struct {
	route.Route
	handle       func(*Call) error
	needsAdmin   bool         // the handler uses Env.Admin
	anyQuery     bool         // unknown query parameters are ignored
	repeatable   string       // the query parameter that may occur several times
	checkVariant variantCheck // nil: the route does not accept IDs of zone variants
	headers      []Parameter  // see WithHeader

	isOnce bool // see Once
	replay func(*Call, record.Result) error
}

// Parameter is a query parameter.
type Parameter = route.Parameter

// NewRoute returns a route. in and out are values of the types of the request and response body.
func NewRoute(
	method, path string, role tokens.Role, summary string, query []Parameter, in, out any, status int, handle func(*Call) error,
) *Route {
	r := route.Route{Method: method, Path: path, Role: role, Sum: summary, Query: query, In: in, Out: out, Status: status}
	return Handle(&r, handle)
}

// Handle returns a copy of a declared route, such as one of package client, with its handler.
func Handle(declared *route.Route, handle func(*Call) error) *Route {
	r := &Route{Route: *declared, handle: handle}
	r.Query = slices.Clip(r.Query) // WithSandbox appends to it
	if r.HasParameter(dryRunParam) {
		r.Preview = ChangeResult{}
	}
	return r
}

// AllowRules also admits callers of role rules. checkPermission decides about their changes, and
// their views only contain the zones for which they have an access rule. Handlers of such routes
// must not reveal data from other sources than Call.OpenView.
func (r *Route) AllowRules() *Route {
	r.Ruled = true
	return r
}

// AllowAnyQuery marks a route that ignores unknown query parameters, since a third party adds them.
func (r *Route) AllowAnyQuery() *Route {
	r.anyQuery = true
	return r
}

// AllowRepeated marks a route whose handler reads all values of a query parameter.
func (r *Route) AllowRepeated(name string) *Route {
	r.repeatable = name
	return r
}

// cacheBusterParam is the parameter with which jQuery and other clients bypass caches.
const cacheBusterParam = "_"

// Check rejects a request that the backend does not support, and parameters that would be ignored,
// such as a misspelled filter or dry_run. PowerDNS clients may send other unknown parameters.
func (r *Route) Check(env *Env, req *http.Request) error {
	if r.needsAdmin && env.Admin == nil {
		return errUnsupported
	}

	isStrict := isEiderAPI(req) && !r.anyQuery
	if r.Method == http.MethodGet && !isStrict {
		return nil
	}

	query, err := url.ParseQuery(req.URL.RawQuery)
	if err != nil && isStrict {
		return Invalidf("invalid query: %v; nothing was changed", err)
	}
	for name, values := range query {
		resemblesDryRun := strings.NewReplacer("-", "", "_", "").Replace(strings.ToLower(name)) == "dryrun"
		switch {
		case name == cacheBusterParam && r.Method == http.MethodGet:
		case isStrict && name != r.repeatable && slices.ContainsFunc(values, func(v string) bool { return v != values[0] }):
			return Invalidf("the parameter %.40q has several values, expected one; nothing was changed", name)
		case r.HasParameter(name), name == dryRunParam && !IsPreview(req):
		case name == dryRunParam:
			return Invalidf("%s %s does not support dry runs; nothing was changed", r.Method, r.Path)
		case resemblesDryRun:
			return Invalidf("unknown parameter %.40q, use %s; nothing was changed", name, dryRunParam)
		case isStrict:
			return Invalidf("%s %s has no parameter %.40q; valid parameters: %s; nothing was changed",
				r.Method, r.Path, name, r.parameterNames())
		}
	}
	return r.checkWait(query, isStrict)
}

// checkWait validates the parameters wait and within, if the route has them.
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

// maxEmptyBody is the maximum length in bytes of a body without content.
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
		names = append(names, p[0])
	}
	return cmp.Or(strings.Join(names, ", "), "none")
}

// SkipLeaderCheck marks a route for administrators that reveals no secrets and has no effect, so
// that it works without a quorum (route.CheckSkipped).
func (r *Route) SkipLeaderCheck() *Route {
	r.Confirm = route.CheckSkipped
	return r
}

// Serve runs the handler for an authorized caller. The handler calls releaseSlot before a long wait.
func (r *Route) Serve(env *Env, w http.ResponseWriter, req *http.Request, caller operator.Caller, releaseSlot func()) error {
	if err := r.checkNoBody(w, req); err != nil {
		return err
	}
	if env.Admin != nil {
		if err := env.Admin.ConfirmCaller(req, &r.Route, caller, WriteLeaderWait); err != nil {
			return ChangeError(err)
		}
	}
	err := r.handleOnce(&Call{
		Env: env, W: w, R: req.WithContext(callContext(req, caller)), Received: req, Caller: caller,
		bodyHash: sha256.New(), ReleaseSlot: releaseSlot, Route: r, bodyLimit: r.BodyLimit(maxBody),
	})
	if err == nil || errors.Is(err, errResponseSent) {
		return nil
	}
	var httpErr *Error
	if errors.As(err, &httpErr) && httpErr.Status == http.StatusGatewayTimeout {
		return err // the change may have been applied
	}
	if invalid := caller.Verify(); invalid != nil { // however the handler has reported it
		return ChangeError(invalid)
	}
	return err
}

// errUnsupported is the response of a Backend that is not an *admin.Server to newer routes.
var errUnsupported = NotFoundf("the backend of this node does not support this request")

// WithAdmin marks a route whose handler uses Env.Admin.
func (r *Route) WithAdmin() *Route {
	r.needsAdmin = true
	return r
}

// variantCheck returns an error if a zone has no variant for a view.
type variantCheck func(view operator.Reader, z record.Zone, viewName string) error

// AllowVariants makes a route accept the IDs of zone variants, such as example.org..office.
func (r *Route) AllowVariants(check variantCheck) *Route {
	r.checkVariant = check
	return r
}
