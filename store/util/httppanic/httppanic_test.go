package httppanic_test

import (
	"bytes"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/util/httppanic"
)

func TestRecover(t *testing.T) {
	for _, tt := range []struct {
		rule    string
		handler http.HandlerFunc
		status  int // 0: the connection breaks
		logged  bool
	}{
		{"no panic", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusAccepted) }, http.StatusAccepted, false},
		{"a panic before the response", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Encoding", "gzip")
			panic("out of range")
		}, http.StatusInternalServerError, true},
		{"a panic after an interim response", func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusEarlyHints)
			panic("out of range")
		}, http.StatusInternalServerError, true},
		{"a panic within the response", func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, strings.Repeat("part ", 10000))
			panic("out of range")
		}, 0, true},
		{"a panic after a flush", func(w http.ResponseWriter, _ *http.Request) {
			_ = http.NewResponseController(w).Flush()
			panic("out of range")
		}, 0, true},
		{"a handler that breaks the connection", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, 0, false},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			var log bytes.Buffer
			server := httptest.NewServer(httppanic.Recover(slog.New(slog.NewTextHandler(&log, nil)), tt.handler))
			status := 0
			if res, err := http.Get(server.URL + "/zones/a?key=secret"); err == nil {
				if _, err := io.ReadAll(res.Body); err == nil {
					status = res.StatusCode
				}
				res.Body.Close()
			}
			server.Close() // after which the log is complete
			if status != tt.status {
				t.Errorf("status %d, want %d", status, tt.status)
			}
			text := log.String()
			logged := strings.Contains(text, `route="GET /zones/a"`) && strings.Contains(text, "out of range") &&
				strings.Contains(text, "httppanic_test.go")
			if logged != tt.logged || strings.Contains(text, "secret") {
				t.Errorf("the log has %q", text)
			}
		})
	}
}
