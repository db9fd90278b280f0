// Package api is the HTTP interface of a node: the PowerDNS API v1 below /api, so that PowerDNS
// clients work with any node, the Eider API below /eider/v1, and the web interface below /ui/.
//
// It authenticates and authorizes requests, and defines their JSON. admin.Server executes them, as
// it does for the admin socket, so that a change has the same effect on every path.
//
// It must not depend on Raft or on DNS sockets.
package api

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"errors"
	"hash"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api/web"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/oidc"
	"github.com/eider-dns/eider/cluster/route"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// Limits of requests.
const (
	// maxBody is the maximum length of a request body in bytes. Larger zones are loaded by `eider
	// zone load`.
	maxBody = 4 << 20
	// readWait is the time to wait for a leader before a read. Without one, the response shows the
	// data of this node.
	readWait = 250 * time.Millisecond
	// writeWait is the time to wait for a leader before a change. It is longer than an election,
	// and short enough for clients that time out after 5 s.
	writeWait = 4500 * time.Millisecond
	// bodyWait is the timeout for receiving a body, and sendWait for sending a part of a response.
	bodyWait = 30 * time.Second
	sendWait = 30 * time.Second
	// maxWorking is the number of requests that are handled at the same time. Up to maxWaiting
	// others wait.
	maxWorking = 64
	maxWaiting = 1024
)

// Backend executes the requests. It is an *admin.Server, except in tests. The interface is part of
// a release and gets no further methods: newer routes call the *admin.Server directly, and respond
// with 404 for any other Backend.
type Backend interface {
	Redeem(text, from string) (admin.Caller, error)
	SignIn(ctx context.Context, in admin.SignIn, from string) (admin.SignedIn, error)
	Resume(session, from string) (admin.SignedIn, error)
	View(ctx context.Context) (view admin.Reader, confirmed bool, err error)
	Here() admin.Reader
	Do(ctx context.Context, who admin.Caller, c record.Change) (record.Result, error)
	DoWhole(ctx context.Context, who admin.Caller, c record.Change, res record.Result) (record.Result, error)
	Try(view admin.Reader, who admin.Caller, c record.Change) (record.Result, []history.ChangeEntry, error)
	Different(res record.Result) []history.ChangeEntry
	Rehearse(view admin.Reader, who admin.Caller) (*admin.Preview, error)
	As(who admin.Caller) admin.Proposer
	ZoneLine(view admin.Reader, z record.Zone) admin.ZoneLine
	Refresh(ctx context.Context, apex record.Name) error
	Keys() ([]access.KeyInfo, error)
	Key(ctx context.Context, who admin.Caller, name record.Name) (admin.Key, error)
	AddKey(ctx context.Context, who admin.Caller, k admin.Key) (admin.Key, error)
	ReplaceKey(ctx context.Context, who admin.Caller, k admin.Key) (admin.Key, error)
	RemoveKey(ctx context.Context, who admin.Caller, name record.Name) error
	Served(ctx context.Context, index uint64) (serving, behind []string)
	Status() admin.NodeStatus
	Cluster(ctx context.Context) admin.ClusterStatus
	Now() (admin.Reader, error)
	Applied(ctx context.Context, index uint64) error
	Members(ctx context.Context) (admin.MemberList, error)
	ActOnMembers(ctx context.Context, who admin.Caller, act string, q url.Values) (admin.Done, error)

	// Changes of tokens, users and access rules are attributed to the caller in the context
	// (admin.WithCaller).
	Operator(conn *tls.ConnectionState, from string) (admin.Caller, error)
	Rules() ([]access.Rule, error)
	AddRule(ctx context.Context, rule access.Rule) (id int, res record.Result, err error)
	RemoveRule(ctx context.Context, id int) (record.Result, error)
	Tokens() ([]tokens.Token, error)
	AddToken(ctx context.Context, in admin.NewToken) (admin.NewToken, error)
	RemoveToken(ctx context.Context, name string) (record.Result, error)
	People() ([]tokens.User, error)
	AddPerson(ctx context.Context, name string, role tokens.Role) (admin.NewPerson, error)
	ResetPerson(ctx context.Context, name string) (admin.NewPerson, error)
	RemovePerson(ctx context.Context, name string) (record.Result, error)
}

// Options of a Server.
type Options struct {
	Door      Backend
	Notify    func(ctx context.Context, apex record.Name) error // makes the leader notify the secondaries of a zone
	Settings  func() map[string]string
	Rules     func(access.Reader) *access.Snapshot // returns the access rules of a view
	Figures   func() map[string]uint64             // returns query counters by their PowerDNS names; may be nil
	Plaintext bool                                 // accept plain HTTP from other hosts: a reverse proxy terminates TLS
	Version   string

	External func() string // URL of the node behind a reverse proxy; nil or empty: browsers connect directly

	OpenID func() *oidc.Client // returns the OpenID provider; nil: none is configured
	Groups func() []string     // returns the groups of the OpenID provider that access rules may name; may be nil
	Log    *slog.Logger        // for failed sign-ins at the OpenID provider; may be nil
}

// Server handles the requests. It is an http.Handler for Prefixes, and safe for concurrent use.
type Server struct {
	Options
	backend      Backend
	admin        *admin.Server // backend as its concrete type; nil if it has another one
	routes       []*apiRoute
	mux          *http.ServeMux
	activeSlots  chan struct{}
	waitingSlots chan struct{}
	searchSlot   chan struct{} // one search at a time
	importSlot   chan struct{} // one zone file at a time
	events       eventHub
	limiter      rateLimiter
	started      time.Time
	openAPI      func() []byte
}

// Prefixes are the paths that a Server handles at http_loc. At the admin socket and at
// operator_loc, it only handles those below Own.
var Prefixes = []string{"/api", "/eider/v1", "/ui", "/"}

// Own is the path prefix of the Eider API.
const Own = eiderPath + "/"

// Routes returns all routes of the admin socket and operator_loc.
func Routes() []*route.Route {
	out := admin.Routes()
	for _, r := range (&Server{}).allRoutes() {
		if strings.HasPrefix(r.Path, Own) {
			out = append(out, &r.Route)
		}
	}
	return out
}

// New returns a Server.
func New(o Options) *Server {
	s := &Server{
		Options: o, backend: o.Door, mux: http.NewServeMux(), started: time.Now(),
		activeSlots: make(chan struct{}, maxWorking), waitingSlots: make(chan struct{}, maxWaiting), searchSlot: make(chan struct{}, 1), importSlot: make(chan struct{}, 1),
	}
	s.admin, _ = o.Door.(*admin.Server)
	s.events.backend = o.Door
	s.routes = s.allRoutes()
	for _, r := range s.routes {
		s.mux.HandleFunc(r.Pattern(), s.handler(r))
	}
	s.openAPI = sync.OnceValue(s.buildOpenAPI)
	return s
}

// call is the state of one request.
type call struct {
	w        http.ResponseWriter
	r        *http.Request
	s        *Server
	caller   admin.Caller
	bodyHash hash.Hash // hash of the body read so far

	route     *apiRoute
	bodyLimit int64 // maximum length of the body in bytes

	releaseSlot func() // releases the slot among the active requests
	attempt     int    // number of times the change was rebuilt; each attempt has its own request ID

	servingNodes, laggingNodes []string         // after a change with wait=all: nodes that serve it, and those that do not yet
	secondaries                *secondaryStatus // after a change with wait=secondaries
}

// ServeHTTP finds the route of a request. It accepts the paths that PowerDNS clients send: with
// double and trailing slashes, and a slash inside a name as %2F or =2F.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/" || r.URL.Path == "/ui" || strings.HasPrefix(r.URL.Path, web.Root) {
		if _, err := s.authorize(r, &route.Route{}); err != nil {
			writeError(w, err)
			return
		}
		web.ServeHTTP(w, r)
		return
	}
	w.Header().Set("X-Content-Type-Options", "nosniff") // the response contains text of users
	w.Header().Set("Cache-Control", "no-store")         // the response is only for this caller: caches ignore X-API-Key
	path := strings.NewReplacer("%2F", "=2F", "%2f", "=2F").Replace(r.URL.EscapedPath())
	for strings.Contains(path, "//") {
		path = strings.ReplaceAll(path, "//", "/")
	}
	path = escapeDotSegments(path)
	if path = strings.TrimSuffix(path, "/"); path == "" {
		path = "/"
	}
	u := *r.URL
	u.RawPath = path
	var err error
	if u.Path, err = unescape(path); err != nil {
		writeError(w, httpErrorf(http.StatusBadRequest, "%v", err))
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
		writeError(w, httpErrorf(http.StatusNotFound, "Not Found"))
		return
	}
	w.Header().Set("Allow", strings.Join(allow, ", "))
	writeError(w, httpErrorf(http.StatusMethodNotAllowed, "Method Not Allowed: %s supports %s", r.URL.Path, strings.Join(allow, ", ")))
}

// handler returns the handler of a route, including authorization, rate limiting and error
// responses.
func (s *Server) handler(r *apiRoute) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		caller, err := s.authorize(req, &r.Route)
		if err == nil {
			err = checkServerID(req)
		}
		if err == nil {
			err = r.checkParameters(req)
		}
		if err == nil && r.needsAdmin && s.admin == nil {
			err = errUnsupported
		}
		if err == nil {
			leave := func() {}
			if r.Role != route.Open { // unauthenticated requests use no slot
				if r.Method != http.MethodGet {
					err = s.limiter.wait(req.Context(), caller.Who)
				}
				if err == nil {
					leave, err = s.acquireSlot(req.Context())
				}
			}
			if err == nil {
				leave = sync.OnceFunc(leave)
				defer leave()
				err = r.handle(&call{w: w, r: req, s: s, caller: caller, bodyHash: sha256.New(), releaseSlot: leave, route: r, bodyLimit: r.Limit(maxBody)})
			}
		}
		if err != nil && !errors.Is(err, errAnswered) {
			writeError(w, err)
		}
	}
}

// acquireSlot waits until fewer than maxWorking requests are active.
func (s *Server) acquireSlot(ctx context.Context) (leave func(), err error) {
	select {
	case s.waitingSlots <- struct{}{}:
	default:
		return nil, httpErrorf(http.StatusTooManyRequests, "%d requests are waiting already", maxWaiting)
	}
	defer func() { <-s.waitingSlots }()
	timeout := time.NewTimer(writeWait)
	defer timeout.Stop()
	select {
	case s.activeSlots <- struct{}{}:
		return func() { <-s.activeSlots }, nil
	case <-timeout.C:
		return nil, httpErrorf(http.StatusTooManyRequests, "%d requests are being handled", maxWorking)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// writeJSON sends v as the response.
func (c *call) writeJSON(status int, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	c.extendWriteDeadline()
	c.w.Header().Set("Content-Type", "application/json")
	c.w.WriteHeader(status)
	_, _ = c.w.Write(b) // ignore clients that have disconnected
	return nil
}

// noContent sends an empty response.
func (c *call) noContent() error {
	c.w.WriteHeader(http.StatusNoContent)
	return nil
}

// extendWriteDeadline gives the client sendWait for the next part of the response.
func (c *call) extendWriteDeadline() {
	_ = http.NewResponseController(c.w).SetWriteDeadline(time.Now().Add(sendWait)) // fails with a test recorder
}

// readJSON decodes the body, whatever its content type. The PowerDNS API ignores unknown members,
// since its clients send some. The Eider API rejects them: a misspelled member may be a condition,
// or limit an access rule.
func (c *call) readJSON(v any) error {
	_ = http.NewResponseController(c.w).SetReadDeadline(time.Now().Add(bodyWait))
	dec := json.NewDecoder(route.NewJSONReader(io.TeeReader(http.MaxBytesReader(c.w, c.r.Body, c.bodyLimit), c.bodyHash)))
	if isEiderAPI(c.r) {
		dec.DisallowUnknownFields()
	}
	err := dec.Decode(v)
	var tooLarge *http.MaxBytesError
	var wrongType *json.UnmarshalTypeError
	var httpErr *httpError
	switch {
	case errors.As(err, &httpErr):
		return err
	case errors.As(err, &tooLarge):
		return httpErrorf(http.StatusRequestEntityTooLarge, "the body is longer than %d bytes; send it in parts, or load a zone by `eider zone load`", c.bodyLimit)
	case errors.As(err, &wrongType):
		return httpErrorf(http.StatusUnprocessableEntity, "%s: unexpected JSON %s", cmp.Or(wrongType.Field, "the body"), wrongType.Value)
	case err != nil && strings.HasPrefix(err.Error(), "json: unknown field "):
		return httpErrorf(http.StatusUnprocessableEntity, "unknown member %s; see %s/openapi.json", strings.TrimPrefix(err.Error(), "json: unknown field "), eiderPath)
	case err != nil:
		return httpErrorf(http.StatusBadRequest, "invalid JSON body: %v", err)
	case dec.More():
		return httpErrorf(http.StatusBadRequest, "unexpected data after the JSON body")
	}
	return nil
}

// openView returns the current state as the caller may see it. It contains every change that any
// node has acknowledged. If no leader confirms that within readWait, it is the state of this node,
// and the response says so.
func (c *call) openView() (admin.Reader, error) {
	view, confirmed, err := c.openViewWithin(readWait)
	if err == nil && !confirmed {
		c.w.Header().Set("Eider-Stale", staleness(c.s.backend.Status()))
	}
	return view, err
}

// openViewWithin waits up to the given time for a leader to confirm the view.
func (c *call) openViewWithin(wait time.Duration) (view admin.Reader, confirmed bool, err error) {
	ctx, cancel := context.WithTimeout(c.r.Context(), wait)
	defer cancel()
	if view, confirmed, err = c.s.backend.View(ctx); err != nil {
		return nil, false, httpErrorf(http.StatusServiceUnavailable, "%v", err)
	}
	return c.restrict(view), confirmed, nil
}

// findZone returns the zone in the path.
func (c *call) findZone(view admin.Reader) (record.Zone, error) {
	apex, viewName, err := parseVariantID(c.r.PathValue("zone"))
	if err != nil {
		return record.Zone{}, err
	}
	z, ok := view.ZoneOf(apex)
	if !ok || !z.Apex.Equal(apex) {
		return record.Zone{}, httpErrorf(http.StatusNotFound, "Not Found: zone %s does not exist", apex)
	}
	return z, c.checkVariant(view, z, viewName)
}

// openLocalZone is like openZone, but does not ask the leader if this node has the zone. It is for
// changes that are evaluated when they are applied. Asking the leader took half of the time of a
// change.
func (c *call) openLocalZone() (view admin.Reader, z record.Zone, err error) {
	if view = c.s.backend.Here(); view != nil {
		view = c.restrict(view)
		if z, err = c.findZone(view); err == nil {
			return view, z, nil
		}
		view.Close()
	}
	return c.openZone()
}

// openZone returns the zone in the path and its view, which the caller must close.
func (c *call) openZone() (view admin.Reader, z record.Zone, err error) {
	if view, err = c.openView(); err != nil {
		return nil, z, err
	}
	if z, err = c.findZone(view); err == nil {
		return view, z, nil
	}
	view.Close()
	if c.r.Method == http.MethodGet || isPreview(c.r) || c.w.Header().Get("Eider-Stale") == "" {
		return nil, z, err
	}
	// A client would create the missing zone again. During an election it may exist, and only be
	// missing on this node.
	c.w.Header().Del("Eider-Stale")
	view, confirmed, err := c.openViewWithin(writeWait)
	if err != nil {
		return nil, z, err
	}
	if z, err = c.findZone(view); err != nil {
		view.Close()
		if !confirmed {
			err = httpErrorf(http.StatusServiceUnavailable, "not done, may be repeated: this node has no such zone, and no leader can confirm that it does not exist")
		}
	}
	return view, z, err
}
