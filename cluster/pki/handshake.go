package pki

import (
	"crypto/tls"
	"fmt"
	"net"
	"sync/atomic"
)

// MaxHandshake is the number of bytes that an unauthenticated peer may send. A hello and a
// certificate chain need 4 KiB. Without this limit, crypto/tls would accept 256 KiB for the chain.
const MaxHandshake = 32 << 10

var errHandshakeTooLong = fmt.Errorf("more than %d bytes before the end of the TLS handshake", MaxHandshake)

// boundedConn limits the bytes read during a handshake.
type boundedConn struct {
	net.Conn
	remaining atomic.Int64 // bytes left; unbounded after the handshake
}

const unbounded = -1

func (c *boundedConn) Read(p []byte) (int, error) {
	switch left := c.remaining.Load(); {
	case left == unbounded:
		return c.Conn.Read(p)
	case left == 0:
		return 0, errHandshakeTooLong
	case int64(len(p)) > left:
		p = p[:left]
	}
	n, err := c.Conn.Read(p)
	c.remaining.Add(-int64(n))
	return n, err
}

// Handshake performs a TLS handshake over raw, as the client if isClient is true. It uses the
// deadline of raw, and does not close raw on an error.
func Handshake(raw net.Conn, conf *tls.Config, isClient bool) (*tls.Conn, error) {
	bounded := &boundedConn{Conn: raw}
	bounded.remaining.Store(MaxHandshake)
	conn := tls.Server(bounded, conf)
	if isClient {
		conn = tls.Client(bounded, conf)
	}
	if err := conn.Handshake(); err != nil {
		return nil, err
	}
	bounded.remaining.Store(unbounded)
	return conn, nil
}
