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
func (l *heldConn) Write(b []byte) (int, error) {
	limit := l.maxWrite()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held = l.held || (limit > 0 && len(b) > limit)
	if l.held {
		l.buffer = append(l.buffer, b...)
		return len(b), nil
	}
	return l.Conn.Write(b)
}

func (l *heldConn) hold() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held = true
}

func (l *heldConn) release() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.held {
		l.held = false
		_, _ = l.Conn.Write(l.buffer) // errors appear when waiting for the response
		l.buffer = nil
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
