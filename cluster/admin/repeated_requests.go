package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/eider-dns/eider/cluster/admin/console"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// If a command loses its connection, it does not know whether its change was applied. It may then
// repeat its request on another node, with the same ID. Before a node serves such a request, it
// *settles* it: it finds out whether an earlier attempt was applied. If so, it responds with that
// result.

// settle returns the result of an earlier attempt of a request, or nil if none was applied.
func (s *socketServer) settle(ctx context.Context, request operator.Request) (*record.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, s.changeTimeout())
	defer cancel()
	return request.Settle(ctx, s.proposer)
}

// applyOnce serves requests with a client.RequestHeader unless an earlier attempt was applied.
func (s *socketServer) applyOnce(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text := r.Header.Get(client.RequestHeader)
		if text == "" || r.Method == http.MethodGet || r.Method == http.MethodHead { // the role "read" must not propose
			next.ServeHTTP(w, r)
			return
		}

		request, err := operator.ParseRequest(text)
		if err != nil {
			writeError(w, http.StatusBadRequest, fmt.Errorf("%s: %w", client.RequestHeader, err))
			return
		}

		applied, err := s.settle(r.Context(), request)
		if err != nil {
			writeError(w, http.StatusServiceUnavailable, err)
			return
		}

		w.Header().Set(client.RequestHeader, text)
		if applied != nil {
			result, _ := changeResponse(*applied, nil) // it was not refused
			writeJSON(w, http.StatusAlreadyReported, result)
			return
		}
		next.ServeHTTP(w, r.WithContext(operator.WithRequest(r.Context(), request)))
	})
}

// readRequestLine reads a client.RequestLine if the connection starts with one, responds to it, and
// returns the context for the following lines. serve is false if these must not be served: after an
// error, or if an earlier attempt of the request was applied.
func (s *socketServer) readRequestLine(ctx context.Context, c *adminConn) (_ context.Context, serve bool, err error) {
	setDeadline(c.SetReadDeadline, lineIdleTimeout)
	if found, err := startsWith(c.in, client.RequestLine); err != nil || !found {
		return ctx, err == nil, err
	}

	line, readErr := console.ReadLine(c.in)
	request, err := operator.ParseRequest(strings.TrimPrefix(line.Text, client.RequestLine))
	if err = cmp.Or(readErr, err); err != nil {
		_, _ = fmt.Fprintf(&idleWriter{c}, "ERROR: %v\n", err) // the connection is closed next
		return ctx, false, err
	}

	applied, err := s.settle(ctx, request)
	switch {
	case err != nil:
		_, _ = fmt.Fprintln(&idleWriter{c}, operator.Sanitize(err.Error()))
		return ctx, false, err
	case applied != nil:
		_, err = fmt.Fprintln(&idleWriter{c}, client.AppliedLine+console.ResponseLine(*applied))
		return ctx, false, err
	}

	_, err = fmt.Fprintln(&idleWriter{c}, "OK")
	return operator.WithRequest(ctx, request), err == nil, err
}
