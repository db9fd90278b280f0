package api_test

import (
	"crypto/tls"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// recordedClaims are claims in the format that a provider documents.
type recordedClaims struct {
	IDToken   map[string]any `json:"id_token"`
	UserInfo  map[string]any // claims that are missing from the ID token
	Who, Role string         // the user and role for these claims
	Refused   map[string]any // claims of a user who may not sign in
	Log       string         // log text for the refused user
}

// With the settings in docs/access.md, users of each provider can sign in. If a user may not sign
// in, the log lists the received claims.
func TestOpenIDProviders(t *testing.T) {
	t.Parallel()
	c, p, openid := openIDCluster(t, 1)
	n := c.Nodes[0]
	page, err := os.ReadFile("../../../docs/access.md")
	Must(t, err)
	blocks := regexp.MustCompile("(?s)<!-- openid: (\\w+) -->\n```json\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	files, err := filepath.Glob("testdata/openid/*.json")
	Must(t, err)
	if len(blocks) != len(files) || len(files) == 0 {
		t.Fatalf("%d providers in the manual, %d with recorded claims", len(blocks), len(files))
	}
	for _, block := range blocks {
		name := block[1]
		text := block[2]
		b, err := os.ReadFile("testdata/openid/" + name + ".json")
		Must(t, err)
		var claims recordedClaims
		Must(t, json.Unmarshal(b, &claims))
		var settings struct{ OpenID map[string]any }
		Must(t, json.Unmarshal([]byte("{"+text+"}"), &settings))
		for _, key := range []string{"issuer", "client_id", "secret_file"} { // replaced by those of the test provider
			settings.OpenID[key] = openid[key]
		}
		Must(t, n.Top(map[string]any{"openid": settings.OpenID}))
		Run(t, c, "config", "reload", "-n", "0")

		for _, claim := range []string{"iss", "aud", "sub", "iat", "exp", "nbf"} {
			delete(claims.IDToken, claim)
		}
		p.Is(claims.IDToken)
		p.TellsLater(claims.UserInfo)
		v := newRedirectClient(t)
		v.get(n, openIDSignInPath)
		var session struct{ Who, Role string }
		if _, status, text := v.get(n, "/eider/v1/session"); status != http.StatusOK ||
			json.Unmarshal([]byte(text), &session) != nil || session.Who != claims.Who || session.Role != claims.Role {
			t.Errorf("%s: signed in as %+v, want %s with the role %s: %d %s\n%s",
				name, session, claims.Who, claims.Role, status, text, Tail(n.Log(), 1000))
		}

		p.Is(claims.Refused)
		if at, _, _ := newRedirectClient(t).get(n, openIDSignInPath); !strings.HasPrefix(at.Fragment, "refused=") {
			t.Errorf("%s: a user without a role signed in: %s", name, at)
		}
		if !logsUnescaped(n, claims.Log) {
			t.Errorf("%s: the log lacks %q:\n%s", name, claims.Log, Tail(n.Log(), 1000))
		}
	}

	// The log has each text that the manual quotes.
	p.Is(map[string]any{"preferred_username": ""})
	Must(t, n.Top(map[string]any{"openid": openid}))
	Run(t, c, "config", "reload", "-n", "0")
	newRedirectClient(t).get(n, openIDSignInPath)
	_, section, _ := strings.Cut(string(page), "## If a user cannot sign in")
	for _, m := range regexp.MustCompile("(?m)(?:^\\| |logs )`([^`]+)`").FindAllStringSubmatch(section, -1) {
		if !logsUnescaped(n, m[1]) {
			t.Errorf("docs/access.md quotes %s, which is not in the log:\n%s", m[1], Tail(n.Log(), 2000))
		}
	}
}

// logsUnescaped waits for a text in the log, in which quotation marks may be escaped.
func logsUnescaped(n *eidertest.Node, text string) bool {
	return eidertest.Until(text, func() bool { return strings.Contains(strings.ReplaceAll(n.Log(), `\"`, `"`), text) }) == nil
}

// Behind a reverse proxy that terminates TLS, links and the redirect URI of the provider use the
// external URL.
func TestExternalURL(t *testing.T) {
	t.Parallel()
	c, p, _ := openIDCluster(t, 1)
	n := c.Nodes[0]
	proxy := httptest.NewTLSServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: n.HTTP})
		r.Out.Host = r.In.Host
	}})
	defer proxy.Close()
	external := strings.Replace(proxy.URL, "127.0.0.1", "localhost", 1)
	Must(t, n.Top(map[string]any{"external_url": external}))
	Run(t, c, "config", "reload", "-n", "0")
	for _, args := range [][]string{{"web"}, {"person", "add", "alice"}} {
		if out := Run(t, c, append(args, "-n", "0")...); !strings.HasPrefix(out, external+"/ui/#") {
			t.Errorf("eider %s prints %s", strings.Join(args, " "), out)
		}
	}

	p.Is(map[string]any{"preferred_username": "alice", "groups": "staff"})
	for _, start := range []string{external, "http://" + n.HTTP} {
		v := newRedirectClient(t)
		v.Transport = &http.Transport{
			TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		} //nolint:gosec // the certificate of the proxy above
		res, err := v.Get(start + openIDSignInPath)
		Must(t, err)
		res.Body.Close()
		if at := res.Request.URL.String(); at != external+"/ui/" {
			t.Errorf("signing in at %s led to %s", start, at)
		}
		at, err := url.Parse(external)
		Must(t, err)
		cookies := maps.Collect(func(yield func(string, string) bool) {
			for _, c := range v.Jar.Cookies(at) {
				if !yield(c.Name, c.Value) {
					return
				}
			}
		})
		if cookies["__Host-eider"] == "" {
			t.Errorf("the cookies behind the proxy are %v", cookies)
		}
		if res, err = v.Get(external + "/eider/v1/session"); err == nil {
			res.Body.Close()
		}
		if err != nil || res.StatusCode != http.StatusOK {
			t.Errorf("the session behind the proxy: %v, %+v", err, res)
		}
	}
	Must(t, eidertest.Until("the session is listed", func() bool {
		return strings.Contains(Run(t, c, "session", "list", "-n", "0"), "person sso/alice")
	}))
}

// Without an external URL, the commands explain how to reach a loopback address from another
// computer.
func TestLinksFromAnotherComputer(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	host, err := os.Hostname()
	Must(t, err)
	_, port, _ := strings.Cut(c.Nodes[0].HTTP, ":")
	want := "ssh -N -L " + port + ":" + c.Nodes[0].HTTP + " " + host
	for _, args := range [][]string{{"web"}, {"person", "add", "alice"}, {"person", "reset", "alice"}} {
		if out := Run(t, c, append(args, "-n", "0")...); !strings.Contains(out, want) {
			t.Errorf("eider %s does not print %q:\n%s", strings.Join(args, " "), want, out)
		}
	}
}
