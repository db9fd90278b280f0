package metrics

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/eider-dns/eider/cluster/operator/callers"
)

func TestUnconfirmedTokenMayBeRepeated(t *testing.T) {
	security := &Security{Allow: func(*http.Request) error { return callers.ErrUnconfirmed }}
	w := httptest.NewRecorder()
	security.Wrap(nil).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", http.NoBody))
	if w.Code != http.StatusServiceUnavailable || w.Header().Get("Retry-After") == "" {
		t.Errorf("status %d with the header %v, want 503 with Retry-After", w.Code, w.Header())
	}
}
