package server

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net/netip"
	"os"
	"time"
)

// PROXY protocol version 2, by which a proxy sends the address of its client:
// https://www.haproxy.org/download/3.0/doc/proxy-protocol.txt, section 2.2.
const (
	proxySignature = "\r\n\r\n\x00\r\nQUIT\n"
	proxyFixedSize = len(proxySignature) + 4 // plus version and command, family, length of the rest
	proxySize4     = 2*4 + 2*2               // addresses and ports
	proxySize6     = 2*16 + 2*2

	// After the signature come these bytes, given by their offsets.
	proxyCommandAt = 12 // version in the upper four bits, command in the lower ones
	proxyFamilyAt  = 13 // address family in the upper four bits, transport protocol in the lower ones
	proxyLengthAt  = 14 // two bytes: length of the addresses and extensions that follow

	proxyCommandLocal = 0x20 // version 2, LOCAL: the proxy sends on its own behalf
	proxyCommandProxy = 0x21 // version 2, PROXY: it sends for a client
	proxyFamilyIPv4   = 1
	proxyFamilyIPv6   = 2

	// maxProxyHeader is the maximum length of a header in bytes: IPv6 addresses and 484 bytes of
	// extensions (TLV), which are ignored.
	maxProxyHeader = 536
	// proxyHeaderTimeout is the time limit for receiving the header of a connection. It allows for
	// two retransmissions, after one and two more seconds (RFC 6298 section 5.5).
	proxyHeaderTimeout = 3 * time.Second

	tlsHandshake = 22 // first byte of a TLS connection (RFC 8446 section 5.1)
)

// Errors about headers, for the log.
var (
	errProxyMissing    = errors.New("the PROXY header is missing, but proxy_from contains the address")
	errProxyVersion1   = errors.New("the sender uses version 1 of the PROXY protocol; version 2 is required")
	errProxyVersion    = errors.New("unsupported version or command in the PROXY header")
	errProxyLong       = errors.New("the PROXY header is longer than 536 bytes")
	errProxyIncomplete = errors.New("the PROXY header is incomplete")
	errProxyFamily     = errors.New("the PROXY header contains no IPv4 or IPv6 address")
	errProxyUnexpected = errors.New("unexpected PROXY header: proxy_from does not contain the address")
	errProxyTwice      = errors.New("two PROXY headers; a proxy behind another one must not add its own")
)

// hasProxyHeader reports whether b starts with a version 2 header. A DNS message cannot: it would
// have opcode 1 and 13 questions.
func hasProxyHeader(b []byte) bool {
	return len(b) >= len(proxySignature) && string(b[:len(proxySignature)]) == proxySignature
}

// proxySize returns the total length of a header from its first proxyFixedSize bytes.
func proxySize(head []byte) (int, error) {
	if !hasProxyHeader(head) {
		if string(head[:6]) == "PROXY " {
			return 0, errProxyVersion1
		}
		return 0, errProxyMissing
	}
	if command := head[proxyCommandAt]; command != proxyCommandLocal && command != proxyCommandProxy {
		return 0, errProxyVersion
	}

	size := proxyFixedSize + int(binary.BigEndian.Uint16(head[proxyLengthAt:]))
	if size > maxProxyHeader {
		return 0, errProxyLong
	}
	return size, nil
}

// parseProxy parses the header at the start of b. It returns the client address and the length of
// the header. For a health check of the proxy itself (command LOCAL) the client is the zero
// AddrPort.
func parseProxy(b []byte) (client netip.AddrPort, size int, err error) {
	if len(b) < proxyFixedSize {
		return client, 0, errProxyMissing
	}
	if size, err = proxySize(b); err != nil {
		return client, 0, err
	}
	if size > len(b) {
		return client, 0, errProxyIncomplete
	}
	if b[proxyCommandAt] == proxyCommandLocal {
		return client, size, nil
	}

	// The order is source address, destination address, source port, destination port. The transport
	// protocol in the header does not matter.
	addrs := b[proxyFixedSize:size]
	switch family := b[proxyFamilyAt] >> 4; {
	case family == proxyFamilyIPv4 && len(addrs) >= proxySize4:
		client = netip.AddrPortFrom(netip.AddrFrom4([4]byte(addrs)), binary.BigEndian.Uint16(addrs[2*4:]))
	case family == proxyFamilyIPv6 && len(addrs) >= proxySize6:
		client = netip.AddrPortFrom(netip.AddrFrom16([16]byte(addrs)).Unmap(), binary.BigEndian.Uint16(addrs[2*16:]))
	default:
		return client, 0, errProxyFamily
	}
	return client, size, nil
}

// proxyResult is the result of removing the header from a UDP packet.
type proxyResult struct {
	fromProxy bool // the sender is a proxy
	client    netip.AddrPort
	err       error
}

// stripProxyHeader removes the header from a packet if its sender is a proxy, by moving the message
// to the start of packet. It returns the new length of the packet.
func (p *policy) stripProxyHeader(packet []byte, from netip.AddrPort) (out proxyResult, length int) {
	if !p.proxies.Of(from.Addr()) {
		return out, len(packet)
	}

	out.fromProxy = true
	var size int
	out.client, size, out.err = parseProxy(packet)
	if out.err == nil && !out.client.IsValid() {
		out.client = from // command LOCAL: the proxy is the client
	}
	return out, copy(packet, packet[size:])
}

// clientAddr returns the client of a packet: its sender or, behind a proxy, the address in the
// header. It returns false if the header is invalid.
func (s *udpServer) clientAddr(w *scratch, from netip.AddrPort, p *proxyResult) (netip.AddrPort, bool) {
	if !p.fromProxy {
		return from, true
	}
	if p.err != nil {
		s.responder.dropProxyError(w.counts, from.Addr(), p.err)
		return from, false
	}

	w.proxied = true
	return p.client, true
}

// dropProxyError counts and logs a packet or connection whose use of the PROXY protocol does not
// match the configuration.
func (r *responder) dropProxyError(c *counters, from netip.Addr, err error) {
	c.countDrop(dropProxy)
	if r.proxyErrorLog.Allow(time.Now()) {
		r.log.LogAttrs(context.Background(), slog.LevelWarn, "dropped query: PROXY protocol mismatch",
			slog.String("from", from.String()), slog.Any("err", err))
	}
}

// unexpectedHeader returns the error for a header where none is allowed.
func unexpectedHeader(proxied bool) error {
	if proxied {
		return errProxyTwice
	}
	return errProxyUnexpected
}

// acceptProxyHeader reads the header of a connection if the remote address is a proxy. It returns
// false if the connection must be closed. Over TLS the header precedes the handshake, as with
// HAProxy, or is the first data inside TLS, as with dnsdist; tlsHandshaker.handshake reads the latter.
func (s *tcpServer) acceptProxyHeader(c *clientConn) bool {
	if p := s.responder.policy.Load().proxies; p == nil || !p.Of(c.from.Addr()) {
		return true
	}

	c.proxied = true
	conn, overTLS := c.Conn.(*tlsConn)
	if !overTLS {
		return s.readProxyHeader(c, c.Conn, time.Now().Add(proxyHeaderTimeout))
	}

	first := make([]byte, 1)
	deadline := time.Now().Add(proxyHeaderTimeout)
	if !c.limiter.waitQuery(c, deadline) {
		return false
	}
	if _, err := io.ReadFull(conn.raw.Conn, first); err != nil {
		return false
	}

	if first[0] == tlsHandshake {
		conn.raw.buffered = first
		c.awaitsProxyHeader = true
		return true
	}
	return s.readProxyHeader(c, io.MultiReader(bytes.NewReader(first), conn.raw.Conn), deadline)
}

// readProxyHeader reads the header from r and replaces the client address of the connection.
func (s *tcpServer) readProxyHeader(c *clientConn, r io.Reader, deadline time.Time) bool {
	if !c.limiter.waitQuery(c, deadline) {
		return false
	}

	buf := make([]byte, maxProxyHeader)
	n, err := io.ReadFull(r, buf[:proxyFixedSize])
	if n == 0 {
		return false // closed without data: a health check
	}

	var client netip.AddrPort
	if err == nil {
		client, err = finishProxyHeader(r, buf)
	}
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, os.ErrDeadlineExceeded) {
		err = errProxyIncomplete
	}
	if err != nil {
		s.responder.dropProxyError(s.responder.sharedCounts, c.from.Addr(), err)
		return false
	}

	if client.IsValid() {
		c.from = client
	}
	c.awaitsProxyHeader = false
	return true
}

// finishProxyHeader reads the rest of a header whose first proxyFixedSize bytes are in buf. It returns
// the client like parseProxy.
func finishProxyHeader(r io.Reader, buf []byte) (netip.AddrPort, error) {
	size, err := proxySize(buf)
	if err != nil {
		return netip.AddrPort{}, err
	}
	if _, err := io.ReadFull(r, buf[proxyFixedSize:size]); err != nil {
		return netip.AddrPort{}, err
	}

	client, _, err := parseProxy(buf[:size])
	return client, err
}
