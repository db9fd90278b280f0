package addressbook

import (
	"net"
	"net/netip"
	"slices"
)

// maxOtherAddrs limits Announcement.Other, since a host may have thousands of addresses.
const maxOtherAddrs = 256

// Host contains the facts from which the public addresses of a member follow.
type Host struct {
	RaftLoc, RaftListen string           // the address at which peers reach its cluster port, and the one that it binds
	Configured          []netip.AddrPort // public_addrs
	Listeners           []netip.AddrPort // for DNS
	Resolved            []netip.Addr     // addresses of the host of RaftLoc, if that is a name
	Interfaces          []netip.Addr     // nil if unknown
}

// ParseListeners returns the literal addresses among values of the form host:port. An empty host
// gives the wildcards of both families.
func ParseListeners(locs []string) (out []netip.AddrPort) {
	for _, loc := range locs {
		if at, err := netip.ParseAddrPort(loc); err == nil {
			out = append(out, netip.AddrPortFrom(at.Addr().Unmap(), at.Port()))
		} else if at, err := netip.ParseAddrPort("[::]" + loc); err == nil {
			out = append(out, netip.AddrPortFrom(netip.IPv4Unspecified(), at.Port()), at)
		}
	}
	return out
}

// InterfaceAddrs returns the addresses of this host, or nil if they are unknown.
func InterfaceAddrs() (out []netip.Addr) {
	all, _ := net.InterfaceAddrs()
	for _, a := range all {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			out = append(out, prefix.Addr().Unmap())
		}
	}
	return out
}

// Public returns the addresses at which clients query the member. By default these are its listeners.
// The host of RaftLoc replaces a wildcard, and an address behind NAT. Link-local addresses are omitted,
// and so are loopback addresses, unless the member has no others and its cluster runs on loopback.
func (h Host) Public() []netip.AddrPort {
	if len(h.Configured) > 0 {
		return h.Configured
	}
	var global, loopback []netip.AddrPort
	for _, listener := range h.Listeners {
		addrs := inFamilyOf(listener, h.raftAddrs())
		if !listener.Addr().IsUnspecified() && !h.isTranslated(listener.Addr(), addrs) {
			addrs = []netip.AddrPort{listener}
		}
		for _, at := range addrs {
			if at.Addr().IsLoopback() {
				loopback = append(loopback, at)
			} else if at.Addr().IsGlobalUnicast() && !slices.Contains(global, at) {
				global = append(global, at)
			}
		}
	}
	if len(global) == 0 && h.runsOnLoopback() {
		return loopback
	}
	return global
}

// Announcement returns the addresses of the member.
func (h Host) Announcement(id string) Announcement {
	a := Announcement{ID: id, Public: h.Public()}
	h.Configured = nil
	all := slices.Concat(h.Public(), h.Listeners)
	for _, listener := range h.Listeners {
		if listener.Addr().IsUnspecified() {
			all = append(all, inFamilyOf(listener, h.globalInterfaces())...)
		}
	}
	for _, at := range all {
		if !at.Addr().IsUnspecified() && !a.answersAt(at) && len(a.Other) < maxOtherAddrs {
			a.Other = append(a.Other, at)
		}
	}
	return a
}

// Resolve sets Resolved. Debian maps the own host name to loopback. The address from which the host
// reaches one of its peers (host:port) then takes its place, or else its only address of each family.
func (h *Host) Resolve(lookup func(host string) []netip.Addr, peers []string) {
	resolve := func(loc string) []netip.Addr {
		host, addr := splitHost(loc)
		if addr.IsValid() {
			return []netip.Addr{addr}
		}
		return slices.SortedFunc(slices.Values(lookup(host)), netip.Addr.Compare) // resolvers rotate addresses
	}
	h.Resolved = resolve(h.RaftLoc)
	if len(h.Resolved) == 0 || h.runsOnLoopback() || slices.ContainsFunc(h.Resolved, netip.Addr.IsGlobalUnicast) {
		return
	}
	for _, peer := range peers {
		for _, addr := range resolve(peer) {
			if source := sourceFor(addr); source.IsGlobalUnicast() {
				h.Resolved = []netip.Addr{source}
				return
			}
		}
	}
	for _, isOtherFamily := range []func(netip.Addr) bool{netip.Addr.Is6, netip.Addr.Is4} {
		if addrs := slices.DeleteFunc(h.globalInterfaces(), isOtherFamily); len(addrs) == 1 {
			h.Resolved = append(h.Resolved, addrs[0])
		}
	}
}

// isTranslated reports whether NAT forwards the addresses of RaftLoc, which are passed as outside,
// to a listener.
func (h Host) isTranslated(listener netip.Addr, outside []netip.AddrPort) bool {
	if h.RaftListen == "" || len(outside) == 0 || !listener.IsGlobalUnicast() {
		return false
	}
	local := h.Interfaces
	if host, bound := splitHost(h.RaftListen); bound == listener {
		local = []netip.Addr{listener}
	} else if isWildcard := host == "" || bound.IsUnspecified(); !isWildcard || !listener.IsPrivate() {
		return false
	}
	return local != nil && !slices.ContainsFunc(outside, func(at netip.AddrPort) bool {
		return !at.Addr().IsGlobalUnicast() || slices.Contains(local, at.Addr())
	})
}

func (h Host) raftAddrs() []netip.Addr {
	if _, addr := splitHost(h.RaftLoc); addr.IsValid() {
		return []netip.Addr{addr}
	}
	return h.Resolved
}

func (h Host) runsOnLoopback() bool {
	host, addr := splitHost(h.RaftLoc)
	return addr.IsLoopback() || host == "localhost"
}

func (h Host) globalInterfaces() []netip.Addr {
	return slices.DeleteFunc(slices.Clone(h.Interfaces), func(a netip.Addr) bool { return !a.IsGlobalUnicast() })
}

// splitHost returns the host of host:port, and its address if it is a literal one.
func splitHost(loc string) (string, netip.Addr) {
	host, _, _ := net.SplitHostPort(loc)
	addr, _ := netip.ParseAddr(host)
	return host, addr
}

// inFamilyOf returns the addresses that have the family of a listener, with its port.
func inFamilyOf(listener netip.AddrPort, addrs []netip.Addr) (out []netip.AddrPort) {
	for _, addr := range addrs {
		if addr.Unmap().Is4() == listener.Addr().Is4() {
			out = append(out, netip.AddrPortFrom(addr.Unmap(), listener.Port()))
		}
	}
	return out
}

// sourceFor returns the address from which this host reaches another, or the zero Addr. It sends nothing.
func sourceFor(to netip.Addr) netip.Addr {
	conn, err := net.DialUDP("udp", nil, &net.UDPAddr{IP: to.AsSlice(), Port: 53})
	if err != nil {
		return netip.Addr{}
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}
