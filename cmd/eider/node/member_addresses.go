package node

import (
	"context"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/monitor"
)

// knownNodes returns the listeners of the configured nodes, which may have left, and of the other members.
func (n *Node) knownNodes() []config.Node {
	if unlisted := n.unlistedMembers.Load(); unlisted != nil {
		return slices.Concat(n.settings.Config.Nodes, *unlisted)
	}
	return n.settings.Config.Nodes
}

// findUnlistedMembers asks the members that the configuration lacks for their listeners.
func (n *Node) findUnlistedMembers(ctx context.Context) {
	c := n.proposer.get()
	if c == nil {
		return
	}
	members := c.Addresses()
	for _, id := range n.settings.Config.IDs() {
		delete(members, id)
	}
	var unlisted []config.Node
	if len(members) > 0 {
		for _, st := range monitor.NodesOf(c.ClusterStatus(ctx)) {
			if members[st.ID] != "" {
				unlisted = append(unlisted, config.Node{
					ID: st.ID, RaftLoc: st.RaftAddr, OperatorLoc: st.OperatorAddr,
					QueryLoc: st.QueryAddrs, QueryTLSLoc: st.TLSAddrs, QueryQUICLoc: st.QUICAddrs, QueryHTTPSLoc: st.HTTPSAddrs,
				})
			}
		}
	}
	n.unlistedMembers.Store(&unlisted)
}

// isMemberAddress reports whether a current member answers queries at an address.
func (n *Node) isMemberAddress(a netip.AddrPort) bool {
	c := n.proposer.get()
	return slices.ContainsFunc(n.knownNodes(), func(node config.Node) bool {
		return slices.Contains(queryAddresses([]config.Node{node}), a) && (c == nil || c.Addresses()[node.ID] != "")
	})
}
