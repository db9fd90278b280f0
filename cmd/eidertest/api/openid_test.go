package api_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// openIDCluster starts a cluster with an OpenID provider.
func openIDCluster(t *testing.T, n int) (*eidertest.Cluster, *eidertest.Provider, map[string]any) {
	t.Helper()
	p, err := eidertest.StartProvider()
	require.NoError(t, err)
	t.Cleanup(p.Close)
	file := filepath.Join(t.TempDir(), "openid.secret")
	require.NoError(t, os.WriteFile(file, []byte(p.Secret+"\n"), 0o600))
	openid := map[string]any{
		"issuer":      p.URL,
		"client_id":   p.ClientID,
		"secret_file": file,
		"roles":       map[string]any{"dns admins": "admin", "web": "rules", "staff": "read"},
	}
	c := StartCluster(t, n, map[string]any{"secret_file": "secret.key", "openid": openid})
	Run(t, c, "key", "init-secret")
	return c, p, openid
}

// redirectClient is an HTTP client that follows redirects and starts with no cookies.
type redirectClient struct {
	*testing.T
	http.Client
}

func newRedirectClient(t *testing.T) *redirectClient {
	t.Helper()
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	return &redirectClient{t, http.Client{Jar: jar, Timeout: eidertest.Patience}}
}

// get requests path from a node and returns the final URL and response.
func (c *redirectClient) get(node *eidertest.Node, path string) (finalURL *url.URL, status int, text string) {
	c.Helper()
	res, err := c.Get("http://" + node.HTTP + path)
	require.NoError(c.T, err)
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	require.NoError(c.T, err)
	return res.Request.URL, res.StatusCode, string(b)
}

const openIDSignInPath = "/eider/v1/signin/openid"

// The provider identifies the user, and the configuration maps groups to roles. An invalid sign-in
// is refused, and the page receives a reason code.
func TestOpenIDSignIn(t *testing.T) {
	t.Parallel()
	c, p, _ := openIDCluster(t, 1)
	n := c.Nodes[0]
	alice := map[string]any{"preferred_username": "alice", "groups": []string{"other", "dns admins"}}

	tests := []struct {
		name    string
		set     func()
		refusal string // reason in the URL fragment; empty on success
		role    string
	}{
		{name: "a group with a role", set: func() {}, role: "admin"},
		{
			name: "two groups, one takes precedence",
			set:  func() { p.Is(map[string]any{"preferred_username": "alice", "groups": []string{"staff", "web"}}) },
			role: "rules",
		},
		{
			name: "one group as a string",
			set:  func() { p.Is(map[string]any{"preferred_username": "alice", "groups": "staff"}) },
			role: "read",
		},
		{name: "claims from the UserInfo endpoint", set: func() { p.Is(nil); p.TellsLater(alice) }, role: "admin"},
		{
			name:    "no group that has a role",
			set:     func() { p.Is(map[string]any{"preferred_username": "alice", "groups": []string{"other"}}) },
			refusal: "nobody",
		},
		{name: "no group at all", set: func() { p.Is(map[string]any{"preferred_username": "alice"}) }, refusal: "nobody"},
		{name: "no name", set: func() { p.Is(map[string]any{"groups": "staff"}) }, refusal: "wrong"},
		{
			name:    "name that could forge an author",
			set:     func() { p.Is(map[string]any{"preferred_username": "alice: x", "groups": "staff"}) },
			refusal: "wrong",
		},
		{name: "provider denies access", set: func() { p.Denies("access_denied") }, refusal: "denied"},
		{name: "wrong audience", set: func() { p.Spoils(false, func(c map[string]any) { c["aud"] = "other" }) }, refusal: "wrong"},
		{
			name:    "wrong issuer",
			set:     func() { p.Spoils(false, func(c map[string]any) { c["iss"] = "https://other.test" }) },
			refusal: "wrong",
		},
		{name: "wrong nonce", set: func() { p.Spoils(false, func(c map[string]any) { c["nonce"] = "other" }) }, refusal: "wrong"},
		{name: "expired token", set: func() { p.Spoils(false, func(c map[string]any) { c["exp"] = 1 }) }, refusal: "wrong"},
		{name: "unknown signing key", set: func() { p.Spoils(true, nil) }, refusal: "wrong"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			p.Is(alice)
			tt.set()
			client := newRedirectClient(t)
			finalURL, _, _ := client.get(n, openIDSignInPath)
			assert.Equal(t, n.HTTP, finalURL.Host)
			assert.Equal(t, "/ui/", finalURL.Path)
			assert.Equal(t, strings.TrimSuffix("refused="+tt.refusal, "refused="), finalURL.Fragment)

			_, status, text := client.get(n, "/eider/v1/session")
			var session struct{ Who, Role string }
			if tt.refusal != "" {
				assert.Equal(t, http.StatusUnauthorized, status, "signed in despite the refusal: %s", text)
				return
			}
			require.NoError(t, json.Unmarshal([]byte(text), &session))
			assert.Equal(t, "person sso/alice", session.Who)
			assert.Equal(t, tt.role, session.Role)
		})
	}

	p.Is(alice)

	t.Run("a callback needs a pending sign-in", func(t *testing.T) {
		for _, path := range []string{openIDSignInPath + "/back?code=a&state=b", openIDSignInPath + "/back"} {
			finalURL, _, _ := newRedirectClient(t).get(n, path)
			assert.Equal(t, "refused=late", finalURL.Fragment, "redirected to %s", finalURL)
		}
	})

	t.Run("a callback cannot be replayed", func(t *testing.T) {
		client := newRedirectClient(t)
		callback := ""
		client.CheckRedirect = func(r *http.Request, _ []*http.Request) error {
			if strings.HasSuffix(r.URL.Path, "/back") {
				callback = r.URL.RequestURI()
			}
			return nil
		}

		client.get(n, openIDSignInPath)
		finalURL, _, _ := client.get(n, callback)
		assert.Equal(t, "refused=late", finalURL.Fragment, "redirected to %s", finalURL)
	})

	WaitLog(t, n, "no group of this user has a role")
	assert.NotContains(t, n.Log(), p.Secret, "the log contains the secret")
}

// Access rules define the permissions of a group. A session is valid on every node until the group
// loses its role. Local accounts keep working when the provider is down.
func TestOpenIDGroups(t *testing.T) {
	t.Parallel()
	c, p, openid := openIDCluster(t, 2)
	Run(t, c, "zone", "create", secretWord+".test", "-n", "0")
	Run(t, c, "acl", "add", "--zone", "zone.test", "--group", "web", "--allow", "update",
		"--name", "www.zone.test", "--type", "A", "-n", "0")

	p.Is(map[string]any{"preferred_username": "bob", "groups": []string{"web"}})
	v := newRedirectClient(t)
	v.get(c.Nodes[0], openIDSignInPath)
	b := &browser{T: t, cookies: map[string]string{}}
	for _, cookie := range v.Jar.Cookies(&url.URL{Scheme: "http", Host: c.Nodes[0].HTTP, Path: "/"}) {
		b.cookies[cookie.Name] = cookie.Value
	}

	change := func(name string) string {
		return `{"ops":[{"do":"replace","name":"` + name + `","type":"A","records":["192.0.2.9"]}]}`
	}
	tests := []struct {
		name, method, path, body string
		status                   int
	}{
		{name: "change allowed for the group", method: "POST", path: "/eider/v1/changes", body: change("www.zone.test."), status: 200},
		{name: "another name", method: "POST", path: "/eider/v1/changes", body: change("other.zone.test."), status: 403},
		{name: "another zone", method: "GET", path: "/eider/v1/zones/" + secretWord + ".test", status: 404},
		{name: "second factor of an OpenID user", method: "GET", path: "/eider/v1/account/factor", status: 403},
	}

	for _, tt := range tests {
		status, text := b.do(c.Nodes[1], tt.method, tt.path, tt.body)
		assert.Equal(t, tt.status, status, "%s: %s", tt.name, text)
	}

	token := APIToken(t, c, "robot", "admin")
	client := APIClient{T: t, Node: c.Nodes[0], Token: token}
	_, text, _ := client.Do("GET", "/eider/v1/session", "")
	assert.Contains(t, text, `"groups":["web"]`, "the session response does not list the groups")
	assert.Contains(t, Run(t, c, "zone", "history", "zone.test", "-n", "0"), "person sso/bob", "the history does not name the user")

	// The session ends when the group loses its role.
	openid["roles"] = map[string]any{"staff": "read"}
	require.NoError(t, c.Nodes[1].Top(map[string]any{"openid": openid}))
	Run(t, c, "config", "reload", "-n", "1")
	status, text := b.do(c.Nodes[1], "GET", "/eider/v1/session", "")
	assert.Equal(t, http.StatusUnauthorized, status, "after the group lost its role: %s", text)

	// Local accounts do not need the provider.
	signInNewUser(t, c, "carol", "read")
	p.Close()
	require.NoError(t, c.Nodes[0].Top(map[string]any{"openid": openid}))
	Run(t, c, "config", "reload", "-n", "0") // discards the cached discovery document
	finalURL, _, _ := newRedirectClient(t).get(c.Nodes[0], openIDSignInPath)
	assert.Equal(t, "refused=away", finalURL.Fragment, "with the provider down")

	status, text, _ = APIClient{T: t, Node: c.Nodes[0]}.Do("POST", "/eider/v1/session", `{"name":"carol","password":"`+goodPassword+`"}`)
	assert.Equal(t, http.StatusOK, status, "a local account without the provider: %s", text)
}
