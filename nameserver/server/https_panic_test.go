package server

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestHTTPSLogsPanics(t *testing.T) {
	var log bytes.Buffer
	s := testServer(t, func() View { return nil })
	s.log = slog.New(slog.NewTextHandler(&log, nil))
	w := httptest.NewRecorder()

	// Without a connection, which makes the handler panic.
	s.https.newHTTPServer().Handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/dns-query", nil))

	assert.Equal(t, http.StatusInternalServerError, w.Code)
	assert.Contains(t, log.String(), `route="GET /dns-query"`)
	assert.Contains(t, log.String(), "https_panic_test.go", "the stack")
}
