// Package nameserver answers DNS queries over UDP, TCP, TLS, QUIC and HTTPS.
//
// It owns the sockets, EDNS, cookies and limits. Package message parses queries and encodes
// replies, and package lookup decides what the answer is. One goroutine handles a query from start
// to end: udp*.go or tcp.go, answer.go, a view, lookup.Resolve, package message. It takes no lock,
// waits for no writer, writes no log, reads no clock (except for one query in latencySample) and
// allocates nothing.
//
// The package must not depend on the cluster, Raft or leadership: it answers from the view it is
// given, with or without a quorum.
package nameserver

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/nameserver/tap"
	"github.com/eider-dns/eider/nameserver/tsig"
	"github.com/eider-dns/eider/nameserver/views"
	"github.com/eider-dns/eider/nameserver/xdp"
	"github.com/eider-dns/eider/store/record"
)

// View is an immutable snapshot of all zones in the store. It is unrelated to DNS views (split
// horizon), which Options.Views configures.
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

	// Guards returns the access rules of a store snapshot, or nil if every client may query
	// everything. It runs in the query path, so it must not lock. If Guards is nil, there are no
	// access rules.
	Guards func(v View) *access.Guards
	// Views returns the table that assigns clients to DNS views (split horizon), or nil if all
	// clients see the same records. It runs in the query path, so it must not lock. If Views is
	// nil, there are no DNS views.
	Views func(v View) *views.Table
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
	// Left returns the remaining seconds until a secondary zone expires; ok is false for other
	// zones, whose SOA applies. It runs in the query path, so it must not lock.
	Left func(zone uint32) (seconds uint32, ok bool)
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
	options          Options
	log              *slog.Logger
	stats            *stats
	chaos            chaos
	pool             sync.Pool // *scratch, for everything except the workers
	tcp, tls         connLimiter
	quic             quicState
	https            httpsState
	updates          updateLimiter
	slowPath         slowPath
	undecryptableLog access.LogLimiter // limits log lines about TSIG keys that this node cannot decrypt
	oldTLSLog        access.LogLimiter // limits log lines about transfers over TLS 1.2
	clock            clock
	stale            staleness
	policy           atomic.Pointer[policy] // never nil
	policyLock       sync.Mutex             // held while the policy is replaced
	proxyErrorLog    access.LogLimiter      // limits log lines about PROXY headers
	acceptErrorLog   access.LogLimiter      // limits log lines about connections that could not be accepted
	sharedCounts     *counters              // of everything except the workers
	floodFilter      floodFilter
	workerPriorities workerPriorities
	taps             tap.Set // subscribers that observe queries and replies

	tlsConfig        *tls.Config
	handshakeSlots   chan struct{} // limits concurrent handshake computations to half of the processors
	handshakesFailed atomic.Uint64

	cookieSecrets atomic.Pointer[CookieSecrets] // nil: cookies are disabled
	keepalive     uint16                        // value of edns-tcp-keepalive in replies, in units of 100 ms

	closed chan struct{} // closed by Shutdown

	mu           sync.Mutex // guards the fields below
	udp          []udpSocket
	xdp          []*xdp.Interface
	tcpListeners []*tcpListener
	isServing    bool
	stopped      bool
	serving      sync.WaitGroup // workers and connections
}

// New checks the options and fills in the defaults. It opens no sockets.
func New(o Options) (*Server, error) {
	if o.View == nil {
		return nil, errors.New("nameserver: Options.View is required")
	}
	if o.MaxUDP == 0 {
		o.MaxUDP = DefaultMaxUDP
	}
	if o.MaxUDP < message.MinUDP || o.MaxUDP > message.MaxSize {
		return nil, fmt.Errorf("nameserver: invalid MaxUDP of %d bytes; valid range: %d to %d", o.MaxUDP, message.MinUDP, message.MaxSize)
	}
	if len(o.Identity) > maxIdentity || len(o.Version) > maxIdentity {
		return nil, fmt.Errorf("nameserver: Identity and Version are limited to %d bytes", maxIdentity)
	}
	if len(o.TLSAddrs)+len(o.QUICAddrs)+len(o.HTTPSAddrs) > 0 && o.Certificate == nil {
		return nil, errors.New("nameserver: DNS over TLS, QUIC and HTTPS requires a Certificate")
	}
	setDefault(&o.UDPWorkers, runtime.GOMAXPROCS(0))
	setDefault(&o.MaxTCP, defaultMaxTCP)
	setDefault(&o.MaxTCPPerPrefix, defaultMaxTCPPerPrefix)
	setDefault(&o.TCPIdle, defaultTCPIdle)
	setDefault(&o.TCPWrite, defaultTCPWrite)
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	s := &Server{options: o, log: o.Log, stats: new(stats), closed: make(chan struct{})}
	if s.options.Guards == nil {
		s.options.Guards = func(View) *access.Guards { return nil }
	}
	s.chaos = newChaos(o.Identity, o.Version)
	s.tcp, s.tls = newConnLimiter(o.MaxTCP, o.MaxTCPPerPrefix), newConnLimiter(o.MaxTCP, o.MaxTCPPerPrefix)
	s.quic.init(o.MaxTCP, o.MaxTCPPerPrefix)
	s.https.connLimiter = newConnLimiter(o.MaxTCP, o.MaxTCPPerPrefix)
	s.tlsConfig = tlsConfig(&o, protocolDoT)
	if len(o.HTTPSAddrs) > 0 {
		s.https.config, s.https.server = tlsConfig(&o, "h2", "http/1.1"), s.newHTTPServer()
	}
	s.handshakeSlots = make(chan struct{}, max(1, runtime.NumCPU()/2))
	s.keepalive = uint16(min(o.TCPIdle/(100*time.Millisecond), math.MaxUint16))
	s.updates.answer = s.tapUpdates(o.Update)
	s.updates.slots = make(chan struct{}, maxUpdates)
	s.slowPath.slots = make(chan struct{}, maxSlowQueries)
	s.clock.set(time.Now())
	s.floodFilter.hashFactor = rand.Uint64() | 1
	s.policy.Store(new(policy))
	if err := s.Reconfigure(o); err != nil {
		return nil, err
	}
	s.sharedCounts = s.stats.addWorker()
	s.pool.New = func() any { return newScratch(s.sharedCounts, s.policy.Load()) }
	return s, nil
}

func setDefault[T int | time.Duration](v *T, d T) {
	if *v <= 0 {
		*v = d
	}
}

// Handle answers one message without a socket, for tests and future transports. It appends the
// reply to dst[:0], and returns nil if the message gets none. The client is unknown, so access,
// rate limit and cookies are skipped (see answer).
func (s *Server) Handle(packet, dst []byte, t Transport) []byte {
	w := s.pool.Get().(*scratch)
	defer s.pool.Put(w)
	w.policy = s.policy.Load()
	w.proxied = false
	reply := s.answer(w, packet, netip.Addr{}, t)
	switch {
	case w.kind == msgUpdate:
		reply = s.updates.answer([][]byte{packet}, netip.AddrPort{}, t)[0]
	case w.kind.isSlow():
		_ = s.answerSlow(w, packet, netip.AddrPort{}, t, func(m []byte) error { reply = m; return nil })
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
	w := newScratch(new(counters), s.policy.Load())
	w.from = from
	defer func() {
		if p := recover(); p != nil {
			reply = s.replyAfterPanic(w, packet, TCP, p)
		}
	}()
	w.kind = s.classify(w, packet, TCP)
	if w.kind == msgNone || w.kind == msgUpdate || w.kind.isSlow() {
		return nil
	}
	return s.respond(w, packet, TCP)
}

// Shutdown stops accepting queries, answers those already received and closes all sockets. If ctx
// expires first, it closes all connections and returns the error of ctx.
func (s *Server) Shutdown(ctx context.Context) error {
	s.mu.Lock()
	if !s.stopped {
		s.stopped = true
		close(s.closed)
	}
	sockets := s.udp
	streams := s.tcpListeners
	quics := s.quic.listeners
	interfaces := s.xdp
	s.udp, s.xdp = nil, nil // closed only once: the descriptor may be reused by then
	s.mu.Unlock()
	for _, i := range interfaces {
		i.Detach() // before the sockets are closed, which serve the remaining packets
	}
	for _, u := range sockets {
		u.interrupt()
	}
	for _, l := range streams {
		l.close()
	}
	for _, l := range quics {
		_ = l.listener.Close()
	}
	s.tcp.drain()
	s.tls.drain()
	s.quic.drain()
	s.https.drain()
	done := make(chan struct{})
	go func() {
		if s.https.server != nil {
			_ = s.https.server.Shutdown(ctx)
		}
		s.serving.Wait()
		close(done)
	}()
	var err error
	select {
	case <-done:
	case <-ctx.Done():
		err = fmt.Errorf("nameserver: shutdown timed out, remaining connections were closed: %w", ctx.Err())
		s.tcp.closeAll()
		s.tls.closeAll()
		s.quic.closeAll()
		s.https.closeAll()
		<-done // the handlers return immediately now
	}
	for _, i := range interfaces {
		i.Close()
	}
	for _, u := range sockets {
		u.close()
	}
	for _, l := range quics {
		l.close()
	}
	return err
}
