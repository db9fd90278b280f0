package signin

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/operator/route"
	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store"
)

// newEnv returns an Env with a token of each of the roles admin and read, and the session of an administrator.
func newEnv(t *testing.T) (env *endpoint.Env, adminToken, readToken, session string) {
	st := zonetest.NewProposer(t)
	server, err := admin.New(admin.Options{
		Proposer: st, Reader: func() store.Reader { return st.View() }, WebURL: "http://localhost",
		Tokens:   &tokens.Store{View: func() tokens.Reader { return st.View() }, Propose: st.Propose},
		Sessions: tokens.NewSigner(func(string) ([]byte, error) { return nil, errors.ErrUnsupported }),
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = server.Close() })

	addToken := func(role callers.Role) string {
		token, err := server.AddToken(t.Context(), accounts.NewToken{Name: string(role), Role: role})
		require.NoError(t, err)
		return token.Token
	}

	user, err := server.AddUser(t.Context(), "alice", callers.Admin)
	require.NoError(t, err)
	_, invite, _ := strings.Cut(user.Link, "#invite=")
	signedIn, err := server.SignIn(t.Context(), accounts.SignIn{Invite: invite, Password: "correct horse battery"}, "")
	require.NoError(t, err)

	return endpoint.NewEnv(&endpoint.Options{Admin: server}), addToken(callers.Admin), addToken(callers.Read), signedIn.Text
}

func TestAuthorize(t *testing.T) {
	const local, remote = "127.0.0.1:1", "192.0.2.1:1"
	type headers = map[string]string
	env, adminToken, readToken, session := newEnv(t)
	tests := []struct {
		rule, url, from string
		headers         headers
		status          int // 0: authorized
	}{
		{rule: "token", url: "http://localhost", from: local, headers: headers{"X-API-Key": adminToken}},
		{rule: "bearer token", url: "http://[::1]:8053", from: local, headers: headers{"Authorization": "Bearer " + adminToken}},
		{rule: "no credentials", url: "http://localhost", from: local, status: 401},
		{rule: "insufficient role", url: "http://localhost", from: local, headers: headers{"X-API-Key": readToken}, status: 403},
		{
			rule:    "plain HTTP from another host",
			url:     "http://localhost",
			from:    remote,
			headers: headers{"X-API-Key": adminToken},
			status:  403,
		},
		{
			rule:    "plain HTTP to another host name",
			url:     "http://example.org",
			from:    local,
			headers: headers{"X-API-Key": adminToken},
			status:  403,
		},
		{rule: "session", url: "http://localhost", from: local, headers: headers{"Cookie": "eider=" + session}},
		{
			rule:    "a token takes precedence",
			url:     "http://localhost",
			from:    local,
			headers: headers{"Cookie": "eider=" + session, "X-API-Key": "wrong"},
			status:  401,
		},
		{
			rule:    "session from another origin",
			url:     "http://localhost",
			from:    local,
			headers: headers{"Cookie": "eider=" + session, "Sec-Fetch-Site": "cross-site"},
			status:  403,
		},
		{
			rule:    "secure cookie over TLS",
			url:     "https://example.org",
			from:    remote,
			headers: headers{"Cookie": "__Host-eider=" + session},
			status:  0,
		},
		{
			rule:    "plain cookie over TLS",
			url:     "https://example.org",
			from:    remote,
			headers: headers{"Cookie": "eider=" + session},
			status:  401,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			r := httptest.NewRequest(http.MethodPost, tt.url, nil)
			r.RemoteAddr = tt.from
			for name, value := range tt.headers {
				r.Header.Set(name, value)
			}

			_, err := Authorize(env, r, &route.Route{Role: callers.Admin})
			if tt.status == 0 {
				assert.NoError(t, err)
				return
			}

			var refused *endpoint.Error
			require.ErrorAs(t, err, &refused)
			assert.Equal(t, tt.status, refused.Status)
		})
	}
}
