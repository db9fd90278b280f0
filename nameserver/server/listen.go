package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"syscall"
)

// portTries is the number of attempts to find a port that is free for both UDP and TCP.
const portTries = 32

// Listen opens the sockets of all addresses. After an error none is open.
func (s *Server) Listen(ctx context.Context) error {
	if err := s.openSockets(ctx); err != nil {
		return err
	}
	if err := s.bindNames(context.WithoutCancel(ctx)); err != nil {
		return errors.Join(err, s.Shutdown(ctx))
	}
	return nil
}

// endpoint is the configured addresses of one transport, with the function that opens one of them.
type endpoint struct {
	addresses []string
	open      openFunc
}

// openFunc opens the sockets of an address, and appends them to the list of their transport. The
// caller holds socketsMu.
type openFunc func(context.Context, netip.AddrPort) error

func (s *Server) endpoints() []endpoint {
	return []endpoint{
		{s.options.Addrs, s.listenUDPAndTCP},
		{s.options.TLSAddrs, s.tls.listen},
		{s.options.QUICAddrs, s.quic.listen},
		{s.options.HTTPSAddrs, s.https.listen},
	}
}

// openSockets opens all addresses that are not left to Options.BindName, or none.
func (s *Server) openSockets(ctx context.Context) error {
	s.socketsMu.Lock()
	defer s.socketsMu.Unlock()
	if s.stopped {
		return errors.New("nameserver: the server is shut down")
	}

	for _, e := range s.endpoints() {
		addresses := slices.DeleteFunc(slices.Clone(e.addresses), s.options.isBoundByName)
		if err := eachAddr(ctx, addresses, e.open); err != nil {
			s.closeSockets()
			return fmt.Errorf("nameserver: %w", err)
		}
	}
	return nil
}

// closeSockets closes the sockets that a failed openSockets has opened. The caller holds socketsMu.
func (s *Server) closeSockets() {
	for _, u := range s.udp.sockets {
		u.close()
	}
	for _, l := range s.tcp.listeners {
		l.close()
	}
	for _, l := range s.quic.listeners {
		l.close()
	}

	s.udp.sockets = nil
	s.tcp.listeners = nil
	s.quic.listeners = nil
}

// eachAddr calls open for all addresses until the first error.
func eachAddr(ctx context.Context, list []string, open openFunc) error {
	for _, hostport := range list {
		addrs, err := resolveHostPort(ctx, hostport)
		if err != nil {
			return err
		}

		for _, addr := range addrs {
			err := open(ctx, addr)
			isOptional := errors.Is(err, syscall.EAFNOSUPPORT) && len(addrs) > 1 // the kernel has no IPv6
			if err != nil && !isOptional {
				return err
			}
		}
	}
	return nil
}

// resolveHostPort returns the addresses of host:port.
func resolveHostPort(ctx context.Context, hostport string) ([]netip.AddrPort, error) {
	host, service, err := net.SplitHostPort(hostport)
	if err != nil {
		return nil, fmt.Errorf(`invalid address %q: must be host:port, for example "127.0.0.1:10053"`, hostport)
	}
	port, err := strconv.ParseUint(service, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("invalid address %q: the port must be a number from 0 to 65535", hostport)
	}

	if host == "" {
		return []netip.AddrPort{
			netip.AddrPortFrom(netip.IPv4Unspecified(), uint16(port)),
			netip.AddrPortFrom(netip.IPv6Unspecified(), uint16(port)),
		}, nil
	}
	if addr, err := netip.ParseAddr(host); err == nil {
		return []netip.AddrPort{netip.AddrPortFrom(addr.Unmap(), uint16(port))}, nil
	}

	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, fmt.Errorf("resolve %q: %w", hostport, err)
	}

	var out []netip.AddrPort
	for _, addr := range found {
		out = append(out, netip.AddrPortFrom(addr.Unmap(), uint16(port)))
	}
	return out, nil
}

// listenUDPAndTCP listens on UDP and TCP at the same address and port. For port 0 the kernel selects a
// free UDP port, which may be in use for TCP; it then tries another one.
func (s *Server) listenUDPAndTCP(ctx context.Context, addr netip.AddrPort) error {
	for try := 1; ; try++ {
		udp, err := listenUDP(ctx, addr, s.options.UDPWorkers, s.options.MaxUDP)
		if err != nil {
			return fmt.Errorf("listen on UDP %v: %w", addr, withHint(addr, err))
		}

		bound := netip.AddrPortFrom(addr.Addr(), udp[0].addr().Port())
		tcp, err := listenTCP(ctx, bound, TCP, s.tcp)
		if err == nil {
			s.udp.sockets = append(s.udp.sockets, udp...)
			s.tcp.listeners = append(s.tcp.listeners, tcp)
			s.log.LogAttrs(ctx, slog.LevelInfo, "listening for queries", slog.String("addr", bound.String()), slog.Int("workers", len(udp)))
			return nil
		}

		for _, u := range udp {
			u.close()
		}
		if addr.Port() != 0 || try == portTries {
			return fmt.Errorf("listen on TCP %v: %w", bound, withHint(bound, err))
		}
	}
}

// withHint adds the most likely solution to an error: port 53 needs a capability, and is often in
// use.
func withHint(addr netip.AddrPort, err error) error {
	switch {
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("%w; ports below 1024 require root or CAP_NET_BIND_SERVICE (systemd: AmbientCapabilities=CAP_NET_BIND_SERVICE)",
			err)
	case errors.Is(err, syscall.EAFNOSUPPORT):
		return fmt.Errorf("%w; enable IPv6 in the kernel, or remove the address from the configuration", err)
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%w; run `ss -lntup sport = :%d` to find the process that uses it", err, addr.Port())
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%w; no interface of this host has the address %s: if the host has a new one, "+
			"replace it everywhere in the configuration; behind NAT, listen on the private address", err, addr.Addr())
	}
	return err
}

// family returns the network name that is restricted to the address family of addr.
func family(network string, addr netip.Addr) string {
	if addr.Is4() {
		return network + "4"
	}
	return network + "6"
}

// Addrs returns the addresses of the UDP and TCP sockets.
func (s *Server) Addrs() []netip.AddrPort { return s.addrs(TCP) }

// TLSAddrs returns the addresses for DNS over TLS.
func (s *Server) TLSAddrs() []netip.AddrPort { return s.addrs(TLS) }

// HTTPSAddrs returns the addresses for DNS over HTTPS.
func (s *Server) HTTPSAddrs() []netip.AddrPort { return s.addrs(HTTPS) }

func (s *Server) addrs(transport Transport) (out []netip.AddrPort) {
	s.socketsMu.Lock()
	defer s.socketsMu.Unlock()
	for _, l := range s.tcp.listeners {
		if l.transport == transport {
			out = append(out, l.addr())
		}
	}
	return out
}

// Serve answers queries until Shutdown, and returns after the last reply. Listen must be called
// first.
func (s *Server) Serve() error {
	s.socketsMu.Lock()
	if s.stopped {
		s.socketsMu.Unlock()
		return nil
	}
	if len(s.tcp.listeners) == 0 && !slices.ContainsFunc(s.options.Addrs, s.options.isBoundByName) {
		s.socketsMu.Unlock()
		return errors.New("nameserver: no open sockets; call Listen first")
	}

	s.serving.Go(s.runClock)
	s.isServing = true
	hasTCPWorkers := s.tcp.startWorkers()
	s.serveSockets(socketCounts{}, hasTCPWorkers)
	s.udp.startXDP() // last, since some network cards take seconds to initialize
	s.socketsMu.Unlock()
	s.serving.Wait()
	return nil
}

// socketCounts are lengths of the lists of sockets and listeners.
type socketCounts struct{ udp, tcp, quic int }

// serveSockets starts serving the sockets, except for the first ones of each list, which are already
// served. hasTCPWorkers means that workers accept the connections of plain TCP. The caller holds
// socketsMu.
func (s *Server) serveSockets(served socketCounts, hasTCPWorkers bool) {
	for _, u := range s.udp.sockets[served.udp:] {
		w := s.responder.newWorkerScratch()
		s.serving.Go(func() { s.udp.serveUDP(u, w) })
	}
	for _, l := range s.tcp.listeners[served.tcp:] {
		if l.transport != TCP || !hasTCPWorkers {
			s.serving.Go(func() { s.tcp.acceptConns(l) })
		}
	}
	for _, l := range s.quic.listeners[served.quic:] {
		s.serving.Go(func() { s.quic.acceptConns(l) })
	}
}

// isBoundByName reports whether an address is left to BindName, since it has a host name.
func (o *Options) isBoundByName(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	_, err := netip.ParseAddr(host)
	return o.BindName != nil && host != "" && err != nil
}

// bindNames passes the addresses with host names to Options.BindName.
func (s *Server) bindNames(ctx context.Context) error {
	for _, e := range s.endpoints() {
		open := func(address string) error { return s.addSockets(ctx, address, e.open) }
		for _, address := range e.addresses {
			if !s.options.isBoundByName(address) {
				continue
			}
			if err := s.options.BindName(address, open); err != nil {
				return fmt.Errorf("nameserver: %w", err)
			}
		}
	}
	return nil
}

// addSockets opens an address before or during Serve.
func (s *Server) addSockets(ctx context.Context, address string, open openFunc) error {
	s.socketsMu.Lock()
	defer s.socketsMu.Unlock()
	if s.stopped {
		return net.ErrClosed
	}

	served := socketCounts{udp: len(s.udp.sockets), tcp: len(s.tcp.listeners), quic: len(s.quic.listeners)}
	err := eachAddr(ctx, []string{address}, open)
	if s.isServing {
		s.serveSockets(served, false) // TCP workers only know the listeners that were open when they started
	}
	return err
}
