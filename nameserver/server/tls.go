package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A connection over TLS or HTTPS has these layers, from the top:
//
//	clientConn  the state of the connection limiter
//	tlsConn     adapts tls.Conn to the limiter and to DNS messages
//	tls.Conn    encrypts
//	rawConn     limits the bytes and the CPU time of the handshake
//	net.Conn    the TCP connection

const (
	// handshakeTimeout is the time limit for a TLS handshake: several round trips on a slow
	// connection.
	handshakeTimeout = 5 * time.Second
	// maxHandshakeBytes is the number of bytes a client may send during the handshake. A hello with
	// post-quantum keys and a ticket takes 4 KiB; the library alone would accept 64 KiB.
	maxHandshakeBytes = 16 << 10
	// protocolDoT is the ALPN protocol ID (RFC 7858 errata, RFC 9103 section 7.1). Clients that
	// send no ID are accepted, those with only other IDs are not.
	protocolDoT = "dot"
)

var errHandshakeSize = errors.New("the TLS handshake exceeds the size limit")

// tlsServer serves DNS over TLS (RFC 7858). After the handshake, a connection is like one over TCP.
type tlsServer struct {
	*transportBase
	tcp        *tcpServer
	limiter    connLimiter
	handshaker tlsHandshaker
}

func newTLSServer(base *transportBase, tcp *tcpServer) *tlsServer {
	return &tlsServer{
		transportBase: base,
		tcp:           tcp,
		limiter:       newConnLimiter(base.options.MaxTCP, base.options.MaxTCPPerPrefix),
		handshaker:    tlsHandshaker{transportBase: base, tcp: tcp, config: tlsConfig(base.options, protocolDoT)},
	}
}

// listen is the openFunc of DNS over TLS.
func (s *tlsServer) listen(ctx context.Context, addr netip.AddrPort) error {
	l, err := listenTCP(ctx, addr, TLS, s)
	if err != nil {
		return fmt.Errorf("listen on TCP %v for DNS over TLS: %w", addr, withHint(addr, err))
	}

	s.tcp.listeners = append(s.tcp.listeners, l)
	s.log.LogAttrs(ctx, slog.LevelInfo, "listening for queries over TLS", slog.String("addr", l.addr().String()))
	return nil
}

// admit implements connHandler.
func (s *tlsServer) admit(conn net.Conn) (*clientConn, bool) {
	c := &clientConn{Conn: s.handshaker.newConn(conn), transport: TLS}
	return c, s.limiter.admit(c)
}

// serveConn performs the handshake and answers the queries of a connection like those over TCP.
func (s *tlsServer) serveConn(c *clientConn) {
	if !s.handshaker.handshake(c) {
		return
	}
	s.tcp.serveConn(c)

	c.limiter.waitQuery(c, time.Now()) // idle again: closing TLS may have to wait for the client
	_ = c.Conn.(*tlsConn).CloseWrite()
}

// tlsHandshaker sets up the TLS connections of a tlsServer or an httpsServer.
type tlsHandshaker struct {
	*transportBase
	tcp    *tcpServer
	config *tls.Config
	failed atomic.Uint64 // number of failed handshakes
}

// newConn returns a TLS connection on top of conn. It does not start the handshake.
func (h *tlsHandshaker) newConn(conn net.Conn) *tlsConn {
	raw := &rawConn{Conn: conn, remaining: maxHandshakeBytes, slots: h.handshakeSlots, closed: make(chan struct{})}
	return &tlsConn{Conn: tls.Server(raw, h.config), raw: raw, writeTimeout: h.options.TCPIdle + h.options.TCPWrite}
}

// handshake performs the TLS handshake and returns false if it failed. The connection remains idle
// until then, so that it can be closed to make room.
func (h *tlsHandshaker) handshake(c *clientConn) bool {
	conn := c.Conn.(*tlsConn)
	deadline := time.Now().Add(handshakeTimeout)
	if !c.limiter.waitQuery(c, deadline) {
		return false
	}

	_ = conn.SetWriteDeadline(deadline)
	err := conn.Handshake()
	conn.raw.releaseSlot()
	if err != nil {
		h.failed.Add(1)
		if isProxyHeaderError(err) {
			h.responder.dropProxyError(h.responder.sharedCounts, c.from.Addr(), unexpectedHeader(c.proxied))
		}
		return false
	}

	conn.raw.remaining = unlimited
	c.oldTLS = conn.ConnectionState().Version < tls.VersionTLS13
	return !c.awaitsProxyHeader || h.tcp.readProxyHeader(c, conn, time.Now().Add(proxyHeaderTimeout))
}

// isProxyHeaderError reports whether a handshake failed because a PROXY header arrived in its place.
func isProxyHeaderError(err error) bool {
	var notTLS tls.RecordHeaderError
	return errors.As(err, &notTLS) && strings.HasPrefix(proxySignature, string(notTLS.RecordHeader[:]))
}

// tlsConfig returns the TLS configuration for the listeners. RFC 7858 requires version 1.2;
// transfers require 1.3 (RFC 9103 section 7.2).
func tlsConfig(o *Options, protocols ...string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12, NextProtos: protocols, DynamicRecordSizingDisabled: true, // messages arrive complete sooner
		GetConfigForClient: func(h *tls.ClientHelloInfo) (*tls.Config, error) { return nil, h.Conn.(*rawConn).acquireSlot() },
		GetCertificate: func(h *tls.ClientHelloInfo) (*tls.Certificate, error) {
			if err := h.Conn.(*rawConn).acquireSlot(); err != nil { // a HelloRetryRequest has released the first slot
				return nil, err
			}
			return o.Certificate(h)
		},
	}
}

// tlsConn is a connection over TLS.
type tlsConn struct {
	*tls.Conn
	raw          *rawConn
	writeTimeout time.Duration
	usedByHTTP   atomic.Bool // net/http reads from the connection and sets its deadlines
}

// Close closes the connection immediately. tls.Conn.Close may block on a full socket, and the
// limiter calls Close for connections of other goroutines.
func (c *tlsConn) Close() error { return c.raw.Close() }

// Write writes complete messages with their length prefixes, each in its own TLS record: NSD 4.6
// hangs if two messages end in the same record.
func (c *tlsConn) Write(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		var wrote int
		wrote, err = c.Conn.Write(b[n : n+framedSize(b[n:])])
		n += wrote
	}
	return n, err
}

// SetReadDeadline is called by the limiter.
func (c *tlsConn) SetReadDeadline(t time.Time) error {
	if c.usedByHTTP.Load() {
		return nil
	}
	return c.Conn.SetReadDeadline(t)
}

// Read sets a write deadline, since reading may also write (a key update) and the client may not
// read.
func (c *tlsConn) Read(p []byte) (int, error) {
	_ = c.SetWriteDeadline(time.Now().Add(c.writeTimeout))
	return c.Conn.Read(p)
}

// rawConn is the connection below TLS. It limits the data that is read during the handshake. Only
// one goroutine reads from it.
type rawConn struct {
	net.Conn
	remaining int    // remaining bytes of the handshake, or unlimited
	buffered  []byte // the first byte of the handshake, if acceptProxyHeader has read it

	slots     chan struct{} // slots for handshakes that compute
	hasSlot   bool          // this connection holds a slot
	closeOnce sync.Once
	closed    chan struct{}

	queries *multiplexedConn // of an HTTP/1.1 connection; the handler of net/http gets it from here
}

// acquireSlot waits for a slot, which is held until the first write. A signature takes 0.1 ms, with
// RSA 1 ms, so unlimited handshakes could take all processors away from queries and Raft.
func (c *rawConn) acquireSlot() error {
	if c.hasSlot {
		return nil
	}
	select {
	case c.slots <- struct{}{}:
		c.hasSlot = true
		return nil
	case <-c.closed:
	case <-time.After(handshakeTimeout):
	}
	return net.ErrClosed
}

// releaseSlot releases the slot, if this connection holds one.
func (c *rawConn) releaseSlot() {
	if c.hasSlot {
		c.hasSlot = false
		<-c.slots
	}
}

// Write releases the slot first: the computation is over, and the write may wait for the client.
func (c *rawConn) Write(p []byte) (int, error) {
	c.releaseSlot()
	return c.Conn.Write(p)
}

func (c *rawConn) Close() error {
	c.closeOnce.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// unlimited is the value of rawConn.remaining after the handshake.
const unlimited = -1

func (c *rawConn) Read(p []byte) (int, error) {
	if c.remaining == unlimited {
		return c.Conn.Read(p)
	}
	if c.remaining == 0 {
		return 0, errHandshakeSize
	}

	if len(c.buffered) > 0 {
		n := copy(p, c.buffered)
		c.buffered = c.buffered[n:]
		return n, nil
	}

	n, err := c.Conn.Read(p[:min(len(p), c.remaining)])
	c.remaining -= n
	return n, err
}
