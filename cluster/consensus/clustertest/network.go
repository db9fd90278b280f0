package clustertest

import (
	"net"
	"net/netip"
	"time"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest/memnet"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// Move changes the raft_loc of node i, which must be stopped.
func (c *Cluster) Move(i int, address string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Config.Nodes[i].RaftLoc = address
}

func (c *Cluster) currentHost(i int) netip.Addr {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i >= len(c.Config.Nodes) {
		return memnet.Host(i)
	}
	return netip.MustParseAddrPort(c.Config.Nodes[i].RaftLoc).Addr()
}

// Connect changes o so that a node runs on the host of node i.
func (c *Cluster) Connect(i int, o *consensus.Options) {
	o.Dial = c.dialer(i)
	o.Activity = &scheduling.Activity{}
	if network := c.options.Network; network != nil {
		o.Listen = func(address string, _ bool) (net.Listener, error) { return network.Listen(address) }
	}
}

// Dial connects to the cluster port of node i, from its own host.
func (c *Cluster) Dial(i int) (net.Conn, error) {
	return c.dial(i, c.Config.Nodes[i].RaftLoc, Patience)
}

func (c *Cluster) dial(from int, address string, timeout time.Duration) (net.Conn, error) {
	if network := c.options.Network; network != nil {
		return network.Dial(c.currentHost(from), address, timeout)
	}
	return net.DialTimeout("tcp", address, timeout)
}
