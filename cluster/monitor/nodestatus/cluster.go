package nodestatus

import (
	"net"
	"slices"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
)

// ClusterStatus is the status of all nodes as seen by one node.
type ClusterStatus struct {
	Responder string       `json:"asked"`              // ID of the node that responded
	Nodes     []NodeStatus `json:"nodes"`              // sorted by ID
	Warnings  []string     `json:"warnings,omitempty"` // about the number of voters
}

// HostsOf maps the hosts that only the node id uses to that ID.
func (c ClusterStatus) HostsOf(id string) map[string]string {
	out := map[string]string{}
	forEachHost := func(n *NodeStatus, f func(host string)) {
		for _, a := range slices.Concat([]string{n.RaftAddr}, n.QueryAddrs, n.PublicAddrs) {
			if host, _, err := net.SplitHostPort(a); err == nil {
				f(host)
			}
		}
	}
	for i := range c.Nodes {
		if n := &c.Nodes[i]; n.ID == id {
			forEachHost(n, func(host string) { out[host] = id })
		}
	}
	for i := range c.Nodes {
		if n := &c.Nodes[i]; n.ID != id {
			forEachHost(n, func(host string) { delete(out, host) })
		}
	}
	return out
}

// Leader returns the ID of the leader with the highest term that any node knows, or "".
func (c ClusterStatus) Leader() string {
	leader := ""
	term := uint64(0)
	for _, n := range c.Nodes {
		if n.Leader != "" && n.Term >= term {
			leader = n.Leader
			term = n.Term
		}
	}
	return leader
}

// AwaitsAdmissionBy reports whether n responds, but has no status, since the node that was asked is not
// admitted yet. Only members get the status of a node.
func (c ClusterStatus) AwaitsAdmissionBy(n *NodeStatus) bool {
	isJoining := func(asked NodeStatus) bool { return asked.ID == c.Responder && asked.Role == "joining" }
	return n.Failure == clusterinfo.FailureHandshake && slices.ContainsFunc(c.Nodes, isJoining)
}

// AwaitsAdmission reports whether n is running, but has no status, since no leader has admitted it.
func (n *NodeStatus) AwaitsAdmission() bool {
	return n.NeedsAdmission && n.Failure == clusterinfo.FailureHandshake
}

// Applied returns the highest applied index of all nodes.
func (c ClusterStatus) Applied() (index uint64) {
	for _, n := range c.Nodes {
		if !n.HoldsLostChanges { // its indexes belong to another history
			index = max(index, n.Applied)
		}
	}
	return index
}

// Upgrade returns the unfinished upgrade, as reported by the node with the highest applied index,
// or nil.
func (c ClusterStatus) Upgrade() *clusterinfo.Upgrade {
	var out *clusterinfo.Upgrade
	for i := range c.Nodes {
		if n := &c.Nodes[i]; n.Applied == c.Applied() {
			out = n.Upgrade
		}
	}
	return out
}
