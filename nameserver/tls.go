package nameserver

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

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

// newTLSConn returns a TLS connection on top of conn. It does not start the handshake.
func (s *Server) newTLSConn(conn net.Conn, conf *tls.Config) *tlsConn {
	raw := &rawConn{Conn: conn, remaining: maxHandshakeBytes, slots: s.handshakeSlots, closed: make(chan struct{})}
	return &tlsConn{Conn: tls.Server(raw, conf), raw: raw, writeTimeout: s.options.TCPIdle + s.options.TCPWrite}
}

// Close closes the connection immediately. tls.Conn.Close may block on a full socket, and the
// limiter calls Close for connections of other goroutines.
func (c *tlsConn) Close() error { return c.raw.Close() }

// Write writes complete messages with their length prefixes, each in its own TLS record: NSD 4.6
// hangs if two messages end in the same record.
func (c *tlsConn) Write(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		var wrote int
		wrote, err = c.Conn.Write(b[n : n+2+int(binary.BigEndian.Uint16(b[n:]))])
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
	buffered  []byte // data that was already read

	slots     chan struct{} // slots for handshakes that compute
	hasSlot   bool          // this connection holds a slot
	closeOnce sync.Once
	closed    chan struct{}

	queries *multiplexedConn // queries of an HTTPS connection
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

func (c *rawConn) Write(p []byte) (int, error) { c.releaseSlot(); return c.Conn.Write(p) }

func (c *rawConn) Close() error { c.closeOnce.Do(func() { close(c.closed) }); return c.Conn.Close() }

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

// serveTLS performs the handshake and answers the queries of a connection like those over TCP.
func (s *Server) serveTLS(c *clientConn) {
	if !s.handshakeTLS(c, &s.handshakesFailed) {
		return
	}
	s.serveConn(c)
	c.limiter.waitQuery(c, time.Now()) // idle again: closing TLS may have to wait for the client
	_ = c.Conn.(*tlsConn).CloseWrite()
}

// handshakeTLS performs the TLS handshake and returns false if it failed. The connection remains
// idle until then, so that it can be closed to make room.
func (s *Server) handshakeTLS(c *clientConn, failed *atomic.Uint64) bool {
	conn := c.Conn.(*tlsConn)
	deadline := time.Now().Add(handshakeTimeout)
	if !c.limiter.waitQuery(c, deadline) {
		return false
	}
	_ = conn.SetWriteDeadline(deadline)
	err := conn.Handshake()
	conn.raw.releaseSlot()
	if err != nil {
		failed.Add(1)
		var notTLS tls.RecordHeaderError
		if errors.As(err, &notTLS) && strings.HasPrefix(proxySignature, string(notTLS.RecordHeader[:])) {
			s.dropProxyError(s.sharedCounts, c.from.Addr(), unexpectedHeader(c.proxied))
		}
		return false
	}
	conn.raw.remaining = unlimited
	c.oldTLS = conn.ConnectionState().Version < tls.VersionTLS13
	return !c.awaitsProxyHeader || s.readProxyHeader(c, conn, time.Now().Add(proxyHeaderTimeout))
}
