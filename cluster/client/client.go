package client

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/operator"
)

// Parts of the protocol on which the server and the client agree.
const (
	Host        = "eider"                    // Host header of requests over a Unix socket
	IndexHeader = "Eider-Index"              // applied index of the response's data
	ChangesType = "application/octet-stream" // Content-Type of encoded changes

	// RequestHeader contains the operator.Request of a change. The response repeats it if the outcome
	// of all earlier attempts is known, and has the status 208 with a ChangeResult if one was applied.
	RequestHeader = "Eider-Request"

	IdleTimeout = 2 * time.Minute  // time after which the node closes an unused connection
	MaxTimeout  = 10 * time.Minute // maximum timeout that a client may request
)

const (
	// responseGrace is the additional time that a client waits after the node's deadline.
	responseGrace = 3 * time.Second
	// maxResponseBody is the maximum size of a JSON response in bytes. 10,000 checked addresses in
	// a cluster of five nodes need 12 MB.
	maxResponseBody = 32 << 20

	connectTimeout = 2 * time.Second
	setupTimeout   = 5 * time.Second // for the TLS handshake, and for the AUTH line
)

// Client sends requests to the admin socket or operator_loc of a node. It is safe for concurrent
// use and keeps connections open until Close.
type Client struct {
	network, address string
	http             *http.Client
	transport        *http.Transport
	base             string
	tls              *tls.Config // nil: not encrypted
	token            string      // sent with each request, unless empty
	level            Level
	sandbox          string    // ID of the sandbox that receives the requests; empty: none
	failover         *failover // nil: it uses only this node
}

// WithLevel returns a client that reads at another consistency level. It shares the connections of c.
func (c *Client) WithLevel(l Level) *Client {
	copied := *c
	copied.level = l
	return &copied
}

// New returns a client for the admin socket at addr, a path or host:port. It does not connect
// yet.
func New(addr string) *Client {
	return newClient(addr, nil, "")
}

// NewRemote returns a client for a node's operator_loc. It authenticates with the certificate
// in conf, or with a token, unless that is empty. If conf is nil, the connection is not encrypted, and
// a client with a token connects only to a Unix socket or a loopback address.
func NewRemote(addr string, conf *tls.Config, token string) *Client {
	return newClient(addr, conf, token)
}

func newClient(addr string, conf *tls.Config, token string) *Client {
	c := &Client{base: "http://" + Host, tls: conf, token: token}
	c.network, c.address = SplitAddr(addr)
	c.transport = &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return c.dial(ctx)
		},
		MaxIdleConns:       4,
		IdleConnTimeout:    IdleTimeout / 2, // before the node closes it
		DisableCompression: true,
	}
	c.http = &http.Client{Transport: c, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return c
}

// SplitAddr returns the network and address of an admin socket. Everything but host:port is the
// path of a Unix socket, optionally after "unix:".
func SplitAddr(addr string) (network, address string) {
	if path, ok := strings.CutPrefix(addr, "unix:"); ok {
		return "unix", path
	}
	if strings.ContainsRune(addr, '/') {
		return "unix", addr
	}
	if _, _, err := net.SplitHostPort(addr); err != nil {
		return "unix", addr
	}
	return "tcp", addr
}

// dialer returns a dialer that does not let a token leave this host without TLS.
func (c *Client) dialer() *net.Dialer {
	d := &net.Dialer{Timeout: connectTimeout}
	if c.tls == nil && c.token != "" && c.network == "tcp" {
		d.Control = requireLoopback
	}
	return d
}

// dial connects to the node of c, without failover. With TLS, it also completes the handshake, and rejects
// a certificate that is known to be revoked.
func (c *Client) dial(ctx context.Context) (net.Conn, error) {
	conn, err := c.dialer().DialContext(ctx, c.network, c.address)
	if err != nil || c.tls == nil {
		return conn, err
	}

	defer context.AfterFunc(ctx, func() { conn.Close() })()
	conn.SetDeadline(time.Now().Add(setupTimeout))
	secured, err := pki.Handshake(conn, c.tls, true)
	if err == nil { // before the node receives a token
		err = checkNotRevoked(secured.ConnectionState().PeerCertificates[0])
	}
	if err != nil {
		conn.Close()
		return nil, &net.OpError{Op: "dial", Net: c.network, Err: err}
	}

	conn.SetDeadline(time.Time{})
	return secured, nil
}

var errTokenNeedsTLS = errors.New("the token would leave this host unencrypted; pass a TLS configuration to NewRemote")

// requireLoopback refuses a connection to another host. The dialer calls it after resolving names.
func requireLoopback(_, address string, _ syscall.RawConn) error {
	host, _, err := net.SplitHostPort(address)
	if ip := net.ParseIP(host); host != "" && !ip.IsLoopback() && !ip.IsUnspecified() {
		return errTokenNeedsTLS
	}
	return err
}

// RoundTrip adds the token and the reason to a request and sends it.
func (c *Client) RoundTrip(r *http.Request) (*http.Response, error) {
	c = c.node()
	if c.token != "" {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", "Bearer "+c.token)
	}
	if reason := c.reasonFor(r.Context()); reason != "" {
		r = r.Clone(r.Context())
		r.Header.Set(ReasonHeader, reason)
	}
	return c.transport.RoundTrip(r)
}

// Addr returns the address of the node that is in use.
func (c *Client) Addr() string { return c.node().address }

// Close closes idle connections, with failover those to all nodes. The client remains usable.
func (c *Client) Close() {
	c.transport.CloseIdleConnections()
	if c.failover != nil {
		for _, node := range c.failover.nodes {
			node.Close()
		}
	}
}

// DialLines opens a connection for the line protocol, which has one response line per line. The
// caller must close it. With failover, it is also closed if its node hangs before ctx is done.
func (c *Client) DialLines(ctx context.Context) (net.Conn, error) {
	node := c.node()
	conn, err := node.dial(ctx)
	if err != nil {
		return nil, err
	}

	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if _, err := conn.Write([]byte("\n")); err != nil { // selects the line protocol
		conn.Close()
		return nil, err
	}

	if node.token != "" {
		err = sendSetupLine(conn, "AUTH: "+node.token)
	}
	if err == nil && c.sandbox != "" {
		err = sendSetupLine(conn, SandboxLine+c.sandbox)
	}
	if err == nil {
		err = node.sendReason(ctx, conn)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}

	c.failover.onHang(ctx, node, func() { conn.Close() })
	return conn, nil
}

// sendSetupLine sends a line that must be answered with OK. It reads the response byte by byte, to
// leave later data on the connection.
func sendSetupLine(conn net.Conn, line string) error {
	conn.SetDeadline(time.Now().Add(setupTimeout))
	if _, err := fmt.Fprintln(conn, line); err != nil {
		return err
	}

	var response []byte
	for b := make([]byte, 1); len(response) < maxErrorText; response = append(response, b[0]) {
		if _, err := conn.Read(b); err != nil {
			return err
		}
		if b[0] == '\n' {
			break
		}
	}

	if string(response) != "OK" {
		return errors.New(operator.Sanitize(string(response)))
	}
	conn.SetDeadline(time.Time{})
	return nil
}

// setTimeout passes the deadline of ctx to the node.
func setTimeout(ctx context.Context, q url.Values) {
	if deadline, ok := ctx.Deadline(); ok {
		timeout := min(max(time.Until(deadline), time.Millisecond), MaxTimeout)
		q.Set("timeout", timeout.Round(time.Millisecond).String())
	}
}

// deadlineKey is the context key of the deadline that withGrace has extended.
type deadlineKey struct{}

// withGrace extends the deadline of ctx by responseGrace, so that the node can report a timeout before the
// client gives up. A cancellation of ctx before its deadline still ends the new context.
func withGrace(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, ok := ctx.Deadline()
	if !ok {
		return context.WithCancel(ctx)
	}

	detached := context.WithValue(context.WithoutCancel(ctx), deadlineKey{}, deadline)
	extended, cancel := context.WithDeadline(detached, deadline.Add(responseGrace))
	stop := context.AfterFunc(ctx, func() {
		if !errors.Is(ctx.Err(), context.DeadlineExceeded) {
			cancel()
		}
	})
	return extended, func() { stop(); cancel() }
}

// RequestError is a response with a status other than 2xx. With 4xx, it is also a [RefusedError].
type RequestError struct {
	Status int // HTTP
	Text   string
	Detail string // Text without the position in the request, if only one part of that is wrong

	code string // error_code of the Eider API
}

func (e *RequestError) Error() string { return e.Text }

// readError returns the *RequestError for a response. It reads the body, but does not close it.
func readError(resp *http.Response) error {
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseBody))
	var e struct {
		Error     string
		ErrorCode string `json:"error_code"`
		Problems  []struct{ Text string }
	}
	noRoute := false
	if err != nil || json.Unmarshal(body, &e) != nil || e.Error == "" {
		e.Error = fmt.Sprintf("unexpected response from the node: %s: %.200q", resp.Status, body)
		noRoute = resp.StatusCode == http.StatusNotFound && bytes.Contains(body, []byte("page not found")) // from http.ServeMux
	}

	if noRoute {
		e.Error = fmt.Sprintf("unknown route %s; `eider api` lists the routes of the node, which depend on its release",
			resp.Request.URL.Path)
	}

	detail := e.Error
	if len(e.Problems) == 1 {
		detail = e.Problems[0].Text
	}
	return &RequestError{Status: resp.StatusCode, Text: e.Error, Detail: detail, code: e.ErrorCode}
}

// headerIndex returns the index in IndexHeader, or 0 if there is no valid one.
func headerIndex(resp *http.Response) uint64 {
	index, err := strconv.ParseUint(resp.Header.Get(IndexHeader), 10, 64)
	if err != nil {
		return 0
	}
	return index
}
