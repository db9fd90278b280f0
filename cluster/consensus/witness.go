package consensus

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
)

// A *witness* is a voter that answers no queries, so that a small host can complete a quorum. All other nodes
// are *full nodes*. A witness has the whole state and can lead, but only does so until a full node is ready.

// witnessSet contains the IDs of the nodes that are known to be witnesses. It is not replicated:
// it starts with the configuration, and follows the leader's polls. If it is outdated, a witness may
// become the leader, and then transfers leadership. It is safe for concurrent use.
type witnessSet struct {
	self config.Node // no poll overrides the role of this node

	mu  sync.Mutex
	ids map[string]bool
}

// has reports whether a node is a witness, as far as this node knows.
func (w *witnessSet) has(id string) bool {
	if id == w.self.ID {
		return w.self.Witness
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.ids[id]
}

func (w *witnessSet) set(id string, isWitness bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if isWitness {
		w.ids[id] = true
	} else {
		delete(w.ids, id)
	}
}

// split separates full nodes from witnesses, and keeps their order.
func (w *witnessSet) split(servers []raft.Server) (full, witnesses []raft.Server) {
	for _, s := range servers {
		if w.has(string(s.ID)) {
			witnesses = append(witnesses, s)
		} else {
			full = append(full, s)
		}
	}
	return full, witnesses
}

// preferFullNodes removes the witnesses from successors if one of the full nodes is reachable.
func (r *raftInstance) preferFullNodes(successors []raft.Server) []raft.Server {
	full, _ := r.witnesses.split(successors)
	if len(r.transport.Successors(full, raft.ServerID(r.id), r.heartbeatTimeout())) == 0 {
		return successors
	}
	return full
}

// transferToFullNode transfers the leadership of a witness to a full node that is healthy and has
// caught up, if there is one. reports contains the Options.Report of the nodes that responded to
// the poll.
func (m *memberManager) transferToFullNode(r *raftInstance, reports map[string][]byte) {
	if !m.mu.TryLock() {
		return // a membership change may be waiting for the next poll
	}
	defer m.mu.Unlock()

	successors, err := r.eligibleSuccessors("")
	if err != nil || r.raft.State() != raft.Leader {
		return
	}

	successors = slices.DeleteFunc(successors, func(s raft.Server) bool {
		id := string(s.ID)
		if m.witnesses.has(id) || !m.isCaughtUp(id) || m.hasProblem(id) {
			return true
		}
		return m.mayLead != nil && !m.mayLead(reports[id])
	})
	if len(successors) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(r.ctx, admitTimeout)
	defer cancel()
	if err := r.transferTo(ctx, successors); err == nil {
		m.log.Info("witness transferred leadership to a full node")
	} else if r.ctx.Err() == nil && r.raft.State() == raft.Leader {
		m.log.Warn("failed to transfer leadership", slog.Any("err", err))
		m.resetKeptUp(successors) // an attempt delays changes, so do not repeat it with each poll
	}
}

// resetKeptUp makes nodes count as caught up only after they have kept up for another
// Tuning.Stable.
func (m *memberManager) resetKeptUp(servers []raft.Server) {
	m.stateMu.Lock()
	defer m.stateMu.Unlock()
	for _, s := range servers {
		if p, ok := m.polled[string(s.ID)]; ok {
			p.keptUpSince = time.Time{}
			m.polled[string(s.ID)] = p
		}
	}
}

// checkFullNodeRemains returns an error if only witnesses would remain after the removal of a
// member, or if the member is the last full node that is reachable. DNS service would stop, and a
// removed data directory cannot join again.
func (m *memberManager) checkFullNodeRemains(c raft.Configuration, id string) error {
	full, witnesses := m.witnesses.split(c.Servers)
	others := slices.DeleteFunc(full, func(s raft.Server) bool { return string(s.ID) == id })
	if len(witnesses) == 0 || m.witnesses.has(id) {
		return nil
	}
	if len(others) == 0 {
		return fmt.Errorf("node %s is the last full node, and witnesses answer no queries; add another full node first", id)
	}

	m.stateMu.Lock()
	defer m.stateMu.Unlock()
	isReachable := func(s raft.Server) bool { return m.unreachableSince[string(s.ID)].IsZero() }
	if m.unreachableSince[id].IsZero() && !slices.ContainsFunc(others, isReachable) {
		return fmt.Errorf("node %s is the last reachable full node, and witnesses answer no queries; start another full node first", id)
	}
	return nil
}
