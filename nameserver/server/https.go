package server

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"mime"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/util/httppanic"
)

const (
	// httpsPath is the path for DNS queries (RFC 8484 section 4.1).
	httpsPath = "/dns-query"
	// mediaDNS is the media type of DNS messages (RFC 8484 section 6).
	mediaDNS = "application/dns-message"
	// maxHTTPSHeaderBytes is the maximum size of a request header in bytes.
	maxHTTPSHeaderBytes = 8 << 10
	// maxHTTPSStreams is the maximum number of concurrent requests per connection.
	maxHTTPSStreams = 100
)

// httpsServer serves DNS over HTTPS (RFC 8484). It implements HTTP/2 itself (http2.go), and passes
// HTTP/1.1 connections to package net/http.
type httpsServer struct {
	*transportBase
	tcp        *tcpServer
	limiter    connLimiter
	handshaker tlsHandshaker
	http1      *http.Server // nil: HTTPS is disabled
}

func newHTTPSServer(base *transportBase, tcp *tcpServer) *httpsServer {
	s := &httpsServer{
		transportBase: base,
		tcp:           tcp,
		limiter:       newConnLimiter(base.options.MaxTCP, base.options.MaxTCPPerPrefix),
		handshaker:    tlsHandshaker{transportBase: base, tcp: tcp},
	}
	if len(base.options.HTTPSAddrs) > 0 {
		s.handshaker.config = tlsConfig(base.options, protocolH2, "http/1.1")
		s.http1 = s.newHTTPServer()
	}
	return s
}

// listen is the openFunc of DNS over HTTPS.
func (s *httpsServer) listen(ctx context.Context, addr netip.AddrPort) error {
	l, err := listenTCP(ctx, addr, HTTPS, s)
	if err != nil {
		return fmt.Errorf("listen on TCP %v for DNS over HTTPS: %w", addr, withHint(addr, err))
	}

	s.tcp.listeners = append(s.tcp.listeners, l)
	s.log.LogAttrs(ctx, slog.LevelInfo, "listening for queries over HTTPS", slog.String("addr", l.addr().String()))
	return nil
}

// admit implements connHandler.
func (s *httpsServer) admit(conn net.Conn) (*clientConn, bool) {
	c := &clientConn{Conn: s.handshaker.newConn(conn), transport: HTTPS}
	return c, s.limiter.admit(c)
}

// drain closes connections that have sent no query yet. http.Server shuts down the others.
func (s *httpsServer) drain() {
	s.limiter.drain()

	s.limiter.mu.Lock()
	defer s.limiter.mu.Unlock()
	for c := range s.limiter.conns {
		if !c.hasQueried {
			_ = c.Close()
		}
	}
}

// multiplexedConnKey is the context key under which a request finds its connection.
type multiplexedConnKey struct{}

// newHTTPServer returns the server for HTTP/1.1 connections, which have completed the TLS
// handshake. Its timeouts are those of TCP.
func (s *httpsServer) newHTTPServer() *http.Server {
	http1 := new(http.Protocols)
	http1.SetHTTP1(true)
	return &http.Server{
		Handler:           httppanic.Recover(s.log, http.HandlerFunc(s.answerHTTP1)),
		ReadHeaderTimeout: s.options.TCPIdle,
		ReadTimeout:       s.options.TCPIdle,
		IdleTimeout:       s.options.TCPIdle,
		WriteTimeout:      s.options.TCPWrite,
		MaxHeaderBytes:    maxHTTPSHeaderBytes,
		Protocols:         http1,
		ConnContext: func(ctx context.Context, conn net.Conn) context.Context {
			return context.WithValue(ctx, multiplexedConnKey{}, conn.(*tls.Conn).NetConn().(*rawConn).queries)
		},
		ErrorLog: slog.NewLogLogger(s.log.Handler(), slog.LevelDebug),
	}
}

// serveConn performs the TLS handshake and answers the queries of a connection until it ends.
func (s *httpsServer) serveConn(c *clientConn) {
	if !s.handshaker.handshake(c) {
		return
	}

	conn := c.Conn.(*tlsConn)
	if conn.ConnectionState().NegotiatedProtocol == protocolH2 {
		s.serveHTTP2(c)
		return
	}

	q := newMultiplexedConn(s.transportBase, c)
	conn.raw.queries = q
	conn.usedByHTTP.Store(true)

	// Serve starts a goroutine for the only connection of the listener, and returns immediately.
	_ = s.http1.Serve(&singleListener{conn: conn})
	<-conn.raw.closed
	q.close()
}

// singleListener is a listener that accepts one given connection.
type singleListener struct{ conn *tlsConn }

func (l *singleListener) Accept() (net.Conn, error) {
	conn := l.conn
	l.conn = nil
	if conn == nil {
		return nil, net.ErrClosed
	}
	return conn.Conn, nil
}

// Close closes the connection if it was not accepted because the server is shutting down.
func (l *singleListener) Close() error {
	if l.conn != nil {
		return l.conn.Close()
	}
	return nil
}

func (l *singleListener) Addr() net.Addr { return nil }

// answerHTTP1 handles an HTTP/1.1 request.
func (s *httpsServer) answerHTTP1(rw http.ResponseWriter, r *http.Request) {
	c := r.Context().Value(multiplexedConnKey{}).(*multiplexedConn)
	pending := &pendingQuery{conn: c.conn}
	defer pending.release()

	packet, status, text := pending.readRequest(rw, r)
	if status != 0 {
		if status == http.StatusMethodNotAllowed {
			rw.Header().Set("Allow", httpsMethods)
		}
		http.Error(rw, text, status)
		return
	}

	if !c.beginAnswer() {
		return
	}
	defer c.endAnswer(s.options.TCPIdle)

	send := func(_ *scratch, m []byte, _ bool) error {
		defer c.trackWrite(time.Now())()
		rw.Header().Set("Content-Type", mediaDNS)
		rw.Header().Set("Content-Length", strconv.Itoa(len(m)))
		rw.Header().Set("Cache-Control", maxAge(m))
		_, err := rw.Write(m)
		return err
	}
	err := c.answerQueued(r.Context(), packet, pending, c.conn.from, send)
	if status, text := answerError(err); status != 0 {
		http.Error(rw, text, status)
	}
}

// answerError returns the HTTP status and message for an error of answerQueued; status is 0 if
// there is none to send.
func answerError(err error) (status int, text string) {
	switch {
	case errors.Is(err, errNotQuery):
		return http.StatusBadRequest, "the message is not a DNS query"
	case errors.Is(err, errNoAnswer):
		return http.StatusServiceUnavailable, "this node cannot answer the query; try another one"
	}
	return 0, ""
}

// readRequest reads the DNS message of an HTTP/1.1 request. status is 0 unless the request is
// invalid.
func (p *pendingQuery) readRequest(rw http.ResponseWriter, r *http.Request) (packet []byte, status int, text string) {
	p.reserve(streamCost)
	req := httpsRequest{method: r.Method, path: r.URL.Path, query: r.URL.RawQuery, contentType: r.Header.Get("Content-Type")}
	status, text = req.check()
	if status != 0 {
		return nil, status, text
	}

	if r.Method == http.MethodPost {
		if r.ContentLength > message.MaxSize {
			return nil, http.StatusRequestEntityTooLarge, messageTooLong
		}

		var err error
		var tooLarge *http.MaxBytesError
		packet, err = io.ReadAll(&countingReader{http.MaxBytesReader(rw, r.Body, message.MaxSize), p})
		switch {
		case errors.As(err, &tooLarge):
			return nil, http.StatusRequestEntityTooLarge, messageTooLong
		case err != nil:
			return nil, http.StatusBadRequest, messageIncomplete
		}
	}
	return req.message(packet)
}

// Errors about a request body.
const (
	messageTooLong    = "the DNS message is longer than 65535 bytes"
	messageIncomplete = "the message is incomplete"
)

// httpsMethods are the supported request methods.
const httpsMethods = "GET, HEAD, POST"

// httpsRequest contains the relevant header fields of a request (RFC 8484 section 4.1).
type httpsRequest struct{ method, path, query, contentType string }

// check validates the header. status is 0 if the request may contain a query.
func (r *httpsRequest) check() (status int, text string) {
	switch {
	case r.path != httpsPath:
		return http.StatusNotFound, "unknown path; send DNS queries to " + httpsPath
	case r.method == http.MethodGet, r.method == http.MethodHead:
		return 0, ""
	case r.method != http.MethodPost:
		return http.StatusMethodNotAllowed, "method not allowed; use GET, HEAD or POST"
	case r.contentType == mediaDNS:
		return 0, ""
	}
	if media, _, err := mime.ParseMediaType(r.contentType); err != nil || media != mediaDNS {
		return http.StatusUnsupportedMediaType, "POST requires Content-Type: " + mediaDNS
	}
	return 0, ""
}

// message returns the DNS message of a request that passed check. status is 0 unless it is invalid.
func (r *httpsRequest) message(body []byte) (packet []byte, status int, text string) {
	if r.method == http.MethodPost {
		return body, 0, ""
	}

	values, _ := url.ParseQuery(r.query) // parameters that could be parsed are used despite errors in others
	encoded := values.Get("dns")
	packet, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(encoded, "="))
	if err != nil || encoded == "" {
		return nil, http.StatusBadRequest,
			"GET requires a DNS message in base64url: " + httpsPath + "?dns=AAABAAAB... (RFC 8484 section 4.1)"
	}
	return packet, 0, ""
}

// countingReader reserves memory for what it reads.
type countingReader struct {
	io.Reader
	pending *pendingQuery
}

func (r *countingReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.pending.reserve(n)
	return n, err
}

// maxAge returns the Cache-Control header of a reply.
func maxAge(reply []byte) string {
	return "max-age=" + strconv.FormatUint(uint64(message.CacheLifetime(reply)), 10)
}
