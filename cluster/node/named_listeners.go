package node

import (
	"cmp"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"

	"github.com/eider-dns/eider/cluster/api/metrics"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/node/internal/hostnames"
)

// bindQueries opens a DNS listener whose address has a host name.
func (n *Node) bindQueries(address string, open func(string) error) error {
	return n.names.Bind(hostnames.Listener{Key: "the DNS listener", Address: address, UsesAll: true, Open: open})
}

// bindClusterPort opens the cluster port. Without TLS it has no fallback, since only its address
// protects it.
func (n *Node) bindClusterPort(open func(string) error) error {
	self := n.settings.Node
	l := hostnames.Listener{Key: "the cluster port", Address: self.RaftBind(), Open: open}
	if _, err := netip.ParseAddrPort(l.Address); err != nil && self.RaftListen == "" && n.certs.keys != nil {
		l.Fallback = netip.IPv6Unspecified()
	}
	return n.names.Bind(l)
}

// listenOperators opens operator_loc.
func (n *Node) listenOperators() error {
	self := n.settings.Node
	return n.names.Bind(hostnames.Listener{
		Key: "operator_loc", Address: self.OperatorLoc, Fallback: operatorFallback(self),
		Open: func(address string) error {
			_, err := n.admin.ListenRemote(address, n.certs.keys)
			return err
		},
	})
}

// operatorFallback returns the listen address of the cluster port if other hosts reach both ports at
// the same host, and otherwise the zero value.
func operatorFallback(self config.Node) netip.Addr {
	hostOf := func(address string) string { host, _, _ := net.SplitHostPort(address); return host }
	if hostOf(self.OperatorLoc) != hostOf(self.RaftLoc) {
		return netip.Addr{}
	}
	literal, _ := netip.ParseAddr(hostOf(self.RaftBind()))
	return cmp.Or(literal, netip.IPv6Unspecified())
}

// httpListeners contains the open sockets of http_loc and dyndns_loc. It is safe for concurrent use.
type httpListeners struct {
	mu       sync.Mutex
	open     []*metrics.Listener
	isClosed bool
}

// bind calls listen as soon as the address is resolved.
func (h *httpListeners) bind(names *hostnames.Resolver, key, address string, listen func(string) (*metrics.Listener, error)) error {
	return names.Bind(hostnames.Listener{Key: key, Address: address, Open: func(address string) error {
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.isClosed {
			return net.ErrClosed
		}
		l, err := listen(address)
		if err == nil {
			h.open = append(h.open, l)
		}
		return err
	}})
}

func (h *httpListeners) list() []*metrics.Listener {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.open)
}

func (h *httpListeners) close() (err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.isClosed = true
	for _, l := range h.open {
		err = errors.Join(err, l.Close())
	}
	return err
}
