package admin

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/monitor/tail"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/nameserver/tap"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

// settingsStore stores only settings.
type settingsStore struct {
	mu     sync.Mutex
	values map[record.Setting][]byte
}

func (s *settingsStore) Setting(id record.Setting) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.values[id]
}

func (s *settingsStore) Close() {}

func (s *settingsStore) Propose(_ context.Context, changes []record.Change) ([]record.Result, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, op := range changes[0].Ops {
		delete(s.values, op.Type)
		if len(op.Data) > 0 {
			s.values[op.Type] = op.Data[0]
		}
	}
	return []record.Result{{Status: record.OK, Index: 1}}, nil
}

type remoteServer struct {
	t      *testing.T
	server *Server
	addr   string
	dir    string
	ca     *pki.CA
	tokens *tokens.Store
	keys   *pki.Keeper
}

func startRemoteServer(t *testing.T) *remoteServer {
	t.Helper()
	ca, err := pki.NewCA("eider", time.Now(), time.Hour)
	require.NoError(t, err)
	r := &remoteServer{t: t, dir: t.TempDir(), ca: ca}
	require.NoError(t, pki.WriteBundle(filepath.Join(r.dir, "ca.pem"), []*x509.Certificate{ca.Cert}))
	r.issue(ca, pki.Name{Cluster: "eider", Role: pki.RoleNode, ID: "0"})

	keys, err := pki.Open(pki.Options{
		Self: pki.Name{Cluster: "eider", Role: pki.RoleNode, ID: "0"}, Look: -1,
		Files: pki.Files{CA: filepath.Join(r.dir, "ca.pem"), Cert: filepath.Join(r.dir, "0.pem"), Key: filepath.Join(r.dir, "0.key")},
	})
	require.NoError(t, err)
	t.Cleanup(keys.Close)
	r.keys = keys

	state := &settingsStore{values: map[record.Setting][]byte{}}
	r.tokens = &tokens.Store{View: func() tokens.Reader { return state }, Propose: state.Propose}
	f := newFakeCluster()
	r.server, err = New(Options{Proposer: f, Reader: f.view, Tokens: r.tokens, Keys: keys})
	require.NoError(t, err)
	t.Cleanup(func() { r.server.Close() })

	r.addr, err = r.server.ListenRemote("127.0.0.1:0", keys)
	require.NoError(t, err)

	return r
}

func (r *remoteServer) issue(ca *pki.CA, name pki.Name) {
	r.t.Helper()
	cert, key, err := ca.Issue(name, nil, time.Now(), time.Hour)
	if err == nil {
		err = pki.WritePair(filepath.Join(r.dir, name.ID+".pem"), filepath.Join(r.dir, name.ID+".key"),
			[]*x509.Certificate{cert}, key, true)
	}
	require.NoError(r.t, err)
}

func (r *remoteServer) client(cert, token string) *client.Client {
	r.t.Helper()
	options := pki.Client{CA: filepath.Join(r.dir, "ca.pem"), Cluster: "eider"}
	if cert != "" {
		options.Cert = filepath.Join(r.dir, cert+".pem")
		options.Key = filepath.Join(r.dir, cert+".key")
	}
	conf, err := options.Config()
	require.NoError(r.t, err)
	c := client.NewRemote(r.addr, conf, token)
	r.t.Cleanup(c.Close)
	return c
}

func (r *remoteServer) token(name string, role callers.Role) string {
	r.t.Helper()
	secret, _, err := r.tokens.Add(r.t.Context(), name, role, 0)
	require.NoError(r.t, err)
	return secret.Text()
}

func TestRemoteRoles(t *testing.T) {
	r := startRemoteServer(t)
	foreign, err := pki.NewCA("eider", time.Now(), time.Hour)
	require.NoError(t, err)
	r.issue(r.ca, pki.Name{Cluster: "eider", Role: pki.RoleOperator, ID: "alice"})
	r.issue(foreign, pki.Name{Cluster: "eider", Role: pki.RoleOperator, ID: "mallory"})
	r.issue(r.ca, pki.Name{Cluster: "other", Role: pki.RoleOperator, ID: "bob"})

	admin := r.token("ci", callers.Admin)
	read := r.token("dash", callers.Read)
	metric := r.token("prom", callers.Metrics)
	removed := r.token("gone", callers.Admin)
	_, err = r.tokens.Remove(t.Context(), "gone")
	require.NoError(t, err)

	tests := []struct {
		rule, cert, token                 string
		mayRead, mayChange, mayListTokens bool
	}{
		{rule: "an operator's certificate", cert: "alice", mayRead: true, mayChange: true, mayListTokens: true},
		{rule: "a token of an admin", cert: "", token: admin, mayRead: true, mayChange: true, mayListTokens: true},
		{rule: "a token with the role read", cert: "", token: read, mayRead: true},
		{rule: "a token with the role metrics", cert: "", token: metric},
		{rule: "nothing", cert: ""},
		{rule: "an unknown token", cert: "", token: tokens.New().Text()},
		{rule: "a removed token", cert: "", token: removed},
		{rule: "an invalid token", cert: "", token: "password"},
		{rule: "an operator of another CA", cert: "mallory"},
		{rule: "a valid token does not replace an invalid certificate", cert: "mallory", token: admin},
		{rule: "an operator of another cluster", cert: "bob"},
		{rule: "a node", cert: "0"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			c := r.client(tt.cert, tt.token)
			_, readErr := c.Status(t.Context())
			results, changeErr := c.Propose(t.Context(),
				[]record.Change{{Ops: []record.Op{{Kind: record.OpZoneEnsure, Name: record.MustName("a.test.")}}}})
			_, secretErr := c.Tokens(t.Context())

			assert.Equal(t, tt.mayRead, readErr == nil)
			assert.Equal(t, tt.mayChange, changeErr == nil && len(results) == 1)
			assert.Equal(t, tt.mayListTokens, secretErr == nil)

			conn, err := c.DialLines(t.Context())
			if err == nil {
				defer conn.Close()
				conn.SetDeadline(time.Now().Add(testTimeout))
				fmt.Fprintln(conn, "STATUS")
				var line string
				line, err = bufio.NewReader(conn).ReadString('\n')
				if err == nil && !strings.HasPrefix(line, "OK node=") {
					err = errors.New(line)
				}
			}
			assert.Equal(t, tt.mayChange, err == nil)
		})
	}

	assert.NotZero(t, r.server.Refused(), "no request was counted as refused")
}

func TestRemoteRequiresTLS13(t *testing.T) {
	r := startRemoteServer(t)
	conn, err := tls.Dial("tcp", r.addr, &tls.Config{InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12, MinVersion: tls.VersionTLS12})
	if !assert.Error(t, err, "TLS 1.2 was accepted") {
		conn.Close()
	}
	plain, err := net.Dial("tcp", r.addr)
	require.NoError(t, err)
	defer plain.Close()
	plain.SetDeadline(time.Now().Add(testTimeout))
	fmt.Fprint(plain, "GET /v1/status HTTP/1.1\r\nHost: eider\r\n\r\n")
	answer, _ := bufio.NewReader(plain).ReadString('\n')
	assert.False(t, strings.HasPrefix(answer, "HTTP/1.1 2"), "plain text was answered: %q", answer)
}

// Web pages must not use a certificate installed in the browser.
func TestRemoteRefusesBrowsers(t *testing.T) {
	r := startRemoteServer(t)
	r.issue(r.ca, pki.Name{Cluster: "eider", Role: pki.RoleOperator, ID: "alice"})
	c := r.client("alice", "")
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://eider/v1/status", nil)
	require.NoError(t, err)
	req.Header.Set("Origin", "https://example.org")
	resp, err := c.RoundTrip(req)
	require.NoError(t, err)
	resp.Body.Close()
	assert.Equal(t, http.StatusForbidden, resp.StatusCode, "answered: %s", resp.Status)
}

// A rejected request closes its connection even if its body is incomplete. Otherwise, clients
// without credentials could occupy all connections.
func TestRemoteClosesRejectedRequests(t *testing.T) {
	r := startRemoteServer(t)
	var closed sync.WaitGroup
	durations := make([]time.Duration, 8)

	for i := range durations {
		conn, err := tls.Dial("tcp", r.addr, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"http/1.1"}})
		require.NoError(t, err)
		defer conn.Close()

		start := time.Now()
		fmt.Fprint(conn, "POST /v1/x HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\n")
		closed.Go(func() {
			_ = conn.SetReadDeadline(start.Add(testTimeout))
			answer, err := io.ReadAll(conn)
			assert.NoError(t, err)
			assert.Contains(t, string(answer), " 401 ")
			durations[i] = time.Since(start)
		})
	}

	closed.Wait()
	assert.Less(t, slices.Min(durations), authTimeout) // on a busy host, some may take longer
}

// A request for a token with unknown fields is refused. Otherwise, a misspelled expiration would
// create a permanent token.
func TestRemoteTokenWithUnknownFields(t *testing.T) {
	r := startRemoteServer(t)
	c := r.client("", r.token("ci", callers.Admin))
	resp, err := c.Request(t.Context(), http.MethodPost, "/v1/tokens",
		[]byte(`{"name":"short","role":"read","expires":"2030-01-01T00:00:00Z"}`))
	if err == nil {
		resp.Body.Close()
	}
	assert.ErrorContains(t, err, "expires")
	_, err = c.AddToken(t.Context(), "long", callers.Read, time.Hour)
	assert.NoError(t, err)
}

// At the limit, silent connections make room for an operator, and never evict an authenticated one.
func TestRemoteEvictsOnlyUnauthenticatedConnections(t *testing.T) {
	r := startRemoteServer(t)
	r.issue(r.ca, pki.Name{Cluster: "eider", Role: pki.RoleOperator, ID: "alice"})
	token := r.token("ci", callers.Admin)

	wantStatus := func(conn net.Conn) {
		t.Helper()
		fmt.Fprintln(conn, "STATUS")
		line, err := bufio.NewReader(conn).ReadString('\n')
		require.True(t, strings.HasPrefix(line, "OK"), "an operator got %q, %v; want OK", line, err)
	}
	connect := func(c *client.Client) net.Conn {
		t.Helper()
		conn, err := c.DialLines(t.Context())
		require.NoError(t, err, "an operator cannot connect")
		t.Cleanup(func() { conn.Close() })
		wantStatus(conn)
		return conn
	}
	earlier := []net.Conn{connect(r.client("alice", "")), connect(r.client("", token))}

	for range maxRemoteConnsPerClient + 1 {
		conn, err := net.Dial("tcp", r.addr)
		require.NoError(t, err)
		defer conn.Close()
	}

	connect(r.client("alice", ""))
	for _, conn := range earlier {
		wantStatus(conn)
	}
}

// Credentials are verified again while a connection is open.
func TestRemoteRechecksOpenConnections(t *testing.T) {
	r := startRemoteServer(t)
	r.issue(r.ca, pki.Name{Cluster: "eider", Role: pki.RoleOperator, ID: "alice"})
	token := r.token("ci", callers.Admin)
	open := func(c *client.Client) (net.Conn, *bufio.Reader) {
		t.Helper()
		conn, err := c.DialLines(t.Context())
		require.NoError(t, err)
		t.Cleanup(func() { conn.Close() })
		conn.SetDeadline(time.Now().Add(testTimeout))
		in := bufio.NewReader(conn)
		fmt.Fprintln(conn, "STATUS")
		line, err := in.ReadString('\n')
		require.NoError(t, err)
		require.Regexp(t, "^OK node=", line)

		return conn, in
	}

	alice := r.client("alice", "")
	// keeps the connection open
	_, err := alice.Status(t.Context())
	require.NoError(t, err)

	byToken, tokenIn := open(r.client("", token))
	byCert, certIn := open(alice)
	pair, err := tls.LoadX509KeyPair(filepath.Join(r.dir, "alice.pem"), filepath.Join(r.dir, "alice.key"))
	require.NoError(t, err)

	webRequest := &http.Request{TLS: &tls.ConnectionState{PeerCertificates: []*x509.Certificate{pair.Leaf}}} // a connection to http_loc
	caller, err := r.server.Operator(webRequest.TLS, "")
	require.NoError(t, err)
	assert.Equal(t, "operator alice", caller.Who, "at http_loc")
	assert.NoError(t, r.server.AuthorizeMetrics(webRequest))

	t.Run("the removal of a token ends its connection", func(t *testing.T) {
		_, err = r.tokens.Remove(t.Context(), "ci")
		require.NoError(t, err)

		fmt.Fprintln(byToken, "STATUS")
		line, err := tokenIn.ReadString('\n')
		require.NoError(t, err)
		assert.Regexp(t, "^ERROR: invalid token", line)

		_, err = tokenIn.ReadString('\n')
		assert.Error(t, err, "next line")
	})

	t.Run("the replacement of the CA ends the access of its certificates", func(t *testing.T) {
		newCA, err := pki.NewCA("eider", time.Now(), time.Hour) // replaces the CA that issued alice's certificate
		require.NoError(t, err)
		r.issue(newCA, pki.Name{Cluster: "eider", Role: pki.RoleNode, ID: "0"})
		require.NoError(t, pki.WriteBundle(filepath.Join(r.dir, "ca.pem"), []*x509.Certificate{newCA.Cert}))
		require.NoError(t, r.keys.Reload())

		fmt.Fprintln(byCert, "STATUS")
		line, err := certIn.ReadString('\n')
		require.NoError(t, err)
		assert.Regexp(t, "^ERROR: invalid certificate", line)

		_, err = alice.Status(t.Context())
		assert.ErrorContains(t, err, "invalid certificate", "a request on the open connection")

		_, err = r.server.Operator(webRequest.TLS, "")
		require.Error(t, err, "still accepted at http_loc")
		assert.Error(t, r.server.AuthorizeMetrics(webRequest))
	})
}

// testTimeout is long enough for a busy host.
const testTimeout = 2 * time.Minute

// Additional handlers can determine the caller and whether its credentials are still valid.
func TestRemoteAdditionalHandler(t *testing.T) {
	r := startRemoteServer(t)
	r.issue(r.ca, pki.Name{Cluster: "eider", Role: pki.RoleOperator, ID: "alice"})
	recheckErr := make(chan error, 1)
	r.server.Mount("/more/", http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		caller, known, err := r.server.RequestCaller(req)
		fmt.Fprint(w, caller.Who, " ", caller.Role, " ", known, " ", err, " ", req.TLS != nil)
		if req.URL.Path == "/more/later" {
			_, err := r.tokens.Remove(req.Context(), "ci")
			assert.NoError(t, err)
			_, _, err = r.server.RequestCaller(req)
			recheckErr <- err
		}
	}))

	ci := r.token("ci", callers.Read)
	tests := []struct{ rule, cert, token, method, path, want string }{
		{rule: "an operator", cert: "alice", method: "POST", path: "/more/x", want: "operator alice admin true <nil> true"},
		{rule: "the role read", cert: "", token: ci, method: "GET", path: "/more/x", want: "token ci read true <nil> true"},
		{rule: "the role read, for a change", cert: "", token: ci, method: "POST", path: "/more/x", want: "does not allow this"},
		{rule: "nobody", cert: "", method: "GET", path: "/more/x", want: "authentication required"},
		{rule: "a token that is removed during the request", cert: "", token: ci, method: "GET", path: "/more/later", want: "token ci"},
	}

	for _, tt := range tests {
		got := ""
		if resp, err := r.client(tt.cert, tt.token).Request(t.Context(), tt.method, tt.path, nil); err != nil {
			got = err.Error()
		} else {
			b, _ := io.ReadAll(resp.Body)
			resp.Body.Close()
			got = string(b)
		}
		assert.Contains(t, got, tt.want, tt.rule)
	}

	assert.Error(t, <-recheckErr, "a removed token is accepted")
}

// Observing queries requires the role admin, since it shows client addresses. The number of
// observers is limited.
func TestTailPermissionsAndLimit(t *testing.T) {
	r := startRemoteServer(t)
	var set tap.Set
	var opened atomic.Int32

	r.server.observer.Tap = func(o tap.Options) *tap.Tap {
		opened.Add(1)
		return set.Open(o)
	}

	var reqErr *client.RequestError
	c := r.client("", r.token("ci", callers.Admin))

	t.Run("the role read is refused", func(t *testing.T) {
		_, err := r.client("", r.token("dash", callers.Read)).Tail(t.Context(), tail.Filter{For: time.Millisecond}, nil)
		require.ErrorAs(t, err, &reqErr)
		assert.Equal(t, http.StatusForbidden, reqErr.Status)
	})

	t.Run("an administrator may observe", func(t *testing.T) {
		_, err := c.Tail(t.Context(), tail.Filter{For: time.Millisecond}, nil)
		assert.NoError(t, err)
		testenv.Until(t, "the subscription ends", func() bool { return !set.HasSubscribers() })
	})

	results := make(chan error, tail.MaxObservers)
	for range tail.MaxObservers {
		go func() {
			_, err := c.Tail(t.Context(), tail.Filter{For: tail.MaxDuration}, nil)
			results <- err
		}()
	}
	testenv.Until(t, "all observers have started", func() bool { return opened.Load() == 1+tail.MaxObservers })

	t.Run("a further observer is refused", func(t *testing.T) {
		_, err := c.Tail(t.Context(), tail.Filter{For: time.Millisecond}, nil)
		require.ErrorAs(t, err, &reqErr)
		assert.Equal(t, http.StatusTooManyRequests, reqErr.Status)
	})

	t.Run("the removal of the token ends all observations", func(t *testing.T) {
		_, err := r.tokens.Remove(t.Context(), "ci")
		require.NoError(t, err)
		for range tail.MaxObservers { // the token is verified once a second
			assert.Error(t, <-results)
		}
	})
}
