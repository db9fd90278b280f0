package signin

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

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
	for _, tt := range []struct {
		rule, url, from string
		headers         headers
		status          int // 0: authorized
	}{
		{"token", "http://localhost", local, headers{"X-API-Key": "admin"}, 0},
		{"bearer token", "http://[::1]:8053", local, headers{"Authorization": "Bearer admin"}, 0},
		{"no credentials", "http://localhost", local, nil, 401},
		{"insufficient role", "http://localhost", local, headers{"X-API-Key": "read"}, 403},
		{"plain HTTP from another host", "http://localhost", remote, headers{"X-API-Key": "admin"}, 403},
		{"plain HTTP to another host name", "http://example.org", local, headers{"X-API-Key": "admin"}, 403},
		{"session", "http://localhost", local, headers{"Cookie": "eider=admin"}, 0},
		{"a token takes precedence", "http://localhost", local, headers{"Cookie": "eider=admin", "X-API-Key": "wrong"}, 401},
		{"session from another origin", "http://localhost", local, headers{"Cookie": "eider=admin", "Sec-Fetch-Site": "cross-site"}, 403},
		{"secure cookie over TLS", "https://example.org", remote, headers{"Cookie": "__Host-eider=admin"}, 0},
		{"plain cookie over TLS", "https://example.org", remote, headers{"Cookie": "eider=admin"}, 401},
	} {
		r := httptest.NewRequest(http.MethodPost, tt.url, nil)
		r.RemoteAddr = tt.from
		for name, value := range tt.headers {
			r.Header.Set(name, value)
		}
		_, err := Authorize(env, r, &route.Route{Role: tokens.Admin})
		var refused *endpoint.Error
		if (err == nil) != (tt.status == 0) || (err != nil && (!errors.As(err, &refused) || refused.Status != tt.status)) {
			t.Errorf("%s: %v, want status %d", tt.rule, err, tt.status)
		}
	}
}
