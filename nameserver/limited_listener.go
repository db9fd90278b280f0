package nameserver

import (
	"net"
	"sync/atomic"
	"time"
)

// LimitedListener applies the connection limits of DNS over TCP to another protocol. Its connections
// have the method SetBusy(bool); they count as idle unless they are marked as busy.
type LimitedListener struct {
	net.Listener
	limiter  connLimiter
	lastFull atomic.Pointer[time.Time]
}

// LimitListener returns a listener with up to total connections, and perClient from one IPv4
// address or IPv6 /56.
func LimitListener(l net.Listener, total, perClient int) *LimitedListener {
	return &LimitedListener{Listener: l, limiter: newConnLimiter(total, perClient)}
}

// Accept implements net.Listener.
func (l *LimitedListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		c, evicted := &clientConn{Conn: conn}, l.limiter.stats().Evicted
		isAdmitted := l.limiter.admit(c)
		if !isAdmitted || l.limiter.stats().Evicted > evicted {
			l.lastFull.Store(new(time.Now()))
		}
		if isAdmitted {
			return limitedConn{c}, nil
		}
		_ = conn.Close()
	}
}

// WasFull reports whether the listener has refused or evicted a connection within a period.
func (l *LimitedListener) WasFull(within time.Duration) bool {
	at := l.lastFull.Load()
	return at != nil && time.Since(*at) < within
}

type limitedConn struct{ *clientConn }

// SetBusy marks the connection as busy, or as idle from now on.
func (c limitedConn) SetBusy(isBusy bool) {
	l := c.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unlink(c.clientConn)
	if !isBusy && !c.removed {
		l.link(c.clientConn)
	}
}

// Close implements net.Conn.
func (c limitedConn) Close() error {
	c.limiter.drop(c.clientConn)
	return c.Conn.Close()
}
