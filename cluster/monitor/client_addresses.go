package monitor

import (
	"net"
	"net/netip"
	"slices"
)

// RaftHost returns the host of the node's cluster port: an address or a name.
func (n *NodeStatus) RaftHost() string {
	host, _, _ := net.SplitHostPort(n.RaftAddr)
	return host
}

// ClientAddrs returns the addresses at which clients query the node. host contains the addresses of
// RaftHost, which replace a wildcard of their family. Link-local addresses are omitted, and so are
// loopback addresses, unless the node has no others and its cluster runs on loopback.
func (n *NodeStatus) ClientAddrs(host ...netip.Addr) []netip.AddrPort {
	var global, loopback []netip.AddrPort
	for _, text := range n.QueryAddrs {
		listener, _ := netip.ParseAddrPort(text)
		addrs := []netip.Addr{listener.Addr()}
		if listener.Addr().IsUnspecified() {
			addrs = host
		}
		for _, addr := range addrs {
			at := netip.AddrPortFrom(addr.Unmap(), listener.Port())
			switch {
			case at.Addr().Is4() != listener.Addr().Is4() || slices.Contains(global, at):
			case addr.IsGlobalUnicast():
				global = append(global, at)
			case addr.IsLoopback():
				loopback = append(loopback, at)
			}
		}
	}
	raft, _ := netip.ParseAddr(n.RaftHost())
	if len(global) == 0 && (raft.IsLoopback() || n.RaftHost() == "localhost") {
		return loopback
	}
	return global
}

// UpdateAddrs returns those of ClientAddrs that can be addresses of an MNAME. Clients that look up
// the MNAME run on other hosts, and use port 53.
func (n *NodeStatus) UpdateAddrs(host ...netip.Addr) (out []netip.Addr) {
	const dnsPort = 53
	for _, at := range n.ClientAddrs(host...) {
		if at.Port() == dnsPort && !at.Addr().IsLoopback() {
			out = append(out, at.Addr())
		}
	}
	return out
}
