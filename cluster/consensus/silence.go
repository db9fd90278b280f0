package consensus

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/internal/progress"
)

// A member is *outdated* if it does not get committed changes, has stopped applying them, or has diverged.
// It is then silent while the leader permits that with its targets. Package progress has the decisions.

// maxCurrentStaleness is the staleness up to which a node can answer in the place of an outdated one. It is
// well below progress.GapLimit, so that two nodes which get stuck together do not replace each other.
const maxCurrentStaleness = 10 * time.Second

// isSound reports whether the data of this node follows from the entries that it has received.
func (n *Node) isSound() bool { return n.state.applyStoppedAt.Load() == 0 && n.divergedAt() == 0 }

// MaySilence reports whether this member is outdated, while the leader says that another node answers in its place.
func (n *Node) MaySilence() bool {
	now := time.Now()
	t := &n.progress
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.isOutdated(now) && t.permit.IsValid(now)
}

// WasReplaced reports whether the cluster has told this node that it counts another host in its place. That
// may be a host with a copy of its data directory.
func (n *Node) WasReplaced() bool {
	leader, _ := n.state.knownLeader()
	return n.peers.isDuplicate.Load() || (n.state.replaced.Load() != nil && leader.id == "")
}

// HasOutdatedMember reports whether the leader knows of an outdated member. Its silence then depends on
// SetFailedPorts, which should be recent.
func (n *Node) HasOutdatedMember() bool {
	n.progress.mu.Lock()
	defer n.progress.mu.Unlock()
	return time.Since(n.progress.outdatedAt) < progress.ReportValidity
}

// SetFailedPorts sets the IDs of the members that have failed this node's last check of a DNS port.
func (n *Node) SetFailedPorts(ids []string) {
	n.progress.mu.Lock()
	defer n.progress.mu.Unlock()
	n.progress.failedPorts = ids
}

// decideSilence returns the followers of this leader that may be silent, and whether any is outdated.
func (r *raftInstance) decideSilence(servers []raft.Server, answers map[raft.ServerID]targetAnswer) (map[string]bool, bool) {
	answersQueries := !r.self.ServesNoDNS() && r.catchUp.isDone()
	mayReplaceOthers := answersQueries && r.progress.node.isSound() && !isRefuted(r.content.currentStatus())

	now := time.Now()
	t := r.progress
	t.mu.Lock()
	defer t.mu.Unlock()

	followers := make([]progress.Follower, len(servers))
	for i, s := range servers {
		followers[i] = progress.Follower{
			ID: string(s.ID), IsVoter: s.Suffrage == raft.Voter, PortFailed: slices.Contains(t.failedPorts, string(s.ID)),
			Report: answers[s.ID].Report, ReportedAt: answers[s.ID].receivedAt,
		}
	}

	hasOutdated := progress.HasOutdated(now, followers)
	if hasOutdated {
		t.outdatedAt = now
	}
	if !mayReplaceOthers {
		return nil, hasOutdated
	}
	return progress.Permitted(now, followers), hasOutdated
}

// reportTo returns the report of this follower for a leader.
func (n *Node) reportTo(leader string) progress.Report {
	staleness, wasCurrent := n.Staleness()
	isCurrent := wasCurrent && staleness < maxCurrentStaleness && n.catchUp.isDone()

	t := &n.progress
	t.mu.Lock()
	defer t.mu.Unlock()
	isOutdated := t.isOutdated(time.Now())
	return progress.Report{
		NoDNS: n.self.ServesNoDNS(), IsCurrent: isCurrent && !isOutdated, IsOutdated: isOutdated,
		CannotQueryLeader: slices.Contains(t.failedPorts, leader),
	}
}

// announce records the target of a leader. Only a leader with a quorum decides: it does not withhold the
// target, except from a diverged node.
func (t *progressTracker) announce(target leaderTarget) {
	if target.IsWithheld && !target.MaySilence {
		return
	}

	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.observeGap(now)
	t.gap.Announce(now, target.Target)
	t.permit.Set(now, target.MaySilence)
	if target.HasOutdated {
		t.outdatedAt = now
	}
}

// isOutdated reports whether this node is outdated. The caller holds t.mu.
func (t *progressTracker) isOutdated(now time.Time) bool {
	t.observeGap(now)
	return t.gap.IsOutdated() || !t.node.isSound()
}

// observeGap works while Raft is stopped, as on a full disk. The caller holds t.mu.
func (t *progressTracker) observeGap(now time.Time) {
	position := progress.Position{Applied: t.node.applied()}
	if r := t.node.state.running.Load(); r != nil {
		position = r.position()
	}
	t.gap.Observe(now, position)
}
