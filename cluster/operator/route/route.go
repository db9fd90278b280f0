// Package route defines the format of HTTP routes, and generates their OpenAPI description.
//
// Permissions, body limits and request URLs are all derived from the Route, so they are only
// defined once.
//
// It must not depend on what a route does.
package route

import (
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/operator/callers"
)

// Roles of routes that cannot be assigned to a token.
const (
	NoAuth  callers.Role = ""    // no authentication
	AnyRole callers.Role = "any" // any authenticated caller
)

// Route describes an HTTP route.
type Route struct {
	Method, Path string       // in the syntax of http.ServeMux
	Role         callers.Role // required role; callers.Admin is always sufficient
	Ruled        bool         // also open to the role callers.Rules, which access rules restrict
	Summary      string       // summary in one line
	Query        []Parameter
	In, Out      any         // values of the body types, or a Body; nil: no body, or not JSON
	Status       int         // HTTP status of success
	Preview      any         // response with dry_run, if its type differs from Out; nil: no dry run
	Sandboxed    bool        // the dry run uses a sandbox: the route may do more than make a change
	Confirm      LeaderCheck // see the method LeaderCheck
}

// LeaderCheck determines whether a node catches up with the leader and verifies the token or session
// of the caller again before it serves a request. A node that lags may not know of their removal.
type LeaderCheck uint8

// The kinds of checks. Changes are protected by preconditions in any case.
const (
	CheckRequired  LeaderCheck = iota // the request fails without a quorum
	CheckAttempted                    // without a leader, the data of this node decides
	CheckSkipped                      // the route reveals no secrets, and has no effect except changes
)

// LeaderCheck returns the check of a route. Only routes for administrators can reveal secrets or act
// outside the log, and those with a dry run only make a change.
func (r *Route) LeaderCheck() LeaderCheck {
	if r.Role != callers.Admin || (r.Preview != nil && !r.Sandboxed) {
		return CheckSkipped
	}
	return r.Confirm
}

// Parameter is a query parameter or a header: its name and description.
type Parameter [2]string

// Body describes a body with more properties than its type.
type Body struct {
	Of    any    // value of the body type; nil: not JSON
	Type  string // Content-Type; empty: JSON
	Lines bool   // JSON Lines: one value per line
	Max   int64  // maximum length in bytes; 0: the default limit
	Last  any    // with Lines: value of the type of the last line, if it differs
	JSON  any    // with Type: value of the body type for Accept: application/json
}

// Pattern returns the route in the syntax of http.ServeMux.
func (r *Route) Pattern() string { return r.Method + " " + r.Path }

// HasParameter reports whether the route has a query parameter.
func (r *Route) HasParameter(name string) bool {
	return slices.ContainsFunc(r.Query, func(p Parameter) bool { return p[0] == name })
}

// Roles returns the roles that can use the route, except callers.Admin.
func (r *Route) Roles() []callers.Role {
	if r.Ruled {
		return []callers.Role{r.Role, callers.Rules}
	}
	return []callers.Role{r.Role}
}

// Allows reports whether a role can use the route.
func (r *Route) Allows(role callers.Role) bool {
	switch {
	case role == callers.Admin, r.Role == NoAuth:
		return true
	case r.Role == AnyRole && role != "":
		return true
	}
	return slices.Contains(r.Roles(), role)
}

// BodyLimit returns the maximum length of the body in bytes, or defaultLimit if the route sets
// none.
func (r *Route) BodyLimit(defaultLimit int64) int64 {
	if b, ok := r.In.(Body); ok && b.Max > 0 {
		return b.Max
	}
	return defaultLimit
}

// URL returns the path and query string of a request. Values of q that belong to the path are
// inserted there.
func (r *Route) URL(q url.Values) string {
	path := r.Path
	rest := maps.Clone(q)
	for name := range q {
		if placeholder := "{" + name + "}"; strings.Contains(path, placeholder) {
			path = strings.Replace(path, placeholder, url.PathEscape(q.Get(name)), 1)
			delete(rest, name)
		}
	}
	if len(rest) == 0 {
		return path
	}
	return path + "?" + rest.Encode()
}
