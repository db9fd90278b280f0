package server

import (
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/ratelimit"
)

// A connLimiter follows each connection through these states:
//
//  1. admit counts it and appends it to the idle list. An idle connection may be evicted.
//  2. gotQuery takes it off the list while a query is answered, and waitQuery appends it again.
//  3. drop or close forgets it. The goroutine or worker that serves the connection calls them.
//
// Eviction only closes the connection and stops counting it (remove). The goroutine or worker
// notices this at its next read or write, and then continues with step 3.

// clientConn is a connection over TCP, TLS, QUIC or HTTPS.
type clientConn struct {
	net.Conn
	transport         Transport
	oldTLS            bool // uses TLS 1.2
	proxied           bool // a proxy opened the connection on behalf of a client
	awaitsProxyHeader bool // the PROXY header is expected inside TLS
	sentUpdate        bool // has sent an UPDATE, and so gets a larger read buffer

	limiter *connLimiter   // set by admit
	from    netip.AddrPort // the client: the remote address, or the one in the PROXY header

	// The limiter sets these in admit, from the remote address. A PROXY header does not change them.
	prefix netip.Prefix // the IPv4 address or IPv6 /56, for the limit per client
	group  uint64       // the /24 or /56, for the choice of a connection to evict

	// Guarded by limiter.mu.
	idle       bool        // in the idle list: no query is being answered, so it may be evicted
	removed    bool        // evicted or closed, and no longer counted
	hasQueried bool        // has sent a complete query; see httpsServer.drain
	pending    int         // bytes held by queries that wait for an answer slot (multiplex.go)
	prev, next *clientConn // neighbors in the idle list

	writingSince atomic.Int64 // start of the current write in Unix nanoseconds; 0: not writing. Set by the goroutine of the connection
}

// longAgo is a deadline in the past, which interrupts a blocked read.
var longAgo = time.Unix(1, 0)

// stuckAfter is the duration of a write after which the connection may be closed to make room.
const stuckAfter = 500 * time.Millisecond

// connLimiter limits the number of connections of one transport, in total and per client. When a
// limit is reached, it closes the connection that has been idle the longest. For the total limit,
// it first considers connections whose /24 or /56 holds at least an average share, so that clients
// with few connections keep them. If no connection is idle, it closes one whose client does not
// read its replies; otherwise it rejects the new connection. A connection that has sent part of a
// query counts as idle, since otherwise one byte would occupy a slot for TCPIdle.
type connLimiter struct {
	mu                     sync.Mutex
	maxConns, maxPerClient int
	conns                  map[*clientConn]struct{} // includes evicted ones until their goroutine or worker drops them
	count                  int                      // number of conns without removed ones
	prefixes               map[netip.Prefix]int     // the same by clientConn.prefix
	groups                 map[uint64]int           // the same by clientConn.group
	idle                   clientConn               // sentinel of the idle list, a ring; idle.next has been idle the longest
	draining               bool                     // the server shuts down: no more connections or queries
	pending                int                      // sum of clientConn.pending
	counts                 TCPStats
}

// TCPStats counts connections.
type TCPStats struct {
	Open     int    // currently open
	Accepted uint64 // total number of accepted connections
	Evicted  uint64 // idle connections closed to make room
	Refused  uint64 // rejected because there was no room
}

func newConnLimiter(total, perClient int) connLimiter {
	return connLimiter{
		maxConns:     total,
		maxPerClient: perClient,
		conns:        make(map[*clientConn]struct{}),
		prefixes:     make(map[netip.Prefix]int),
		groups:       make(map[uint64]int),
	}
}

func (l *connLimiter) stats() TCPStats {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.counts
	s.Open = l.count
	return s
}

// setLimits changes the limits. Excess connections stay open until new ones need their room.
func (l *connLimiter) setLimits(total, perClient int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.maxConns = total
	l.maxPerClient = perClient
}

// admit registers a new connection. It returns false if there is no room.
func (l *connLimiter) admit(c *clientConn) bool {
	if !c.from.IsValid() {
		c.from = peerOf(c.RemoteAddr())
	}
	if c.from.IsValid() {
		c.prefix = ratelimit.ClientNetwork(c.from.Addr())
		c.group = ratelimit.ClientPrefix(c.from.Addr())
	}
	c.limiter = l

	l.mu.Lock()
	defer l.mu.Unlock()
	if l.draining || !l.makeRoomForClient(c.prefix) || !l.makeRoom() {
		l.counts.Refused++
		return false
	}

	l.counts.Accepted++
	l.count++
	l.prefixes[c.prefix]++
	l.groups[c.group]++
	l.conns[c] = struct{}{}
	l.link(c) // idle from the start: its goroutine may start late, and must not block other clients until then
	return true
}

// makeRoomForClient reports whether a client may open a connection. At its limit, it evicts one of
// the client's connections. The caller holds l.mu.
func (l *connLimiter) makeRoomForClient(prefix netip.Prefix) bool {
	sameClient := func(c *clientConn) bool { return c.prefix == prefix }
	return l.prefixes[prefix] < l.maxPerClient || l.evictIdle(sameClient) || l.evictStuck(sameClient)
}

// makeRoom is like makeRoomForClient for the limit of all connections.
func (l *connLimiter) makeRoom() bool {
	if l.count < l.maxConns {
		return true
	}

	anyClient := func(*clientConn) bool { return true }
	if l.evictIdle(l.holdsAverageShare) || l.evictIdle(anyClient) {
		return true
	}
	return l.evictStuck(l.holdsAverageShare) || l.evictStuck(anyClient)
}

// peerOf returns the address of a client in the form used by access rules and limits, or the zero
// AddrPort if it has none.
func peerOf(a net.Addr) netip.AddrPort {
	if at, ok := a.(interface{ AddrPort() netip.AddrPort }); ok {
		return netip.AddrPortFrom(at.AddrPort().Addr().Unmap().WithZone(""), at.AddrPort().Port())
	}
	return netip.AddrPort{}
}

// holdsAverageShare reports whether the group of a connection holds at least an average share of all
// connections.
func (l *connLimiter) holdsAverageShare(c *clientConn) bool {
	return l.groups[c.group]*len(l.groups) >= l.count
}

// evictIdle closes the matching connection that has been idle the longest, and reports whether there
// was one. The caller holds l.mu.
func (l *connLimiter) evictIdle(match func(*clientConn) bool) bool {
	for c := l.idle.next; c != nil && c != &l.idle; c = c.next {
		if match(c) {
			l.evictConn(c)
			return true
		}
	}
	return false
}

// evictStuck closes the matching connection whose client has blocked a write for the longest time,
// and for more than stuckAfter. It reports whether there was one. The caller holds l.mu.
func (l *connLimiter) evictStuck(match func(*clientConn) bool) bool {
	var stuck *clientConn
	earliest := time.Now().Add(-stuckAfter).UnixNano()
	for c := range l.conns {
		since := c.writingSince.Load()
		isStuckLonger := since != 0 && since < earliest
		if isStuckLonger && !c.removed && match(c) {
			stuck = c
			earliest = since
		}
	}
	if stuck == nil {
		return false
	}

	l.evictConn(stuck)
	return true
}

// evictConn closes a connection to make room. The caller holds l.mu.
func (l *connLimiter) evictConn(c *clientConn) {
	l.remove(c)
	l.counts.Evicted++
	_ = c.Close()
}

// remove removes a connection from the counts and the idle list. It may be called repeatedly. The
// caller holds l.mu.
func (l *connLimiter) remove(c *clientConn) {
	l.unlink(c)
	if c.removed {
		return
	}

	c.removed = true
	l.pending -= c.pending
	l.count--

	l.prefixes[c.prefix]--
	if l.prefixes[c.prefix] == 0 {
		delete(l.prefixes, c.prefix)
	}

	l.groups[c.group]--
	if l.groups[c.group] == 0 {
		delete(l.groups, c.group)
	}
}

// close closes a connection and removes it.
func (l *connLimiter) close(c *clientConn) {
	_ = c.Close()
	l.drop(c)
}

// drop removes a connection that the caller is about to close. The limiter does not access it
// afterwards.
func (l *connLimiter) drop(c *clientConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.remove(c)
	delete(l.conns, c)
}

// replaceConn replaces the network connection of c, which continues to wait for a query until the
// deadline; zero: it is not waiting.
func (l *connLimiter) replaceConn(c *clientConn, conn net.Conn, deadline time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.draining {
		deadline = longAgo
	}
	c.Conn = conn
	_ = conn.SetReadDeadline(deadline)
}

// waitQuery marks a connection as idle until the deadline. It returns false if the connection must
// be closed instead.
func (l *connLimiter) waitQuery(c *clientConn, deadline time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.draining || c.removed {
		return false
	}

	l.unlink(c)
	l.link(c)
	return c.SetReadDeadline(deadline) == nil
}

// gotQuery marks a connection as busy after a complete query has arrived.
func (l *connLimiter) gotQuery(c *clientConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unlink(c)
	c.hasQueried = true
}

// link appends a connection to the idle list. The caller holds l.mu.
func (l *connLimiter) link(c *clientConn) {
	if l.idle.next == nil { // the first use: the ring cannot be set up before the limiter has its final address
		l.idle.next = &l.idle
		l.idle.prev = &l.idle
	}

	c.prev = l.idle.prev
	c.next = &l.idle
	c.prev.next = c
	c.next.prev = c
	c.idle = true
}

// unlink removes a connection from the idle list, if it is in it. The caller holds l.mu.
func (l *connLimiter) unlink(c *clientConn) {
	if !c.idle {
		return
	}

	c.prev.next = c.next
	c.next.prev = c.prev
	c.prev = nil
	c.next = nil
	c.idle = false
}

// drain stops all connections from waiting for further queries.
func (l *connLimiter) drain() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.draining = true
	for c := range l.conns {
		_ = c.SetReadDeadline(longAgo)
	}
}

// closeAll closes all connections immediately.
func (l *connLimiter) closeAll() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.conns {
		_ = c.Close()
	}
}

// LimitedListener applies the connection limits of DNS over TCP to another protocol. Its connections
// have the method SetBusy(bool); they count as idle unless they are marked as busy.
type LimitedListener struct {
	net.Listener
	limiter  connLimiter
	lastFull atomic.Pointer[time.Time]
}

// LimitListener returns a listener with up to total connections, and perClient from one IPv4
// address or IPv6 /56.
func LimitListener(l net.Listener, total, perClient int) *LimitedListener {
	return &LimitedListener{Listener: l, limiter: newConnLimiter(total, perClient)}
}

// Accept implements net.Listener.
func (l *LimitedListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}

		c := &clientConn{Conn: conn}
		evicted := l.limiter.stats().Evicted
		isAdmitted := l.limiter.admit(c)
		if !isAdmitted || l.limiter.stats().Evicted > evicted {
			l.lastFull.Store(new(time.Now()))
		}

		if isAdmitted {
			return limitedConn{c}, nil
		}
		_ = conn.Close()
	}
}

// WasFull reports whether the listener has refused or evicted a connection within a period.
func (l *LimitedListener) WasFull(within time.Duration) bool {
	at := l.lastFull.Load()
	return at != nil && time.Since(*at) < within
}

// limitedConn is a connection of a LimitedListener.
type limitedConn struct{ *clientConn }

// SetBusy marks the connection as busy, or as idle from now on.
func (c limitedConn) SetBusy(isBusy bool) {
	l := c.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unlink(c.clientConn)
	if !isBusy && !c.removed {
		l.link(c.clientConn)
	}
}

// Close implements net.Conn.
func (c limitedConn) Close() error {
	c.limiter.drop(c.clientConn)
	return c.Conn.Close()
}
