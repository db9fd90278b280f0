package nameserver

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

func (s *Server) openSockets(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		return errors.New("nameserver: the server is shut down")
	}
	err := eachAddr(ctx, s.withoutNames(s.options.Addrs), s.open)
	if err == nil {
		err = eachAddr(ctx, s.withoutNames(s.options.TLSAddrs), s.openTLS)
	}
	if err == nil {
		err = eachAddr(ctx, s.withoutNames(s.options.QUICAddrs), s.openQUIC)
	}
	if err == nil {
		err = eachAddr(ctx, s.withoutNames(s.options.HTTPSAddrs), s.openHTTPS)
	}
	if err == nil {
		return nil
	}
	for _, u := range s.udp {
		u.close()
	}
	for _, l := range s.tcpListeners {
		l.close()
	}
	for _, l := range s.quic.listeners {
		l.close()
	}
	s.udp = nil
	s.tcpListeners = nil
	s.quic.listeners = nil
	return fmt.Errorf("nameserver: %w", err)
}

// eachAddr calls open for all addresses until the first error.
func eachAddr(ctx context.Context, list []string, open func(context.Context, netip.AddrPort) error) error {
	for _, hostport := range list {
		addrs, err := resolve(ctx, hostport)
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

// resolve returns the addresses of host:port.
func resolve(ctx context.Context, hostport string) ([]netip.AddrPort, error) {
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

// open listens on UDP and TCP at the same address and port.
func (s *Server) open(ctx context.Context, addr netip.AddrPort) error {
	for try := 1; ; try++ {
		udp, err := listenUDP(ctx, addr, s.options.UDPWorkers, s.options.MaxUDP)
		if err != nil {
			return fmt.Errorf("listen on UDP %v: %w", addr, withHint(addr, err))
		}
		bound := netip.AddrPortFrom(addr.Addr(), udp[0].addr().Port())
		tcp, err := listenTCP(ctx, bound, TCP)
		if err == nil {
			s.udp = append(s.udp, udp...)
			s.tcpListeners = append(s.tcpListeners, tcp)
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

// openTLS listens for DNS over TLS.
func (s *Server) openTLS(ctx context.Context, addr netip.AddrPort) error {
	l, err := listenTCP(ctx, addr, TLS)
	if err != nil {
		return fmt.Errorf("listen on TCP %v for DNS over TLS: %w", addr, withHint(addr, err))
	}
	s.tcpListeners = append(s.tcpListeners, l)
	s.log.LogAttrs(ctx, slog.LevelInfo, "listening for queries over TLS", slog.String("addr", l.addr().String()))
	return nil
}

// openHTTPS listens for DNS over HTTPS.
func (s *Server) openHTTPS(ctx context.Context, addr netip.AddrPort) error {
	l, err := listenTCP(ctx, addr, HTTPS)
	if err != nil {
		return fmt.Errorf("listen on TCP %v for DNS over HTTPS: %w", addr, withHint(addr, err))
	}
	s.tcpListeners = append(s.tcpListeners, l)
	s.log.LogAttrs(ctx, slog.LevelInfo, "listening for queries over HTTPS", slog.String("addr", l.addr().String()))
	return nil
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
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.tcpListeners {
		if l.transport == transport {
			out = append(out, l.addr())
		}
	}
	return out
}

// Serve answers queries until Shutdown, and returns after the last reply. Listen must be called
// first.
func (s *Server) Serve() error {
	s.mu.Lock()
	if s.stopped {
		s.mu.Unlock()
		return nil
	}
	if len(s.tcpListeners) == 0 && !slices.ContainsFunc(s.options.Addrs, s.isBoundByName) {
		s.mu.Unlock()
		return errors.New("nameserver: no open sockets; call Listen first")
	}
	s.serving.Go(s.runClock)
	s.isServing = true
	s.serveSockets(0, 0, 0, s.startTCP())
	s.startXDP() // last, since some network cards take seconds to initialize
	s.mu.Unlock()
	s.serving.Wait()
	return nil
}

// serveSockets serves the sockets from the given indexes on. The caller holds s.mu.
func (s *Server) serveSockets(udp, tcp, quic int, hasTCPWorkers bool) {
	for _, u := range s.udp[udp:] {
		w := newScratch(s.stats.addWorker(), s.policy.Load())
		s.serving.Go(func() { s.serveUDP(u, w) })
	}
	for _, l := range s.tcpListeners[tcp:] {
		if l.transport != TCP || !hasTCPWorkers {
			s.serving.Go(func() { s.serveTCP(l) })
		}
	}
	for _, l := range s.quic.listeners[quic:] {
		s.serving.Go(func() { s.acceptQUIC(l) })
	}
}

// isBoundByName reports whether Options.BindName opens an address.
func (s *Server) isBoundByName(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	_, err := netip.ParseAddr(host)
	return s.options.BindName != nil && host != "" && err != nil
}

// withoutNames returns the addresses that Options.BindName does not open.
func (s *Server) withoutNames(addresses []string) []string {
	return slices.DeleteFunc(slices.Clone(addresses), s.isBoundByName)
}

// bindNames passes the addresses with host names to Options.BindName.
func (s *Server) bindNames(ctx context.Context) error {
	o := &s.options
	for _, transport := range []struct {
		addresses []string
		open      func(context.Context, netip.AddrPort) error
	}{{o.Addrs, s.open}, {o.TLSAddrs, s.openTLS}, {o.QUICAddrs, s.openQUIC}, {o.HTTPSAddrs, s.openHTTPS}} {
		open := func(address string) error { return s.addSockets(ctx, address, transport.open) }
		for _, address := range transport.addresses {
			if !s.isBoundByName(address) {
				continue
			}
			if err := o.BindName(address, open); err != nil {
				return fmt.Errorf("nameserver: %w", err)
			}
		}
	}
	return nil
}

// addSockets opens an address before or during Serve.
func (s *Server) addSockets(ctx context.Context, address string, open func(context.Context, netip.AddrPort) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		return net.ErrClosed
	}
	udp := len(s.udp)
	tcp := len(s.tcpListeners)
	quic := len(s.quic.listeners)
	err := eachAddr(ctx, []string{address}, open)
	if s.isServing {
		s.serveSockets(udp, tcp, quic, false)
	}
	return err
}
