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
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/cluster/tail"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/nameserver/tap"
	"github.com/eider-dns/eider/store/record"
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
	if err != nil {
		t.Fatal(err)
	}
	r := &remoteServer{t: t, dir: t.TempDir(), ca: ca}
	if err := pki.WriteBundle(filepath.Join(r.dir, "ca.pem"), []*x509.Certificate{ca.Cert}); err != nil {
		t.Fatal(err)
	}
	r.issue(ca, pki.Name{Cluster: "eider", Role: pki.RoleNode, ID: "0"})
	keys, err := pki.Open(pki.Options{
		Self: pki.Name{Cluster: "eider", Role: pki.RoleNode, ID: "0"}, Look: -1,
		Files: pki.Files{CA: filepath.Join(r.dir, "ca.pem"), Cert: filepath.Join(r.dir, "0.pem"), Key: filepath.Join(r.dir, "0.key")},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(keys.Close)
	r.keys = keys
	state := &settingsStore{values: map[record.Setting][]byte{}}
	r.tokens = &tokens.Store{View: func() tokens.Reader { return state }, Propose: state.Propose}
	f := newFakeCluster()
	if r.server, err = New(Options{Proposer: f, Reader: f.view, Tokens: r.tokens, Keys: keys}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.server.Close() })
	if r.addr, err = r.server.ListenRemote("127.0.0.1:0", keys); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *remoteServer) issue(ca *pki.CA, name pki.Name) {
	r.t.Helper()
	cert, key, err := ca.Issue(name, nil, time.Now(), time.Hour)
	if err == nil {
		err = pki.WritePair(filepath.Join(r.dir, name.ID+".pem"), filepath.Join(r.dir, name.ID+".key"),
			[]*x509.Certificate{cert}, key, true)
	}
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *remoteServer) client(cert, token string) *client.Client {
	r.t.Helper()
	options := pki.Client{CA: filepath.Join(r.dir, "ca.pem"), Cluster: "eider"}
	if cert != "" {
		options.Cert = filepath.Join(r.dir, cert+".pem")
		options.Key = filepath.Join(r.dir, cert+".key")
	}
	conf, err := options.Config()
	if err != nil {
		r.t.Fatal(err)
	}
	c := client.NewRemote(r.addr, conf, token)
	r.t.Cleanup(c.Close)
	return c
}

func (r *remoteServer) token(name string, role tokens.Role) string {
	r.t.Helper()
	secret, _, err := r.tokens.Add(r.t.Context(), name, role, 0)
	if err != nil {
		r.t.Fatal(err)
	}
	return secret.Text()
}

func TestRemoteRoles(t *testing.T) {
	r := startRemoteServer(t)
	foreign, err := pki.NewCA("eider", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	r.issue(r.ca, pki.Name{Cluster: "eider", Role: pki.RoleOperator, ID: "alice"})
	r.issue(foreign, pki.Name{Cluster: "eider", Role: pki.RoleOperator, ID: "mallory"})
	r.issue(r.ca, pki.Name{Cluster: "other", Role: pki.RoleOperator, ID: "bob"})
	admin := r.token("ci", tokens.Admin)
	read := r.token("dash", tokens.Read)
	metric := r.token("prom", tokens.Metrics)
	removed := r.token("gone", tokens.Admin)
	if _, err := r.tokens.Remove(t.Context(), "gone"); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		rule, cert, token             string
		readErr, changeErr, secretErr bool
	}{
		{"an operator's certificate", "alice", "", true, true, true},
		{"a token of an admin", "", admin, true, true, true},
		{"a token with the role read", "", read, true, false, false},
		{"a token with the role metrics", "", metric, false, false, false},
		{"nothing", "", "", false, false, false},
		{"an unknown token", "", tokens.New().Text(), false, false, false},
		{"a removed token", "", removed, false, false, false},
		{"an invalid token", "", "password", false, false, false},
		{"an operator of another CA", "mallory", "", false, false, false},
		{"a valid token does not replace an invalid certificate", "mallory", admin, false, false, false},
		{"an operator of another cluster", "bob", "", false, false, false},
		{"a node", "0", "", false, false, false},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			c := r.client(tt.cert, tt.token)
			_, readErr := c.Status(t.Context())
			results, changeErr := c.Propose(t.Context(),
				[]record.Change{{Ops: []record.Op{{Kind: record.OpZoneEnsure, Owner: record.MustName("a.test.")}}}})
			_, secretErr := c.Tokens(t.Context())
			if (readErr == nil) != tt.readErr || (changeErr == nil && len(results) == 1) != tt.changeErr ||
				(secretErr == nil) != tt.secretErr {
				t.Errorf("look %v, change %v, secret %v", readErr, changeErr, secretErr)
			}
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
			if (err == nil) != tt.changeErr {
				t.Errorf("lines: %v", err)
			}
		})
	}
	if r.server.Refused() == 0 {
		t.Error("no request was counted as refused")
	}
}

func TestRemoteRequiresTLS13(t *testing.T) {
	r := startRemoteServer(t)
	conn, err := tls.Dial("tcp", r.addr, &tls.Config{InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12, MinVersion: tls.VersionTLS12})
	if err == nil {
		conn.Close()
		t.Error("TLS 1.2 was taken")
	}
	plain, err := net.Dial("tcp", r.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer plain.Close()
	plain.SetDeadline(time.Now().Add(testTimeout))
	fmt.Fprint(plain, "GET /v1/status HTTP/1.1\r\nHost: eider\r\n\r\n")
	answer, _ := bufio.NewReader(plain).ReadString('\n')
	if strings.HasPrefix(answer, "HTTP/1.1 2") {
		t.Errorf("plain text was answered: %q", answer)
	}
}

// Web pages must not use a certificate installed in the browser.
func TestRemoteRefusesBrowsers(t *testing.T) {
	r := startRemoteServer(t)
	r.issue(r.ca, pki.Name{Cluster: "eider", Role: pki.RoleOperator, ID: "alice"})
	c := r.client("alice", "")
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://eider/v1/status", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Origin", "https://example.org")
	resp, err := c.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusForbidden {
		t.Errorf("answered: %s", resp.Status)
	}
}

// A rejected request closes its connection even if its body is incomplete. Otherwise, clients
// without credentials could occupy all connections.
func TestRemoteClosesRejectedRequests(t *testing.T) {
	r := startRemoteServer(t)
	var closed sync.WaitGroup
	var fastest atomic.Int64 // on a busy host, some may take longer
	fastest.Store(int64(testTimeout))
	for range 8 {
		conn, err := tls.Dial("tcp", r.addr, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"http/1.1"}})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		start := time.Now()
		fmt.Fprint(conn, "POST /v1/x HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\n")
		closed.Go(func() {
			_ = conn.SetReadDeadline(start.Add(testTimeout))
			if answer, err := io.ReadAll(conn); err != nil || !strings.Contains(string(answer), " 401 ") {
				t.Errorf("got %q, %v", answer, err)
			}
			for took := int64(time.Since(start)); ; {
				if least := fastest.Load(); took >= least || fastest.CompareAndSwap(least, took) {
					break
				}
			}
		})
	}
	closed.Wait()
	if took := time.Duration(fastest.Load()); took >= authTimeout {
		t.Errorf("the fastest connection was closed after %v", took)
	}
}

// A request for a token with unknown fields is refused. Otherwise, a misspelled expiration would
// create a permanent token.
func TestRemoteTokenWithUnknownFields(t *testing.T) {
	r := startRemoteServer(t)
	c := r.client("", r.token("ci", tokens.Admin))
	resp, err := c.Request(t.Context(), http.MethodPost, "/v1/tokens",
		[]byte(`{"name":"short","role":"read","expires":"2030-01-01T00:00:00Z"}`))
	if err == nil {
		resp.Body.Close()
	}
	if err == nil || !strings.Contains(err.Error(), "expires") {
		t.Errorf("got %v", err)
	}
	if _, err := c.AddToken(t.Context(), "long", tokens.Read, time.Hour); err != nil {
		t.Error(err)
	}
}

// At the limit, silent connections make room for an operator, and never evict an authenticated one.
func TestRemoteEvictsOnlyUnauthenticatedConnections(t *testing.T) {
	r := startRemoteServer(t)
	r.issue(r.ca, pki.Name{Cluster: "eider", Role: pki.RoleOperator, ID: "alice"})
	token := r.token("ci", tokens.Admin)

	wantStatus := func(conn net.Conn) {
		t.Helper()
		fmt.Fprintln(conn, "STATUS")
		if line, err := bufio.NewReader(conn).ReadString('\n'); !strings.HasPrefix(line, "OK") {
			t.Fatalf("an operator got %q, %v; want OK", line, err)
		}
	}
	connect := func(c *client.Client) net.Conn {
		t.Helper()
		conn, err := c.DialLines(t.Context())
		if err != nil {
			t.Fatalf("an operator cannot connect: %v", err)
		}
		t.Cleanup(func() { conn.Close() })
		wantStatus(conn)
		return conn
	}
	earlier := []net.Conn{connect(r.client("alice", "")), connect(r.client("", token))}

	for range maxRemoteConnsPerClient + 1 {
		conn, err := net.Dial("tcp", r.addr)
		if err != nil {
			t.Fatal(err)
		}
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
	token := r.token("ci", tokens.Admin)
	open := func(c *client.Client) (net.Conn, *bufio.Reader) {
		t.Helper()
		conn, err := c.DialLines(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		conn.SetDeadline(time.Now().Add(testTimeout))
		in := bufio.NewReader(conn)
		fmt.Fprintln(conn, "STATUS")
		if line, err := in.ReadString('\n'); err != nil || !strings.HasPrefix(line, "OK node=") {
			t.Fatalf(`STATUS returned %q, %v; want "OK node="`, line, err)
		}
		return conn, in
	}
	alice := r.client("alice", "")
	if _, err := alice.Status(t.Context()); err != nil { // keeps the connection open
		t.Fatal(err)
	}
	byToken, tokenIn := open(r.client("", token))
	byCert, certIn := open(alice)
	pair, err := tls.LoadX509KeyPair(filepath.Join(r.dir, "alice.pem"), filepath.Join(r.dir, "alice.key"))
	if err != nil {
		t.Fatal(err)
	}
	webRequest := &http.Request{TLS: &tls.ConnectionState{PeerCertificates: []*x509.Certificate{pair.Leaf}}} // a connection to http_loc
	caller, err := r.server.Operator(webRequest.TLS, "")
	if err != nil || caller.Who != "operator alice" || r.server.AuthorizeMetrics(webRequest) != nil {
		t.Errorf("at http_loc: %v, %v", caller, err)
	}
	if _, err := r.tokens.Remove(t.Context(), "ci"); err != nil {
		t.Fatal(err)
	}
	fmt.Fprintln(byToken, "STATUS")
	if line, err := tokenIn.ReadString('\n'); err != nil || !strings.HasPrefix(line, "ERROR: invalid token") {
		t.Errorf("with a removed token: %q, %v", line, err)
	}
	if line, err := tokenIn.ReadString('\n'); err == nil {
		t.Errorf("next line: %q", line)
	}
	newCA, err := pki.NewCA("eider", time.Now(), time.Hour) // replaces the CA that issued alice's certificate
	if err != nil {
		t.Fatal(err)
	}
	r.issue(newCA, pki.Name{Cluster: "eider", Role: pki.RoleNode, ID: "0"})
	if err := pki.WriteBundle(filepath.Join(r.dir, "ca.pem"), []*x509.Certificate{newCA.Cert}); err != nil {
		t.Fatal(err)
	}
	if err := r.keys.Reload(); err != nil {
		t.Fatal(err)
	}
	fmt.Fprintln(byCert, "STATUS")
	if line, err := certIn.ReadString('\n'); err != nil || !strings.HasPrefix(line, "ERROR: invalid certificate") {
		t.Errorf("with a certificate of a removed CA: %q, %v", line, err)
	}
	if _, err := alice.Status(t.Context()); err == nil || !strings.Contains(err.Error(), "invalid certificate") {
		t.Errorf("a request on the open connection: %v", err)
	}
	if caller, err := r.server.Operator(webRequest.TLS, ""); err == nil || r.server.AuthorizeMetrics(webRequest) == nil {
		t.Errorf("still accepted at http_loc: %v", caller)
	}
}

// testTimeout is long enough for a busy host.
const testTimeout = 2 * time.Minute

func eventually(t *testing.T, cond func() bool) {
	t.Helper()
	deadline := time.NewTimer(testTimeout)
	defer deadline.Stop()
	poll := time.NewTicker(5 * time.Millisecond)
	defer poll.Stop()
	for !cond() {
		select {
		case <-poll.C:
		case <-deadline.C:
			t.Fatal("the condition was not met")
		}
	}
}

// Additional handlers can determine the caller and whether its credentials are still valid.
func TestRemoteAdditionalHandler(t *testing.T) {
	r := startRemoteServer(t)
	r.issue(r.ca, pki.Name{Cluster: "eider", Role: pki.RoleOperator, ID: "alice"})
	recheckErr := make(chan error, 1)
	r.server.Mount("/more/", http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		caller, known, err := r.server.RequestCaller(req)
		fmt.Fprint(w, caller.Who, " ", caller.Role, " ", known, " ", err, " ", req.TLS != nil)
		if req.URL.Path == "/more/later" {
			if _, err := r.tokens.Remove(req.Context(), "ci"); err != nil {
				t.Error(err)
			}
			_, _, err := r.server.RequestCaller(req)
			recheckErr <- err
		}
	}))
	ci := r.token("ci", tokens.Read)
	for _, tt := range []struct{ rule, cert, token, method, path, want string }{
		{"an operator", "alice", "", "POST", "/more/x", "operator alice admin true <nil> true"},
		{"the role read", "", ci, "GET", "/more/x", "token ci read true <nil> true"},
		{"the role read, for a change", "", ci, "POST", "/more/x", "does not allow this"},
		{"nobody", "", "", "GET", "/more/x", "authentication required"},
		{"a token that is removed during the request", "", ci, "GET", "/more/later", "token ci"},
	} {
		got := ""
		if resp, err := r.client(tt.cert, tt.token).Request(t.Context(), tt.method, tt.path, nil); err != nil {
			got = err.Error()
		} else {
			b, _ := io.ReadAll(resp.Body)
			resp.Body.Close()
			got = string(b)
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s: %s, want %s", tt.rule, got, tt.want)
		}
	}
	if err := <-recheckErr; err == nil {
		t.Error("a removed token is accepted")
	}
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
	_, err := r.client("", r.token("dash", tokens.Read)).Tail(t.Context(), tail.Filter{For: time.Millisecond}, nil)
	if !errors.As(err, &reqErr) || reqErr.Status != http.StatusForbidden {
		t.Errorf("the role read: %v", err)
	}
	c := r.client("", r.token("ci", tokens.Admin))
	if _, err := c.Tail(t.Context(), tail.Filter{For: time.Millisecond}, nil); err != nil {
		t.Errorf("an administrator: %v", err)
	}
	eventually(t, func() bool { return !set.HasSubscribers() })
	results := make(chan error, tail.MaxObservers)
	for range tail.MaxObservers {
		go func() {
			_, err := c.Tail(t.Context(), tail.Filter{For: tail.MaxDuration}, nil)
			results <- err
		}()
	}
	eventually(t, func() bool { return opened.Load() == 1+tail.MaxObservers })
	_, err = c.Tail(t.Context(), tail.Filter{For: time.Millisecond}, nil)
	if !errors.As(err, &reqErr) || reqErr.Status != http.StatusTooManyRequests {
		t.Errorf("one more: %v", err)
	}
	if _, err := r.tokens.Remove(t.Context(), "ci"); err != nil {
		t.Fatal(err)
	}
	for range tail.MaxObservers { // the token is verified once a second
		if err := <-results; err == nil {
			t.Error("a removed token can still observe queries")
		}
	}
}
