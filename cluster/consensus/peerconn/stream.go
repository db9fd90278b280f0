package peerconn

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/internal/progress"
)

// Stream is the raft.StreamLayer of a Raft instance. Closing it closes its connections, but not the
// port.
type Stream struct {
	Furthest progress.Furthest // of incoming messages; the owner of the log resets it

	port   *Port
	accept chan net.Conn
	ctx    context.Context
	cancel context.CancelFunc
	bulk   atomic.Uint64 // see BulkBytes

	mu    sync.Mutex
	conns map[*trackedConn]struct{}
}

// acceptBacklog is the number of accepted connections that may wait for Raft.
const acceptBacklog = 16

// NewStream returns a stream. Attach makes it receive connections of other nodes.
func NewStream(p *Port) *Stream {
	s := &Stream{port: p, accept: make(chan net.Conn, acceptBacklog), conns: map[*trackedConn]struct{}{}}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// track adds a connection, and makes it remove itself when it is closed. It returns false if the
// stream is closed.
func (s *Stream) track(c *trackedConn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return false
	}

	onClose := c.onClose
	c.onClose = func(conn net.Conn) {
		onClose(conn)
		s.mu.Lock()
		delete(s.conns, c)
		s.mu.Unlock()
	}

	s.conns[c] = struct{}{}
	return true
}

// deliver passes an incoming connection to Raft. It returns false if the stream is closed.
func (s *Stream) deliver(c *trackedConn) bool {
	if !s.track(c) {
		return false
	}
	select {
	case s.accept <- c:
		return true
	case <-s.ctx.Done():
		return false
	}
}

// Accept returns the next incoming connection for Raft.
func (s *Stream) Accept() (net.Conn, error) {
	select {
	case c := <-s.accept:
		return &countingConn{Conn: c, stream: s}, nil
	case <-s.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Dial opens a connection for Raft, including the handshake.
func (s *Stream) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	if s.ctx.Err() != nil {
		return nil, net.ErrClosed
	}

	dialed := s.port.awaitDial(s.ctx, func() dialResult {
		conn, err := s.port.dialTarget(string(address), ServiceRaft, timeout)
		return dialResult{conn: conn, err: err}
	})
	if dialed.err != nil {
		return nil, dialed.err
	}

	c := &trackedConn{Conn: dialed.conn, dialed: address, onClose: s.port.closeConn}
	if !s.track(c) {
		c.Close()
		return nil, net.ErrClosed
	}
	return c, nil
}

// Close closes the connections of the stream, and makes Accept and Dial fail.
func (s *Stream) Close() error {
	s.mu.Lock()
	s.cancel()
	conns := slices.Collect(maps.Keys(s.conns))
	s.mu.Unlock()
	for _, c := range conns {
		c.Close()
	}
	return nil
}

// Addr returns the address of this node for other nodes, not the bound address.
func (s *Stream) Addr() net.Addr { return address(s.port.options.Advertise) }

type address string

func (address) Network() string { return "tcp" }

func (a address) String() string { return string(a) }

// trackedConn removes itself from the port when Raft closes it.
type trackedConn struct {
	net.Conn
	dialed  raft.ServerAddress // "" for an incoming connection
	onClose func(net.Conn)
	once    sync.Once
}

func (c *trackedConn) Close() error {
	c.once.Do(func() { c.onClose(c.Conn) })
	return nil
}

// Loopback returns a raft.StreamLayer whose connections lead to the Raft instance of this node.
func (s *Stream) Loopback() raft.StreamLayer {
	return &localStream{stream: s, closed: make(chan struct{})}
}

// localStream is the result of Loopback.
type localStream struct {
	stream *Stream
	closed chan struct{}
}

func (s *localStream) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	dialer, acceptor := net.Pipe()
	if !s.stream.deliver(&trackedConn{Conn: acceptor, onClose: func(c net.Conn) { c.Close() }}) {
		return nil, errors.Join(net.ErrClosed, dialer.Close(), acceptor.Close())
	}
	return dialer, nil
}

// Accept waits until the stream is closed, since there are no incoming connections.
func (s *localStream) Accept() (net.Conn, error) {
	<-s.closed
	return nil, net.ErrClosed
}

func (s *localStream) Close() error {
	close(s.closed) // called once, by the transport
	return nil
}

func (s *localStream) Addr() net.Addr { return s.stream.Addr() }

// smallMessage exceeds the size of a heartbeat and of a packet, in bytes.
const smallMessage = 10 << 10

// BulkBytes returns a counter that grows while a large message or a snapshot arrives. Heartbeats do
// not change it, nor do repeated attempts of which only the first packet arrives.
func (s *Stream) BulkBytes() uint64 { return s.bulk.Load() }

// ExtendDeadlines gives the current messages to an address until deadline. Raft sets a new deadline
// for each later message.
func (s *Stream) ExtendDeadlines(to raft.ServerAddress, deadline time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		if c.dialed == to {
			c.SetDeadline(deadline)
		}
	}
}

// countingConn counts the bytes of large requests.
type countingConn struct {
	net.Conn
	stream     *Stream
	unanswered atomic.Int64 // bytes read since the last response
}

func (c *countingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if offset := c.unanswered.Add(int64(n)); offset > smallMessage {
		c.stream.bulk.Add(uint64(n))
		c.stream.Furthest.Reach(offset)
	}
	return n, err
}

func (c *countingConn) Write(b []byte) (int, error) {
	c.unanswered.Store(0)
	return c.Conn.Write(b)
}
