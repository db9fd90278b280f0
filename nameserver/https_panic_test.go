package nameserver

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestHTTPSLogsPanics(t *testing.T) {
	var log bytes.Buffer
	s := testServer(t, func() View { return nil })
	s.log = slog.New(slog.NewTextHandler(&log, nil))
	w := httptest.NewRecorder()
	// Without a connection, which makes the handler panic.
	s.https.newHTTPServer().Handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/dns-query", nil))
	text := log.String()
	if w.Code != http.StatusInternalServerError || !strings.Contains(text, `route="GET /dns-query"`) ||
		!strings.Contains(text, "https_panic_test.go") {
		t.Errorf("status %d, log %q", w.Code, text)
	}
}
