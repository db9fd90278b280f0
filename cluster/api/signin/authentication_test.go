package signin

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/accounts"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/route"
	"github.com/eider-dns/eider/cluster/tokens"
)

// roleBackend accepts the names of the roles admin and read as tokens and sessions.
type roleBackend struct{ endpoint.Backend }

func (roleBackend) Redeem(text, _ string) (operator.Caller, error) {
	if role := tokens.Role(text); role == tokens.Admin || role == tokens.Read {
		return operator.Caller{Who: text, Role: role}, nil
	}
	return operator.Caller{}, errors.New("unknown token")
}

func (b roleBackend) Resume(session, from string) (accounts.SignedIn, error) {
	caller, err := b.Redeem(session, from)
	return accounts.SignedIn{Caller: caller}, err
}

func TestAuthorize(t *testing.T) {
	const local, remote = "127.0.0.1:1", "192.0.2.1:1"
	type headers = map[string]string
	env := endpoint.NewEnv(&endpoint.Options{Door: roleBackend{}})
	tests := []struct {
		rule, url, from string
		headers         headers
		status          int // 0: authorized
	}{
		{rule: "token", url: "http://localhost", from: local, headers: headers{"X-API-Key": "admin"}, status: 0},
		{rule: "bearer token", url: "http://[::1]:8053", from: local, headers: headers{"Authorization": "Bearer admin"}, status: 0},
		{rule: "no credentials", url: "http://localhost", from: local, status: 401},
		{rule: "insufficient role", url: "http://localhost", from: local, headers: headers{"X-API-Key": "read"}, status: 403},
		{rule: "plain HTTP from another host", url: "http://localhost", from: remote, headers: headers{"X-API-Key": "admin"}, status: 403},
		{
			rule:    "plain HTTP to another host name",
			url:     "http://example.org",
			from:    local,
			headers: headers{"X-API-Key": "admin"},
			status:  403,
		},
		{rule: "session", url: "http://localhost", from: local, headers: headers{"Cookie": "eider=admin"}, status: 0},
		{
			rule:    "a token takes precedence",
			url:     "http://localhost",
			from:    local,
			headers: headers{"Cookie": "eider=admin", "X-API-Key": "wrong"},
			status:  401,
		},
		{
			rule:    "session from another origin",
			url:     "http://localhost",
			from:    local,
			headers: headers{"Cookie": "eider=admin", "Sec-Fetch-Site": "cross-site"},
			status:  403,
		},
		{
			rule:    "secure cookie over TLS",
			url:     "https://example.org",
			from:    remote,
			headers: headers{"Cookie": "__Host-eider=admin"},
			status:  0,
		},
		{rule: "plain cookie over TLS", url: "https://example.org", from: remote, headers: headers{"Cookie": "eider=admin"}, status: 401},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			r := httptest.NewRequest(http.MethodPost, tt.url, nil)
			r.RemoteAddr = tt.from
			for name, value := range tt.headers {
				r.Header.Set(name, value)
			}

			_, err := Authorize(env, r, &route.Route{Role: tokens.Admin})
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
