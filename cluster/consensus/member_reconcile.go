package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"
)

// reconcile completes unfinished changes of the members, one per call. The leader calls it after
// each poll.
func (m *memberManager) reconcile(r *raftInstance) {
	if r.mayAppend() != nil || !m.mu.TryLock() {
		return
	}
	defer m.mu.Unlock()

	ctx, cancel := context.WithTimeout(r.ctx, changeTimeout)
	defer cancel()

	step := m.nextReconciliation(r)
	if step.action == noAction {
		return
	}
	m.log.Info("cluster membership updated", slog.String("peer", step.peer), slog.String("why", step.reason))

	var err error
	if step.action == removePeer {
		_, err = m.removeMember(ctx, r, step.peer)
	} else {
		err = m.refreshTable(ctx, r)
	}
	if err != nil && !errors.Is(err, errNoTable) {
		m.log.Warn("failed to update the cluster membership", slog.String("peer", step.peer), slog.Any("err", err))
	}
}

// refreshTable updates the table of members, and forgets the replacements that are complete.
func (m *memberManager) refreshTable(ctx context.Context, r *raftInstance) error {
	_, err := m.updateTable(ctx, r, func(t *memberTable) error {
		for id, e := range t.Nodes {
			if e.Replaces != "" && findServer(r.raft.GetConfiguration().Configuration(), e.Replaces) == nil {
				e.Replaces = ""
				t.Nodes[id] = e
			}
		}
		return nil
	})
	return err
}

// reconciliation is a step that completes a change of the members.
type reconciliation struct {
	action reconcileAction
	peer   string // ID of the node to remove
	reason string
}

type reconcileAction int

const (
	noAction reconcileAction = iota
	refreshMembers
	removePeer
)

func tableUpdate(reason string) reconciliation {
	return reconciliation{action: refreshMembers, reason: reason}
}

func removal(peer, reason string) reconciliation {
	return reconciliation{action: removePeer, peer: peer, reason: reason}
}

// nextReconciliation returns the next step.
func (m *memberManager) nextReconciliation(r *raftInstance) reconciliation {
	if _, ok := m.fsm.sm.(settingReader); !ok {
		return reconciliation{}
	}

	c := r.raft.GetConfiguration().Configuration()
	t := m.settings.table()
	if t == nil {
		return tableUpdate("the member list is not initialized yet")
	}
	if len(m.identity.Get().PreRecoveryIDs) > 0 {
		return tableUpdate("the nodes from before the recovery may rejoin")
	}

	known := m.incarnations()
	for _, s := range c.Servers {
		if t.table.fenced(known[string(s.ID)]) && string(s.ID) != m.id {
			return removal(string(s.ID), "its removal was not completed")
		}
	}

	for id, member := range t.table.Nodes {
		if member.Replaces == "" {
			continue
		}

		replaced := findServer(c, member.Replaces)
		if replaced == nil {
			return tableUpdate("a node was replaced")
		}
		if m.isReplaceable(c, replaced, id) {
			return removal(member.Replaces, "node "+id+" replaces it")
		}
	}

	for _, s := range c.Servers {
		if _, ok := t.table.Nodes[string(s.ID)]; !ok {
			return tableUpdate("nodes are missing from the member list")
		}
	}

	id, reason := m.expiredMember(c, t.table.Cleanup)
	if reason == "" || m.checkFullNodeRemains(c, id) != nil {
		return reconciliation{}
	}
	return removal(id, reason)
}

// isReplaceable reports whether a server can be removed because its successor is ready.
func (m *memberManager) isReplaceable(c raft.Configuration, server *raft.Server, successorID string) bool {
	if m.checkFullNodeRemains(c, string(server.ID)) != nil { // its successor is a witness, or has not joined yet
		return false
	}

	successor := findServer(c, successorID)
	if successor == nil {
		return false
	}
	return successor.Suffrage == raft.Voter || (server.Suffrage == raft.Nonvoter && m.isCaughtUp(successorID))
}

// expiredMember returns a node that has been unreachable for longer than the cleanup limit.
func (m *memberManager) expiredMember(c raft.Configuration, limit time.Duration) (id, reason string) {
	if limit == 0 {
		return "", ""
	}

	m.stateMu.Lock()
	defer m.stateMu.Unlock()
	for _, s := range c.Servers {
		since, unreachable := m.unreachableSince[string(s.ID)]
		if !unreachable || time.Since(since) < limit {
			continue
		}
		if s.Suffrage == raft.Voter && countVoters(c.Servers) <= CleanupVoters {
			continue
		}
		return string(s.ID), fmt.Sprintf("it has been unreachable for %v", limit)
	}
	return "", ""
}
