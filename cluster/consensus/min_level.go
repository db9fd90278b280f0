package consensus

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/store/record"
)

// The state machine replays the entries of every release by the rules of their level. The code that builds
// and checks changes knows only the levels from MinLevel on. So a cluster below MinLevel accepts no change,
// except those of its members, and rises as soon as every member supports MinLevel.
//
// For example, A, B and C run release 1.7.0, and are still at level 14:
//  1. A is upgraded. Its changes wait (WaitFirstLevel).
//  2. A asks the leader B to finish its upgrade (requestMinLevel). If A leads, it raises the level itself.
//  3. The cluster is at exactly MinLevel, so A can still return to 1.7.0. Later levels follow as in upgrade.go.
//
// A majority is not enough: below record.BoundDiskLevel, the leader needs every member's list of disks
// (checkListsAgree). A member that is down thus stops all changes until it starts or is removed.

// MinLevel is the lowest feature level at which a cluster accepts changes. It is that of release 1.7.0.
const MinLevel = clusterinfo.MinLevel

// acceptsChanges reports whether this node has applied MinLevel. A positive result is final.
func (a *appliedSettings) acceptsChanges() bool { return a.level() >= MinLevel }

// checkAcceptsChanges returns an error unless this node has applied MinLevel.
func (a *appliedSettings) checkAcceptsChanges() error {
	switch {
	case a.acceptsChanges():
		return nil
	case a.isNewCluster():
		return fmt.Errorf("%w; see `eider cluster health`", errNewCluster)
	}
	return fmt.Errorf("the cluster is at feature level %d, and accepts changes once every member is running release %s or later; "+
		"see `eider cluster health`", a.level(), record.ReleaseAt(MinLevel).Version)
}

// WaitFirstLevel waits until the cluster has a feature level at which it accepts changes, as Propose does.
// Call it before checks of a change that depend on the level. If ctx has no deadline, the timeout is
// timeouts.propose. The error wraps ErrNoLeader.
func (n *Node) WaitFirstLevel(ctx context.Context) error {
	if n.settings.acceptsChanges() {
		return nil
	}

	ctx, cancel := withDefaultTimeout(ctx, n.ScaleTimeout(n.config.Timeouts.Propose))
	defer cancel()
	if n.waitForState(ctx, n.settings.acceptsChanges) {
		return nil
	}

	_, _, _, err := n.state.findLeader()
	if err == nil {
		err = n.settings.checkAcceptsChanges()
	}
	return proposalError(n.state.withMajorityAdvice(err), false)
}

// raiseToMinLevel commits MinLevel if all servers have responded to a poll, and support it.
func (m *memberManager) raiseToMinLevel(r *raftInstance, servers []raft.Server, answers map[string]Status) {
	common, unreachableID := m.commonLevel(servers, answers)
	if unreachableID != "" || common < MinLevel {
		return
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	ctx, cancel := context.WithTimeout(r.ctx, r.scaleTimeout(changeTimeout))
	defer cancel()

	// The level may have risen since the poll, and must never fall.
	if m.settings.acceptsChanges() {
		return
	}
	if _, err := m.raiseLevel(ctx, r, servers, MinLevel); err != nil {
		m.log.Debug("failed to raise the feature level", slog.Any("err", err)) // the next poll retries it
	}
}

// requestMinLevel asks the leader to finish the upgrade to MinLevel, if all members support that level.
// A leader of release 1.7.0 would otherwise wait for upgrade_after. Followers call it at each poll interval.
func (n *Node) requestMinLevel(ctx context.Context) {
	if n.settings.acceptsChanges() || n.settings.isNewCluster() || !n.HasLeader() {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, n.ScaleTimeout(changeTimeout))
	defer cancel()
	if n.nodesBelowLevel(ctx, MinLevel) != "" {
		return
	}

	request := memberRequest{MemberOp: MemberOp{Kind: MemberUpgrade}, UpToLevel: MinLevel}
	if result, err := n.requestMemberOpOnce(ctx, request); err != nil || result.Error != "" {
		n.log.Debug("the leader has not raised the feature level", slog.Any("err", err), slog.String("reason", result.Error))
	}
}
