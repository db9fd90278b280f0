package server

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
)

const (
	// lengthPrefix is the size of the length that precedes each message on a stream, in bytes (RFC 1035
	// section 4.2.2).
	lengthPrefix = 2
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

// tcpServer serves DNS over TCP. TLS and HTTPS are built on it: it also accepts their connections and
// reads their PROXY headers, and it answers the messages inside TLS.
type tcpServer struct {
	*transportBase
	listeners      []*tcpListener    // of TCP, TLS and HTTPS; guarded by socketsMu
	limiter        connLimiter       // of plain TCP; clientConn.limiter is the right one for any connection
	acceptErrorLog access.LogLimiter // limits log lines about connections that could not be accepted
}

// connHandler is the protocol of a TCP listener: a tcpServer, tlsServer or httpsServer.
type connHandler interface {
	// admit registers a new connection with the limiter of the protocol. ok is false if there is no
	// room. It does not wait for the client.
	admit(conn net.Conn) (c *clientConn, ok bool)
	// serveConn answers queries until the connection ends. The caller closes the connection.
	serveConn(c *clientConn)
}

// tcpListener is a listening TCP socket.
type tcpListener struct {
	listener  net.Listener
	bound     netip.AddrPort
	transport Transport // TCP, TLS or HTTPS
	handler   connHandler
}

func listenTCP(ctx context.Context, addr netip.AddrPort, transport Transport, handler connHandler) (*tcpListener, error) {
	// Keepalive is off: TCPIdle closes idle connections much earlier, and setting it up takes four
	// system calls per connection.
	lc := net.ListenConfig{Control: setListenOptions, KeepAlive: -1}
	// Go enables Multipath TCP by default. It has no advantage for DNS, and costs time for each connection.
	lc.SetMultipathTCP(false)

	l, err := lc.Listen(ctx, family("tcp", addr.Addr()), addr.String())
	if err != nil {
		return nil, err
	}

	at := l.Addr().(*net.TCPAddr).AddrPort()
	bound := netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
	return &tcpListener{listener: l, bound: bound, transport: transport, handler: handler}, nil
}

func (l *tcpListener) addr() netip.AddrPort { return l.bound }

func (l *tcpListener) close() {
	l.interrupt()
	_ = l.listener.Close()
}

// acceptConns accepts connections until the listener is closed, and serves each on its own goroutine.
func (s *tcpServer) acceptConns(l *tcpListener) {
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

		c, ok := l.handler.admit(conn)
		if !ok {
			_ = conn.Close()
			continue
		}
		s.serving.Go(func() {
			defer c.limiter.close(c)
			if s.acceptProxyHeader(c) {
				l.handler.serveConn(c)
			}
		})
	}
}

// admit implements connHandler.
func (s *tcpServer) admit(conn net.Conn) (*clientConn, bool) {
	c := &clientConn{Conn: conn, transport: TCP}
	return c, s.limiter.admit(c)
}

func (s *tcpServer) logAcceptError(err error) {
	if s.acceptErrorLog.Allow(time.Now()) {
		s.log.LogAttrs(context.Background(), slog.LevelWarn, "failed to accept connection", slog.Any("err", err))
	}
}

// serveConn answers the queries of a connection in order (RFC 7766). Queries that arrived together
// are answered together. Memory for replies is only used while there are queries to answer.
func (s *tcpServer) serveConn(c *clientConn) {
	if s.awaitQuery(c) {
		s.answerConn(c, make([]byte, tcpReadBuffer), 0)
	}
}

// awaitQuery marks a connection as idle for up to TCPIdle, in which a complete query must arrive.
// It returns false if the connection must be closed instead.
func (s *tcpServer) awaitQuery(c *clientConn) bool {
	return c.limiter.waitQuery(c, time.Now().Add(s.options.TCPIdle))
}

// answerConn is serveConn for a connection that is already waiting, or has already received a
// complete query. in is the read buffer, of which the first received bytes are filled.
func (s *tcpServer) answerConn(c *clientConn, in []byte, received int) {
	for {
		var ok bool
		in, received, ok = s.readMessage(c, in, received)
		if !ok {
			return
		}
		c.limiter.gotQuery(c)

		used, ok := s.answerAll(c, in[:received])
		if !ok {
			return
		}
		received = copy(in, in[used:received])

		// Only the UPDATEs that are in the buffer at the same time can wait for the cluster together.
		if c.sentUpdate && len(in) < updateBuffer {
			in = append(make([]byte, 0, updateBuffer), in[:received]...)[:updateBuffer]
		}
		if !s.awaitQuery(c) {
			return
		}
	}
}

// readMessage reads until the buffer in starts with a complete message. It returns the buffer, which
// may have been replaced by a larger one, and the new value of received. If ok is false, the connection
// must be closed.
func (s *tcpServer) readMessage(c *clientConn, in []byte, received int) (_ []byte, _ int, ok bool) {
	for !isComplete(in[:received]) {
		// Read as a length prefix, the "\r\n" of a PROXY header would make the loop wait for 3338 bytes.
		if hasProxyHeader(in[:received]) {
			s.responder.dropProxyError(s.responder.sharedCounts, c.from.Addr(), unexpectedHeader(c.proxied))
			return nil, 0, false
		}

		// Grow with the received data, not to the announced length: two bytes must not allocate 64 KiB.
		if received == len(in) {
			size := min(framedSize(in), 2*len(in))
			in = append(make([]byte, 0, size), in[:received]...)[:size]
		}

		n, err := c.Read(in[received:])
		received += n
		if err != nil && !isComplete(in[:received]) {
			return nil, 0, false
		}
	}
	return in, received, true
}

// framedSize returns the size of the message at the start of b, including its length prefix. b must
// contain at least the prefix.
func framedSize(b []byte) int { return lengthPrefix + int(binary.BigEndian.Uint16(b)) }

// isComplete reports whether b starts with a complete message and its length prefix.
func isComplete(b []byte) bool { return len(b) >= lengthPrefix && len(b) >= framedSize(b) }

// answerAll answers the complete messages in b. It returns the number of bytes used, and whether
// the connection can continue.
func (s *tcpServer) answerAll(c *clientConn, b []byte) (used int, ok bool) {
	w := s.responder.pool.Get().(*scratch)
	w.policy = s.responder.policy.Load()
	w.oldTLS = c.oldTLS
	w.proxied = c.proxied
	w.port = c.from.Port()
	defer func() {
		w.oldTLS = false
		w.port = 0
		s.responder.pool.Put(w)
	}()

	w.outgoing = w.outgoing[:0]
	for isComplete(b[used:]) {
		n, unanswered := s.answerFastPath(c, w, b[used:])
		used += n
		switch {
		case !unanswered:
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
			n := framedSize(b[used:])
			if !s.answerSlowTCP(c, w, b[used+lengthPrefix:used+n]) {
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
// is enough to write, or at a message that it cannot answer: unanswered is true then, and w.kind is
// the kind of that message. used is the number of bytes before it.
func (s *tcpServer) answerFastPath(c *clientConn, w *scratch, b []byte) (used int, unanswered bool) {
	for isComplete(b[used:]) && len(w.outgoing) < tcpFlushBytes {
		n := framedSize(b[used:])
		reply := s.responder.answer(w, b[used+lengthPrefix:used+n], c.from.Addr(), c.transport)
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
func (s *tcpServer) flush(c *clientConn, w *scratch) bool {
	if len(w.outgoing) == 0 {
		return true
	}
	err := s.write(c, w.outgoing, time.Now())
	w.outgoing = w.outgoing[:0]
	return err == nil
}

// write writes replies with the time limit TCPWrite.
func (s *tcpServer) write(c *clientConn, b []byte, now time.Time) error {
	_ = c.SetWriteDeadline(now.Add(s.options.TCPWrite))
	c.writingSince.Store(now.UnixNano())
	_, err := c.Write(b)
	c.writingSince.Store(0)
	return err
}
