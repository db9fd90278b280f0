package api_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// browser is an API client that stores cookies.
type browser struct {
	*testing.T
	cookies map[string]string
}

func (b *browser) do(node *eidertest.Node, method, path, body string, headers ...string) (int, string) {
	b.Helper()
	var cookies []string
	for name, value := range b.cookies {
		cookies = append(cookies, name+"="+value)
	}
	if cookies != nil {
		headers = append(headers, "Cookie", strings.Join(cookies, "; "))
	}
	status, text, header := APIClient{T: b.T, Node: node}.Do(method, path, body, headers...)
	for _, c := range (&http.Response{Header: header}).Cookies() {
		b.cookies[c.Name] = c.Value
		assert.True(b, c.HttpOnly, c.Name)
		assert.Equal(b, http.SameSiteStrictMode, c.SameSite, c.Name)
		if c.MaxAge < 0 {
			delete(b.cookies, c.Name)
		}
	}
	return status, text
}

// signInCluster starts a cluster whose nodes share a secret_file.
func signInCluster(t *testing.T) *eidertest.Cluster {
	t.Helper()
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	return c
}

// A sign-in link works on any node, and so does its session, even without a quorum. Only
// same-origin requests may make changes.
func TestSignInByLink(t *testing.T) {
	t.Parallel()
	c := signInCluster(t)
	var created struct{ Link, Who string }
	require.NoError(t, json.Unmarshal([]byte(Run(t, c, "web", "-n", "0", "--json")), &created))
	baseURL, link, ok := strings.Cut(created.Link, "/ui/#link=")
	require.True(t, ok, created.Link)
	require.Equal(t, "http://"+c.Nodes[0].HTTP, baseURL)

	const session = "/eider/v1/session"
	b := &browser{T: t, cookies: map[string]string{}}
	status, text := b.do(c.Nodes[0], "GET", session, "")
	assert.Equal(t, http.StatusUnauthorized, status, "before signing in: %s", text)

	status, text = b.do(c.Nodes[0], "POST", session, `{"link": "`+link+`"}`, "Sec-Fetch-Site", "cross-site")
	assert.Equal(t, http.StatusForbidden, status, "cross-site sign-in: %s", text)

	status, text = b.do(c.Nodes[1], "POST", session, `{"link": "`+link+`"}`)
	require.Equal(t, http.StatusOK, status, "the link: %s", text)
	require.Contains(t, text, `"role":"admin"`)

	// Only requests from the same origin make changes.
	const zone = "/api/v1/servers/localhost/zones/zone.test"
	patch := `{"rrsets":[{"changetype":"REPLACE","name":"web.zone.test.","type":"A","ttl":60,"records":[{"content":"192.0.2.9"}]}]}`
	tests := []struct {
		name   string
		site   string
		origin string
		status int
	}{
		{name: "cross-site", site: "cross-site", origin: "https://elsewhere.test", status: http.StatusForbidden},
		{name: "same host, other port", site: "same-site", origin: "http://127.0.0.1:1", status: http.StatusForbidden},
		{name: "cross-site without Sec-Fetch-Site", site: "", origin: "https://elsewhere.test", status: http.StatusForbidden},
		{name: "same origin", site: "same-origin", origin: "http://" + c.Nodes[2].HTTP, status: http.StatusNoContent},
	}

	for _, tt := range tests {
		status, text := b.do(c.Nodes[2], "PATCH", zone, patch, "Sec-Fetch-Site", tt.site, "Origin", tt.origin)
		assert.Equal(t, tt.status, status, "%s: %s", tt.name, text)
	}

	WaitData(t, c.Nodes[0], "web.zone.test.", dns.TypeA, "192.0.2.9")
	assert.Contains(t, Run(t, c, "zone", "history", "zone.test", "-n", "2"), created.Who)

	// Sessions and links need no quorum.
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	status, text = b.do(c.Nodes[0], "GET", session, "")
	assert.Equal(t, http.StatusOK, status, "without a quorum: %s", text)
	assert.Contains(t, text, created.Who)

	second := &browser{T: t, cookies: map[string]string{}}
	status, text = second.do(c.Nodes[0], "POST", session, `{"link": "`+link+`"}`)
	assert.Equal(t, http.StatusOK, status, "signing in without a quorum: %s", text)

	status, _ = b.do(c.Nodes[0], "DELETE", session, "")
	assert.Equal(t, http.StatusNoContent, status, "signing out")
	assert.Empty(t, b.cookies)
}

// Removing a token ends its sessions.
func TestSignInByToken(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	token := APIToken(t, c, "page", "read")
	b := &browser{t, map[string]string{}}
	for _, tt := range []struct {
		name, method, path, body string
		status                   int
	}{
		{"unknown token", "POST", "/eider/v1/session", `{"token": "eider_none"}`, 401},
		{"no credentials", "POST", "/eider/v1/session", `{}`, 401},
		{"valid token", "POST", "/eider/v1/session", `{"token": "` + token + `"}`, 200},
		{"reading", "GET", "/api/v1/servers", "", 200},
		{"request beyond the role", "POST", "/api/v1/servers/localhost/zones", `{}`, 403},
	} {
		status, text := b.do(c.Nodes[0], tt.method, tt.path, tt.body)
		assert.Equal(t, tt.status, status, "%s: %d %s", tt.name, status, text)
	}
	Run(t, c, "token", "remove", "page", "-n", "0")
	Run(t, c, "token", "add", "page", "-n", "0")
	status, text := b.do(c.Nodes[0], "GET", "/eider/v1/session", "")
	assert.Equal(t, http.StatusUnauthorized, status, "after the token was replaced by one of the same name: %d %s", status, text)
}

// A user sets a password through an invitation link, signs in on another node and appears in the
// history. A reset ends the user's sessions.
func TestSignInByPassword(t *testing.T) {
	t.Parallel()
	c := signInCluster(t)
	b := &browser{T: t, cookies: map[string]string{}}
	const session, good = "/eider/v1/session", "correct horse battery"
	var created struct{ Link string }
	require.NoError(t, json.Unmarshal([]byte(Run(t, c, "user", "add", "alice", "-n", "0", "--json")), &created))
	_, invite, ok := strings.Cut(created.Link, "/ui/#invite=")
	require.True(t, ok, created.Link)

	const change = `{"ops":[{"do":"add","name":"hers.zone.test.","type":"A","records":["192.0.2.7"]}]}`
	steps := []struct {
		name, method, path, body string
		status                   int
	}{
		{name: "no password set yet", method: "POST", path: session, body: `{"name":"alice","password":"` + good + `"}`, status: 401},
		{name: "a short password", method: "POST", path: session, body: `{"invite":"` + invite + `","password":"short"}`, status: 422},
		{
			name:   "accept the invitation",
			method: "POST",
			path:   session,
			body:   `{"invite":"` + invite + `","password":"` + good + `"}`,
			status: 200,
		},
		{
			name:   "reuse the invitation",
			method: "POST",
			path:   session,
			body:   `{"invite":"` + invite + `","password":"` + good + `"}`,
			status: 401,
		},
		{name: "signing out", method: "DELETE", path: session, status: 204},
		{name: "signed out", method: "POST", path: "/eider/v1/changes", body: change, status: 401},
		{name: "a wrong password", method: "POST", path: session, body: `{"name":"alice","password":"wrong"}`, status: 401},
		{name: "the correct password", method: "POST", path: session, body: `{"name":"alice","password":"` + good + `"}`, status: 200},
		{name: "a change", method: "POST", path: "/eider/v1/changes", body: change, status: 200},
		{
			name:   "password change with a wrong old password",
			method: "POST",
			path:   session,
			body:   `{"name":"alice","password":"wrong","new_password":"` + good + ` staple"}`,
			status: 401,
		},
		{
			name:   "new password too short",
			method: "POST",
			path:   session,
			body:   `{"name":"alice","password":"` + good + `","new_password":"short"}`,
			status: 422,
		},
		{
			name:   "password change",
			method: "POST",
			path:   session,
			body:   `{"name":"alice","password":"` + good + `","new_password":"` + good + ` staple"}`,
			status: 200,
		},
		{name: "the old password", method: "POST", path: session, body: `{"name":"alice","password":"` + good + `"}`, status: 401},
		{name: "the session that changed it", method: "GET", path: session, status: 200},
	}

	for _, tt := range steps {
		status, text := b.do(c.Nodes[1], tt.method, tt.path, tt.body)
		require.Equal(t, tt.status, status, "%s: %s", tt.name, text)
	}

	WaitData(t, c.Nodes[0], "hers.zone.test.", dns.TypeA, "192.0.2.7")
	assert.Contains(t, Run(t, c, "zone", "history", "zone.test", "-n", "0"), "person alice", "the history does not name the user")
	assert.Contains(t, Run(t, c, "user", "list", "-n", "0"), "alice", "the user is not listed")

	// A reset ends the session.
	Run(t, c, "user", "reset", "alice", "-n", "1")
	status, text := b.do(c.Nodes[1], "GET", session, "")
	assert.Equal(t, http.StatusUnauthorized, status, "after a reset: %s", text)

	Run(t, c, "user", "remove", "alice", "-n", "1")
}
