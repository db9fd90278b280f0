package admin

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/pprof"
	"strconv"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/admin/console"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/util/httppanic"
)

const (
	maxHeaderBytes = 16 << 10         // bytes
	headerTimeout  = 10 * time.Second // for the whole header
	bodyTimeout    = 30 * time.Second // for the request body

	jsonLinesType = "application/x-ndjson" // Content-Type of one JSON value per line
)

// httpServer returns the HTTP server for the admin socket and operator_loc.
func (s *Server) httpServer() *http.Server {
	s.mux = http.NewServeMux()
	for _, r := range client.Routes() {
		s.mux.HandleFunc(r.Pattern(), s.routeHandler(r))
	}
	s.mux.HandleFunc(client.SandboxPath+"/{id}/", s.serveInSandbox)
	s.mux.Handle("GET "+ProfilePath, profileHandler())
	return &http.Server{
		Handler:           httppanic.Recover(s.log, s.admitRequest(s.applyOnce(s.mux))),
		ReadHeaderTimeout: headerTimeout,
		IdleTimeout:       client.IdleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ConnContext:       connContext,
		ErrorLog:          log.New(io.Discard, "", 0),
	}
}

// connContext adds the caller of a connection to the context of its requests.
func connContext(ctx context.Context, conn net.Conn) context.Context {
	c, ok := conn.(*adminConn)
	if !ok {
		return ctx
	}
	ctx = operator.WithCaller(ctx, c.caller)
	if c.keys != nil {
		ctx = context.WithValue(ctx, connKey{}, c)
	} else if uid, ok := peerUID(c.raw); ok {
		ctx = context.WithValue(ctx, peerUIDKey{}, uid)
	}
	return ctx
}

// connKey is the context key of the connection, for remote requests.
type connKey struct{}

// admitRequest accepts requests of local programs and authenticated remote clients. It rejects web
// pages, which send another Host (DNS rebinding), Origin or Sec-Fetch-Site.
func (s *socketServer) admitRequest(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn, isRemote := r.Context().Value(connKey{}).(*adminConn)
		hasForeignHost := !isRemote && !isLoopback(r.Host)
		hasBrowserHeader := r.Header.Get("Origin") != "" || r.Header.Get("Sec-Fetch-Site") != ""
		if hasForeignHost || hasBrowserHeader {
			reject(w, http.StatusForbidden, errors.New("requests from browsers are not allowed; send the Host localhost, and no Origin"))
			return
		}

		if isRemote {
			if err := s.auth.recheckConn(conn); err != nil {
				s.accounts.CountRefusal()
				reject(w, http.StatusUnauthorized, err)
				return
			}

			var ok bool
			if r, ok = s.auth.authorize(w, r); !ok {
				return
			}
			conn.markAuthenticated()
		}

		if !s.addRunningRequest() {
			writeError(w, http.StatusServiceUnavailable, errors.New("the node is stopping"))
			return
		}
		defer s.running.Done()

		ctx, cancel := context.WithCancel(withReason(r.Context(), r.Header.Get(client.ReasonHeader)))
		defer cancel()
		defer context.AfterFunc(s.ctx, cancel)()
		if r.Header.Get(operator.ZoneFileHeader) != "" {
			ctx = operator.WithZoneFile(ctx)
		}

		setDeadline(http.NewResponseController(w).SetWriteDeadline, writeTimeout)
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

// addRunningRequest adds a request to s.running. It returns false if the server is closed.
func (s *socketServer) addRunningRequest() bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.closed {
		return false
	}
	s.running.Add(1)
	return true
}

// apiError is the JSON body of responses with a status other than 2xx.
type apiError struct {
	Error string `json:"error"`
}

func writeError(w http.ResponseWriter, code int, err error) {
	writeJSON(w, code, apiError{err.Error()})
}

func writeJSON(w http.ResponseWriter, code int, v any) {
	b, err := json.Marshal(v)
	if err != nil {
		code = http.StatusInternalServerError
		b = []byte(`{"error":"the response cannot be encoded as JSON"}`)
	}
	setDeadline(http.NewResponseController(w).SetWriteDeadline, writeTimeout)
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(len(b)+1)) // allows clients to detect truncation
	w.WriteHeader(code)
	_, _ = w.Write(append(b, '\n')) // errors mean that the client has disconnected
}

// Mount serves another handler below a path, which must end in a slash. Callers with the role
// "read" may only send GET and HEAD requests. The handler can get the caller from RequestCaller to
// restrict access further.
func (s *Server) Mount(path string, h http.Handler) {
	s.mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
		if conn, remote := r.Context().Value(connKey{}).(*adminConn); remote {
			if secured, ok := conn.Conn.(*tls.Conn); ok { // net/http does not detect TLS inside adminConn
				state := secured.ConnectionState()
				r = r.WithContext(r.Context())
				r.TLS = &state
			}
		}
		h.ServeHTTP(w, r)
	})
}

// streamBufferSize is the size in bytes of the buffer for long responses.
const streamBufferSize = 32 << 10

// deadlineWriter applies writeTimeout to each write instead of the whole response.
type deadlineWriter struct {
	w       io.Writer
	control *http.ResponseController
	written bool // Write was called
}

func (w *deadlineWriter) Write(p []byte) (int, error) {
	w.written = true
	setDeadline(w.control.SetWriteDeadline, writeTimeout)
	return w.w.Write(p)
}

// maxAccessBodySize is the maximum size in bytes of a key, access rule or token in a request.
const maxAccessBodySize = 16 << 10

const (
	// ProfilePath is the prefix of the routes that serve profiles of the running process.
	ProfilePath = "/debug/pprof/"
	// maxProfileTime is the maximum time to record and send a profile.
	maxProfileTime = 10 * time.Minute
)

// profileHandler returns a handler for the profiles of net/http/pprof. They expose the memory of
// the process and therefore require the role admin.
func profileHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc(ProfilePath, pprof.Index)
	mux.HandleFunc(ProfilePath+"cmdline", pprof.Cmdline)
	mux.HandleFunc(ProfilePath+"profile", pprof.Profile)
	mux.HandleFunc(ProfilePath+"symbol", pprof.Symbol)
	mux.HandleFunc(ProfilePath+"trace", pprof.Trace)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if operator.CallerOf(r.Context()).Role != callers.Admin {
			writeError(w, http.StatusForbidden, errors.New("profiles require the role admin"))
			return
		}
		setDeadline(http.NewResponseController(w).SetWriteDeadline, maxProfileTime)
		mux.ServeHTTP(w, r)
	})
}

// withReason adds the text of a client to the caller of ctx.
func withReason(ctx context.Context, text string) context.Context {
	if text == "" {
		return ctx
	}
	caller := operator.CallerOf(ctx)
	caller.Reason = operator.UserReason(text)
	return operator.WithCaller(ctx, caller)
}

// readReasonLine reads a client.ReasonLine if it is the next line, and returns the context for the
// changes of the connection.
func readReasonLine(ctx context.Context, c *adminConn) (context.Context, error) {
	if found, err := startsWith(c.in, client.ReasonLine); err != nil || !found {
		return ctx, err
	}
	line, err := console.ReadLine(c.in)
	if err != nil {
		return ctx, err
	}
	_, err = fmt.Fprintln(&idleWriter{c}, "OK")
	_, text, _ := strings.Cut(line.Text, " ")
	return withReason(ctx, text), err
}
