package api_test

import (
	"encoding/json"
	"maps"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// openSession is an entry of GET /eider/v1/sessions.
type openSession struct {
	ID, Who string
	Current bool
}

// waitSessions waits until the API lists n sessions, and returns them.
func (b *browser) waitSessions(node *eidertest.Node, n int) (list []openSession) {
	b.Helper()
	require.NoError(b.T, eidertest.Until("the sessions are listed", func() bool {
		status, text := b.do(node, "GET", "/eider/v1/sessions", "")
		list = nil
		return status == http.StatusOK && json.Unmarshal([]byte(text), &list) == nil && len(list) == n
	}))
	return list
}

// waitSignedOut waits until no node accepts the cookies.
func waitSignedOut(t *testing.T, c *eidertest.Cluster, cookies map[string]string) {
	t.Helper()
	for _, node := range c.Nodes {
		require.NoError(t, eidertest.Until("the session ends on node "+node.ID, func() bool {
			status, _ := (&browser{t, maps.Clone(cookies)}).do(node, "GET", "/eider/v1/session", "")
			return status == http.StatusUnauthorized
		}))
	}
}

// signInByLink signs in with a link from `eider web`.
func signInByLink(t *testing.T, c *eidertest.Cluster, node *eidertest.Node) *browser {
	t.Helper()
	var created struct{ Link string }
	require.NoError(t, json.Unmarshal([]byte(Run(t, c, "web", "-n", node.ID, "--json")), &created))
	_, link, _ := strings.Cut(created.Link, "/ui/#link=")
	b := &browser{t, map[string]string{}}
	if status, text := b.do(node, "POST", "/eider/v1/session", `{"link": "`+link+`"}`); status != http.StatusOK {
		t.Fatalf("the link: %d %s", status, text)
	}
	return b
}

// Signing out ends a session on every node, even if the user signed in with a link. Other sessions
// of the user stay valid.
func TestSignOutEverywhere(t *testing.T) {
	t.Parallel()
	c := signInCluster(t)
	one := signInByLink(t, c, c.Nodes[0])
	other := signInByLink(t, c, c.Nodes[1])
	stolen := maps.Clone(one.cookies)
	if status, text := one.do(c.Nodes[0], "DELETE", "/eider/v1/session", ""); status != http.StatusNoContent || len(one.cookies) != 0 {
		t.Fatalf("signing out: %d %s, left %v", status, text, one.cookies)
	}
	waitSignedOut(t, c, stolen)
	if status, text := other.do(c.Nodes[2], "GET", "/eider/v1/session", ""); status != http.StatusOK {
		t.Errorf("the other session ended, too: %d %s", status, text)
	}

	stolen = maps.Clone(other.cookies)
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	if status, text := other.do(c.Nodes[0], "DELETE", "/eider/v1/session", ""); status != http.StatusNoContent {
		t.Fatalf("signing out without a quorum: %d %s", status, text)
	}
	if status, _ := (&browser{t, maps.Clone(stolen)}).do(c.Nodes[0], "GET", "/eider/v1/session", ""); status != http.StatusUnauthorized {
		t.Errorf("the session is still valid on the node: %d", status)
	}
	require.NoError(t, c.Nodes[1].Start())
	require.NoError(t, c.Nodes[2].Start())
	Run(t, c, "cluster", "wait", "--all", "-n", "0")
	waitSignedOut(t, c, stolen)
}

// Users can list and end their own sessions, administrators all sessions.
func TestSessions(t *testing.T) {
	t.Parallel()
	c := signInCluster(t)
	admin := signInNewUser(t, c, "root", "admin")
	alice := signInNewUser(t, c, "alice", "read")
	all := admin.waitSessions(c.Nodes[1], 2)
	aliceSessions := alice.waitSessions(c.Nodes[2], 1)
	if aliceSessions[0].Who != "person alice" || !aliceSessions[0].Current {
		t.Errorf("the sessions of alice: %+v", aliceSessions)
	}
	var adminSession openSession
	for _, s := range all {
		if s.Who == "person root" {
			adminSession = s
		}
	}
	if !adminSession.Current {
		t.Errorf("all sessions: %+v", all)
	}
	for _, tt := range []struct {
		name   string
		b      *browser
		id     string
		status int
	}{
		{"unknown session", admin, "0123456789abcdef", 404},
		{"user ends an administrator's session", alice, adminSession.ID, 404},
		{"administrator ends a user's session", admin, aliceSessions[0].ID, 204},
	} {
		if status, text := tt.b.do(c.Nodes[0], "DELETE", "/eider/v1/sessions/"+tt.id, ""); status != tt.status {
			t.Errorf("%s: %d %s, want %d", tt.name, status, text, tt.status)
		}
	}
	waitSignedOut(t, c, alice.cookies)

	admin.waitSessions(c.Nodes[0], 1)
	if out := Run(t, c, "session", "list", "-n", "1"); !strings.Contains(out, "person root") || strings.Contains(out, "alice") {
		t.Errorf("the command lists:\n%s", out)
	}
	Run(t, c, "session", "end", "--user", "root", "-n", "2")
	waitSignedOut(t, c, admin.cookies)
	out, err := c.Run("session", "end", "--user", "root", "-n", "2", "-c", c.Config)
	if err == nil || !strings.Contains(out, "no open session") {
		t.Errorf("ending sessions when there are none: %v %s", err, out)
	}
}
