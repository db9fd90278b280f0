package api_test

import (
	"crypto/tls"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// recordedClaims are claims in the format that a provider documents.
type recordedClaims struct {
	IDToken   map[string]any `json:"id_token"`
	UserInfo  map[string]any // claims that are missing from the ID token
	Who, Role string         // the user and role for these claims
	Refused   map[string]any // claims of a user who may not sign in
	Log       string         // log text for the refused user
}

// With the settings in docs/reference/openid.md, users of each provider can sign in. If a user may not sign
// in, the log lists the received claims.
func TestOpenIDProviders(t *testing.T) {
	t.Parallel()
	c, p, openid := openIDCluster(t, 1)
	n := c.Nodes[0]
	page, err := os.ReadFile("../../../docs/reference/openid.md")
	require.NoError(t, err)
	blocks := regexp.MustCompile("(?s)<!-- openid: (\\w+) -->\n```json\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	files, err := filepath.Glob("testdata/openid/*.json")
	require.NoError(t, err)
	require.Len(t, blocks, len(files), "each provider in the manual needs recorded claims")
	require.NotEmpty(t, files)

	for _, block := range blocks {
		name := block[1]
		text := block[2]
		b, err := os.ReadFile("testdata/openid/" + name + ".json")
		require.NoError(t, err)
		var claims recordedClaims
		require.NoError(t, json.Unmarshal(b, &claims))
		var settings struct{ OpenID map[string]any }
		require.NoError(t, json.Unmarshal([]byte("{"+text+"}"), &settings))
		for _, key := range []string{"issuer", "client_id", "secret_file"} { // replaced by those of the test provider
			settings.OpenID[key] = openid[key]
		}

		require.NoError(t, n.Top(map[string]any{"openid": settings.OpenID}))
		Run(t, c, "config", "reload", "-n", "0")

		for _, claim := range []string{"iss", "aud", "sub", "iat", "exp", "nbf"} {
			delete(claims.IDToken, claim)
		}
		p.Is(claims.IDToken)
		p.TellsLater(claims.UserInfo)
		client := newRedirectClient(t)
		client.get(n, openIDSignInPath)
		var session struct{ Who, Role string }
		_, status, text := client.get(n, "/eider/v1/session")
		assert.Equal(t, http.StatusOK, status, "%s: %s\n%s", name, text, Tail(n.Log(), 1000))
		require.NoError(t, json.Unmarshal([]byte(text), &session), "%s: %s", name, text)
		assert.Equal(t, claims.Who, session.Who, "%s: %s", name, text)
		assert.Equal(t, claims.Role, session.Role, "%s: %s", name, text)

		p.Is(claims.Refused)
		at, _, _ := newRedirectClient(t).get(n, openIDSignInPath)
		assert.Regexp(t, "^refused=", at.Fragment, "%s: a user without a role signed in: %s", name, at)
		assert.True(t, logsUnescaped(n, claims.Log), "%s: the log lacks %q:\n%s", name, claims.Log, Tail(n.Log(), 1000))
	}

	// The log has each text that the manual quotes.
	p.Is(map[string]any{"preferred_username": ""})
	require.NoError(t, n.Top(map[string]any{"openid": openid}))
	Run(t, c, "config", "reload", "-n", "0")
	newRedirectClient(t).get(n, openIDSignInPath)
	_, section, _ := strings.Cut(string(page), "## If a user cannot sign in")
	for _, m := range regexp.MustCompile("(?m)(?:^\\| |logs )`([^`]+)`").FindAllStringSubmatch(section, -1) {
		assert.True(t, logsUnescaped(n, m[1]), "the manual quotes %s, which is not in the log: %s", m[1], Tail(n.Log(), 2000))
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
	require.NoError(t, n.Top(map[string]any{"external_url": external}))
	Run(t, c, "config", "reload", "-n", "0")

	t.Run("links", func(t *testing.T) {
		for _, args := range [][]string{{"web"}, {"user", "add", "alice"}} {
			out := Run(t, c, append(args, "-n", "0")...)
			assert.True(t, strings.HasPrefix(out, external+"/ui/#"), "eider %s prints %s", strings.Join(args, " "), out)
		}
	})

	p.Is(map[string]any{"preferred_username": "alice", "groups": "staff"})
	for _, start := range []string{external, "http://" + n.HTTP} {
		client := newRedirectClient(t)
		client.Transport = &http.Transport{
			TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		} //nolint:gosec // the certificate of the proxy above
		res, err := client.Get(start + openIDSignInPath)
		require.NoError(t, err)
		res.Body.Close()
		assert.Equal(t, external+"/ui/", res.Request.URL.String(), "signing in at %s", start)

		at, err := url.Parse(external)
		require.NoError(t, err)
		cookies := map[string]string{}
		for _, cookie := range client.Jar.Cookies(at) {
			cookies[cookie.Name] = cookie.Value
		}
		assert.NotEmpty(t, cookies["__Host-eider"], "cookies: %v", cookies)

		res, err = client.Get(external + "/eider/v1/session")
		require.NoError(t, err)
		res.Body.Close()
		assert.Equal(t, http.StatusOK, res.StatusCode, "the session behind the proxy")
	}

	testenv.Until(t, "the session is listed", func() bool {
		return strings.Contains(Run(t, c, "session", "list", "-n", "0"), "person sso/alice")
	})
}

// Without an external URL, the commands explain how to reach a loopback address from another
// computer.
func TestLinksFromAnotherComputer(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	host, err := os.Hostname()
	require.NoError(t, err)
	_, port, _ := strings.Cut(c.Nodes[0].HTTP, ":")
	want := "ssh -N -L " + port + ":" + c.Nodes[0].HTTP + " " + host
	for _, args := range [][]string{{"web"}, {"user", "add", "alice"}, {"user", "reset", "alice"}} {
		out := Run(t, c, append(args, "-n", "0")...)
		assert.Contains(t, out, want, "eider %s does not print %q:\n%s", strings.Join(args, " "), want, out)
	}
}
