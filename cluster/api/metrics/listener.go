package metrics

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/auth/fairshare"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/nameserver/server"
	"github.com/eider-dns/eider/nameserver/update"
	"github.com/eider-dns/eider/store/util/httppanic"
	"github.com/eider-dns/eider/store/util/suggest"
)

const (
	headerTimeout = 5 * time.Second
	readTimeout   = 10 * time.Second
	writeTimeout  = 2 * time.Minute
	idleTimeout   = time.Minute
	maxHeader     = 16 << 10
	// maxScrapes is the maximum number of concurrent scrapes; more get 503.
	maxScrapes = 4
	// maxConns is the maximum number of connections. A further one evicts one that is not busy.
	maxConns = 1024
	// fullPeriod is the time for which a listener reports that it has turned a client away.
	fullPeriod = 5 * time.Minute
)

// Ready returns an error if the node cannot answer queries, otherwise warnings about its state.
type Ready func() (but []string, err error)

// Listener serves /metrics, /health and /ready.
type Listener struct {
	http   *http.Server
	socket *server.LimitedListener
	done   chan struct{}
}

// Security configures TLS and access control.
type Security struct {
	TLS   *tls.Config
	Allow func(*http.Request) error // returns an error if the client may not read metrics; nil: every client may

	MaxPerClient int // connections from one IPv4 address or IPv6 /56; 0: no limit, as a proxy needs
}

// Listen opens addr, a host:port, and serves it until Close. If security is nil, it responds to
// every client. Otherwise only /health and /ready do.
func Listen(addr string, sources Sources, ready Ready, security *Security) (*Listener, error) {
	return ListenBeside(addr, sources, ready, security, nil)
}

// ListenBeside is like Listen, with additional handlers by path. They authenticate clients
// themselves, even if security is set.
func ListenBeside(addr string, sources Sources, ready Ready, security *Security, handlers map[string]http.Handler) (*Listener, error) {
	listener, err := ListenFor(addr, routeByPath(handlers, security.Wrap(Handler(sources, ready))), security, sources.Log)
	if err != nil {
		return nil, fmt.Errorf("http_loc: %w", err)
	}
	return listener, nil
}

// ListenFor is like Listen, but serves only handler, which authenticates clients itself.
func ListenFor(addr string, handler http.Handler, security *Security, panicLog *slog.Logger) (*Listener, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	return Serve(l, handler, security, panicLog), nil
}

// Serve is like ListenFor, for an open socket.
func Serve(l net.Listener, handler http.Handler, security *Security, panicLog *slog.Logger) *Listener {
	perClient := maxConns
	if security != nil && security.MaxPerClient > 0 {
		perClient = security.MaxPerClient
	}
	listener := &Listener{socket: server.LimitListener(l, maxConns, perClient), done: make(chan struct{})}
	listener.http = &http.Server{
		Handler:           httppanic.Recover(panicLog, handler),
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeader,
		ConnContext:       func(ctx context.Context, c net.Conn) context.Context { return fairshare.WithConn(ctx, limitedConn(c)) },
		ConnState: func(c net.Conn, state http.ConnState) {
			if state == http.StateActive || state == http.StateIdle { // only a handler makes it busy, for one request
				limitedConn(c).SetBusy(false)
			}
		},
		ErrorLog: log.New(io.Discard, "", 0),
	}
	go func() {
		defer close(listener.done)
		// Returns only after Close.
		_ = listener.http.Serve(security.listener(listener.socket))
	}()
	return listener
}

// limitedConn returns the connection of a server.LimitedListener, which may be below TLS.
func limitedConn(c net.Conn) fairshare.Conn {
	if secured, ok := c.(*tls.Conn); ok {
		c = secured.NetConn()
	}
	return c.(fairshare.Conn)
}

// routeByPath passes requests at or below a path to its handler, and others to next.
func routeByPath(paths map[string]http.Handler, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		cleaned := "/" + strings.TrimLeft(r.URL.Path, "/")
		for path, h := range paths {
			if suffix, ok := strings.CutPrefix(cleaned, path); ok && (suffix == "" || suffix[0] == '/') {
				h.ServeHTTP(w, r)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// listener adds TLS to l. The timeout of the request header includes the handshake.
func (s *Security) listener(l net.Listener) net.Listener {
	if s == nil {
		return l
	}
	return tls.NewListener(l, s.TLS)
}

// Wrap requires access to all paths except those used by load balancers.
func (s *Security) Wrap(next http.Handler) http.Handler {
	if s == nil || s.Allow == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/health" && r.URL.Path != "/ready" {
			switch err := s.Allow(r); {
			case errors.Is(err, callers.ErrUnconfirmed):
				w.Header().Set("Retry-After", "1")
				writeText(w, http.StatusServiceUnavailable, err.Error())
				return
			case err != nil:
				w.Header().Set("WWW-Authenticate", `Bearer realm="eider"`) // RFC 6750 section 3
				writeText(w, http.StatusUnauthorized, err.Error())
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// Addr returns the listening address.
func (l *Listener) Addr() net.Addr { return l.socket.Addr() }

// WasFull reports whether the listener has refused or evicted a connection in the last minutes.
func (l *Listener) WasFull() bool { return l.socket.WasFull(fullPeriod) }

// Close closes the listener and all connections.
func (l *Listener) Close() error {
	err := l.http.Close()
	<-l.done
	return err
}

// Handler returns the handler for the paths of a Listener.
func Handler(sources Sources, ready Ready) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics",
		promhttp.HandlerFor(NewRegistry(sources), promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes, EnableOpenMetrics: true}))
	mux.HandleFunc("GET /health", func(w http.ResponseWriter, _ *http.Request) {
		writeText(w, http.StatusOK, "alive")
	})
	mux.HandleFunc("GET /ready", func(w http.ResponseWriter, _ *http.Request) {
		var warnings []string
		if ready != nil {
			var err error
			if warnings, err = ready(); err != nil {
				writeText(w, http.StatusServiceUnavailable, "not ready: "+err.Error())
				return
			}
		}
		writeText(w, http.StatusOK, strings.Join(append([]string{"ready"}, warnings...), "\nbut "))
	})
	mux.HandleFunc(admin.ProfilePath, func(w http.ResponseWriter, _ *http.Request) {
		writeText(w, http.StatusNotFound,
			"profiles are served at the admin socket and at operator_loc: "+
				suggest.Command("eider api %v > heap.pprof", admin.ProfilePath+"heap"))
	})
	return mux
}

func writeText(w http.ResponseWriter, code int, s string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(code)
	fmt.Fprintln(w, s)
}

var (
	tapLostDesc = desc("tap_lost_total",
		"Queries not sent to an observer because it was too slow or disconnected: dnstap, tail (`eider tail`), or top (`top_queries`).",
		"reader")
	dnstapUpDesc   = desc("dnstap_connected", "1 while the dnstap receiver is connected.")
	dnstapSentDesc = desc("dnstap_sent_total", "Queries sent to the dnstap receiver.")
	tapDescs       = []*prometheus.Desc{tapLostDesc, dnstapUpDesc, dnstapSentDesc}
)

func (s sink) taps(stats *server.Stats) {
	for reader, n := range stats.TapLost {
		s.counter(tapLostDesc, float64(n), reader)
	}
}

var (
	updateConflictsDesc = desc("dns_update_conflicts_total",
		"UPDATE messages that addressed records of others: from a key with --own and answered with NOERROR after "+
			"skipping updates (partial) or with REFUSED (refused), or refused because of a guard or an owner (protected).",
		"outcome")
	updateLeasesDesc = desc("dns_update_leases_total", "UPDATE messages for which a lease was granted or renewed (RFC 9664).")
	conflictsDesc    = desc("unresolved_conflicts",
		"RRsets that a key, token or user with --own could not change, as found by the leader; "+
			"absent without any. cluster status names them and the remedy.",
		"writer")
	negotiationsDesc = desc("kerberos_negotiations_total",
		"TKEY queries of Kerberos clients: accepted, or the cause of the refusal; absent without a keytab.", "outcome")
	updateDescs = []*prometheus.Desc{updateConflictsDesc, updateLeasesDesc, conflictsDesc, negotiationsDesc}
)

func (s sink) negotiations(counts map[string]uint64) {
	for outcome, n := range counts {
		s.counter(negotiationsDesc, float64(n), outcome)
	}
}

func (s sink) updateResults(stats update.Stats) {
	s.counter(updateConflictsDesc, float64(stats.Partial), "partial")
	s.counter(updateConflictsDesc, float64(stats.Conflicts), "refused")
	s.counter(updateConflictsDesc, float64(stats.Protected), "protected")
	s.counter(updateLeasesDesc, float64(stats.Leases))
}
