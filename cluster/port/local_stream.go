package port

import (
	"errors"
	"net"
	"time"

	"github.com/hashicorp/raft"
)

// Loopback returns a raft.StreamLayer whose connections lead to the Raft instance of this node.
func (s *Stream) Loopback() raft.StreamLayer {
	return &localStream{stream: s, closed: make(chan struct{})}
}

type localStream struct {
	stream *Stream
	closed chan struct{}
}

func (h *localStream) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	dialer, acceptor := net.Pipe()
	if !h.stream.deliver(&trackedConn{Conn: acceptor, onClose: func(c net.Conn) { c.Close() }}) {
		return nil, errors.Join(net.ErrClosed, dialer.Close(), acceptor.Close())
	}
	return dialer, nil
}

// Accept waits until the stream is closed, since there are no incoming connections.
func (h *localStream) Accept() (net.Conn, error) {
	<-h.closed
	return nil, net.ErrClosed
}

func (h *localStream) Close() error {
	close(h.closed) // called once, by the transport
	return nil
}

func (h *localStream) Addr() net.Addr { return h.stream.Addr() }
