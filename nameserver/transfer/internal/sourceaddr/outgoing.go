// Package sourceaddr selects the source addresses of connections to other servers.
package sourceaddr

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"time"
)

// ErrNoSource means that a configured source address cannot be used.
var ErrNoSource = errors.New("the host lacks the address in source_addrs; add it to an interface, or correct the configuration")

var errNoRoute = errors.New("the host has no route to this address")

// Sources contains at most one address per family. For another family, the system selects the address.
type Sources []netip.Addr

// For returns the source for a destination, or the zero Addr.
func (s Sources) For(to netip.Addr) netip.Addr {
	for _, source := range s {
		if source.Is4() == to.Unmap().Is4() {
			return source
		}
	}
	return netip.Addr{}
}

// Dial connects over "udp" or "tcp".
func (s Sources) Dial(ctx context.Context, network string, to netip.AddrPort, timeout time.Duration) (net.Conn, error) {
	d := net.Dialer{Timeout: timeout}
	switch source := s.For(to.Addr()); {
	case !source.IsValid():
	case network == "udp":
		d.LocalAddr = &net.UDPAddr{IP: source.AsSlice()}
	default:
		d.LocalAddr = &net.TCPAddr{IP: source.AsSlice()}
	}
	return d.DialContext(ctx, network, to.String())
}

// Route returns the address from which packets to a destination leave, or why none can. It sends nothing.
func (s Sources) Route(to netip.AddrPort) (netip.Addr, error) {
	conn, err := s.Dial(context.Background(), "udp", to, 0)
	switch {
	case errors.Is(err, syscall.EADDRNOTAVAIL) && s.For(to.Addr()).IsValid():
		return netip.Addr{}, ErrNoSource
	case errors.Is(err, syscall.EMFILE):
		return netip.Addr{}, syscall.EMFILE
	case err != nil:
		return netip.Addr{}, errNoRoute
	}
	defer conn.Close()
	source := conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
	if to.Addr().IsGlobalUnicast() && source.Is6() && !source.IsGlobalUnicast() { // a router, but no address
		return netip.Addr{}, errNoRoute
	}
	return source, nil
}
