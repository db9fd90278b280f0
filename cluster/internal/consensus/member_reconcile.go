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

	if id, reason := m.nextReconciliation(r); reason != "" {
		m.log.Info("cluster membership updated", slog.String("peer", id), slog.String("why", reason))
		if err := m.reconcileNode(ctx, r, id); err != nil && !errors.Is(err, errNoTable) {
			m.log.Warn("failed to update the cluster membership", slog.String("peer", id), slog.Any("err", err))
		}
	}
}

// reconcileNode removes a node. If id is empty, it updates the table of members instead.
func (m *memberManager) reconcileNode(ctx context.Context, r *raftInstance, id string) (err error) {
	if id == "" {
		_, err = m.updateTable(ctx, r, func(t *memberTable) error {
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

	_, err = m.removeMember(ctx, r, id)
	return err
}

// nextReconciliation returns the next step and the reason for it. With an ID, the step is the removal of that
// node, and without one, an update of the table of members. An empty reason means that nothing is to do.
func (m *memberManager) nextReconciliation(r *raftInstance) (id, reason string) {
	if _, ok := m.fsm.sm.(settingReader); !ok {
		return "", ""
	}

	c := r.raft.GetConfiguration().Configuration()
	t := m.settings.table()
	if t == nil {
		return "", "the member list is not initialized yet"
	}
	if len(m.identity.Get().PreRecoveryIDs) > 0 {
		return "", "the nodes from before the recovery may rejoin"
	}

	known := m.incarnations()
	for _, s := range c.Servers {
		if t.table.fenced(known[string(s.ID)]) && string(s.ID) != m.id {
			return string(s.ID), "its removal was not completed"
		}
	}

	for id, member := range t.table.Nodes {
		if member.Replaces == "" {
			continue
		}

		replaced := findServer(c, member.Replaces)
		if replaced == nil {
			return "", "a node was replaced"
		}
		if m.isReplaceable(c, replaced, id) {
			return member.Replaces, "node " + id + " replaces it"
		}
	}

	for _, s := range c.Servers {
		if _, ok := t.table.Nodes[string(s.ID)]; !ok {
			return "", "nodes are missing from the member list"
		}
	}

	id, reason = m.expiredMember(c, t.table.Cleanup)
	if reason == "" || m.checkFullNodeRemains(c, id) != nil {
		return "", ""
	}
	return id, reason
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
