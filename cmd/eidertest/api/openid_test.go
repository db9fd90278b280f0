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

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// openIDCluster starts a cluster with an OpenID provider.
func openIDCluster(t *testing.T, n int) (*eidertest.Cluster, *eidertest.Provider, map[string]any) {
	t.Helper()
	p, err := eidertest.StartProvider()
	Must(t, err)
	t.Cleanup(p.Close)
	file := filepath.Join(t.TempDir(), "openid.secret")
	Must(t, os.WriteFile(file, []byte(p.Secret+"\n"), 0o600))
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
	Must(t, err)
	return &redirectClient{t, http.Client{Jar: jar, Timeout: eidertest.Patience}}
}

// get requests path from a node and returns the final URL and response.
func (v *redirectClient) get(node *eidertest.Node, path string) (finalURL *url.URL, status int, text string) {
	v.Helper()
	res, err := v.Get("http://" + node.HTTP + path)
	Must(v.T, err)
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	Must(v.T, err)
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
	for _, tt := range []struct {
		name    string
		set     func()
		refusal string // reason in the URL fragment; empty on success
		role    string
	}{
		{"a group with a role", func() {}, "", "admin"},
		{
			"two groups, one takes precedence",
			func() { p.Is(map[string]any{"preferred_username": "alice", "groups": []string{"staff", "web"}}) }, "", "rules",
		},
		{"one group as a string", func() { p.Is(map[string]any{"preferred_username": "alice", "groups": "staff"}) }, "", "read"},
		{"claims from the UserInfo endpoint", func() { p.Is(nil); p.TellsLater(alice) }, "", "admin"},
		{
			"no group that has a role",
			func() { p.Is(map[string]any{"preferred_username": "alice", "groups": []string{"other"}}) }, "nobody", "",
		},
		{"no group at all", func() { p.Is(map[string]any{"preferred_username": "alice"}) }, "nobody", ""},
		{"no name", func() { p.Is(map[string]any{"groups": "staff"}) }, "wrong", ""},
		{
			"name that could forge an author",
			func() { p.Is(map[string]any{"preferred_username": "alice: x", "groups": "staff"}) }, "wrong", "",
		},
		{"provider denies access", func() { p.Denies("access_denied") }, "denied", ""},
		{"wrong audience", func() { p.Spoils(false, func(c map[string]any) { c["aud"] = "other" }) }, "wrong", ""},
		{"wrong issuer", func() { p.Spoils(false, func(c map[string]any) { c["iss"] = "https://other.test" }) }, "wrong", ""},
		{"wrong nonce", func() { p.Spoils(false, func(c map[string]any) { c["nonce"] = "other" }) }, "wrong", ""},
		{"expired token", func() { p.Spoils(false, func(c map[string]any) { c["exp"] = 1 }) }, "wrong", ""},
		{"unknown signing key", func() { p.Spoils(true, nil) }, "wrong", ""},
	} {
		p.Is(alice)
		tt.set()
		v := newRedirectClient(t)
		finalURL, _, _ := v.get(n, openIDSignInPath)
		if finalURL.Host != n.HTTP || finalURL.Path != "/ui/" ||
			finalURL.Fragment != strings.TrimSuffix("refused="+tt.refusal, "refused=") {
			t.Errorf("%s: redirected to %s", tt.name, finalURL)
		}
		_, status, text := v.get(n, "/eider/v1/session")
		var session struct{ Who, Role string }
		if tt.refusal != "" {
			if status != http.StatusUnauthorized {
				t.Errorf("%s: signed in despite the refusal: %d %s", tt.name, status, text)
			}
			continue
		}
		Must(t, json.Unmarshal([]byte(text), &session))
		if session.Who != "person sso/alice" || session.Role != tt.role {
			t.Errorf("%s: the session is %+v, want person sso/alice with the role %v", tt.name, session, tt.role)
		}
	}

	p.Is(alice)
	for _, path := range []string{openIDSignInPath + "/back?code=a&state=b", openIDSignInPath + "/back"} {
		if finalURL, _, _ := newRedirectClient(t).get(n, path); finalURL.Fragment != "refused=late" {
			t.Errorf("callback without a pending sign-in redirects to %s", finalURL)
		}
	}
	v := newRedirectClient(t)
	callback := ""
	v.CheckRedirect = func(r *http.Request, _ []*http.Request) error {
		if strings.HasSuffix(r.URL.Path, "/back") {
			callback = r.URL.RequestURI()
		}
		return nil
	}
	v.get(n, openIDSignInPath)
	if finalURL, _, _ := v.get(n, callback); finalURL.Fragment != "refused=late" {
		t.Errorf("the callback can be replayed: %s", finalURL)
	}
	WaitLog(t, n, "no group of this user has a role")
	if log := n.Log(); strings.Contains(log, p.Secret) {
		t.Errorf("the log contains the secret:\n%s", log)
	}
}

// Access rules define the permissions of a group. A session is valid on every node until the group
// loses its role. Local accounts keep working when the provider is down.
func TestOpenIDGroups(t *testing.T) {
	t.Parallel()
	c, p, openid := openIDCluster(t, 2)
	Run(t, c, "zone", "create", secretWord+".test", "-n", "0")
	Run(t, c, "acl", "add", "--zone", "zone.test", "--group", "web", "--allow", "update",
		"--owner", "www.zone.test", "--type", "A", "-n", "0")
	p.Is(map[string]any{"preferred_username": "bob", "groups": []string{"web"}})
	v := newRedirectClient(t)
	v.get(c.Nodes[0], openIDSignInPath)
	b := &browser{t, map[string]string{}}
	for _, cookie := range v.Jar.Cookies(&url.URL{Scheme: "http", Host: c.Nodes[0].HTTP, Path: "/"}) {
		b.cookies[cookie.Name] = cookie.Value
	}
	change := func(name string) string {
		return `{"ops":[{"do":"replace","name":"` + name + `","type":"A","records":["192.0.2.9"]}]}`
	}
	for _, tt := range []struct {
		name, method, path, body string
		status                   int
	}{
		{"change allowed for the group", "POST", "/eider/v1/changes", change("www.zone.test."), 200},
		{"another name", "POST", "/eider/v1/changes", change("other.zone.test."), 403},
		{"another zone", "GET", "/eider/v1/zones/" + secretWord + ".test", "", 404},
		{"second factor of an OpenID user", "GET", "/eider/v1/account/factor", "", 403},
	} {
		if status, text := b.do(c.Nodes[1], tt.method, tt.path, tt.body); status != tt.status {
			t.Errorf("%s: %d %s, want %d", tt.name, status, text, tt.status)
		}
	}
	token := APIToken(t, c, "robot", "admin")
	client := APIClient{T: t, Node: c.Nodes[0], Token: token}
	if _, text, _ := client.Do("GET", "/eider/v1/session", ""); !strings.Contains(text, `"groups":["web"]`) {
		t.Errorf("the session response does not list the groups: %s", text)
	}
	if text := Run(t, c, "zone", "history", "zone.test", "-n", "0"); !strings.Contains(text, "person sso/bob") {
		t.Errorf("the history does not name the user:\n%s", text)
	}

	openid["roles"] = map[string]any{"staff": "read"}
	Must(t, c.Nodes[1].Top(map[string]any{"openid": openid}))
	Run(t, c, "config", "reload", "-n", "1")
	if status, text := b.do(c.Nodes[1], "GET", "/eider/v1/session", ""); status != http.StatusUnauthorized {
		t.Errorf("after the group lost its role: %d %s", status, text)
	}
	signInNewUser(t, c, "carol", "read")
	p.Close()
	Must(t, c.Nodes[0].Top(map[string]any{"openid": openid}))
	Run(t, c, "config", "reload", "-n", "0") // discards the cached discovery document
	if finalURL, _, _ := newRedirectClient(t).get(c.Nodes[0], openIDSignInPath); finalURL.Fragment != "refused=away" {
		t.Errorf("with the provider down, redirected to %s", finalURL)
	}
	status, text, _ := APIClient{T: t, Node: c.Nodes[0]}.Do("POST", "/eider/v1/session", `{"name":"carol","password":"`+goodPassword+`"}`)
	if status != http.StatusOK {
		t.Errorf("a local account without the provider: %d %s", status, text)
	}
}
