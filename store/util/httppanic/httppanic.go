// Package httppanic recovers from panics in HTTP handlers.
//
// It provides the middleware for all HTTP listeners of a node. Each panic is logged with its route
// and stack. The client gets status 500, or a closed connection if the response has already
// started.
//
// It must not depend on what the handlers serve.
package httppanic

import (
	"io"
	"log/slog"
	"net/http"
	"runtime/debug"
)

// errorBody is the response body after a panic, in the error format of the HTTP API.
const errorBody = `{"error":"Internal Server Error: the node failed to handle this request; its log has the cause"}` + "\n"

// Recover returns a handler that calls next and recovers from its panics. log may be nil.
func Recover(log *slog.Logger, next http.Handler) http.Handler {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		out := &response{ResponseWriter: w}
		defer func() {
			p := recover()
			if p == nil {
				return
			}
			if p == http.ErrAbortHandler { //nolint:errorlint // net/http compares it likewise
				panic(p)
			}

			// Only the path: a query string may hold secrets.
			log.LogAttrs(r.Context(), slog.LevelError, "HTTP handler panicked",
				slog.String("route", r.Method+" "+r.URL.Path), slog.Any("err", p), slog.String("stack", string(debug.Stack())))

			if out.started {
				panic(http.ErrAbortHandler) // the client must notice that the response is incomplete
			}

			h := w.Header()
			clear(h)
			h.Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusInternalServerError)
			_, _ = io.WriteString(w, errorBody) // the client may have disconnected
		}()

		next.ServeHTTP(out, r)
	})
}

// response records whether the response has started.
type response struct {
	http.ResponseWriter
	started bool
}

func (r *response) WriteHeader(status int) {
	r.started = r.started || status >= http.StatusOK // lower ones are interim responses
	r.ResponseWriter.WriteHeader(status)
}

func (r *response) Write(b []byte) (int, error) {
	r.started = true
	return r.ResponseWriter.Write(b)
}

// FlushError is called by http.ResponseController.
func (r *response) FlushError() error {
	r.started = true
	return http.NewResponseController(r.ResponseWriter).Flush()
}

// Unwrap lets http.ResponseController use the other methods of the writer.
func (r *response) Unwrap() http.ResponseWriter { return r.ResponseWriter }
