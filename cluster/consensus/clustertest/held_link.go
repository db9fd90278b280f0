package clustertest

import (
	"net"
	"sync"
)

// heldConn is a connection whose outgoing data can be held back.
type heldConn struct {
	net.Conn
	maxWrite func() int // see LoseLargeMessages; 0: no limit
	mu       sync.Mutex
	held     bool
	buffer   []byte // data written while the connection is held
}

// Write succeeds even while the connection is held, as if the other process did not read. The data
// is sent when the link is healed.
func (c *heldConn) Write(b []byte) (int, error) {
	limit := c.maxWrite()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held = c.held || (limit > 0 && len(b) > limit)
	if c.held {
		c.buffer = append(c.buffer, b...)
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func (c *heldConn) hold() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held = true
}

func (c *heldConn) release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.held {
		c.held = false
		_, _ = c.Conn.Write(c.buffer) // errors appear when waiting for the response
		c.buffer = nil
	}
}

// Hold delays all data from one node to another until Heal is called, as if the other process were
// suspended: connections remain open, new ones succeed, and there are no responses.
func (c *Cluster) Hold(from, to int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := link{from, to}
	c.held[l] = true
	for conn := range c.conns[l] {
		conn.hold()
	}
}

// LoseLargeMessages holds each connection from one node to another from its first write of more
// than limit bytes, as a path with a wrong MTU does, until Heal is called.
func (c *Cluster) LoseLargeMessages(from, to, limit int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.maxWrite[link{from, to}] = limit
}
