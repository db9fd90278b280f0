package admin

import (
	"bufio"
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
	"time"

	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/cluster/route"
	"github.com/eider-dns/eider/store/record"
)

const (
	// responseGrace is the additional time that a client waits after the node's deadline.
	responseGrace = 3 * time.Second
	// maxResponseBody is the maximum size of a JSON response in bytes. 10,000 checked addresses in
	// a cluster of five nodes need 12 MB.
	maxResponseBody = 32 << 20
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
}

// At returns a client that reads at another consistency level.
func (c *Client) At(l Level) *Client {
	copied := *c
	copied.level = l
	return &copied
}

// NewClient returns a client for the admin socket at addr, a path or host:port. It does not connect
// yet.
func NewClient(addr string) *Client {
	return newClient(addr, nil, "")
}

// NewRemoteClient returns a client for a node's operator_loc. It authenticates with the certificate
// in conf, or with a token, unless that is empty.
func NewRemoteClient(addr string, conf *tls.Config, token string) *Client {
	return newClient(addr, conf, token)
}

func newClient(addr string, conf *tls.Config, token string) *Client {
	c := &Client{base: "http://" + httpHost, tls: conf, token: token}
	c.network, c.address = SplitAddr(addr)
	c.transport = &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return c.dial(ctx)
		},
		MaxIdleConns:       4,
		IdleConnTimeout:    httpIdleTimeout / 2, // before the node closes it
		DisableCompression: true,
	}
	c.http = &http.Client{Transport: c, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return c
}

func (c *Client) dial(ctx context.Context) (net.Conn, error) {
	d := net.Dialer{Timeout: dialTimeout}
	conn, err := d.DialContext(ctx, c.network, c.address)
	if err != nil || c.tls == nil {
		return conn, err
	}
	conn.SetDeadline(time.Now().Add(handshakeTimeout))
	secured, err := pki.Handshake(conn, c.tls, true)
	if err != nil {
		conn.Close()
		return nil, &net.OpError{Op: "dial", Net: c.network, Err: err}
	}
	conn.SetDeadline(time.Time{})
	return secured, nil
}

// RoundTrip adds the token to a request and sends it.
func (c *Client) RoundTrip(r *http.Request) (*http.Response, error) {
	if c.token != "" {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", "Bearer "+c.token)
	}
	return c.transport.RoundTrip(r)
}

// Addr returns the address of the node.
func (c *Client) Addr() string { return c.address }

// Close closes idle connections.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// Lines opens a connection for the line protocol, which has one response line per line. The caller
// must close it.
func (c *Client) Lines(ctx context.Context) (net.Conn, error) {
	conn, err := c.dial(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := conn.Write([]byte("\n")); err != nil { // selects the line protocol
		conn.Close()
		return nil, err
	}
	if c.token == "" {
		return conn, nil
	}
	if err := c.sendAuthLine(conn); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// sendAuthLine sends the token and reads the response byte by byte, to leave later data on the
// connection.
func (c *Client) sendAuthLine(conn net.Conn) error {
	conn.SetDeadline(time.Now().Add(handshakeTimeout))
	if _, err := fmt.Fprintf(conn, "AUTH: %s\n", c.token); err != nil {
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
		return errors.New(sanitize(string(response)))
	}
	conn.SetDeadline(time.Time{})
	return nil
}

// Propose implements Proposer. It sets missing RequestIDs and passes the deadline of ctx to the
// node.
func (c *Client) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	results := make([]record.Result, 0, len(changes))
	for len(changes) > 0 {
		body, n, err := frameChanges(changes)
		if err != nil {
			return results, err
		}
		accepted, err := c.proposeBody(ctx, v1Propose, body, n)
		results = append(results, accepted...)
		if err != nil {
			return results, err
		}
		changes = changes[n:]
	}
	return results, nil
}

// frameChanges encodes as many changes as one request can hold, at least one.
func frameChanges(changes []record.Change) (body []byte, n int, err error) {
	size := 0
	for i := 0; i < min(len(changes), maxProposeChanges) && size < maxProposeBody; i++ {
		size += frameHeader + len(changes[i].By) + 1 + changes[i].Size()
	}
	body = make([]byte, 0, min(size, maxProposeBody))
	for n < len(changes) && n < maxProposeChanges {
		change := changes[n]
		if change.ID == (record.RequestID{}) {
			change.ID = newRequestID()
		}
		before := len(body)
		if body, err = appendChange(body, &change); err != nil {
			if n > 0 {
				return body[:before], n, nil // send the valid changes first
			}
			return nil, 0, err
		}
		if len(body) > maxProposeBody && n > 0 {
			return body[:before], n, nil
		}
		n++
	}
	return body, n, nil
}

func (c *Client) proposeBody(ctx context.Context, r *route.Route, body []byte, n int) ([]record.Result, error) {
	path := r.URL(c.queryParams(ctx, r, url.Values{"causes": {strconv.Itoa(int(record.KnownCauses))}}))
	ctx, cancel := withGrace(ctx)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, r.Method, c.base+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", changesType)
	resp, err := c.http.Do(req)
	if err != nil {
		var op *net.OpError
		if errors.As(err, &op) && op.Op == "dial" {
			return nil, fmt.Errorf("%w: cannot connect: %w", ErrNoLeader, errors.Unwrap(err))
		}
		return nil, fmt.Errorf("%w: %w", ErrUnknown, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, readError(resp)
	}
	return readAnswerFrames(bufio.NewReader(resp.Body), n)
}

// setTimeout passes the deadline of ctx to the node.
func setTimeout(ctx context.Context, q url.Values) {
	if deadline, ok := ctx.Deadline(); ok {
		timeout := min(max(time.Until(deadline), time.Millisecond), maxRequestTime)
		q.Set("timeout", timeout.Round(time.Millisecond).String())
	}
}

// withGrace extends the deadline of ctx, so that the node can report a timeout before the client
// gives up.
func withGrace(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, ok := ctx.Deadline()
	if !ok {
		return context.WithCancel(ctx)
	}
	extended, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline.Add(responseGrace))
	stop := context.AfterFunc(ctx, func() {
		if !errors.Is(ctx.Err(), context.DeadlineExceeded) {
			cancel()
		}
	})
	return extended, func() { stop(); cancel() }
}

// RequestError is a response with a status other than 2xx.
type RequestError struct {
	Status int // HTTP
	Text   string

	noRoute bool // unknown path
}

func (e *RequestError) Error() string { return e.Text }

func readError(resp *http.Response) error {
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxErrorText))
	var e struct{ Error string }
	if err != nil || json.Unmarshal(body, &e) != nil || e.Error == "" {
		e.Error = fmt.Sprintf("unexpected response from the node: %s: %.200q", resp.Status, body)
		if resp.StatusCode == http.StatusNotFound && bytes.Contains(body, []byte("page not found")) { // text of http.ServeMux
			path := resp.Request.URL.Path
			return &RequestError{resp.StatusCode, fmt.Sprintf("unknown route %s; `eider api` lists the routes of the node, which depend on its release", path), true}
		}
	}
	return &RequestError{Status: resp.StatusCode, Text: e.Error}
}

// Status returns the status of the node.
func (c *Client) Status(ctx context.Context) (NodeStatus, error) {
	return v1Status.call(ctx, c, nil, noBody{})
}

// Cluster returns the status of all nodes as seen by this node.
func (c *Client) Cluster(ctx context.Context) (ClusterStatus, error) {
	return v1Cluster.call(ctx, c, nil, noBody{})
}

// Digest returns a digest of the node's data and its index.
func (c *Client) Digest(ctx context.Context) (DigestInfo, error) {
	return v1Digest.call(ctx, c, nil, noBody{})
}

// Wait calls Server.Wait on the node.
func (c *Client) Wait(ctx context.Context, f WaitFor) (ClusterStatus, error) {
	q := url.Values{}
	if f.Index > 0 {
		q.Set("index", strconv.FormatUint(f.Index, 10))
	}
	if f.Leader {
		q.Set("leader", "1")
	}
	if f.All {
		q.Set("all", "1")
	}
	if f.Zone != "" {
		q.Set("zone", f.Zone.String())
	}
	return v1Wait.call(ctx, c, q, noBody{})
}

// Zones passes each zone to each, in canonical order. It returns the index at which they were read.
func (c *Client) Zones(ctx context.Context, each func(ZoneInfo) error) (index uint64, err error) {
	return v1Zones.call(ctx, c, nil, each)
}

// ZonesAfter is like Zones, but starts after a name in canonical order, which need not be a zone.
// It stops at the first error of each.
func (c *Client) ZonesAfter(ctx context.Context, after record.Name, each func(ZoneInfo) error) (index uint64, err error) {
	from := after.Key()
	return v1Zones.call(ctx, c, url.Values{"after": {after.String()}}, func(z ZoneInfo) error {
		if apex, err := record.ParseName(z.Zone); err == nil && bytes.Compare(apex.Key(), from) <= 0 {
			return nil // older releases return all zones
		}
		return each(z)
	})
}

// Records passes each record that matches the filter to each.
func (c *Client) Records(ctx context.Context, f Filter, each func(history.Record) error) (index uint64, err error) {
	return v1Records.call(ctx, c, f.params(), each)
}

// Dump writes the zone file of a zone to w.
func (c *Client) Dump(ctx context.Context, apex record.Name, w io.Writer) (index uint64, err error) {
	return c.copyBody(ctx, v1Dump, zoneQuery(apex), "zone "+apex.String(), w)
}

func headerIndex(resp *http.Response) uint64 {
	index, err := strconv.ParseUint(resp.Header.Get(indexHeader), 10, 64)
	if err != nil {
		return 0
	}
	return index
}
