package port

import (
	"net"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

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
