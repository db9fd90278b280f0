package nameserver

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"time"
)

const (
	// tcpReadBuffer is the initial read buffer of a connection in bytes; it grows for longer
	// queries.
	tcpReadBuffer = 2048
	// tcpFlushBytes is the number of bytes of replies that are buffered before they are written, if
	// more queries have already arrived.
	tcpFlushBytes = 32 << 10
	// acceptPause is the delay after a connection could not be accepted, for example because there
	// are no free descriptors.
	acceptPause = 50 * time.Millisecond
)

// tcpListener is a listening TCP socket.
type tcpListener struct {
	listener  net.Listener
	bound     netip.AddrPort
	transport Transport // TCP, TLS or HTTPS
}

func listenTCP(ctx context.Context, addr netip.AddrPort, transport Transport) (*tcpListener, error) {
	// TCPIdle closes idle connections much earlier, and setting up keepalive takes four system
	// calls per connection.
	lc := net.ListenConfig{Control: setListenOptions, KeepAlive: -1}
	// Go's default; it has no advantage for DNS and costs time for each connection.
	lc.SetMultipathTCP(false)
	l, err := lc.Listen(ctx, family("tcp", addr.Addr()), addr.String())
	if err != nil {
		return nil, err
	}
	at := l.Addr().(*net.TCPAddr).AddrPort()
	return &tcpListener{listener: l, bound: netip.AddrPortFrom(at.Addr().Unmap(), at.Port()), transport: transport}, nil
}

func (l *tcpListener) addr() netip.AddrPort { return l.bound }

func (l *tcpListener) close() {
	l.interrupt()
	_ = l.listener.Close()
}

// serveTCP accepts connections until the listener is closed.
func (s *Server) serveTCP(l *tcpListener) {
	for {
		conn, err := l.listener.Accept()
		if err != nil {
			if s.stopping() || errors.Is(err, net.ErrClosed) {
				return
			}
			s.logAcceptError(err)
			select {
			case <-s.closed:
				return
			case <-time.After(acceptPause):
			}
			continue
		}
		c := &clientConn{Conn: conn, transport: l.transport}
		limiter := &s.tcp
		serve := s.serveConn
		switch l.transport {
		case TLS:
			c.Conn = s.newTLSConn(conn, s.tlsConfig)
			limiter = &s.tls
			serve = s.serveTLS
		case HTTPS:
			c.Conn = s.newTLSConn(conn, s.https.config)
			limiter = &s.https.connLimiter
			serve = s.serveHTTPS
		}
		if !limiter.admit(c) {
			_ = conn.Close()
			continue
		}
		s.serving.Go(func() {
			defer limiter.close(c)
			if s.acceptProxyHeader(c) {
				serve(c)
			}
		})
	}
}

func (s *Server) logAcceptError(err error) {
	if s.acceptErrorLog.Allow(time.Now()) {
		s.log.LogAttrs(context.Background(), slog.LevelWarn, "failed to accept connection", slog.Any("err", err))
	}
}

// serveConn answers the queries of a connection in order (RFC 7766). Queries that arrived together
// are answered together. Memory for replies is only used while there are queries to answer.
func (s *Server) serveConn(c *clientConn) {
	if s.awaitQuery(c) {
		s.answerConn(c, make([]byte, tcpReadBuffer), 0)
	}
}

// awaitQuery marks a connection as idle for up to TCPIdle, in which a complete query must arrive.
// It returns false if the connection must be closed instead.
func (s *Server) awaitQuery(c *clientConn) bool {
	return c.limiter.waitQuery(c, time.Now().Add(s.options.TCPIdle))
}

// answerConn is serveConn for a connection that is already waiting, or has already received a
// complete query. The first n bytes of in are received data.
func (s *Server) answerConn(c *clientConn, in []byte, received int) {
	for {
		for !isComplete(in[:received]) {
			if hasProxyHeader(in[:received]) { // otherwise it would wait for the 3338 bytes that the header seems to announce
				s.dropProxyError(s.sharedCounts, c.from.Addr(), unexpectedHeader(c.proxied))
				return
			}
			if received == len(in) { // grow with the received data, not to the announced length: two bytes must not allocate 64 KiB
				need := min(2+int(binary.BigEndian.Uint16(in)), 2*len(in))
				in = append(make([]byte, 0, need), in[:received]...)[:need]
			}
			n, err := c.Read(in[received:])
			received += n
			if err != nil && !isComplete(in[:received]) {
				return
			}
		}
		c.limiter.gotQuery(c)
		used, ok := s.answerAll(c, in[:received])
		if !ok {
			return
		}
		received = copy(in, in[used:received])
		if c.sentUpdate && len(in) < updateBuffer {
			in = append(make([]byte, 0, updateBuffer), in[:received]...)[:updateBuffer]
		}
		if !s.awaitQuery(c) {
			return
		}
	}
}

// isComplete reports whether b starts with a complete message and its length prefix.
func isComplete(b []byte) bool {
	return len(b) >= 2 && len(b) >= 2+int(binary.BigEndian.Uint16(b))
}

// answerAll answers the complete messages in b. It returns the number of bytes used, and whether
// the connection can continue.
func (s *Server) answerAll(c *clientConn, b []byte) (used int, ok bool) {
	w := s.pool.Get().(*scratch)
	w.policy = s.policy.Load()
	w.oldTLS = c.oldTLS
	w.proxied = c.proxied
	w.port = c.from.Port()
	defer func() {
		w.oldTLS = false
		w.port = 0
		s.pool.Put(w)
	}()
	w.outgoing = w.outgoing[:0]
	for isComplete(b[used:]) {
		n, other := s.answerFastPath(c, w, b[used:])
		used += n
		switch {
		case !other:
			if len(w.outgoing) >= tcpFlushBytes && !s.flush(c, w) {
				return used, false
			}
		case w.kind == msgUpdate:
			c.sentUpdate = true
			n, ok := s.answerUpdatesTCP(c, w, b[used:])
			used += n
			if !ok {
				return used, false
			}
		case w.kind.isSlow():
			n := 2 + int(binary.BigEndian.Uint16(b[used:]))
			if !s.answerSlowTCP(c, w, b[used+2:used+n]) {
				return used, false
			}
			used += n
		default: // a dropped message: the rest is not usable, either
			s.flush(c, w) // send the replies to previous messages
			return used, false
		}
	}
	return used, s.flush(c, w)
}

// answerFastPath appends the replies to the complete messages in b to w.outgoing. It stops if there
// is enough to write, or at a message that it cannot answer: other is true then, and w.kind is the
// kind of that message. used is the number of bytes before it.
func (s *Server) answerFastPath(c *clientConn, w *scratch, b []byte) (used int, other bool) {
	for isComplete(b[used:]) && len(w.outgoing) < tcpFlushBytes {
		n := 2 + int(binary.BigEndian.Uint16(b[used:]))
		reply := s.answer(w, b[used+2:used+n], c.from.Addr(), c.transport)
		if reply == nil {
			return used, true
		}
		used += n
		w.outgoing = binary.BigEndian.AppendUint16(w.outgoing, uint16(len(reply)))
		w.outgoing = append(w.outgoing, reply...)
	}
	return used, false
}

// flush writes the buffered replies. It returns false if that failed.
func (s *Server) flush(c *clientConn, w *scratch) bool {
	if len(w.outgoing) == 0 {
		return true
	}
	err := s.write(c, w.outgoing, time.Now())
	w.outgoing = w.outgoing[:0]
	return err == nil
}

// write writes replies with the time limit TCPWrite.
func (s *Server) write(c *clientConn, b []byte, now time.Time) error {
	_ = c.SetWriteDeadline(now.Add(s.options.TCPWrite))
	c.writingSince.Store(now.UnixNano())
	_, err := c.Write(b)
	c.writingSince.Store(0)
	return err
}
