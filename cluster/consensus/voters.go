package consensus

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/store/util/sleep"
)

const (
	// maxPromotionLag is the maximum number of entries that a node may still have to apply before
	// it becomes a voter.
	maxPromotionLag = 1000
	// quorumTimeout is the time for which the removal of a voter waits for responses of the others.
	// It exceeds the time for which a busy node is silent. The heartbeat timeout is used if it is
	// longer; a leader contacts each follower several times within it.
	quorumTimeout = 2 * time.Second
	// quorumPollInterval is the interval at which the responses are checked.
	quorumPollInterval = 20 * time.Millisecond
	// firstDiskTimeout is the time after which promoteFirstDisk leaves a node to the polls.
	firstDiskTimeout = time.Minute
)

// isCaughtUp reports whether the disk that counts as a node has kept up with the log for some time.
func (m *memberManager) isCaughtUp(id string) bool {
	poll := m.lastPoll(id)
	isSameDisk := poll.status.Incarnation == m.addresses.countedDiskText(id)
	return isSameDisk && !poll.keptUpSince.IsZero() && time.Since(poll.keptUpSince) >= m.tuning.Stable
}

// shouldVote reports whether a node should be a voter.
func (m *memberManager) shouldVote(id string) bool {
	return m.settings.shouldVote(id, m.lastPoll(id).status.WantsVote)
}

// isDueForVote reports whether the polls show that a non-voter is to be promoted.
func (m *memberManager) isDueForVote(id string) bool { return m.isCaughtUp(id) && m.shouldVote(id) }

// promoteFirstDisk makes a node that has filled a vacancy a voter as soon as it has the log. The node
// already answers then, so its user expects the cluster to survive the loss of another one.
//
// If this leader has met another disk with that ID, the promotion is left to the polls. Raft could
// count a late response of that disk for this one, which only Tuning.Stable prevents.
func (m *memberManager) promoteFirstDisk(r *raftInstance, peer peerInfo) {
	ctx, cancel := context.WithTimeout(r.ctx, firstDiskTimeout)
	defer cancel()

	isDue := func(id string) bool {
		hasLog := r.hasRecentEntries(raft.ServerID(id))
		return hasLog && !m.peers.metDisks.hasOther(id, peer.Incarnation) && m.settings.shouldVote(id, peer.Voter)
	}

	for sleep.For(ctx, quorumPollInterval) && r.raft.State() == raft.Leader {
		if isDue(peer.ID) {
			m.promote(r, peer.ID, isDue)
		}
		if hasVoter(r.servers(), peer.ID) {
			return
		}
	}
}

// hasRecentEntries reports whether a follower lacks at most maxPromotionLag committed entries.
func (r *raftInstance) hasRecentEntries(id raft.ServerID) bool {
	commit := r.raft.CommitIndex()
	return r.transport.Notifier.HasEntries(id, r.raft.CurrentTerm(), commit-min(commit, maxPromotionLag))
}

// promote makes a non-voter a voter, if isDue still holds for it.
func (m *memberManager) promote(r *raftInstance, id string, isDue func(id string) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()

	c, index := r.configuration()
	server := findServer(c, id)
	if server == nil || server.Suffrage != raft.Nonvoter {
		return
	}

	// While this waited for the lock, the ID may have moved to another disk, or an operator may have demoted it.
	if !isDue(id) || !r.hasConfiguration(server.ID) {
		return
	}

	err := m.checkMayChangeServers(r.ctx, r)
	if err == nil {
		err = r.addVoter(server, index)
	}
	if err != nil {
		m.log.Warn("failed to make a node a voter", slog.String("peer", id), slog.Any("err", err))
		return
	}
	m.log.Info("node made a voter", slog.String("peer", id))
}

// addVoter commits the promotion of a server, if index is that of the latest configuration.
//
// The library sends the promotion before it counts the responses of the new voter, and asks for no response
// twice. A majority that needs an early response would thus wait for the next change, and the polls with it.
// So a barrier follows, which the library appends after it has begun to count.
func (r *raftInstance) addVoter(server *raft.Server, index uint64) error {
	promotion := r.raft.AddVoter(server.ID, server.Address, index, changeTimeout)
	r.raft.Barrier(0) // no timeout, since it waits for the write of the promotion
	return r.await(promotion)
}

// demote permanently makes a node a non-voter.
func (m *memberManager) demote(ctx context.Context, r *raftInstance, id string) (uint64, error) {
	if err := m.bindServers(ctx, r); err != nil {
		return 0, err
	}

	c, index := r.configuration()
	server := findServer(c, id)
	if server != nil && server.Suffrage == raft.Voter {
		if err := m.checkRemovable(ctx, r, c, server); err != nil {
			return 0, err
		}
		if err := m.checkMayChangeServers(ctx, r); err != nil {
			return 0, err
		}
	}

	done, err := m.setVotePreference(ctx, r, id, voteNo)
	if err != nil || server == nil || server.Suffrage != raft.Voter {
		return done, err
	}

	demoted := r.raft.DemoteVoter(server.ID, index, changeTimeout)
	if err := r.await(demoted); err != nil {
		return 0, fmt.Errorf("%w: make node %s a non-voter: %w", errRetry, id, err)
	}
	m.log.Info("node made a non-voter", slog.String("peer", id), slog.Uint64("index", demoted.Index()))
	return demoted.Index(), nil
}

// checkRemovable returns nil if the cluster can lose the vote of a node: there are other voters,
// and a majority of them is reachable. If the node is this leader, it transfers leadership and returns
// errRetry, so that the next leader performs the operation.
func (m *memberManager) checkRemovable(ctx context.Context, r *raftInstance, c raft.Configuration, server *raft.Server) error {
	if server.Suffrage == raft.Voter {
		rest := raft.Configuration{Servers: slices.DeleteFunc(slices.Clone(c.Servers), func(s raft.Server) bool {
			return s.ID == server.ID
		})}
		voters := countVoters(rest.Servers)
		if voters == 0 {
			return fmt.Errorf("node %s is the only voter; make another node a voter first", server.ID)
		}

		self := raft.ServerID(m.id)
		if server.ID == self {
			self = "" // the vote of this node is not counted
		}
		if !r.waitQuorum(ctx, rest, self) {
			return fmt.Errorf("without the vote of node %s, a majority of the %d other voters is not reachable; "+
				"restart them, or remove failed nodes first",
				server.ID, voters)
		}
	}

	if string(server.ID) != m.id {
		return nil
	}
	if err := r.transferLocked(ctx, ""); err != nil {
		return fmt.Errorf("%w: transfer leadership: %w", errRetry, err)
	}
	return fmt.Errorf("%w: leadership is transferred to another node first", errRetry)
}

// waitQuorum waits for a majority of the voters in c to respond to messages sent after the call.
// Earlier responses are not sufficient, since a node may have failed in the meantime. It returns
// false if this node loses its leadership, as a leader without a majority does.
func (r *raftInstance) waitQuorum(ctx context.Context, c raft.Configuration, self raft.ServerID) bool {
	start := time.Now()
	ctx, cancel := context.WithTimeout(ctx, max(quorumTimeout, r.config.Timeouts.Heartbeat))
	defer cancel()

	tick := time.NewTicker(quorumPollInterval)
	defer tick.Stop()

	for !r.transport.HasQuorumSince(c, self, start) {
		if r.raft.State() != raft.Leader {
			return false
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return false
		case <-r.ctx.Done():
			return false
		}
	}
	return true
}

// countVoters returns the number of voters.
func countVoters(servers []raft.Server) (voters int) {
	for _, s := range servers {
		if s.Suffrage == raft.Voter {
			voters++
		}
	}
	return voters
}

// findServer returns a node of a configuration, or nil if it is not a member.
func findServer(c raft.Configuration, id string) *raft.Server {
	if i := slices.IndexFunc(c.Servers, func(s raft.Server) bool { return string(s.ID) == id }); i >= 0 {
		return &c.Servers[i]
	}
	return nil
}

// hasVoter reports whether node id is a voter among servers.
func hasVoter(servers []raft.Server, id string) bool {
	return slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == id && s.Suffrage == raft.Voter })
}
