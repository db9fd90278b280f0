// Package api is the HTTP server of a node and its Eider API below /eider/v1. The server also
// provides the PowerDNS API below /api (package powerdns), the sign-in routes (package signin), and
// the web interface below /ui/ (package web).
//
// admin.Server executes the requests, as it does for the admin socket, so that a change has the
// same effect on every path. The package must not depend on Raft or on DNS sockets.
package api

import (
	"net/http"
	"net/url"
	"strings"
	"sync"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/api/internal/zoneimport"
	"github.com/eider-dns/eider/cluster/api/powerdns"
	"github.com/eider-dns/eider/cluster/api/signin"
	"github.com/eider-dns/eider/cluster/api/web"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/route"
	"github.com/eider-dns/eider/nameserver/access"
)

// Options configures a Server.
type Options = endpoint.Options

// Server handles the requests. It is an http.Handler for Prefixes, and safe for concurrent use.
type Server struct {
	Options
	env          *endpoint.Env
	routes       []*endpoint.Route
	mux          *http.ServeMux
	forOperators capacity
	forOthers    capacity
	importer     *zoneimport.Importer
	events       eventHub
	limiter      rateLimiter
	openAPI      func() []byte

	dynDNSLog, dynDNSWarningLog access.LogLimiter // limit the log entries about refused updates and ignored addresses

	recordCounts recordCounts
}

// Prefixes are the paths that a Server handles at http_loc. At the admin socket and at
// operator_loc, it only handles those below EiderPrefix.
var Prefixes = []string{"/api", "/eider/v1", "/ui", dynDNSPath, "/"}

// EiderPrefix is the path prefix of the Eider API.
const EiderPrefix = endpoint.EiderPath + "/"

// Routes returns all routes of the admin socket and operator_loc.
func Routes() []*route.Route {
	out := client.Routes()
	for _, r := range (&Server{}).allRoutes() {
		if strings.HasPrefix(r.Path, EiderPrefix) {
			out = append(out, &r.Route)
		}
	}
	return out
}

// New returns a Server.
func New(o Options) *Server {
	s := &Server{
		Options: o, mux: http.NewServeMux(),
		forOperators: newCapacity(), forOthers: newCapacity(), importer: zoneimport.New(checkImportedName),
	}

	s.env = endpoint.NewEnv(&s.Options)
	s.events.admin = o.Admin

	s.routes = s.allRoutes()
	for _, r := range s.routes {
		s.mux.HandleFunc(r.Pattern(), s.handler(r))
	}
	s.openAPI = sync.OnceValue(s.buildOpenAPI)
	return s
}

// ServeHTTP finds the route of a request. It accepts the paths that PowerDNS clients send: with
// double and trailing slashes, and a slash inside a name as %2F or =2F.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if isDynDNSPath(r) {
		s.serveDynDNS(w, r)
		return
	}

	from := s.senderOf(r)
	r = from.attachTo(r)

	if r.URL.Path == "/" || r.URL.Path == "/ui" || strings.HasPrefix(r.URL.Path, web.Root) {
		if _, err := signin.Authorize(s.env, r, &route.Route{}); err != nil {
			endpoint.WriteError(w, err)
			return
		}
		web.ServeHTTP(w, r)
		return
	}

	w.Header().Set("X-Content-Type-Options", "nosniff") // the response contains text of users
	w.Header().Set("Cache-Control", "no-store")         // the response is only for this caller: caches ignore X-API-Key

	u := *r.URL
	u.RawPath = normalizePath(r.URL.EscapedPath())
	var err error
	if u.Path, err = url.PathUnescape(u.RawPath); err != nil {
		endpoint.WriteError(w, endpoint.Errorf(http.StatusBadRequest, "invalid path %.80q: %v", u.RawPath, err))
		return
	}

	normalized := *r
	normalized.URL = &u
	if _, pattern := s.mux.Handler(&normalized); pattern == "" {
		s.routeNotFound(w, &normalized)
		return
	}
	s.mux.ServeHTTP(w, &normalized)
}

// normalizePath returns an escaped path in the form that the routes expect.
func normalizePath(path string) string {
	path = strings.NewReplacer("%2F", "=2F", "%2f", "=2F").Replace(path)
	for strings.Contains(path, "//") {
		path = strings.ReplaceAll(path, "//", "/")
	}

	path = escapeDotSegments(path)
	path = strings.TrimSuffix(path, "/")
	if path == "" {
		return "/"
	}
	return path
}

// escapeDotSegments escapes the path segments . and .., which are names here, such as that of the
// root zone, so that http.ServeMux does not resolve them.
func escapeDotSegments(path string) string {
	parts := strings.Split(path, "/")
	for i, part := range parts {
		if plain := strings.ReplaceAll(strings.ToUpper(part), "%2E", "."); plain == "." || plain == ".." {
			parts[i] = strings.ReplaceAll(plain, ".", "=2E")
		}
	}
	return strings.Join(parts, "/")
}

// routeNotFound responds to a request without a route. If the path has routes for other methods,
// the response lists them.
func (s *Server) routeNotFound(w http.ResponseWriter, r *http.Request) {
	var allow []string
	for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete} {
		other := *r
		other.Method = method
		if _, pattern := s.mux.Handler(&other); pattern != "" {
			allow = append(allow, method)
		}
	}

	if allow == nil {
		endpoint.WriteError(w, endpoint.Errorf(http.StatusNotFound, "Not Found"))
		return
	}

	w.Header().Set("Allow", strings.Join(allow, ", "))
	endpoint.WriteError(w, endpoint.LabeledErrorf(http.StatusMethodNotAllowed, "%s supports %s",
		r.URL.Path, strings.Join(allow, ", ")))
}

// handler returns the handler of a route, including authorization, rate limiting and error
// responses.
func (s *Server) handler(r *endpoint.Route) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		paceBody(w, req)
		caller, err := signin.Authorize(s.env, req, &r.Route)
		caller.Reason = operator.UserReason(req.Header.Get(client.ReasonHeader))

		if err == nil {
			err = powerdns.CheckServerID(req)
		}
		if err == nil {
			err = r.Check(req)
		}

		release := func() {}
		if err == nil && r.Role != route.NoAuth { // unauthenticated requests use no slot
			release, err = s.admit(req, caller)
		}
		if err == nil {
			defer release()
			err = r.Serve(s.env, w, req, caller, release)
		}

		if err != nil {
			endpoint.WriteError(w, err)
		}
	}
}
