package admin

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/sleep"
)

// This file accepts the connections of the admin interface. A connection is local (the admin socket,
// whose clients are administrators without authentication) or remote (operator_loc, with TLS and
// authentication). Throughout the file, a nil *pki.Keeper means local.
//
// Both kinds carry either HTTP or the line protocol. The first bytes decide: an HTTP connection is
// handed to the HTTP server through a connListener, and any other is served by serveConnLines.

const (
	// maxConns is the maximum number of connections to a node's admin sockets. Those to operator_loc
	// do not count, so they cannot lock out the operator of the host.
	maxConns = 128
	// protocolTimeout limits the time until the first bytes arrive, which determine the protocol.
	// Lines may be typed by hand.
	protocolTimeout = time.Minute
	// lineIdleTimeout limits the idle time of a line connection.
	lineIdleTimeout = 30 * time.Minute
	// writeTimeout limits the time that a client takes to accept a response.
	writeTimeout = 30 * time.Second
	// maxSocketPath is the maximum length of a Unix socket path (sun_path without the NUL).
	maxSocketPath = len(syscall.RawSockaddrUnix{}.Path) - 1
	// dialTimeout limits the time to connect to an existing socket.
	dialTimeout = 2 * time.Second
	// rejectTimeout limits the time to send the response to a rejected connection.
	rejectTimeout = time.Second
	// acceptRetryDelay is the delay after a failed accept, for example due to a lack of file
	// descriptors.
	acceptRetryDelay = 100 * time.Millisecond
)

// Listen opens an admin socket, a Unix socket path or a host:port, and serves it until Close. It
// returns the address.
//
// A Unix socket has the mode 0600. It replaces a socket left by a dead process, but not an active
// one. TCP sockets must be on loopback, since clients are not authenticated.
func (s *socketServer) Listen(addr string) (string, error) {
	network, address := client.SplitAddr(addr)
	listen := listenLoopback
	if network == "unix" {
		listen = listenUnix
	}

	l, err := listen(address)
	if err != nil {
		return "", fmt.Errorf("admin socket %s: %w", addr, err)
	}
	return l.Addr().String(), s.serveListener(l, nil)
}

// serveListener serves the connections of l until Close. They are remote if keys is not nil.
func (s *socketServer) serveListener(l net.Listener, keys *pki.Keeper) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		l.Close()
		return net.ErrClosed
	}

	if len(s.listeners) == 0 { // the first listener starts what all of them share
		s.running.Go(func() { _ = s.http.Serve(s.httpListener) }) // returns only after Close
		s.running.Go(func() { s.status.collector.Run(s.ctx, s.status.isLeader) })
	}

	s.listeners = append(s.listeners, l)
	s.running.Go(func() { s.accept(l, keys) })
	return nil
}

// listenUnix binds a path. Another process could take the path between the check of an old socket
// and its removal. Nodes prevent this by locking the data directory first.
func listenUnix(path string) (net.Listener, error) {
	if len(path) > maxSocketPath {
		return nil, fmt.Errorf("the path has %d bytes; "+
			"the maximum for Unix sockets is %d: set admin_loc to a shorter one, for example \"/run/eider/admin.sock\"",
			len(path), maxSocketPath)
	}

	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, fmt.Errorf("%w; %s", err, otherSocketAdvice)
	}

	// Remove the socket of a dead process, which refuses connections.
	switch info, err := os.Lstat(path); {
	case errors.Is(err, fs.ErrNotExist):
		// The path is free.
	case err != nil:
		return nil, err
	case info.Mode().Type() != fs.ModeSocket:
		return nil, errors.New("the path is a file, not a socket; move it away or set another admin_loc")
	default:
		if c, err := net.DialTimeout("unix", path, dialTimeout); err == nil {
			c.Close()
			return nil, errors.New("another process uses the socket; is this node already running?")
		} else if !errors.Is(err, syscall.ECONNREFUSED) {
			return nil, fmt.Errorf("cannot determine whether the existing socket is in use: %w", err)
		}
		if err := os.Remove(path); err != nil {
			return nil, err
		}
	}

	l, err := net.Listen("unix", path)
	if err != nil {
		return nil, fmt.Errorf("%w; %s", err, otherSocketAdvice)
	}
	if err := restrictSocket(path, os.Chmod); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// otherSocketAdvice is for directories that a virtual machine or a container shares with its host,
// which often do not support sockets fully.
const otherSocketAdvice = "set admin_loc to a path in a directory of this user on a local file system " +
	"(without a configuration, select that directory with -d)"

// restrictSocket keeps other users from connecting to a socket, whose clients are not authenticated.
func restrictSocket(path string, chmod func(string, fs.FileMode) error) error {
	chmodErr := chmod(path, 0o600)
	if chmodErr == nil {
		return nil
	}

	dir := filepath.Dir(path)
	if info, err := os.Stat(dir); err == nil && isPrivate(info) {
		return nil
	}
	return fmt.Errorf("%w, and other users can enter %s; give that directory to this user with the mode 700, or %s",
		chmodErr, dir, otherSocketAdvice)
}

// listenLoopback binds a host:port, if all addresses of the host are loopback addresses.
func listenLoopback(address string) (net.Listener, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	if host == "" {
		return nil,
			fmt.Errorf("without a host, the unauthenticated socket would be open to the network; use a Unix socket or \"127.0.0.1:%s\"",
				port)
	}

	addrs, err := net.DefaultResolver.LookupNetIP(context.Background(), "ip", host)
	if err != nil {
		return nil, err
	}
	for _, a := range addrs {
		if !a.Unmap().IsLoopback() {
			return nil, fmt.Errorf("%s is not a loopback address, and clients are not authenticated; use a Unix socket or \"127.0.0.1:%s\"",
				a, port)
		}
	}
	if len(addrs) == 0 {
		return nil, fmt.Errorf("%s has no address", host)
	}

	return net.Listen("tcp", net.JoinHostPort(addrs[0].Unmap().String(), port))
}

// isLoopback reports whether the Host header of a request refers to this host.
func isLoopback(hostport string) bool {
	host := hostport
	if h, _, err := net.SplitHostPort(hostport); err == nil {
		host = h
	}
	host = strings.Trim(host, "[]")
	if host == "localhost" || host == client.Host {
		return true
	}
	a, err := netip.ParseAddr(host)
	return err == nil && a.Unmap().IsLoopback()
}

// accept serves the connections of l until l or the server is closed.
func (s *socketServer) accept(l net.Listener, keys *pki.Keeper) {
	for {
		conn, err := l.Accept()
		switch {
		case errors.Is(err, net.ErrClosed) || s.ctx.Err() != nil:
			if err == nil {
				conn.Close()
			}
			return
		case err != nil:
			s.log.Warn("failed to accept admin connection", slog.Any("err", err))
			sleep.For(s.ctx, acceptRetryDelay)
			continue
		}

		if !s.admit(conn, keys) {
			if keys != nil {
				conn.Close() // no response to unauthenticated clients
				continue
			}
			setDeadline(conn.SetWriteDeadline, rejectTimeout)
			_, _ = fmt.Fprintf(conn, "UNAVAILABLE: not done: the maximum of %d connections is reached\n", maxConns)
			_ = conn.Close()
		}
	}
}

// admit starts serving a connection. It returns false if the server is closed or has maxConns local
// connections; the caller must then close conn.
func (s *socketServer) admit(conn net.Conn, keys *pki.Keeper) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	isLocal := keys == nil
	if s.closed || (isLocal && s.localConns >= maxConns) {
		return false
	}

	c := &adminConn{Conn: conn, raw: conn, server: s, keys: keys}
	if isLocal {
		s.localConns++
		c.caller = operator.Caller{Who: connAuthor(conn), Role: callers.Admin} // access is controlled by the permissions of the socket file
	} else {
		c.caller = operator.Caller{From: conn.RemoteAddr().String()}
	}

	c.in = bufio.NewReaderSize(conn, 4096)
	s.conns[conn] = struct{}{}
	s.running.Go(func() { s.serveConn(c) })
	return true
}

// serveConn detects the protocol of a connection and serves it. It closes c, or hands it to the HTTP
// server. A remote client that has no role after the handshake must still authenticate.
func (s *socketServer) serveConn(c *adminConn) {
	if c.keys != nil {
		if err := s.handshake(c); err != nil {
			s.logRejected(c, err)
			_ = c.Close()
			return
		}
	}

	wait := protocolTimeout
	if c.keys != nil && c.caller.Role == "" {
		wait = authTimeout
	}
	setDeadline(c.SetReadDeadline, wait)
	isHTTP, err := detectHTTP(c.in)

	switch {
	case err != nil:
		_ = c.Close()
	case isHTTP:
		setDeadline(c.SetReadDeadline, 0)
		s.httpListener.deliver(c) // the HTTP server closes it
	case c.keys != nil && c.caller.Role == "": // the line protocol, whose first line must authenticate the client
		caller, err := s.auth.readAuthLine(c)
		if err != nil {
			s.logRejected(c, err)
			setDeadline(c.SetWriteDeadline, rejectTimeout)
			status := "ERROR"
			if operator.OutcomeOf(err) == operator.NotDone {
				status = "UNAVAILABLE"
			}
			_, _ = fmt.Fprintf(c, "%s: %s\n", status, operator.Sanitize(err.Error()))
			_ = c.Close()
			return
		}

		c.caller = caller
		c.markAuthenticated()
		if _, err := (&idleWriter{c}).Write([]byte("OK\n")); err == nil {
			s.serveConnLines(c)
		}
		_ = c.Close()
	default:
		if first, _ := c.in.Peek(1); string(first) == "\n" { // sent by Client to select the line protocol; not a line itself
			_, _ = c.in.Discard(1)
		}
		s.serveConnLines(c)
		_ = c.Close()
	}
}

// serveConnLines serves the line protocol on a connection. It does not close c.
func (s *socketServer) serveConnLines(c *adminConn) {
	ctx := operator.WithCaller(s.ctx, c.caller)
	serve := false
	target, err := s.sandboxes.selectConsole(c)
	if err == nil {
		ctx, err = readReasonLine(ctx, c)
	}
	if err == nil {
		ctx, serve, err = s.readRequestLine(ctx, c)
	}
	if serve {
		err = target.Serve(ctx, c.caller.Who, &idleReader{c}, &idleWriter{c})
	}

	for _, authErr := range []error{accounts.ErrInvalidToken, accounts.ErrInvalidCertificate, accounts.ErrRevokedCertificate} {
		if errors.Is(err, authErr) {
			s.accounts.CountRefusal()
			setDeadline(c.SetWriteDeadline, rejectTimeout)
			_, _ = fmt.Fprintf(c, "ERROR: %s\n", operator.Sanitize(authErr.Error()))
		}
	}

	if err != nil && s.ctx.Err() == nil {
		s.log.Debug("admin connection ended", slog.Any("err", err))
	}
}

// httpMethods are the ways in which an HTTP request can start. PRI is the preface of HTTP/2.
var httpMethods = []string{"GET /", "POST /", "HEAD /", "PUT /", "DELETE /", "PATCH /", "OPTIONS /", "OPTIONS *", "PRI * "}

// detectHTTP reports whether the input starts with an HTTP request line.
func detectHTTP(in *bufio.Reader) (isHTTP bool, err error) { return startsWith(in, httpMethods...) }

// startsWith reports whether the input starts with one of the prefixes, without consuming it. It
// waits for no more bytes than necessary: after "A", no HTTP method can match.
func startsWith(in *bufio.Reader, prefixes ...string) (bool, error) {
	for n := 1; ; n++ {
		b, err := in.Peek(n)
		if len(b) < n {
			if len(b) > 0 {
				return false, nil // the input ended before a complete prefix
			}
			return false, err
		}

		possible := false
		for _, m := range prefixes {
			if len(b) >= len(m) && string(b[:len(m)]) == m {
				return true, nil
			}
			possible = possible || (len(b) < len(m) && m[:len(b)] == string(b))
		}
		if !possible {
			return false, nil
		}
	}
}

// adminConn is an accepted connection. Its first bytes may already be buffered.
type adminConn struct {
	net.Conn
	raw    net.Conn // accepted connection; Conn is TLS on top of it for remote connections
	in     *bufio.Reader
	server *socketServer

	keys        *pki.Keeper          // nil for local connections
	caller      operator.Caller      // authenticated client
	certificate *callers.Certificate // operator certificate, if it presented one
	token       string               // token of a line connection, if it used one
}

func (c *adminConn) Read(p []byte) (int, error) { return c.in.Read(p) }

// Close closes the connection and updates the counters. It may be called more than once.
func (c *adminConn) Close() error {
	c.server.mu.Lock()
	if _, open := c.server.conns[c.raw]; open {
		delete(c.server.conns, c.raw)
		if c.keys == nil {
			c.server.localConns--
		}
	}
	c.server.mu.Unlock()
	return c.Conn.Close()
}

// setDeadline sets a deadline d from now, or removes it if d is 0. It fails only if the connection
// is closed, which the next operation reports.
func setDeadline(set func(time.Time) error, d time.Duration) {
	deadline := time.Time{}
	if d > 0 {
		deadline = time.Now().Add(d)
	}
	_ = set(deadline)
}

// idleReader reads from a line connection, with lineIdleTimeout for each read. On a remote
// connection, it discards the input and fails once the client's credential is no longer valid.
type idleReader struct{ c *adminConn }

func (r *idleReader) Read(p []byte) (int, error) {
	setDeadline(r.c.SetReadDeadline, lineIdleTimeout)
	n, err := r.c.Read(p)
	if n > 0 && r.c.keys != nil {
		if authErr := r.c.server.auth.recheckConn(r.c); authErr != nil {
			return 0, authErr
		}
	}
	return n, err
}

// idleWriter writes to a line connection, with writeTimeout for each write.
type idleWriter struct{ c *adminConn }

func (w *idleWriter) Write(p []byte) (int, error) {
	setDeadline(w.c.SetWriteDeadline, writeTimeout)
	return w.c.Write(p)
}

// connListener is a net.Listener that returns the connections passed to deliver.
type connListener struct {
	conns  chan net.Conn
	closed chan struct{}
}

// deliver passes a connection to Accept, or closes it after Close.
func (l *connListener) deliver(c net.Conn) {
	select {
	case l.conns <- c:
	case <-l.closed:
		_ = c.Close()
	}
}

func (l *connListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *connListener) Close() error {
	select {
	case <-l.closed:
	default:
		close(l.closed)
	}
	return nil
}

func (l *connListener) Addr() net.Addr { return &net.UnixAddr{Name: "admin", Net: "unix"} }

// connAuthor names the peer of a connection as reported by the operating system: the user of a Unix
// socket, otherwise the address.
func connAuthor(conn net.Conn) string {
	if uid, ok := peerUID(conn); ok {
		name := "uid " + strconv.FormatUint(uint64(uid), 10)
		if u, err := user.LookupId(strconv.FormatUint(uint64(uid), 10)); err == nil {
			name = operator.HostCaller.Author(u.Username)
		}
		return record.Author(name)
	}
	if conn.RemoteAddr().Network() == "tcp" {
		return record.Author("from " + conn.RemoteAddr().String())
	}
	return "admin socket"
}
