package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"
)

// leader identifies the current leader as far as this node knows. It is zero if there is none.
type leader struct{ id, address string }

// knownLeader returns the current leader and a channel that is closed when it changes.
func (s *nodeState) knownLeader() (leader, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.currentLeader, s.leaderChanged
}

// setLeader sets the current leader and wakes all goroutines that wait for a change.
func (s *nodeState) setLeader(l leader) {
	s.mu.Lock()
	if s.currentLeader == l {
		s.mu.Unlock()
		return
	}

	// The node has a leader, or has had one until now. If an earlier refusal still holds, it is repeated.
	s.replaced.Store(nil)

	s.currentLeader = l
	close(s.leaderChanged)
	s.leaderChanged = make(chan struct{})
	s.mu.Unlock()

	s.activity.Record()
	if l.id != "" {
		s.log.Info("leader known", slog.String("leader", l.id), slog.String("address", l.address))
	} else if !s.stopping.Load() {
		s.log.Warn("leader lost")
	}
}

// errNoLeaderKnown means that a request cannot be sent because no leader is known.
var errNoLeaderKnown = errors.New("no leader is known")

// findLeader returns the Raft instance of this node if it is the leader. Otherwise, it returns the
// current leader and a channel that is closed when it changes. The error is errNoLeaderKnown, or
// explains why Raft is not running on this node.
func (s *nodeState) findLeader() (r *raftInstance, l leader, changed <-chan struct{}, err error) {
	r = s.running.Load()
	if r == nil {
		return nil, l, nil, s.notRunningError()
	}
	if r.raft.State() == raft.Leader {
		return r, l, nil, nil
	}

	l, changed = s.knownLeader()
	// currentLeader may still name this node after it has stepped down.
	if l.id == "" || l.id == s.id {
		err = errNoLeaderKnown
	}
	return nil, l, changed, err
}

// WaitLeader waits for a leader and returns its ID.
func (n *Node) WaitLeader(ctx context.Context) (string, error) {
	for {
		l, changed := n.state.knownLeader()
		if l.id != "" {
			return l.id, nil
		}

		select {
		case <-changed:
		case <-ctx.Done():
			return "", fmt.Errorf("wait for a leader: %w", ctx.Err())
		case <-n.stopped:
			return "", ErrStopped
		}
	}
}

// IsLeader reports whether this node is the leader, as far as it knows.
func (n *Node) IsLeader() bool { return n.state.isLeader() }

func (s *nodeState) isLeader() bool {
	r := s.running.Load()
	return r != nil && r.raft.State() == raft.Leader
}

// HasLeader reports whether this node knows a leader.
func (n *Node) HasLeader() bool {
	l, _ := n.state.knownLeader()
	return l.id != ""
}

// trackLeader updates the current leader from Raft's observations. It reads them continuously, so
// that Raft never blocks.
func (r *raftInstance) trackLeader() {
	observations := make(chan raft.Observation, 16)
	observer := raft.NewObserver(observations, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.LeaderObservation, raft.RaftState:
			return true
		}
		return false
	})

	r.raft.RegisterObserver(observer)
	defer r.raft.DeregisterObserver(observer)

	for {
		// An observation is only a signal to read the state, since Raft drops those that do not
		// fit.
		address, id := r.raft.LeaderWithID()
		r.state.setLeader(leader{string(id), string(address)})
		select {
		case <-observations:
		case <-r.ctx.Done():
			r.state.setLeader(leader{})
			return
		}
	}
}

// waitForLeaderChange waits for a new leader or until the backoff *d ends, and doubles *d up to maxBackoff.
func (s *nodeState) waitForLeaderChange(ctx context.Context, d *time.Duration) {
	_, changed := s.knownLeader()
	// The jitter keeps callers that failed together from retrying together.
	elapsed := time.After(*d/2 + rand.N(*d))
	*d = min(2**d, maxBackoff)

	select {
	case <-elapsed:
	case <-changed:
	case <-ctx.Done():
	case <-s.stopped:
	}
}

// waitLeaderless waits until this node has lost its leader, since a failed leader is only detected
// after the heartbeat timeout.
func (s *nodeState) waitLeaderless(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, leaderlessTimeouts*s.config.Timeouts.Heartbeat)
	defer cancel()

	for {
		l, changed := s.knownLeader()
		if l.id == "" {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("node %s is the leader; there is nothing to recover", l.id)
		}
	}
}
