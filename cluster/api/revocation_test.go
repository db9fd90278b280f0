package api

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/operator/route"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// laggingNode is a follower that sees an old view until it proposes a change or asks the leader.
type laggingNode struct {
	t     *testing.T
	admin *admin.Server
	api   *Server

	mu       sync.Mutex
	store    *storetest.Store // the data of the leader
	stale    *store.View      // nil: the node is up to date
	commits  int              // number of changes that were not refused
	noQuorum bool
	leader   atomic.Pointer[string] // ID of the leader that the node knows

	competing []record.Op // if set, the leader applies them before each proposal
}

// sharedView is a view that the test closes.
type sharedView struct{ *store.View }

func (sharedView) Close() {}

func noError(t *testing.T, err error) {
	t.Helper()
	require.NoError(t, err)
}

func newLaggingNode(t *testing.T) *laggingNode {
	n := &laggingNode{t: t, store: storetest.New(t)}
	n.leader.Store(new(string))
	proposer := proposerFunc(func(ctx context.Context, changes []record.Change) ([]record.Result, error) {
		return operator.ProposeAsCaller(ctx, operator.WithRequestIDs(n), operator.WithDefaultAuthor(ctx, changes))
	})
	var err error

	n.admin, err = admin.New(admin.Options{
		Proposer: proposer, Reader: n.view, ReadIndex: n.readIndex, WebURL: "http://localhost",
		Local: func() monitor.NodeStatus { return monitor.NodeStatus{Leader: *n.leader.Load()} },
		Tokens: &tokens.Store{
			View: func() tokens.Reader { return n.view() }, Propose: proposer,
			Confirm: func(ctx context.Context) bool { _, err := n.readIndex(ctx); return err == nil },
		},
		Access: &access.Editor{
			Secret: access.NewSecret(""), View: func() access.View { return n.view().(access.View) }, Propose: proposer,
		},
		Sessions: tokens.NewSigner(func(string) ([]byte, error) { return nil, errors.ErrUnsupported }),
		SSORole:  func([]string) (callers.Role, []string, time.Duration) { return callers.Admin, nil, time.Hour },
		Backup:   func(io.Writer) error { return nil },
	})

	noError(t, err)
	t.Cleanup(func() { n.admin.Close() })
	n.api = New(Options{Admin: n.admin})
	w := httptest.NewRecorder()
	r := newRequest("POST", "/eider/v1/changes", `{"ops":[{"do":"create-zone","name":"example.org."}]}`)
	n.api.ServeHTTP(w, r.WithContext(operator.WithCaller(r.Context(), operator.Caller{Role: callers.Admin})))
	require.Equal(t, http.StatusOK, w.Code, "creating the zone")
	return n
}

type proposerFunc func(context.Context, []record.Change) ([]record.Result, error)

func (f proposerFunc) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	return f(ctx, changes)
}

func (n *laggingNode) view() store.Reader {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.stale != nil {
		return sharedView{n.stale}
	}
	return n.store.View()
}

func (n *laggingNode) Applied() uint64 {
	view := n.view()
	defer view.Close()
	return view.Index()
}

func (n *laggingNode) readIndex(context.Context) (uint64, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.noQuorum {
		return 0, operator.ErrNoLeader
	}
	n.stale = nil
	return n.store.Current().Index, nil
}

func (n *laggingNode) Propose(_ context.Context, changes []record.Change) ([]record.Result, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.competing != nil {
		n.store.Must(n.competing...)
	}

	results := n.store.Apply(changes...)
	for _, res := range results {
		if res.Status != record.Refused {
			n.commits++
		}
	}

	n.stale = nil
	return results, nil
}

// snapshot returns the current data, to which fallBack returns the node.
func (n *laggingNode) snapshot() *store.View {
	view := n.store.View()
	n.t.Cleanup(view.Close)
	return view
}

func (n *laggingNode) fallBack(view *store.View) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stale = view
	n.commits = 0
}

func (n *laggingNode) addToken() string {
	token, err := n.admin.AddToken(n.t.Context(), accounts.NewToken{Name: "robot", Role: callers.Admin})
	noError(n.t, err)
	return token.Token
}

// addUser returns the session of the new administrator alice.
func (n *laggingNode) addUser() accounts.SignedIn {
	user, err := n.admin.AddUser(n.t.Context(), "alice", callers.Admin)
	noError(n.t, err)
	_, invite, _ := strings.Cut(user.Link, "#invite=")
	session, err := n.admin.SignIn(n.t.Context(), accounts.SignIn{Invite: invite, Password: "correct horse battery"}, "")
	noError(n.t, err)
	return session
}

// sessions returns the session list of another node.
func (n *laggingNode) sessions() *tokens.SessionList {
	return tokens.NewSessionList(&tokens.Store{View: func() tokens.Reader { return n.view() }, Propose: n.Propose})
}

// send sends a request to http_loc with a token or a session.
func (n *laggingNode) send(credential, method, path, body string) (int, string) {
	w := httptest.NewRecorder()
	r := newHTTPRequest(method, path, body)
	if _, err := tokens.Parse(credential); err == nil {
		r.Header.Set("X-API-Key", credential)
	} else {
		r.AddCookie(&http.Cookie{Name: "eider", Value: credential})
	}

	r.Header.Set("Idempotency-Key", "key")
	n.api.ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

// remoteClient returns a client of operator_loc.
func (n *laggingNode) remoteClient(token string) *client.Client {
	t := n.t
	dir := t.TempDir()
	self := pki.Name{Cluster: "eider", Role: pki.RoleNode, ID: "0"}
	files := pki.Files{CA: filepath.Join(dir, "ca.pem"), Cert: filepath.Join(dir, "0.pem"), Key: filepath.Join(dir, "0.key")}

	ca, err := pki.NewCA("eider", time.Now(), time.Hour)
	noError(t, err)
	cert, key, err := ca.Issue(self, nil, time.Now(), time.Hour)
	noError(t, err)
	noError(t, pki.WriteBundle(files.CA, []*x509.Certificate{ca.Cert}))
	noError(t, pki.WritePair(files.Cert, files.Key, []*x509.Certificate{cert}, key, true))

	keys, err := pki.Open(pki.Options{Self: self, Look: -1, Files: files})
	noError(t, err)
	t.Cleanup(keys.Close)
	addr, err := n.admin.ListenRemote("127.0.0.1:0", keys)
	noError(t, err)

	options := pki.Client{CA: files.CA, Cluster: "eider"}
	conf, err := options.Config()
	noError(t, err)
	c := client.NewRemote(addr, conf, token)
	t.Cleanup(c.Close)
	return c
}

const addRecordBody = `{"ops":[{"do":"add","name":"www.example.org.","type":"A","ttl":60,"records":["192.0.2.1"]}]}`

// validBodies has a body for each route that examines it before it contacts the leader.
var validBodies = map[string]string{
	"POST /eider/v1/changes":                      addRecordBody,
	"PATCH /eider/v1/zones/{zone}/settings":       `{"serial":"unixtime"}`,
	"POST /eider/v1/zones/{zone}/import":          "@ 60 SOA ns admin 1 1 1 1 1\n@ 60 NS ns.example.net.\n",
	"POST /api/v1/servers/{server}/zones":         `{"name":"example.net.","kind":"Native","nameservers":["ns.example.org."]}`,
	"PATCH /api/v1/servers/{server}/zones/{zone}": `{"rrsets":[{"changetype":"DELETE","name":"www.example.org.","type":"A"}]}`,

	"POST /api/v1/servers/{server}/zones/{zone}/metadata":       `{"kind":"X-A","metadata":["a"]}`,
	"PUT /api/v1/servers/{server}/zones/{zone}/metadata/{kind}": `{"metadata":["a"]}`,
	"POST /api/v1/servers/{server}/views/{view}":                `{"name":"example.org."}`,
	"POST /api/v1/servers/{server}/zones/{zone}/cryptokeys":     `{"keytype":"csk","active":true}`,
}

// localRoutes are the routes that a node serves with its own data, although they are not reads of
// the role read. They must reveal no secrets and have no effect.
var localRoutes = map[string]bool{
	"GET /v1/tokens": true, "GET /v1/people": true, "GET /v1/tail": true, "POST /v1/web": true,
	"PUT /api/v1/servers/{server}/cache/flush": true,
}

// isProtected reports whether a route must refuse a caller whose removal this node has not applied.
func isProtected(r *route.Route) bool {
	isRead := r.Method == http.MethodGet && r.Role != callers.Admin
	return !isRead && r.Role != route.NoAuth && !localRoutes[r.Pattern()]
}

func examplePath(r *route.Route) string {
	path := strings.NewReplacer(
		"{zone}", "example.org.", "{server}", "localhost", "{kind}", "X-A", "{act}", "transfer", "/may", "/may?name=example.org.&type=A",
	).Replace(r.Path)
	return regexp.MustCompile(`\{\w+\}`).ReplaceAllString(path, "1")
}

// Every route refuses a caller who has lost access, at a node that does not know that yet.
func TestRoutesRefuseRevokedCallers(t *testing.T) {
	endSession := func(n *laggingNode, s accounts.SignedIn) (string, func() error) {
		return s.Text, func() error { return n.sessions().End(t.Context(), tokens.SessionID(s.Text), s.Until) }
	}
	removeToken := func(n *laggingNode) func() error {
		return func() error { _, err := n.admin.RemoveToken(t.Context(), "robot"); return err }
	}

	tests := map[string]struct {
		want  int
		setUp func(n *laggingNode) (credential string, revoke func() error)
	}{
		"removed token": {want: 401, setUp: func(n *laggingNode) (string, func() error) { return n.addToken(), removeToken(n) }},
		"session of a removed token": {want: 401, setUp: func(n *laggingNode) (string, func() error) {
			session, err := n.admin.SignIn(t.Context(), accounts.SignIn{Token: n.addToken()}, "")
			noError(n.t, err)
			return session.Text, removeToken(n)
		}},
		"removed user": {want: 401, setUp: func(n *laggingNode) (string, func() error) {
			return n.addUser().Text, func() error { _, err := n.admin.RemoveUser(t.Context(), "alice"); return err }
		}},
		"reset password": {want: 401, setUp: func(n *laggingNode) (string, func() error) {
			return n.addUser().Text, func() error { _, err := n.admin.ResetUser(t.Context(), "alice"); return err }
		}},
		"demoted user": {want: 403, setUp: func(n *laggingNode) (string, func() error) {
			return n.addUser().Text, func() error { _, err := n.admin.SetUserRole(t.Context(), "alice", callers.Read, ""); return err }
		}},
		"ended session": {want: 401, setUp: func(n *laggingNode) (string, func() error) {
			session := n.addUser()
			noError(n.t, n.sessions().Add(t.Context(), tokens.ListedSession{ID: tokens.SessionID(session.Text), Until: session.Until}))
			return endSession(n, session)
		}},
		"ended OpenID session that is not listed": {want: 401, setUp: func(n *laggingNode) (string, func() error) {
			session, err := n.admin.SignInWithSSO("bob", nil, "")
			noError(n.t, err)
			return endSession(n, session)
		}},
	}

	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			n := newLaggingNode(t)
			credential, revoke := tt.setUp(n)
			before := n.snapshot()
			noError(t, revoke())

			for _, r := range n.api.routes {
				if !isProtected(&r.Route) {
					continue
				}

				n.fallBack(before)
				status, _ := n.send(credential, r.Method, examplePath(&r.Route), cmp.Or(validBodies[r.Pattern()], "{}"))
				assert.Zero(t, n.commits, r.Pattern())
				if r.Role == callers.Admin {
					assert.Equal(t, tt.want, status, r.Pattern())
				} else {
					assert.GreaterOrEqual(t, status, http.StatusBadRequest, r.Pattern())
				}
			}
		})
	}
}

// The same holds for the routes of operator_loc.
func TestOperatorRoutesRefuseRemovedToken(t *testing.T) {
	n := newLaggingNode(t)
	c := n.remoteClient(n.addToken())
	before := n.snapshot()
	_, err := n.admin.RemoveToken(t.Context(), "robot")
	noError(t, err)
	changes := []record.Change{{Ops: []record.Op{{Kind: record.OpRemoveName, Name: record.MustName("www.example.org.")}}}}

	for _, r := range client.Routes() {
		if !isProtected(r) {
			continue
		}
		n.fallBack(before)

		switch r.Path {
		case "/v1/propose":
			_, err = c.Propose(t.Context(), changes)
		case "/v1/try":
			_, err = c.Preview(t.Context(), changes[0])
		default:
			_, err = client.Call[any](t.Context(), c, r.Method, examplePath(r), nil)
		}

		var refused *client.RequestError
		assert.Zero(t, n.commits, r.Pattern())
		require.ErrorAs(t, err, &refused, r.Pattern())
		assert.Equal(t, http.StatusUnauthorized, refused.Status, r.Pattern())
	}
}

// Without a quorum, a token gets a backup and can recover the cluster, but gets no other secrets.
func TestLeaderCheckWithoutQuorum(t *testing.T) {
	n := newLaggingNode(t)
	c := n.remoteClient(n.addToken())
	n.noQuorum = true
	noError(t, c.Backup(t.Context(), io.Discard))

	tests := []struct {
		method, path, leader string
		want                 int
	}{
		{method: "GET", path: "/v1/keys/export", want: http.StatusServiceUnavailable},
		{method: "GET", path: "/v1/dnssec/keys/export", want: http.StatusServiceUnavailable},
		{method: "POST", path: "/v1/members/leave", want: http.StatusServiceUnavailable},
		{
			method: "POST",
			path:   "/v1/members/recover",
			want:   http.StatusNotFound,
		}, // from the handler, since the node has no members
		{method: "GET", path: "/v1/backup", leader: "1", want: http.StatusServiceUnavailable}, // the node is far behind its leader
	}

	for _, tt := range tests {
		n.leader.Store(&tt.leader)
		_, err := client.Call[any](t.Context(), c, tt.method, tt.path, nil)
		var refused *client.RequestError
		require.ErrorAs(t, err, &refused, tt.path)
		assert.Equal(t, tt.want, refused.Status, tt.path)
	}
}

// A change of the user or of the session list that leaves the session valid fails no request, and a
// repeated request is applied once.
func TestHarmlessChangesOfCredential(t *testing.T) {
	n := newLaggingNode(t)
	session := n.addUser()
	before := n.snapshot()
	user := before.Setting(record.SettingUser)
	n.store.Must(record.Op{Kind: record.OpSetting, Type: record.SettingUser, Data: [][]byte{append([]byte(" "), user...)}})
	noError(t, n.sessions().Add(t.Context(), tokens.ListedSession{ID: "other", Until: session.Until}))
	n.fallBack(before)
	status, first := n.send(session.Text, "POST", "/eider/v1/changes", addRecordBody)
	require.Equal(t, http.StatusOK, status, "adding the record")

	_, repeated := n.send(session.Text, "POST", "/eider/v1/changes", addRecordBody)
	assert.Equal(t, first, repeated, "repeated request")
}
