package https

import (
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/cluster/api/metrics"
)

// maxConnsPerClient keeps one address, or one /56, from using all connections of a listener.
const maxConnsPerClient = 64

// listeners are the open ports for one version of the settings, by address.
type listeners map[netip.Addr]*metrics.Listener

// open opens those that are missing, and returns the text of the last error.
func (l listeners) open(ctx context.Context, s *Service, conf *settings) (failure string) {
	handler := s.Web
	if conf.serve == serveDynDNS {
		handler = s.DynDNS
	}
	security := &metrics.Security{MaxPerClient: maxConnsPerClient, TLS: &tls.Config{
		MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1", "http/1.0"}, GetCertificate: s.listenerCertificate,
	}}
	addrs := s.ListenAddrs(ctx)
	if len(addrs) == 0 {
		return "the host names of its listeners do not resolve"
	}
	for _, addr := range addrs {
		if l[addr] != nil {
			continue
		}
		network := "tcp6"
		if addr.Is4() {
			network = "tcp4"
		}
		socket, err := net.Listen(network, net.JoinHostPort(addr.String(), conf.port))
		if err != nil {
			failure = err.Error()
			continue
		}
		l[addr] = metrics.Serve(&clientFilter{socket, conf.allowed()}, handler, security, s.Log)
	}
	return failure
}

func (l listeners) close() {
	for _, listener := range l {
		listener.Close()
	}
	clear(l)
}

// clientFilter closes unwanted connections before their handshake.
type clientFilter struct {
	net.Listener
	allowed []netip.Prefix // nil: all clients
}

// Accept implements net.Listener.
func (f *clientFilter) Accept() (net.Conn, error) {
	for {
		conn, err := f.Listener.Accept()
		if err != nil {
			return nil, err
		}
		addr := conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap().WithZone("")
		if f.allowed == nil || slices.ContainsFunc(f.allowed, func(p netip.Prefix) bool { return p.Contains(addr) }) {
			return conn, nil
		}
		conn.Close()
	}
}
