package server

import (
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/eider-dns/eider/store/util/sleep"
)

const (
	// protocolDoQ is the ALPN protocol ID (RFC 9250 section 4.1.1).
	protocolDoQ = "doq"
	// maxQUICStreams is the maximum number of concurrent queries per connection.
	maxQUICStreams = 64
	// quicWindow is the flow-control window of each stream and of each connection in bytes: the
	// longest message with its length prefix.
	quicWindow = 66 << 10
	// maxLinger is the maximum time to wait for the last reply before a connection is closed.
	maxLinger = 250 * time.Millisecond
)

// Error codes of DNS over QUIC (RFC 9250 section 8.4).
const (
	doqNoError       = 0
	doqInternalError = 1
	doqProtocolError = 2
	doqExcessiveLoad = 4
)

// quicServer serves DNS over QUIC (RFC 9250).
type quicServer struct {
	*transportBase
	listeners  []*quicListener  // guarded by socketsMu
	handshakes handshakeLimiter // limits connections during their handshake
	limiter    connLimiter      // limits them afterwards, when their address cannot be forged
}

func newQUICServer(base *transportBase) *quicServer {
	total := base.options.MaxTCP
	perClient := base.options.MaxTCPPerPrefix
	return &quicServer{
		transportBase: base,
		handshakes:    handshakeLimiter{maxValidated: total, maxPerClient: perClient, clients: make(map[netip.Prefix]int)},
		limiter:       newConnLimiter(total, perClient),
	}
}

// setLimits changes the limits on connections and handshakes.
func (s *quicServer) setLimits(total, perClient int) {
	s.limiter.setLimits(total, perClient)
	s.handshakes.setLimits(total, perClient)
}

// quicListener is a UDP socket for QUIC.
type quicListener struct {
	conn      *net.UDPConn
	transport *quic.Transport
	listener  *quic.Listener
	bound     netip.AddrPort
}

// listen is the openFunc of DNS over QUIC.
func (s *quicServer) listen(ctx context.Context, addr netip.AddrPort) error {
	conn, err := new(net.ListenConfig).ListenPacket(ctx, family("udp", addr.Addr()), addr.String())
	if err != nil {
		return fmt.Errorf("listen on UDP %v for DNS over QUIC: %w", addr, withHint(addr, err))
	}

	// The library would print a warning to the standard logger; it recommends buffers for bulk
	// transfers.
	_ = os.Setenv("QUIC_GO_DISABLE_RECEIVE_BUFFER_WARNING", "true")

	q := &quicListener{conn: conn.(*net.UDPConn)}
	q.transport = &quic.Transport{
		Conn:                q.conn,
		VerifySourceAddress: s.handshakes.requireValidation,
		ConnContext:         s.handshakes.begin,
	}
	at := q.conn.LocalAddr().(*net.UDPAddr).AddrPort()
	q.bound = netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
	q.transport.StatelessResetKey = resetKey(s.options.QUICReset, q.bound)

	q.listener, err = q.transport.Listen(quicTLS(s.options, s.handshakeSlots), &quic.Config{
		HandshakeIdleTimeout: handshakeTimeout,
		// Safety net: idle connections are closed earlier, with a message to the client.
		MaxIdleTimeout: s.options.TCPIdle + transferWriteTimeout,

		MaxIncomingStreams:    maxQUICStreams,
		MaxIncomingUniStreams: -1, // none

		InitialStreamReceiveWindow:     quicWindow,
		MaxStreamReceiveWindow:         quicWindow,
		InitialConnectionReceiveWindow: quicWindow,
		MaxConnectionReceiveWindow:     quicWindow,
	})
	if err != nil {
		_ = conn.Close()
		return fmt.Errorf("start DNS over QUIC on %v: %w", addr, err)
	}

	s.listeners = append(s.listeners, q)
	s.log.LogAttrs(ctx, slog.LevelInfo, "listening for queries over QUIC", slog.String("addr", q.bound.String()))
	return nil
}

// resetKey derives the key for stateless resets of one listener. Listeners must not share a key, or
// one could be used to close the connections of another (RFC 9000 section 21.11).
func resetKey(secret []byte, at netip.AddrPort) *quic.StatelessResetKey {
	if len(secret) == 0 {
		return nil
	}
	key, err := hkdf.Key(sha256.New, secret, nil, at.String(), len(quic.StatelessResetKey{}))
	if err != nil {
		return nil // only for longer keys than HKDF supports
	}
	return (*quic.StatelessResetKey)(key)
}

// close closes the socket and drops all connections without notice.
func (q *quicListener) close() {
	_ = q.transport.Close()
	_ = q.conn.Close()
}

// acceptConns accepts connections after their handshake, until the listener is closed.
func (s *quicServer) acceptConns(l *quicListener) {
	for {
		conn, err := l.listener.Accept(context.Background())
		if err != nil {
			return
		}
		s.handshakes.accepted(conn)

		q := s.newConn(conn)
		if !s.limiter.admit(q.conn) {
			q.timer.Stop()
			s.serving.Go(func() { _ = conn.CloseWithError(doqExcessiveLoad, "too many connections") })
			continue
		}

		s.serving.Go(func() {
			defer s.limiter.close(q.conn)
			s.serveConn(q)
		})
	}
}

// newConn wraps a connection, and starts its idle timer.
func (s *quicServer) newConn(conn *quic.Conn) *quicConn {
	q := &quicConn{quic: conn}
	q.multiplexedConn = newMultiplexedConn(s.transportBase, &clientConn{Conn: q, transport: QUIC})
	q.ctx, q.cancel = context.WithCancelCause(conn.Context())
	q.timer = time.AfterFunc(s.options.TCPIdle, q.expire)
	return q
}

// serveConn answers the queries of a connection, each on its own stream, until the client, the
// limiter or an error ends it.
func (s *quicServer) serveConn(q *quicConn) {
	defer q.timer.Stop()
	if !s.limiter.waitQuery(q.conn, time.Now().Add(s.options.TCPIdle)) {
		q.cancel(nil)
	}

	var streams sync.WaitGroup
	for {
		st, err := q.quic.AcceptStream(q.ctx)
		if err != nil {
			break
		}
		streams.Go(func() { s.serveStream(q, st) })
	}

	if appErr, ok := errors.AsType[*quic.ApplicationError](context.Cause(q.ctx)); ok {
		_ = q.quic.CloseWithError(appErr.ErrorCode, appErr.ErrorMessage)
	} else {
		q.linger()
		_ = q.quic.CloseWithError(doqNoError, "")
	}
	streams.Wait()
}

// quicConn adapts a QUIC connection to the interface that the limiter uses.
type quicConn struct {
	net.Conn // nil: messages are sent over streams
	*multiplexedConn
	quic   *quic.Conn
	ctx    context.Context // canceled when no more streams are accepted
	cancel context.CancelCauseFunc
	timer  *time.Timer // calls expire after the idle timeout
}

// RemoteAddr returns the current address of the client, which may change (RFC 9000 section 9).
func (q *quicConn) RemoteAddr() net.Addr { return q.quic.RemoteAddr() }

// SetReadDeadline sets the time when the connection is closed if it is idle.
func (q *quicConn) SetReadDeadline(t time.Time) error {
	q.timer.Reset(time.Until(t))
	return nil
}

// Close makes serveConn close the connection, and does not wait for it.
func (q *quicConn) Close() error {
	q.cancel(nil)
	return nil
}

// fail closes the connection with an error (RFC 9250 section 4.3.3).
func (q *quicConn) fail(code quic.ApplicationErrorCode, message string) {
	q.cancel(&quic.ApplicationError{ErrorCode: code, ErrorMessage: message})
}

// expire closes the connection if it is idle. Otherwise endAnswer starts the timer again.
func (q *quicConn) expire() {
	if _, ok := q.idle(); ok {
		q.cancel(nil)
	}
}

// linger waits until the last reply is probably delivered, which is about three round trips after it
// was written: closing a QUIC connection discards data that was not sent yet.
func (q *quicConn) linger() {
	last, _ := q.idle()
	left := min(3*q.quic.ConnectionStats().SmoothedRTT+10*time.Millisecond, maxLinger) - time.Since(last)
	if left <= 0 {
		return
	}
	sleep.For(q.quic.Context(), left)
}

// QUICAddrs returns the addresses for DNS over QUIC.
func (s *Server) QUICAddrs() (out []netip.AddrPort) {
	s.socketsMu.Lock()
	defer s.socketsMu.Unlock()
	for _, l := range s.quic.listeners {
		out = append(out, l.bound)
	}
	return out
}

// quicTLS returns the TLS configuration of the listeners.
func quicTLS(o *Options, slots chan struct{}) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{protocolDoQ},
		GetCertificate: func(h *tls.ClientHelloInfo) (*tls.Certificate, error) {
			cert, err := o.Certificate(h)
			if err != nil {
				return nil, err
			}
			return limitSigning(h.Context(), cert, slots)
		},
	}
}
