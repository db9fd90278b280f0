package api

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// newRequest returns a request with a token from this host.
func newRequest(method, path, body string) *http.Request {
	r := httptest.NewRequest(method, "http://127.0.0.1"+path, strings.NewReader(body))
	r.Header.Set("X-API-Key", "key")
	r.RemoteAddr = "127.0.0.1:1"
	return r
}

// Lists above the limit of a change are rejected before they use much memory.
func TestOversizedListsAreRejected(t *testing.T) {
	s := New(Options{Door: &storeBackend{store: storetest.New(t)}})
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
	s := New(Options{Door: &storeBackend{store: storetest.New(t)}})
	for _, path := range []string{"/api", "/api/v1/servers/localhost/zones", "/api/v1/servers/localhost/zones/none", "/eider/v1/none"} {
		w := httptest.NewRecorder()
		s.ServeHTTP(w, newRequest("GET", path, ""))
		if h := w.Header(); h.Get("X-Content-Type-Options") != "nosniff" || h.Get("Cache-Control") != "no-store" {
			t.Errorf("%s: status %d with the header %v, want nosniff and no-store", path, w.Code, h)
		}
	}
}

// revokingBackend removes the token of the caller when it is asked for the nodes.
type revokingBackend struct {
	*storeBackend
	revoked atomic.Bool
}

func (b *revokingBackend) Redeem(string, string) (operator.Caller, error) {
	if b.revoked.Load() {
		return operator.Caller{}, errors.New("removed")
	}
	return operator.Caller{Who: "test", Role: tokens.Read}, nil
}

func (b *revokingBackend) Now() (operator.Reader, error) { return b.store.View(), nil }

func (b *revokingBackend) Applied(ctx context.Context, _ uint64) error {
	<-ctx.Done()
	return ctx.Err()
}

func (b *revokingBackend) Cluster(context.Context) monitor.ClusterStatus {
	b.revoked.Store(true)
	return monitor.ClusterStatus{}
}

// The event stream ends when the token of its client is removed.
func TestWatchEndsWhenTokenIsRemoved(t *testing.T) {
	t.Parallel()
	s := New(Options{Door: &revokingBackend{storeBackend: &storeBackend{store: storetest.New(t)}}})
	w := httptest.NewRecorder()
	s.ServeHTTP(w, newRequest("GET", "/eider/v1/watch", ""))
	if n := strings.Count(w.Body.String(), "event: nodes"); w.Code != http.StatusOK || n > 3 {
		t.Errorf("%d, with %d events about the nodes", w.Code, n)
	}
}
