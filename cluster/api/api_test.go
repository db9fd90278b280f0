package api

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// optionsOn returns the options of an admin.Server that applies changes directly to a store.
func optionsOn(st *storetest.Store) admin.Options {
	apply := func(_ context.Context, changes []record.Change) ([]record.Result, error) {
		for i := range changes {
			if _, err := changes[i].AppendBinary(nil); err != nil {
				return nil, err
			}
		}
		return st.Apply(changes...), nil
	}
	return admin.Options{
		Proposer: proposerFunc(apply), Reader: func() store.Reader { return st.View() },
		Tokens: &tokens.Store{View: func() tokens.Reader { return st.View() }, Propose: apply},
	}
}

// newAdmin returns an admin.Server that is closed at the end of the test.
func newAdmin(t *testing.T, o admin.Options) *admin.Server {
	t.Helper()
	server, err := admin.New(o)
	require.NoError(t, err)
	t.Cleanup(func() { _ = server.Close() })
	return server
}

// newServer returns a Server that applies changes directly to a store.
func newServer(t *testing.T, st *storetest.Store) *Server {
	t.Helper()
	return New(Options{Admin: newAdmin(t, optionsOn(st))})
}

// newHTTPRequest returns a request from this host to http_loc, without credentials.
func newHTTPRequest(method, path, body string) *http.Request {
	r := httptest.NewRequest(method, "http://127.0.0.1"+path, strings.NewReader(body))
	r.RemoteAddr = "127.0.0.1:1"
	return r
}

// newRequest returns a request of an administrator who is already authenticated, as at the admin socket.
func newRequest(method, path, body string) *http.Request {
	r := newHTTPRequest(method, path, body)
	return r.WithContext(operator.WithCaller(r.Context(), operator.Caller{Who: "test", Role: callers.Admin}))
}

// Lists above the limit of a change are rejected before they use much memory.
func TestOversizedListsAreRejected(t *testing.T) {
	s := newServer(t, storetest.New(t))
	long := "[" + strings.Repeat("{},", record.MaxOps) + "{}]"
	for _, tt := range [][3]string{
		{"POST", "/eider/v1/changes", `{"ops":` + long + `}`},
		{"POST", "/eider/v1/changes", `{"ops":[{}],"expect":` + long + `}`},
		{"POST", "/api/v1/servers/localhost/zones", `{"name":"example.org.","rrsets":` + long + `}`},
		{"PATCH", "/api/v1/servers/localhost/zones/example.org.", `{"rrsets":` + long + `}`},
		{"PATCH", "/api/v1/servers/localhost/zones/example.org.", `{"rrsets":[{"records":` + long + `}]}`},
		{"PATCH", "/api/v1/servers/localhost/zones/example.org.", `{"rrsets":[{"comments":` + long + `}]}`},
	} {
		w := httptest.NewRecorder()
		s.ServeHTTP(w, newRequest(tt[0], tt[1], tt[2]))
		if w.Code != http.StatusRequestEntityTooLarge || !strings.Contains(w.Body.String(), "more than 65535 elements") {
			t.Errorf(`%s %s %.40s: got %d %s, want 413 with "more than 65535 elements"`, tt[0], tt[1], tt[2], w.Code, w.Body)
		}
	}
}

// Responses are not cached, and browsers do not interpret their content.
func TestResponsesAreNotCachedOrSniffed(t *testing.T) {
	s := newServer(t, storetest.New(t))
	for _, path := range []string{"/api", "/api/v1/servers/localhost/zones", "/api/v1/servers/localhost/zones/none", "/eider/v1/none"} {
		w := httptest.NewRecorder()
		s.ServeHTTP(w, newRequest("GET", path, ""))
		if h := w.Header(); h.Get("X-Content-Type-Options") != "nosniff" || h.Get("Cache-Control") != "no-store" {
			t.Errorf("%s: status %d with the header %v, want nosniff and no-store", path, w.Code, h)
		}
	}
}

// The event stream ends when the token of its client is removed.
func TestWatchEndsWhenTokenIsRemoved(t *testing.T) {
	t.Parallel()
	options := optionsOn(storetest.New(t))
	secret, _, err := options.Tokens.AddToken(t.Context(), tokens.Token{Name: "reader", Role: callers.Read}, 0)
	require.NoError(t, err)

	removeToken := sync.OnceFunc(func() {
		_, err := options.Tokens.Remove(t.Context(), "reader")
		assert.NoError(t, err)
	})
	options.Nodes = func(context.Context) []monitor.NodeStatus { // is first called when the stream has started
		removeToken()
		return nil
	}

	r := newHTTPRequest("GET", "/eider/v1/watch", "")
	r.Header.Set("X-API-Key", secret.Text())
	w := httptest.NewRecorder()
	New(Options{Admin: newAdmin(t, options)}).ServeHTTP(w, r)
	if n := strings.Count(w.Body.String(), "event: nodes"); w.Code != http.StatusOK || n > 3 {
		t.Errorf("%d, with %d events about the nodes", w.Code, n)
	}
}
