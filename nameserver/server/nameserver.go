// Package server answers DNS queries over UDP, TCP, TLS, QUIC and HTTPS.
//
// It owns the sockets, EDNS, cookies and limits. Package message parses queries and encodes
// replies, and package lookup decides what the answer is. One goroutine handles a query from start
// to end: udp*.go or tcp.go, answer.go, a view, lookup.Resolve, package message. It takes no lock,
// waits for no writer, writes no log, reads no clock (except for one query in latencySample) and
// allocates nothing.
//
// The package must not depend on the cluster, Raft or leadership: it answers from the view it is
// given, with or without a quorum.
package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"runtime"
	"sync"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/nameserver/views"
	"github.com/eider-dns/eider/store/record"
)

// The parts of a Server:
//
//   - Each transport has a type that owns its sockets, connections and limits: udpServer, tcpServer,
//     tlsServer, quicServer and httpsServer.
//   - They pass each message to the responder, which answers ordinary queries at once.
//   - A message whose answer may have to wait is left to slowPath or, if it is an UPDATE, to
//     updateLimiter.
//
// A worker is a goroutine that serves many clients over UDP, AF_XDP or TCP. It has its own scratch
// and counters, and must never wait for one client or for the cluster.

// View is an immutable snapshot of all zones in the store. It is unrelated to DNS views (split
// horizon), which [Options.ClientViews] configures.
type View interface {
	lookup.Reader
	// Warm prefetches the data of the names that a batch of queries asks for. It is called before
	// the queries are answered.
	Warm(keys [][]byte)
	// Close releases the view. It is called once, after the reply is encoded.
	Close()
}

// Options configures a Server. Only View is required.
type Options struct {
	// Addrs are the addresses (host:port) to listen on for UDP and TCP; port 0 selects a free port.
	// A host name stands for all its addresses, an empty host for all addresses of the host.
	Addrs []string
	// TLSAddrs are the addresses to listen on for DNS over TLS (RFC 7858), as in Addrs. They
	// require Certificate.
	TLSAddrs []string
	// QUICAddrs are the addresses to listen on for DNS over QUIC (RFC 9250), as in Addrs. They
	// require Certificate.
	QUICAddrs []string
	// QUICReset is the secret for stateless resets, by which a restarted node tells clients that
	// their QUIC connections are gone (RFC 9000 section 10.3). It must survive restarts and differ
	// between nodes. nil: clients find out by timing out.
	QUICReset []byte
	// HTTPSAddrs are the addresses to listen on for DNS over HTTPS (RFC 8484), as in Addrs. They
	// require Certificate.
	HTTPSAddrs []string
	// BindName resolves an address that has a host name, and calls open with the results, also after it
	// has returned. If it is nil, Listen waits for the lookup.
	BindName func(address string, open func(address string) error) error
	// Certificate returns the server certificate. It is called for each handshake.
	Certificate func(*tls.ClientHelloInfo) (*tls.Certificate, error)
	// View returns the current view, or nil if there is no data yet; queries get SERVFAIL then. It
	// is called once per query, from many goroutines, and must not block.
	View func() View

	Identity string // returned for id.server, hostname.bind and NSID (RFC 4892, RFC 5001); empty: refused
	Version  string // returned for version.server and version.bind; empty: refused

	MaxUDP     int // largest UDP reply in bytes; default DefaultMaxUDP
	UDPWorkers int // UDP workers per address; default GOMAXPROCS. On Linux, the number of TCP workers, too
	// WorkerNice is added to the nice value of the workers' threads, which needs a capability on
	// Linux. It is at most 0. If it is negative, the threads also request short scheduler slices,
	// which needs none.
	WorkerNice int
	// XDP lists network interfaces on which UDP queries bypass the kernel's network stack (package
	// xdp). The sockets stay open, and serve an interface on which XDP does not work; a warning is
	// logged then.
	XDP []string
	// PlainThreads disables all scheduler tuning of the workers' threads (package scheduling),
	// regardless of WorkerNice.
	PlainThreads bool

	// Limits on TCP connections. Connections over TLS, QUIC and HTTPS have separate limits of the
	// same size.
	MaxTCP          int           // total number of connections; default 1024
	MaxTCPPerPrefix int           // connections from one IPv4 address or IPv6 /56; default 128
	TCPIdle         time.Duration // a connection that sends no complete query for this long is closed; default 10s
	TCPWrite        time.Duration // time limit for writing a reply; default 5s

	RateLimit RateLimit // limits UDP responses; default: no limit
	// Allow and Deny define which clients may query: the longest matching prefix decides, Deny
	// before Allow. A client that matches neither is allowed only if Allow is empty. Others get
	// REFUSED with EDE 18.
	Allow, Deny []netip.Prefix
	// ProxyFrom are the addresses of proxies, which must start each packet and connection with a
	// PROXY protocol header, version 2. The address in the header replaces that of the proxy
	// everywhere except in connection limits. Headers from other addresses are rejected.
	ProxyFrom []netip.Prefix

	// QueryRestrictions returns the access rules of a store snapshot, or nil if every client may query
	// everything. It runs in the query path, so it must not lock. If QueryRestrictions is nil, there are no
	// access rules.
	QueryRestrictions func(v View) *access.QueryRestrictions
	// ClientViews returns the table that assigns clients to DNS views (split horizon), or nil if all
	// clients see the same records. It runs in the query path, so it must not lock. If ClientViews is
	// nil, there are no DNS views.
	ClientViews func(v View) *views.Table
	// Access returns the current TSIG keys and access rules. If it is nil or returns nil, no
	// signature is valid.
	Access func() *access.Snapshot
	// Transfer answers AXFR and IXFR queries (RFC 5936, RFC 1995), calling send for each message;
	// nil: REFUSED. It may block: a TCP connection waits for it, and up to maxSlowQueries
	// goroutines call it for UDP. It owns the packet. After an error the connection is closed.
	Transfer func(packet []byte, from netip.AddrPort, t Transport, send func(message []byte) error) error
	// CatchUp returns when this node has applied all changes that were committed at the time of the
	// call, or after a timeout. It is called before a signed SOA query is answered, since the
	// client may just have changed the zone on another node. nil: no wait.
	CatchUp func()

	// Notify answers NOTIFY messages (RFC 1996); it returns nil for no answer. nil: NOTIMP. It is
	// called in the same way as Transfer.
	Notify func(packet []byte, from netip.AddrPort, t Transport) []byte
	// SecondsUntilExpiry returns the remaining seconds until a secondary zone expires; ok is false for other
	// zones, whose SOA applies. It runs in the query path, so it must not lock.
	SecondsUntilExpiry func(zone uint32) (seconds uint32, ok bool)
	// Now returns the time for TSIG. It must not block; nil means time.Now.
	Now func() time.Time
	// Update answers UPDATE messages (RFC 2136); nil: NOTIMP. It may block, and up to maxUpdates
	// goroutines call it. It gets one message, or in order those that one connection sent without
	// waiting for replies. A nil reply means no answer. It owns the packets.
	Update func(packets [][]byte, from netip.AddrPort, t Transport) (replies [][]byte)
	// Negotiator answers TKEY queries. It may be nil.
	Negotiator Negotiator
	// FindContext returns the valid context of GSS-TSIG with a key name in lower case, or nil. After an
	// error the query gets no response. It may block, and may be nil.
	FindContext func(name record.Name) (tsig.Context, error)

	Stale Stale // how to answer while this node is isolated

	Log *slog.Logger // nil: no log

	// ProbeName is a name in wire format that only other nodes know; optional. Queries for it in class CH
	// always get an empty response, and appear in no statistics and no tap.
	ProbeName string
}

const (
	// DefaultMaxUDP avoids fragmentation on any path (RFC 9715, DNS flag day 2020).
	DefaultMaxUDP = 1232

	defaultMaxTCP          = 1024
	defaultMaxTCPPerPrefix = 128
	defaultTCPIdle         = 10 * time.Second // RFC 7766 section 6.2.3 recommends a few seconds
	defaultTCPWrite        = 5 * time.Second
)

// Server answers queries. Its methods are safe for concurrent use.
type Server struct {
	*transportBase

	udp   *udpServer
	tcp   *tcpServer
	tls   *tlsServer
	quic  *quicServer
	https *httpsServer

	floodFilter floodFilter

	// Guarded by socketsMu.
	isServing bool // Serve was called, so a socket that is opened later must be served at once
	stopped   bool // Shutdown was called
}

// transportBase is what all transports of a Server share: the components that answer messages, and
// the state of the shutdown.
type transportBase struct {
	options *Options // those of the responder
	log     *slog.Logger

	responder *responder
	slowPath  *slowPath
	updates   *updateLimiter

	// handshakeSlots limits concurrent computations for handshakes over TLS, QUIC and HTTPS to half
	// of the processors.
	handshakeSlots chan struct{}

	socketsMu sync.Mutex     // guards the lists of sockets and listeners of all transports
	closed    chan struct{}  // closed by Shutdown
	serving   sync.WaitGroup // workers, connections and slow answers; Shutdown waits for them
}

func newTransportBase(r *responder) *transportBase {
	return &transportBase{
		options:        &r.options,
		log:            r.log,
		responder:      r,
		slowPath:       &slowPath{options: &r.options, log: r.log, responder: r, slots: make(chan struct{}, maxSlowQueries)},
		updates:        &updateLimiter{answer: r.tapUpdates(r.options.Update), slots: make(chan struct{}, maxUpdates)},
		handshakeSlots: make(chan struct{}, max(1, runtime.NumCPU()/2)),
		closed:         make(chan struct{}),
	}
}

// stopping reports whether Shutdown was called.
func (b *transportBase) stopping() bool {
	select {
	case <-b.closed:
		return true
	default:
		return false
	}
}

// New checks the options and fills in the defaults. It opens no sockets.
func New(o Options) (*Server, error) {
	o.setDefaults()
	if err := o.check(); err != nil {
		return nil, err
	}

	base := newTransportBase(newResponder(o))
	s := &Server{transportBase: base}
	s.udp = &udpServer{transportBase: base}
	s.tcp = &tcpServer{transportBase: base, limiter: newConnLimiter(o.MaxTCP, o.MaxTCPPerPrefix)}
	s.tls = newTLSServer(base, s.tcp)
	s.quic = newQUICServer(base)
	s.https = newHTTPSServer(base, s.tcp)
	s.floodFilter = floodFilter{udp: s.udp, responder: s.responder, log: s.log}

	if err := s.Reconfigure(o); err != nil {
		return nil, err
	}
	return s, nil
}

func (o *Options) setDefaults() {
	if o.MaxUDP == 0 { // a negative size is an error
		o.MaxUDP = DefaultMaxUDP
	}
	setDefault(&o.UDPWorkers, runtime.GOMAXPROCS(0))
	setDefault(&o.MaxTCP, defaultMaxTCP)
	setDefault(&o.MaxTCPPerPrefix, defaultMaxTCPPerPrefix)
	setDefault(&o.TCPIdle, defaultTCPIdle)
	setDefault(&o.TCPWrite, defaultTCPWrite)

	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.QueryRestrictions == nil {
		o.QueryRestrictions = func(View) *access.QueryRestrictions { return nil }
	}
}

// check validates the options that Reconfigure does not.
func (o *Options) check() error {
	if o.View == nil {
		return errors.New("nameserver: Options.View is required")
	}
	if o.MaxUDP < message.MinUDP || o.MaxUDP > message.MaxSize {
		return fmt.Errorf("nameserver: invalid MaxUDP of %d bytes; valid range: %d to %d", o.MaxUDP, message.MinUDP, message.MaxSize)
	}
	if len(o.Identity) > maxIdentity || len(o.Version) > maxIdentity {
		return fmt.Errorf("nameserver: Identity and Version are limited to %d bytes", maxIdentity)
	}
	if len(o.TLSAddrs)+len(o.QUICAddrs)+len(o.HTTPSAddrs) > 0 && o.Certificate == nil {
		return errors.New("nameserver: DNS over TLS, QUIC and HTTPS requires a Certificate")
	}
	return nil
}

func setDefault[T int | time.Duration](v *T, d T) {
	if *v <= 0 {
		*v = d
	}
}

// Handle answers one message without a socket. It appends the reply to dst[:0], and returns nil if
// the message gets none. Of a transfer, it returns the last message. The client is unknown, so
// access, rate limit and cookies are skipped (see answer).
func (s *Server) Handle(packet, dst []byte, t Transport) []byte {
	w := s.responder.pool.Get().(*scratch)
	defer s.responder.pool.Put(w)
	w.policy = s.responder.policy.Load()
	w.proxied = false

	reply := s.responder.answer(w, packet, netip.Addr{}, t)
	switch {
	case w.kind == msgUpdate:
		reply = s.updates.answer([][]byte{packet}, netip.AddrPort{}, t)[0]
	case w.kind.isSlow():
		_ = s.slowPath.answer(w, packet, netip.AddrPort{}, t, func(m []byte) error { reply = m; return nil })
	}

	if reply == nil {
		return nil
	}
	return append(dst[:0], reply...)
}

// Preview returns the response that a client would get to a query over TCP, or nil if the message
// is not an ordinary query. If from is the zero Addr, the client is unknown (see answer). Counters,
// rate limits and taps do not see the query.
func (s *Server) Preview(packet []byte, from netip.Addr) (reply []byte) {
	w := newScratch(new(counters), s.responder.policy.Load())
	w.from = from
	defer func() {
		if p := recover(); p != nil {
			reply = s.responder.replyAfterPanic(w, packet, TCP, p)
		}
	}()

	w.kind = s.responder.classify(w, packet, TCP)
	if w.kind == msgNone || w.kind == msgUpdate || w.kind.isSlow() {
		return nil
	}
	return s.responder.respond(w, packet, TCP)
}

// Shutdown stops accepting queries, answers those already received and closes all sockets. If ctx
// expires first, it closes all connections and returns the error of ctx.
func (s *Server) Shutdown(ctx context.Context) error {
	s.socketsMu.Lock()
	if !s.stopped {
		s.stopped = true
		close(s.closed)
	}
	udpSockets := s.udp.sockets
	interfaces := s.udp.xdp
	tcpListeners := s.tcp.listeners
	quicListeners := s.quic.listeners

	// These are closed only once: at another call, their descriptors may have been reused.
	s.udp.sockets = nil
	s.udp.xdp = nil
	s.socketsMu.Unlock()

	// Stop receiving. UDP sockets stay open for now, since replies still need them.
	for _, i := range interfaces {
		i.Detach() // before the sockets are closed, which serve the remaining packets
	}
	for _, u := range udpSockets {
		u.interrupt()
	}
	for _, l := range tcpListeners {
		l.close()
	}
	for _, l := range quicListeners {
		_ = l.listener.Close()
	}

	err := s.finishAnswers(ctx)

	for _, i := range interfaces {
		i.Close()
	}
	for _, u := range udpSockets {
		u.close()
	}
	for _, l := range quicListeners {
		l.close()
	}
	return err
}

// finishAnswers waits until all workers and connections have ended. If ctx expires first, it closes
// the connections and returns an error.
func (s *Server) finishAnswers(ctx context.Context) error {
	s.tcp.limiter.drain()
	s.tls.limiter.drain()
	s.quic.limiter.drain()
	s.https.drain()

	done := make(chan struct{})
	go func() {
		if s.https.http1 != nil {
			_ = s.https.http1.Shutdown(ctx)
		}
		s.serving.Wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
	}

	s.tcp.limiter.closeAll()
	s.tls.limiter.closeAll()
	s.quic.limiter.closeAll()
	s.https.limiter.closeAll()
	<-done // the handlers return immediately now
	return fmt.Errorf("nameserver: shutdown timed out, remaining connections were closed: %w", ctx.Err())
}
