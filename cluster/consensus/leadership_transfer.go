package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/internal/batch"
	"github.com/eider-dns/eider/store/util/suggest"
)

const (
	// transferTimeout and snapshotTimeout limit the steps of prepareShutdown. Their sum is below 5 s.
	transferTimeout = 1500 * time.Millisecond
	snapshotTimeout = 2 * time.Second
	// transferPollInterval is the interval at which a transfer checks its progress.
	transferPollInterval = 2 * time.Millisecond
)

// TransferLeadership transfers leadership to the node with the given ID or, if it is empty, to any
// other node with a complete log. It returns nil when that node is the leader. It can be called on
// any node. If the transfer fails, the cluster continues to accept changes.
func (n *Node) TransferLeadership(ctx context.Context, id string) error {
	r, l, _, err := n.state.findLeader()
	switch {
	case r != nil && id == n.id:
		return nil
	case r != nil:
		return r.transferLeadership(ctx, id)
	case errors.Is(err, errNoLeaderKnown):
		return fmt.Errorf("transfer leadership: %w: %w", ErrNoLeader, err)
	case err != nil:
		return err
	case l.id == id:
		return nil
	}

	_, err = n.calls.Call(ctx, l.id, callTransfer, []byte(id))
	return err
}

// transferLeadership transfers leadership to a node or, if to is empty, to the first one with a
// complete log. It returns nil when that node is the leader. Only one transfer runs at a time, and
// none during a membership change, since a node that is being removed must not become the leader.
//
// The library's own transfer waits for the goroutine that replicates to the node. If the term ends
// in the meantime, a second transfer to an unresponsive node may wait forever, and until it
// returns, the library rejects all changes, even in later terms.
func (r *raftInstance) transferLeadership(ctx context.Context, to string) error {
	ctx, cancel := withDefaultTimeout(ctx, admitTimeout)
	defer cancel()

	if err := r.pollUntil(ctx, r.members.mu.TryLock); err != nil {
		return fmt.Errorf("another transfer or a membership change is in progress: %w", err)
	}
	defer r.members.mu.Unlock()
	return r.transferLocked(ctx, to)
}

// transferLocked is transferLeadership for callers that hold members.mu.
func (r *raftInstance) transferLocked(ctx context.Context, to string) error {
	if r.raft.State() == raft.Leader && to != r.id {
		successors, err := r.eligibleSuccessors(to)
		if err == nil {
			err = r.transferTo(ctx, successors)
		}
		// If the leadership has ended despite an error, the election decides the result.
		if err != nil && r.raft.State() == raft.Leader {
			return err
		}
	}
	return r.waitNewLeader(ctx, to)
}

// eligibleSuccessors returns the nodes that may become the leader: the requested one, or all
// healthy ones. The latter include witnesses only if no full node is available.
func (r *raftInstance) eligibleSuccessors(to string) ([]raft.Server, error) {
	m := r.members
	c := r.raft.GetConfiguration().Configuration()
	t := r.settings.table()
	disks := m.incarnations()
	isFenced := func(id raft.ServerID) bool { return t != nil && t.table.fenced(disks[string(id)]) }

	if to != "" {
		server := findServer(c, to)
		switch {
		case server == nil:
			return nil, unknownMemberError(to)
		case server.Suffrage != raft.Voter:
			return nil, fmt.Errorf("node %s is not a voter and cannot become the leader; to make it a voter, run: %s",
				to, suggest.Command("eider cluster promote %v", to))
		case isFenced(server.ID):
			return nil, fmt.Errorf("node %s is being removed from the cluster", to)
		case isRefuted(m.lastPoll(to).status.Content):
			return nil, fmt.Errorf("node %s has wrong data, and would step down at once; see `eider cluster health`", to)
		}
		return []raft.Server{*server}, nil
	}

	successors := slices.DeleteFunc(slices.Clone(c.Servers), func(s raft.Server) bool {
		return s.Suffrage != raft.Voter || string(s.ID) == r.id || isFenced(s.ID)
	})
	if len(successors) == 0 {
		return nil, errors.New("there is no other voter")
	}

	healthy := slices.DeleteFunc(slices.Clone(successors), func(s raft.Server) bool { return m.hasProblem(string(s.ID)) })
	if len(healthy) > 0 {
		successors = healthy
	}
	return r.preferFullNodes(successors), nil
}

// hasProblem reports whether a node has a problem that may prevent it from being the leader.
func (m *memberManager) hasProblem(id string) bool {
	m.stateMu.Lock()
	defer m.stateMu.Unlock()
	s := m.polled[id].status
	hasWrongData := s.Diverged != 0 || isRefuted(s.Content) || m.diverged[id].index != 0
	return s.Degraded || s.Reason != "" || hasWrongData
}

// transferTo transfers leadership to the first node that is ready. New changes wait for the
// transfer, but at most for the duration of one step. An unresponsive node does not delay them.
func (r *raftInstance) transferTo(ctx context.Context, successors []raft.Server) error {
	// Changes continue during this first wait, which may be for a node that is down.
	successor, err := r.waitReady(ctx, successors)
	if err != nil {
		return err
	}
	id := string(successor.ID)

	drain, cancel := context.WithTimeout(ctx, r.transferStepTimeout())
	defer cancel()

	// While successor is set, mayAppend refuses changes. resume may run late, so it compares the
	// pointer, and cannot unblock the changes during a later transfer.
	resume := func() { r.successor.CompareAndSwap(&id, nil) }
	r.successor.Store(&id)
	defer resume()
	context.AfterFunc(drain, resume)

	if err := r.batcher.Drain(drain); err != nil {
		return fmt.Errorf("earlier changes have not been committed yet: %w", err)
	}

	// The log may have grown since the first wait, and voters refuse a candidate with a shorter
	// one.
	if _, err := r.waitReady(drain, []raft.Server{successor}); err != nil {
		return err
	}

	// The node responded recently. If it does not respond now, it is slow and will start the
	// election later. Returning early would lead to another attempt, which would disturb the next
	// leader.
	if err := r.transport.TriggerElection(ctx, successor); err != nil {
		return fmt.Errorf("node %s failed to take over: %w", id, err)
	}

	ctx, cancel = context.WithTimeout(ctx, r.transferStepTimeout())
	defer cancel()
	if err := r.pollUntil(ctx, func() bool { return r.raft.State() != raft.Leader }); err != nil {
		return fmt.Errorf("node %s did not win the election: %w", id, err)
	}
	return nil
}

// transferStepTimeout returns the timeout of one step of a transfer.
func (r *raftInstance) transferStepTimeout() time.Duration {
	return r.scaleTimeout(max(transferTimeout, 2*r.config.Timeouts.Election))
}

// waitReady waits until one of the nodes responds to a message sent after the call and has the
// whole log of this leader.
func (r *raftInstance) waitReady(ctx context.Context, successors []raft.Server) (raft.Server, error) {
	ctx, cancel := context.WithTimeout(ctx, r.transferStepTimeout())
	defer cancel()

	start := time.Now()
	// This sends a heartbeat immediately. Everything passed to Raft's main loop before is then in
	// the log.
	if err := batch.Await(ctx, r.raft.VerifyLeader()); err != nil {
		return raft.Server{}, fmt.Errorf("no majority confirms that node %s is the leader: %w", r.id, err)
	}

	term := r.raft.CurrentTerm()
	last := r.raft.LastIndex()
	hasAnswered := func(s raft.Server) bool { return r.transport.AnsweredSince(s.ID, start) }
	at := -1
	err := r.pollUntil(ctx, func() bool {
		at = slices.IndexFunc(successors, func(s raft.Server) bool {
			return hasAnswered(s) && r.transport.Notifier.HasEntries(s.ID, term, last)
		})
		return at >= 0
	})

	switch {
	case err == nil:
		return successors[at], nil
	case errors.Is(err, ErrStopped):
		return raft.Server{}, err
	case len(successors) > 1:
		return raft.Server{}, errors.New("no other voter responds and has the whole log")
	case hasAnswered(successors[0]):
		return raft.Server{}, fmt.Errorf("node %s does not have the whole log yet; retry when it has caught up", successors[0].ID)
	}
	return raft.Server{}, fmt.Errorf("node %s does not respond", successors[0].ID)
}

// waitNewLeader waits for the next leader. It returns nil if this is the requested node.
func (r *raftInstance) waitNewLeader(ctx context.Context, to string) error {
	var next string
	err := r.pollUntil(ctx, func() bool {
		_, id := r.raft.LeaderWithID()
		next = string(id)
		return next != ""
	})

	switch {
	case err != nil:
		return fmt.Errorf("node %s gave up leadership, but no new leader has been elected: %w", r.id, err)
	case to == "" && next == r.id:
		return fmt.Errorf("node %s was elected again", next)
	case to != "" && next != to:
		return fmt.Errorf("node %s was elected instead of node %s", next, to)
	}
	return nil
}

// pollUntil waits until condition returns true.
func (r *raftInstance) pollUntil(ctx context.Context, condition func() bool) error {
	ticker := time.NewTicker(transferPollInterval)
	defer ticker.Stop()
	for !condition() {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return ctx.Err()
		case <-r.ctx.Done():
			return ErrStopped
		}
	}
	return nil
}

// prepareShutdown transfers leadership to another node and takes a snapshot of the applied state.
func (r *raftInstance) prepareShutdown(ctx context.Context) {
	if r.raft.State() == raft.Leader && len(r.servers()) > 1 {
		transfer, cancel := context.WithTimeout(ctx, r.scaleTimeout(transferTimeout))
		if err := r.transferLeadership(transfer, ""); err != nil { // also waits for the new leader, which may need the vote of this node
			r.log.Info("stopping without a successor as leader", slog.Any("err", err)) // normal if all nodes stop
		}
		cancel()
	}

	last, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	if r.applied() > r.snapshotIndex() {
		if err := r.takeSnapshot(last); err != nil {
			r.log.Warn("failed to take a last snapshot", slog.Any("err", err))
		}
	}
}
