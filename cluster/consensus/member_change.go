package consensus

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
)

// execute performs an operation at the leader.
func (m *memberManager) execute(ctx context.Context, r *raftInstance, op memberRequest) (uint64, error) {
	if op.Kind != MemberCleanup && op.Kind != MemberUpgrade {
		if err := config.CheckID(op.ID); err != nil {
			return 0, err
		}
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	if err := r.mayAppend(); err != nil {
		return 0, fmt.Errorf("%w: %w", errRetry, err)
	}
	if m.settings.isNewCluster() { // a change of the table would write the founding before the level
		return 0, fmt.Errorf("%w: %w", errRetry, errNewCluster)
	}

	switch op.Kind {
	case MemberJoin:
		return m.expectMember(ctx, r, op)
	case MemberRemove:
		return m.removeMember(ctx, r, op.ID)
	case MemberPromote:
		return m.setVotePreference(ctx, r, op.ID, voteYes)
	case MemberDemote:
		return m.demote(ctx, r, op.ID)
	case memberInvitation:
		return m.updateTable(ctx, r, op.Invitation.applyTo)
	case MemberMoved:
		return m.addRestoredAddr(ctx, r, op.MemberOp)
	case MemberUpgrade:
		return m.finishUpgrade(ctx, r)
	case MemberCleanup:
		if op.For != 0 && (op.For < MinCleanup || op.For > MaxCleanup) {
			return 0,
				fmt.Errorf("the time before removing an unreachable node is %v; it must be between %v and %v, or 0 to disable removal",
					op.For, MinCleanup, MaxCleanup)
		}
		return m.updateTable(ctx, r, func(t *memberTable) error { t.Cleanup = op.For; return nil })
	}
	return 0, fmt.Errorf("unknown member operation %q", string(op.Kind))
}

// updateTable changes the table of members after adding all nodes of Raft's configuration. It
// returns the index at which the change was applied.
//
// A recovery and a renaming change Raft's configuration without a leader, so they cannot change the table.
// They leave their changes in the identity, and the first call afterwards moves these to the table.
func (m *memberManager) updateTable(ctx context.Context, r *raftInstance, f func(*memberTable) error) (uint64, error) {
	id := m.identity.Get()
	formerIDs := id.PreRecoveryIDs

	err := m.changeTable(ctx, func(t *memberTable) error {
		delete(t.Nodes, id.FormerID)
		addServers(t, r.servers())
		for _, id := range formerIDs { // they may rejoin with empty disks
			if _, ok := t.Nodes[id]; !ok {
				t.Nodes[id] = expectedMember{}
			}
		}

		if len(formerIDs) > 0 { // reject checkpoints from before the recovery: they may contain changes that it lost
			t.Founding = datadir.NewToken()
			if id.RecoveryPoint != nil {
				t.Recovered = id.RecoveryPoint
			}
		}
		return f(t)
	})
	if err != nil || (len(formerIDs) == 0 && id.FormerID == "") {
		return m.applied(), err
	}

	// The table now has what the identity kept of a recovery or a renaming.
	err = m.identity.Change(func(i *datadir.Identity) {
		i.PreRecoveryIDs = nil
		i.RecoveryPoint = nil
		i.FormerID = ""
	})
	return m.applied(), err
}

// addServers adds the nodes of Raft's configuration to a table.
func addServers(t *memberTable, servers []raft.Server) {
	if t.Founding == (datadir.Token{}) {
		t.Founding = datadir.NewToken()
	}
	for _, s := range servers {
		if _, ok := t.Nodes[string(s.ID)]; !ok {
			t.Nodes[string(s.ID)] = expectedMember{}
		}
	}
}

// unknownMemberError is the ID of a node that is not a member.
type unknownMemberError string

func (e unknownMemberError) Error() string {
	return fmt.Sprintf("there is no node %q in the cluster", string(e))
}

// expectMember allows node op.ID to join. op.By is the member that it replaces, or "".
func (m *memberManager) expectMember(ctx context.Context, r *raftInstance, op memberRequest) (uint64, error) {
	c := r.raft.GetConfiguration().Configuration()
	switch {
	case op.By == "" && findServer(c, op.ID) != nil:
		return 0, fmt.Errorf("node %q is already a member; if its disk was lost, start it with an empty one, which needs no approval",
			op.ID)
	case op.By == op.ID:
		return 0, fmt.Errorf("node %q cannot replace itself; if its disk was lost, start it with an empty one, which needs no approval",
			op.ID)
	case op.By != "" && findServer(c, op.By) == nil:
		return 0, unknownMemberError(op.By)
	case op.By != "" && m.witnesses.has(op.ID):
		if err := m.checkFullNodeRemains(c, op.By); err != nil {
			return 0, err
		}
	}

	vote := voteNo
	if op.Vote {
		vote = voteYes
	}

	return m.updateTable(ctx, r, func(t *memberTable) error {
		if _, exists := t.Nodes[op.ID]; !exists && len(t.Nodes) >= config.MaxNodes {
			return fmt.Errorf("the cluster already has %d nodes", config.MaxNodes)
		}
		t.Nodes[op.ID] = expectedMember{Vote: vote, Replaces: op.By, NoCAKey: t.Nodes[op.ID].NoCAKey || op.Invitation.NoCAKey}
		delete(t.Left, op.ID)
		return nil
	})
}

// setVotePreference sets whether a node should be a voter.
func (m *memberManager) setVotePreference(ctx context.Context, r *raftInstance, id, vote string) (uint64, error) {
	return m.updateTable(ctx, r, func(t *memberTable) error {
		e, ok := t.Nodes[id]
		if !ok {
			return unknownMemberError(id)
		}
		e.Vote = vote
		t.Nodes[id] = e
		return nil
	})
}

// removeMember permanently removes a node. It fences the disk before it changes Raft's
// configuration, so that the node cannot rejoin in between. If the leader crashes after the first
// step, the next leader completes the removal.
func (m *memberManager) removeMember(ctx context.Context, r *raftInstance, id string) (uint64, error) {
	if err := m.bindServers(ctx, r); err != nil {
		return 0, err
	}

	c, index := r.configuration()
	server := findServer(c, id)
	if server != nil {
		if err := m.checkFullNodeRemains(c, id); err != nil {
			return 0, err
		}
		if err := m.checkRemovable(ctx, r, c, server); err != nil {
			return 0, err
		}
		if err := m.checkMayChangeServers(ctx, r); err != nil {
			return 0, err
		}
	}

	incarnation, _ := m.addresses.countedDisk(id)
	done, err := m.updateTable(ctx, r, func(t *memberTable) error {
		if _, ok := t.Nodes[id]; !ok {
			return unknownMemberError(id)
		}
		delete(t.Nodes, id)
		if server != nil {
			t.fence(incarnation)
			t.addLeft(id, addressOf(*server))
		}
		t.cancelReplacementOf(id)
		return nil
	})
	if err != nil || server == nil {
		return done, err
	}

	removed := r.raft.RemoveServer(server.ID, index, changeTimeout)
	if err := r.await(removed); err != nil {
		return 0, fmt.Errorf("%w: remove node %s: %w", errRetry, id, err)
	}
	m.log.Info("node removed", slog.String("peer", id), slog.Uint64("index", removed.Index()))
	return removed.Index(), nil
}

// cancelReplacementOf removes a node from the Replaces of all others.
func (t *memberTable) cancelReplacementOf(id string) {
	for other, member := range t.Nodes {
		if member.Replaces == id {
			member.Replaces = ""
			t.Nodes[other] = member
		}
	}
}
