package api_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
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
		if !c.HttpOnly || c.SameSite != http.SameSiteStrictMode {
			b.Errorf("cookie is not HttpOnly and SameSite=Strict: %v", c)
		}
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
	Must(t, json.Unmarshal([]byte(Run(t, c, "web", "-n", "0", "--json")), &created))
	baseURL, link, ok := strings.Cut(created.Link, "/ui/#link=")
	if !ok || baseURL != "http://"+c.Nodes[0].HTTP {
		t.Fatalf("the link is %q", created.Link)
	}
	const session = "/eider/v1/session"
	b := &browser{t, map[string]string{}}
	if status, text := b.do(c.Nodes[0], "GET", session, ""); status != http.StatusUnauthorized {
		t.Errorf("before signing in: %d %s", status, text)
	}
	status, text := b.do(c.Nodes[0], "POST", session, `{"link": "`+link+`"}`, "Sec-Fetch-Site", "cross-site")
	if status != http.StatusForbidden {
		t.Errorf("cross-site sign-in: %d %s", status, text)
	}
	status, text = b.do(c.Nodes[1], "POST", session, `{"link": "`+link+`"}`)
	if status != http.StatusOK || !strings.Contains(text, `"role":"admin"`) {
		t.Fatalf("the link: %d %s", status, text)
	}
	const zone = "/api/v1/servers/localhost/zones/zone.test"
	patch := `{"rrsets":[{"changetype":"REPLACE","name":"web.zone.test.","type":"A","ttl":60,"records":[{"content":"192.0.2.9"}]}]}`
	for _, tt := range []struct {
		name   string
		site   string
		origin string
		status int
	}{
		{"cross-site", "cross-site", "https://elsewhere.test", http.StatusForbidden},
		{"same host, other port", "same-site", "http://127.0.0.1:1", http.StatusForbidden},
		{"cross-site without Sec-Fetch-Site", "", "https://elsewhere.test", http.StatusForbidden},
		{"same origin", "same-origin", "http://" + c.Nodes[2].HTTP, http.StatusNoContent},
	} {
		if status, text := b.do(c.Nodes[2], "PATCH", zone, patch, "Sec-Fetch-Site", tt.site, "Origin", tt.origin); status != tt.status {
			t.Errorf("%s: %d %s, want %d", tt.name, status, text, tt.status)
		}
	}
	WaitData(t, c.Nodes[0], "web.zone.test.", dns.TypeA, "192.0.2.9")
	if text := Run(t, c, "zone", "history", "zone.test", "-n", "2"); !strings.Contains(text, created.Who) {
		t.Errorf("the history does not name %s:\n%s", created.Who, text)
	}

	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	if status, text := b.do(c.Nodes[0], "GET", session, ""); status != http.StatusOK || !strings.Contains(text, created.Who) {
		t.Errorf("without a quorum: %d %s", status, text)
	}
	second := &browser{t, map[string]string{}}
	if status, text := second.do(c.Nodes[0], "POST", session, `{"link": "`+link+`"}`); status != http.StatusOK {
		t.Errorf("signing in without a quorum: %d %s", status, text)
	}
	if status, _ := b.do(c.Nodes[0], "DELETE", session, ""); status != http.StatusNoContent || len(b.cookies) != 0 {
		t.Errorf("signing out: %d, left %v", status, b.cookies)
	}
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
		if status, text := b.do(c.Nodes[0], tt.method, tt.path, tt.body); status != tt.status {
			t.Errorf("%s: %d %s, want %d", tt.name, status, text, tt.status)
		}
	}
	Run(t, c, "token", "remove", "page", "-n", "0")
	Run(t, c, "token", "add", "page", "-n", "0")
	if status, text := b.do(c.Nodes[0], "GET", "/eider/v1/session", ""); status != http.StatusUnauthorized {
		t.Errorf("after the token was replaced by one of the same name: %d %s", status, text)
	}
}

// A user sets a password through an invitation link, signs in on another node and appears in the
// history. A reset ends the user's sessions.
func TestSignInByPassword(t *testing.T) {
	t.Parallel()
	c := signInCluster(t)
	b := &browser{t, map[string]string{}}
	const session, good = "/eider/v1/session", "correct horse battery"
	var created struct{ Link string }
	Must(t, json.Unmarshal([]byte(Run(t, c, "person", "add", "alice", "-n", "0", "--json")), &created))
	_, invite, ok := strings.Cut(created.Link, "/ui/#invite=")
	if !ok {
		t.Fatalf("the link is %q", created.Link)
	}
	const change = `{"ops":[{"do":"add","name":"hers.zone.test.","type":"A","records":["192.0.2.7"]}]}`
	for _, tt := range []struct {
		name, method, path, body string
		status                   int
	}{
		{"no password set yet", "POST", session, `{"name":"alice","password":"` + good + `"}`, 401},
		{"a short password", "POST", session, `{"invite":"` + invite + `","password":"short"}`, 422},
		{"accept the invitation", "POST", session, `{"invite":"` + invite + `","password":"` + good + `"}`, 200},
		{"reuse the invitation", "POST", session, `{"invite":"` + invite + `","password":"` + good + `"}`, 401},
		{"signing out", "DELETE", session, "", 204},
		{"signed out", "POST", "/eider/v1/changes", change, 401},
		{"a wrong password", "POST", session, `{"name":"alice","password":"wrong"}`, 401},
		{"the correct password", "POST", session, `{"name":"alice","password":"` + good + `"}`, 200},
		{"a change", "POST", "/eider/v1/changes", change, 200},
		{
			"password change with a wrong old password", "POST", session,
			`{"name":"alice","password":"wrong","new_password":"` + good + ` staple"}`, 401,
		},
		{"new password too short", "POST", session, `{"name":"alice","password":"` + good + `","new_password":"short"}`, 422},
		{"password change", "POST", session, `{"name":"alice","password":"` + good + `","new_password":"` + good + ` staple"}`, 200},
		{"the old password", "POST", session, `{"name":"alice","password":"` + good + `"}`, 401},
		{"the session that changed it", "GET", session, "", 200},
	} {
		if status, text := b.do(c.Nodes[1], tt.method, tt.path, tt.body); status != tt.status {
			t.Fatalf("%s: %d %s, want %d", tt.name, status, text, tt.status)
		}
	}
	WaitData(t, c.Nodes[0], "hers.zone.test.", dns.TypeA, "192.0.2.7")
	if text := Run(t, c, "zone", "history", "zone.test", "-n", "0"); !strings.Contains(text, "person alice") {
		t.Errorf("the history does not name the user:\n%s", text)
	}
	if text := Run(t, c, "person", "list", "-n", "0"); !strings.Contains(text, "alice") {
		t.Errorf("the user is not listed:\n%s", text)
	}
	Run(t, c, "person", "reset", "alice", "-n", "1")
	if status, text := b.do(c.Nodes[1], "GET", session, ""); status != http.StatusUnauthorized {
		t.Errorf("after a reset: %d %s", status, text)
	}
	Run(t, c, "person", "remove", "alice", "-n", "1")
}
