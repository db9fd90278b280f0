package cluster

import (
	"context"
	"net"
	"net/netip"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
)

// servers returns the nodes in Raft's configuration or, while Raft is not running, in that of the
// newest checkpoint. It returns nil before the first start.
func (n *Node) servers() []raft.Server {
	if r := n.running.Load(); r != nil {
		return r.servers()
	}
	if latest := newestSnapshot(n.snaps); latest != nil {
		return latest.Configuration.Servers
	}
	return nil
}

// Alone reports whether this node is the only one of its cluster, so that no other node could
// readmit it.
func (n *Node) Alone() bool {
	if s := n.servers(); len(s) > 0 {
		return len(s) == 1 && string(s[0].ID) == n.id
	}
	return len(n.config.Nodes) == 1 && len(n.config.Join) == 0 && len(n.identity.Get().PreRecoveryPeers) == 0
}

// memberAddresses returns the address of each node by ID. Before the first start, the nodes are
// those of the configuration file.
func (n *Node) memberAddresses() map[string]string {
	out := map[string]string{}
	for _, s := range n.servers() {
		out[string(s.ID)] = string(s.Address)
	}
	if len(out) == 0 {
		for _, node := range n.config.Nodes {
			out[node.ID] = node.RaftLoc
		}
	}
	out[n.id] = n.self.RaftLoc
	return out
}

// peerAddresses returns every address where another node may be found, with the expected node ID or
// "".
func (n *Node) peerAddresses() map[string]string {
	out := map[string]string{}
	for _, address := range n.config.Join {
		out[address] = ""
	}
	for _, node := range n.config.Nodes {
		if node.ID != n.id {
			out[node.RaftLoc] = node.ID
		}
	}
	for _, s := range n.servers() {
		if string(s.ID) != n.id {
			out[string(s.Address)] = string(s.ID)
		}
	}
	for _, peer := range n.identity.Get().PreRecoveryPeers {
		if _, known := out[peer.Address]; !known && peer.ID != n.id {
			out[peer.Address] = peer.ID
		}
	}
	delete(out, n.self.RaftLoc)
	return out
}

// resolveAddress returns the addresses of a host name without an expected ID: one name may refer to
// all nodes.
func resolveAddress(ctx context.Context, address, id string) []string {
	host, port, err := net.SplitHostPort(address)
	if _, ipErr := netip.ParseAddr(host); err != nil || ipErr == nil || id != "" {
		return []string{address}
	}
	ips, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return nil // not resolvable yet
	}
	out := make([]string, 0, len(ips))
	for _, ip := range ips[:min(len(ips), config.MaxNodes)] {
		out = append(out, net.JoinHostPort(ip, port))
	}
	return out
}

// Addresses returns the addresses of the cluster ports of all nodes, by ID.
func (n *Node) Addresses() map[string]string { return n.memberAddresses() }
