// Package monitor describes the status of nodes, and derives the list of problems from it.
package monitor

import (
	"encoding/json"
	"time"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
)

// NodeStatus is the status that a node reports.
type NodeStatus = nodestatus.NodeStatus

// RoleUnreachable is the Role of a node that did not answer.
const RoleUnreachable = "unreachable"

// ClusterStatus is the status of all nodes as seen by one node.
type ClusterStatus = nodestatus.ClusterStatus

// DecodeReport decodes the status reported by another node.
func DecodeReport(b []byte) (NodeStatus, error) {
	var st NodeStatus
	err := json.Unmarshal(b, &st)
	return st, err
}

// StatusOf returns the part of a node's status that package consensus provides.
func StatusOf(st consensus.Status) NodeStatus {
	out := NodeStatus{
		ID:             st.ID,
		Role:           st.State,
		Leader:         st.Leader,
		Voter:          st.Voter,
		ToVote:         st.ToVote,
		Witness:        st.Witness,
		Epoch:          st.Epoch,
		Voters:         st.Voters,
		NonVoters:      st.NonVoters,
		RaftAddr:       st.Address,
		Error:          st.Reason,
		DiskErrors:     st.DiskErrors,
		Term:           st.Term,
		Commit:         st.Commit,
		Applied:        st.Applied,
		Checkpointed:   min(st.Durable, st.Applied),
		LogFirst:       st.FirstIndex,
		LogLast:        st.LastIndex,
		LogStore:       st.LogStore,
		Staleness:      -1,
		Delays:         st.Delays,
		StalledSeconds: st.StalledSeconds,
		Content:        st.Content,
		Quarantined:    st.Quarantined,
		Level:          st.Level,
		ClusterLevel:   st.ClusterLevel,
		Diverged:       st.Diverged,
		LeftBehind:     st.LeftBehind,
		Upgrade:        st.Upgrade,
		Left:           st.Left,
		JoinRequests:   st.JoinRequests,
	}
	out.CertificateID = st.Certificate.ID
	out.CertificateCA = st.Certificate.CA
	out.ExpiringPeers = st.ExpiringPeers
	out.HoldsLostChanges = st.HoldsLostChanges
	out.Duplicates = st.Duplicates
	out.RefusedHosts = st.RefusedHosts
	out.IsReplaced = st.IsReplaced
	out.IsCatchingUp = st.IsCatchingUp
	out.HasMoved = st.HasMoved
	out.SecondCluster = st.SecondCluster
	out.LacksJoin = st.LacksJoin
	if d, ok := st.Staleness(); ok {
		out.Staleness = d.Seconds()
	}
	if st.Commit > st.Applied {
		out.Lag = st.Commit - st.Applied
	}
	return out
}

// NodesOf returns the status of all nodes: the one that each node reported, or what package consensus
// knows about it.
func NodesOf(nodes []consensus.NodeStatus) []NodeStatus {
	out := make([]NodeStatus, len(nodes))
	for i, n := range nodes {
		report, err := DecodeReport(n.Report)
		switch {
		case !n.Reachable:
			out[i] = NodeStatus{
				ID: n.ID, Role: RoleUnreachable, Witness: n.Witness, RaftAddr: n.Address, Staleness: -1, Error: n.Error, Failure: n.Failure,
				NeedsAdmission: n.NeedsAdmission,
			}
		case err != nil || report.ID != n.ID:
			out[i] = StatusOf(n.Status)
		default:
			out[i] = report
		}
		out[i].Links = n.Links
	}
	return out
}

// ZoneStates contains what the cluster has observed of a zone. A part is omitted if the zone lacks the
// feature, and has the state "unchecked" if nothing was observed.
type ZoneStates struct {
	Delegation  ObservedState `json:"delegation,omitzero"`  // ok, warning or error
	DNSSEC      ObservedState `json:"dnssec,omitzero"`      // of the DS: matches, missing, wrong; else invalid, or the signing state
	Secondaries ObservedState `json:"secondaries,omitzero"` // current, pending or behind
	Pools       ObservedState `json:"pools,omitzero"`       // preferred, standby or down

	HasUnhealthyAddress bool `json:"unhealthy_address,omitempty"` // in any group of any pool
}

// ObservedState is one part of ZoneStates.
type ObservedState struct {
	State   string    `json:"state"`
	Checked time.Time `json:"checked,omitzero"` // zero if the state is always current
}

// Conditions contains the inputs of Problems that are too expensive to collect for each request of
// a node's status. Zero values mean that nothing is wrong.
type Conditions = nodestatus.Conditions

// FullDisk is a directory of a node that lacks space.
type FullDisk = nodestatus.FullDisk

// MinFreeSpace is the number of free bytes below which a disk is reported as full. Writes may still
// succeed for a while, since files have unused space.
const MinFreeSpace = 16 << 20
