package peerconn

import (
	"context"
	"sync"
	"time"
)

// ClientPool sends calls to other nodes over one shared connection per address. It is safe for
// concurrent use.
type ClientPool struct {
	port  *Port
	mu    sync.Mutex
	peers map[string]*peerConn
}

// peerConn is the connection to one address.
type peerConn struct {
	lock   chan struct{} // contains a value while no goroutine uses client or connects
	client *client
}

// NewClientPool returns a pool that uses the port's identity.
func NewClientPool(p *Port) *ClientPool { return &ClientPool{port: p, peers: map[string]*peerConn{}} }

// Call sends a request to a node (see Port.Target) and returns its response. If the error wraps
// ErrNotSent, the node did not receive the request. A RemoteError is its response. After any other
// error, it may have processed the request.
func (pool *ClientPool) Call(ctx context.Context, address string, m Method, payload []byte) ([]byte, error) {
	return pool.CallUntil(ctx, nil, address, m, payload)
}

// CallUntil is like Call, but also returns when canceled is closed.
func (pool *ClientPool) CallUntil(ctx context.Context, canceled <-chan struct{}, address string, m Method, payload []byte) ([]byte, error) {
	c, err := pool.connect(ctx, canceled, pool.port.Target(address))
	if err != nil {
		return nil, &NotSentError{err}
	}
	return c.callUntil(ctx, canceled, m, payload)
}

// connect returns the connection to an address, and establishes it if necessary. If a caller gives
// up, connecting continues for later callers: an unreachable host may not respond for seconds,
// while another node has become the leader.
func (pool *ClientPool) connect(ctx context.Context, canceled <-chan struct{}, address string) (*client, error) {
	pool.mu.Lock()
	peer := pool.peers[address]
	if peer == nil {
		peer = &peerConn{lock: make(chan struct{}, 1)}
		peer.lock <- struct{}{}
		pool.peers[address] = peer
	}
	pool.mu.Unlock()
	select {
	case <-peer.lock:
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-canceled:
		return nil, context.Canceled
	}
	if c := peer.client; c != nil && c.isOpen() {
		peer.lock <- struct{}{}
		return c, nil
	}
	type outcome struct {
		c   *client
		err error
	}
	connected := make(chan outcome, 1)
	go func() {
		conn, err := pool.port.dialTarget(address, ServiceCalls, TimeLeft(ctx, handshakeTimeout))
		if err == nil {
			peer.client = newClient(conn, maxRequest, func() { pool.port.closeConn(conn) })
		}
		connected <- outcome{peer.client, err}
		peer.lock <- struct{}{}
	}()
	select {
	case o := <-connected:
		return o.c, o.err
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-canceled:
		return nil, context.Canceled
	}
}

// Join sends a request on a separate connection, which is also available to nodes that are not
// members. It also returns the other node's handshake message.
func (pool *ClientPool) Join(ctx context.Context, address string, m Method, payload []byte) ([]byte, Hello, error) {
	dialed := pool.port.awaitDial(ctx, func() dialResult {
		conn, h, err := pool.port.dial("", address, ServiceJoin, TimeLeft(ctx, handshakeTimeout))
		return dialResult{conn, h, err}
	})
	if dialed.err != nil {
		return nil, dialed.hello, &NotSentError{dialed.err}
	}

	c := newClient(dialed.conn, maxJoinRequest, func() { pool.port.closeConn(dialed.conn) })
	defer c.close()
	response, err := c.call(ctx, m, payload)
	return response, dialed.hello, err
}

// TimeLeft returns the time until the deadline of ctx, but at most limit.
func TimeLeft(ctx context.Context, limit time.Duration) time.Duration {
	if d, ok := ctx.Deadline(); ok {
		return min(limit, max(time.Until(d), time.Millisecond))
	}
	return limit
}
