package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
)

// A node votes only after a leader has admitted its disk. So most nodes can run, and still elect no
// leader. This file explains that to the user, who counts processes instead of disks.
//
// For example, A and B found a cluster that also lists C. B fails, and C starts. C now waits for a
// leader, and A for the vote of B. Only a start of B helps.

// needsAdmission reports whether a node that has answered a hello cannot vote until a leader admits it.
func (f *peerFinder) needsAdmission(peer peerInfo) bool {
	if peer.Name != f.config.Cluster {
		return false
	}

	// A bound disk has filled the vacancy already, in entries that this node lacks.
	isUnnoticedFounder := isVacant(f.addresses.server(peer.ID)) && !peer.IsBound
	return !peer.isMember() || isUnnoticedFounder
}

// probeAdmission returns NodeStatus.NeedsAdmission for an unreachable node.
func (n *Node) probeAdmission(ctx context.Context, s *NodeStatus) bool {
	if n.state.running.Load() == nil {
		return false
	}
	if s.Failure != FailureHandshake {
		return isVacant(n.addresses.server(s.ID))
	}

	// A hello needs no membership, so it fails only for other causes, such as an unknown CA.
	peer, err := n.peers.sendHello(ctx, n.addresses.Address(s.ID), callHello, n.peers.probeRequest())
	return err == nil && peer.ID == s.ID && n.peers.needsAdmission(peer)
}

// vacantIDs returns the IDs of the vacant servers.
func vacantIDs(servers []raft.Server) (ids []string) {
	for _, s := range servers {
		if isVacant(&s) {
			ids = append(ids, string(s.ID))
		}
	}
	return ids
}

// findAbsentVoters returns the voters that cannot help this member to elect a leader.
func (j *joiner) findAbsentVoters(r *raftInstance, answers map[string]peerInfo) *clusterinfo.AbsentVoters {
	var absent clusterinfo.AbsentVoters
	for _, s := range r.servers() {
		id := string(s.ID)
		peer, hasAnswered := answers[id]
		switch {
		case id == j.id, s.Suffrage != raft.Voter:
		case hasAnswered && j.peers.needsAdmission(peer):
			absent.Unadmitted = append(absent.Unadmitted, id)
		case !hasAnswered && !isVacant(&s):
			absent.Stopped = append(absent.Stopped, id)
		}
	}
	return &absent
}

// withMajorityAdvice explains errNoLeaderKnown to the author of a change. Other errors are unchanged.
func (s *nodeState) withMajorityAdvice(err error) error {
	if !errors.Is(err, errNoLeaderKnown) {
		return err
	}
	if absent := s.absentVoters.Load(); absent != nil && len(absent.Unadmitted) > 0 {
		return fmt.Errorf("%w; %s; %s", err, absent.Cause(), absent.Remedy())
	}
	return fmt.Errorf("%w; changes require a majority of the nodes, see `eider cluster status`", err)
}

// CheckLeader returns nil if a leader is known, and otherwise the error with which a change would fail.
func (n *Node) CheckLeader() error {
	if _, _, _, err := n.state.findLeader(); err != nil {
		return proposalError(n.state.withMajorityAdvice(err), false)
	}
	return nil
}

// explainMissingLeader says what this node waits for if members respond, but none of them leads.
func (j *joiner) explainMissingLeader(answers map[string]peerInfo) string {
	var vacant []string
	for _, peer := range answers {
		vacant = append(vacant, peer.Vacant...)
	}

	var absent clusterinfo.AbsentVoters
	for _, node := range j.config.Nodes {
		_, hasAnswered := answers[node.ID]
		couldVote := node.Voter && node.ID != j.id && !slices.Contains(vacant, node.ID)
		if couldVote && !hasAnswered {
			absent.Stopped = append(absent.Stopped, node.ID)
		}
	}

	reason := "the running nodes have no leader to admit this one, which cannot vote until then"
	if len(absent.Stopped) > 0 {
		reason += "; " + absent.Remedy()
	}
	return reason + "; only if most voters are permanently lost, see recovery.md#when-the-quorum-is-lost"
}
