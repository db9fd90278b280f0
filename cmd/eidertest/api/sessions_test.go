package api_test

import (
	"encoding/json"
	"maps"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// openSession is an entry of GET /eider/v1/sessions.
type openSession struct {
	ID, Who string
	Current bool
}

// waitSessions waits until the API lists n sessions, and returns them.
func (b *browser) waitSessions(node *eidertest.Node, n int) (list []openSession) {
	b.Helper()
	testenv.Until(b.T, "the sessions are listed", func() bool {
		status, text := b.do(node, "GET", "/eider/v1/sessions", "")
		list = nil
		return status == http.StatusOK && json.Unmarshal([]byte(text), &list) == nil && len(list) == n
	})
	return list
}

// waitSignedOut waits until no node accepts the cookies.
func waitSignedOut(t *testing.T, c *eidertest.Cluster, cookies map[string]string) {
	t.Helper()
	for _, node := range c.Nodes {
		testenv.Until(t, "the session ends on node "+node.ID, func() bool {
			status, _ := (&browser{t, maps.Clone(cookies)}).do(node, "GET", "/eider/v1/session", "")
			return status == http.StatusUnauthorized
		})
	}
}

// signInByLink signs in with a link from `eider web`.
func signInByLink(t *testing.T, c *eidertest.Cluster, node *eidertest.Node) *browser {
	t.Helper()
	var created struct{ Link string }
	require.NoError(t, json.Unmarshal([]byte(Run(t, c, "web", "-n", node.ID, "--json")), &created))
	_, link, _ := strings.Cut(created.Link, "/ui/#link=")
	b := &browser{t, map[string]string{}}
	status, text := b.do(node, "POST", "/eider/v1/session", `{"link": "`+link+`"}`)
	require.Equal(t, http.StatusOK, status, "the link: %d %s", status, text)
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
	signOutStatus, signOutText := one.do(c.Nodes[0], "DELETE", "/eider/v1/session", "")
	require.Equal(t, http.StatusNoContent, signOutStatus, signOutText)
	require.Empty(t, one.cookies)
	waitSignedOut(t, c, stolen)
	status, text := other.do(c.Nodes[2], "GET", "/eider/v1/session", "")
	assert.Equal(t, http.StatusOK, status, "the other session ended, too: %d %s", status, text)

	stolen = maps.Clone(other.cookies)
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	status, text = other.do(c.Nodes[0], "DELETE", "/eider/v1/session", "")
	require.Equal(t, http.StatusNoContent, status, "signing out without a quorum: %d %s", status, text)
	status, _ = (&browser{t, maps.Clone(stolen)}).do(c.Nodes[0], "GET", "/eider/v1/session", "")
	assert.Equal(t, http.StatusUnauthorized, status, "the session is still valid on the node")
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
	assert.Equal(t, "person alice", aliceSessions[0].Who, "the sessions of alice")
	assert.True(t, aliceSessions[0].Current, "the sessions of alice")
	var adminSession openSession
	for _, s := range all {
		if s.Who == "person root" {
			adminSession = s
		}
	}
	assert.True(t, adminSession.Current, "all sessions: %+v", all)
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
		status, text := tt.b.do(c.Nodes[0], "DELETE", "/eider/v1/sessions/"+tt.id, "")
		assert.Equal(t, tt.status, status, "%s: %d %s", tt.name, status, text)
	}
	waitSignedOut(t, c, alice.cookies)

	admin.waitSessions(c.Nodes[0], 1)
	sessions := Run(t, c, "session", "list", "-n", "1")
	assert.Contains(t, sessions, "person root")
	assert.NotContains(t, sessions, "alice")
	Run(t, c, "session", "end", "--user", "root", "-n", "2")
	waitSignedOut(t, c, admin.cookies)
	out, err := c.Run("session", "end", "--user", "root", "-n", "2", "-c", c.Config)
	require.Error(t, err, "ending sessions when there are none")
	assert.Contains(t, out, "no open session", "ending sessions when there are none")
}
