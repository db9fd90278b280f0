package memnet

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	// window is the number of unread bytes at which a write blocks.
	window = 1 << 20
	// maxSegment is the number of bytes that arrive at once.
	maxSegment = 16 << 10
)

// latency returns the time that a packet takes. It varies, so that messages of different
// connections overtake each other.
func (l Link) latency() time.Duration {
	return l.Delay + 200*time.Microsecond + rand.N(time.Millisecond)
}

func (l Link) loses(s segment) bool { return l.IsDown || (l.MTU > 0 && len(s.data) > l.MTU) }

// segment is data on its way. Without data, it is the end of the stream.
type segment struct {
	data    []byte
	arrival time.Time
}

// pipe is one direction of a connection.
type pipe struct {
	route     route
	changed   *sync.Cond
	segments  []segment
	unread    int       // number of bytes in segments
	busyUntil time.Time // when the last segment has left at Link.Rate

	readDeadline, writeDeadline time.Time
	readClosed, writeClosed     bool
}

func (n *Network) newPipe(r route) *pipe {
	p := &pipe{route: r, changed: sync.NewCond(&n.mu)}
	n.pipes[p] = struct{}{}
	return p
}

// wait waits for a change of p, at most until the first of the times that are not zero.
func (p *pipe) wait(until ...time.Time) {
	for _, t := range until {
		if !t.IsZero() {
			defer time.AfterFunc(time.Until(t), func() {
				p.changed.L.Lock()
				defer p.changed.L.Unlock()
				p.changed.Broadcast()
			}).Stop()
		}
	}
	p.changed.Wait()
}

func (p *pipe) send(data []byte, l Link) {
	if now := time.Now(); p.busyUntil.Before(now) {
		p.busyUntil = now
	}
	if l.Rate > 0 {
		p.busyUntil = p.busyUntil.Add(time.Duration(len(data)) * time.Second / time.Duration(l.Rate))
	}
	p.segments = append(p.segments, segment{bytes.Clone(data), p.busyUntil.Add(l.latency())})
	p.unread += len(data)
	p.changed.Broadcast()
}

// receive reads from the first segment.
func (p *pipe) receive(b []byte) (int, error) {
	first := &p.segments[0]
	if first.data == nil {
		return 0, io.EOF
	}
	n := copy(b, first.data)
	first.data = first.data[n:]
	if len(first.data) == 0 {
		p.segments = p.segments[1:]
	}
	p.unread -= n
	p.changed.Broadcast()
	return n, nil
}

func hasPassed(t time.Time) bool { return !t.IsZero() && !time.Now().Before(t) }

type conn struct {
	network       *Network
	local, remote netip.AddrPort
	in, out       *pipe
}

func (c *conn) Read(b []byte) (int, error) {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	for p := c.in; ; {
		switch {
		case p.readClosed:
			return 0, opError("read", c.remote, net.ErrClosed)
		case hasPassed(p.readDeadline):
			return 0, opError("read", c.remote, os.ErrDeadlineExceeded)
		case len(p.segments) == 0 || c.network.links[p.route].loses(p.segments[0]):
			p.wait(p.readDeadline)
		case !hasPassed(p.segments[0].arrival):
			p.wait(p.readDeadline, p.segments[0].arrival)
		default:
			return p.receive(b)
		}
	}
}

func (c *conn) Write(b []byte) (n int, err error) {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	for p := c.out; n < len(b); {
		switch {
		case p.writeClosed:
			return n, opError("write", c.remote, net.ErrClosed)
		case hasPassed(p.writeDeadline):
			return n, opError("write", c.remote, os.ErrDeadlineExceeded)
		case p.readClosed && !c.network.links[c.in.route].IsDown:
			return n, opError("write", c.remote, syscall.EPIPE)
		case p.unread >= window:
			p.wait(p.writeDeadline)
		default:
			end := min(len(b), n+maxSegment)
			link := c.network.links[p.route]
			if c.network.observer != nil {
				link.Delay += c.network.observer(b[n:end])
			}
			p.send(b[n:end], link)
			n = end
		}
	}
	return n, nil
}

// CloseWrite is like that of net.TCPConn.
func (c *conn) CloseWrite() error { return c.change(c.closeWriteLocked) }

func (c *conn) Close() error { return c.change(c.closeLocked) }

func (c *conn) closeWriteLocked() {
	if !c.out.writeClosed {
		c.out.writeClosed = true
		c.out.send(nil, c.network.links[c.out.route])
	}
}

func (c *conn) closeLocked() {
	c.closeWriteLocked()
	c.in.readClosed = true
	c.in.changed.Broadcast()
	if c.out.readClosed {
		delete(c.network.pipes, c.in)
		delete(c.network.pipes, c.out)
	}
}

// change calls f with the lock, and wakes the calls that wait.
func (c *conn) change(f func()) error {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	f()
	c.in.changed.Broadcast()
	c.out.changed.Broadcast()
	return nil
}

func (c *conn) SetDeadline(t time.Time) error {
	return c.change(func() {
		c.in.readDeadline = t
		c.out.writeDeadline = t
	})
}

func (c *conn) SetReadDeadline(t time.Time) error { return c.change(func() { c.in.readDeadline = t }) }

func (c *conn) SetWriteDeadline(t time.Time) error {
	return c.change(func() { c.out.writeDeadline = t })
}

func (c *conn) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(c.local) }
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }
