package api_test

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// Each identity requests each route below /v1 at each listener, directly and in a sandbox. The outcome is
// that of the latest release, so no route has become reachable for anyone else. TestReleasedRoutes
// compares the bodies of successful responses.
func TestAccessToV1IsAsReleased(t *testing.T) {
	t.Parallel()
	released := startAccessNode(t, ReleasedBinary(t))
	current := startAccessNode(t, Binary)

	for _, listener := range []string{adminSocket, operatorLoc, httpLoc} {
		for name := range current.identities {
			t.Run(listener+"/"+name, func(t *testing.T) {
				want := released.requestAllRoutes(t, listener, name)
				for request, got := range current.requestAllRoutes(t, listener, name) {
					assert.Equal(t, want[request], got, request)
				}
			})
		}
	}

	// Both nodes would also agree if the credentials of this test were invalid.
	for _, tt := range []struct{ listener, identity, path, want string }{
		{adminSocket, "none", "/v1/tokens", "200"},
		{adminSocket, "none", current.sandbox + "/v1/zones", "200"},
		{operatorLoc, "none", "/v1/status", "401"},
		{operatorLoc, "read token", "/v1/status", "200"},
		{operatorLoc, "read token", "/v1/tokens", "403"},
		{operatorLoc, "rules token", "/v1/status", "403"},
		{operatorLoc, "metrics token", "/v1/status", "403"},
		{operatorLoc, "admin token", current.sandbox + "/v1/zones", "200"},
		{operatorLoc, "operator certificate", "/v1/tokens", "200"},
		{operatorLoc, "node certificate", "/v1/status", noResponse},
		{httpLoc, "session", "/eider/v1/tokens", "200"},
		{httpLoc, "operator certificate", "/eider/v1/tokens", "200"},
		{httpLoc, "admin token", "/v1/status", "404"},
	} {
		got := current.connect(t, tt.listener, tt.identity).outcome(t, http.MethodGet, tt.path)
		assert.Regexp(t, "^"+tt.want, got, "%+v", tt)
	}
}

const (
	adminSocket = "admin socket"
	operatorLoc = "operator_loc"
	httpLoc     = "http_loc"

	noResponse = "no response"
)

// identity is what a client presents.
type identity struct {
	header      http.Header
	certificate string // file name in the directory tls, without the extension
}

// accessNode is a node with all listeners, and credentials of each kind.
type accessNode struct {
	cluster    *eidertest.Cluster
	addresses  map[string]string // by listener
	identities map[string]identity
	sandbox    string // path of a sandbox that an administrator has opened
}

func startAccessNode(t *testing.T, binary string) *accessNode {
	t.Helper()
	c, err := eidertest.New(binary, t.TempDir(), 1,
		map[string]any{"tls": map[string]any{"ca_file": "tls/ca.pem"}, "http_auth": true, "secret_file": "secret.key"})
	require.NoError(t, err)
	t.Cleanup(c.StopAll)

	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	node := c.Nodes[0]
	n := &accessNode{
		cluster:   c,
		addresses: map[string]string{adminSocket: node.Socket, operatorLoc: fmt.Sprint("127.0.0.1:", ports[0]), httpLoc: node.HTTP},
		identities: map[string]identity{
			"none":                 {},
			"operator certificate": {certificate: "operator-alice"},
			"node certificate":     {certificate: "node-" + node.ID},
		},
	}

	require.NoError(t, node.Own(map[string]any{"operator_loc": n.addresses[operatorLoc], "audit_file": "audit.log"}))
	Run(t, c, "key", "init-secret")
	Run(t, c, "certificate", "init")
	Run(t, c, "certificate", "operator", "alice")
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	require.NoError(t, node.Start("-z", ZoneFile(c)))
	Run(t, c, "cluster", "wait", "--leader", "--zone", "zone.test")

	for _, role := range []string{"admin", "read", "metrics", "rules"} {
		token := regexp.MustCompile(`eider_\S+`).FindString(Run(t, c, "token", "add", role, "--role", role))
		n.identities[role+" token"] = identity{header: http.Header{"Authorization": {"Bearer " + token}}}
	}
	n.identities["session"] = n.signIn(t)
	n.sandbox = n.openSandbox(t)
	return n
}

// signIn returns the browser session of a new administrator.
func (n *accessNode) signIn(t *testing.T) identity {
	t.Helper()
	var created struct{ Link string }
	require.NoError(t, json.Unmarshal([]byte(Run(t, n.cluster, "user", "add", "bob", "--role", "admin", "--json")), &created))
	_, invite, _ := strings.Cut(created.Link, "#invite=")

	res, err := n.connect(t, httpLoc, "none").send(t, "POST", "/eider/v1/session", `{"invite":"`+invite+`","password":"`+goodPassword+`"}`)
	require.NoError(t, err)
	defer res.Body.Close()
	require.Equal(t, http.StatusOK, res.StatusCode)

	browser := http.Request{Header: http.Header{}}
	for _, cookie := range res.Cookies() {
		browser.AddCookie(cookie)
	}
	return identity{header: browser.Header}
}

// openSandbox returns the path of a sandbox that lasts until the end of the test.
func (n *accessNode) openSandbox(t *testing.T) string {
	t.Helper()
	res, err := n.connect(t, adminSocket, "none").send(t, "POST", client.SandboxPath, "")
	require.NoError(t, err)
	t.Cleanup(func() { res.Body.Close() })

	var info client.SandboxInfo
	require.NoError(t, json.NewDecoder(res.Body).Decode(&info))
	return client.SandboxPath + "/" + info.ID
}

// requestAllRoutes returns the outcomes by request. The requests change neither zones nor credentials.
func (n *accessNode) requestAllRoutes(t *testing.T, listener, identity string) map[string]string {
	conn := n.connect(t, listener, identity)
	fill := strings.NewReplacer("{act}", "check-remove", client.SandboxPath+"/{id}", n.sandbox)
	outcomes := map[string]string{}
	for _, r := range client.Routes() {
		path := fill.Replace(r.Path) + "?zone=zone.test&sample=0" // /v1/tail refuses this sample, and would otherwise never end
		outcomes[r.Pattern()] = conn.outcome(t, r.Method, path)
		outcomes[r.Pattern()+" in a sandbox"] = conn.outcome(t, r.Method, n.sandbox+path)
	}
	return outcomes
}

// accessClient sends requests to one listener with one identity.
type accessClient struct {
	client *http.Client
	header http.Header
}

func (n *accessNode) connect(t *testing.T, listener, name string) accessClient {
	t.Helper()
	who := n.identities[name]
	address := n.addresses[listener]
	file := func(name string) string { return filepath.Join(n.cluster.Dir, "tls", name) }

	files := pki.Client{CA: file("ca.pem")}
	if who.certificate != "" {
		files.Cert = file(who.certificate + ".pem")
		files.Key = file(who.certificate + ".key")
	}
	config, err := files.Config()
	require.NoError(t, err)
	if listener == httpLoc {
		config.NextProtos = nil // like a browser
	}

	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		if listener == adminSocket {
			return (&net.Dialer{}).DialContext(ctx, "unix", address)
		}
		return (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", address)
	}}
	t.Cleanup(transport.CloseIdleConnections)
	return accessClient{client: &http.Client{Transport: transport}, header: who.header}
}

func (c accessClient) send(t *testing.T, method, path, body string) (*http.Response, error) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, "http://localhost"+path, strings.NewReader(body))
	require.NoError(t, err)
	if c.header != nil {
		req.Header = c.header
	}
	return c.client.Do(req)
}

// outcome returns the status and the type of a response. For an error, it adds the challenge and the body.
func (c accessClient) outcome(t *testing.T, method, path string) string {
	t.Helper()
	res, err := c.send(t, method, path, "")
	if err != nil {
		return noResponse
	}
	defer res.Body.Close()

	outcome := fmt.Sprint(res.StatusCode, " ", res.Header.Get("Content-Type"))
	if res.StatusCode == http.StatusOK && strings.HasSuffix(res.Request.URL.Path, client.SandboxPath) {
		return outcome // the body lasts as long as the sandbox
	}

	body, err := io.ReadAll(res.Body)
	require.NoError(t, err, "%s %s", method, path)
	if res.StatusCode == http.StatusOK {
		return outcome
	}
	return fmt.Sprint(outcome, " ", res.Header.Get("WWW-Authenticate"), " ", string(body))
}
