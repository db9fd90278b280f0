package consensus

import (
	"context"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/store/util/sleep"
)

const (
	// campaignRetry is the minimum time between two queries of the other voters.
	campaignRetry = 50 * time.Millisecond
	// silentFraction is the part of the heartbeat timeout for which other voters must have lost
	// contact when it expires on this node. The leader's last messages did not reach all nodes at
	// the same time.
	silentFraction = 0.8
	// campaignSpacing is the minimum time between the elections of two nodes, in addition to the
	// time for a message between them. It covers delays on a busy host.
	campaignSpacing = 100 * time.Millisecond
	// unknownPeerTimeout is the timeout for queries while the distance of the voters is unknown.
	unknownPeerTimeout = 5 * time.Second
)

// campaignIfLeaderLost starts an election once a majority has lost contact with the leader.
// lastContact is the last contact of this node. It queries the other voters shortly before the
// heartbeat timeout expires, so that their responses have arrived by then. Only the node with the
// longest log starts an election. With distant nodes, the pre-vote of the Raft library takes
// another round trip, and simultaneous candidates prevent each other from winning. If this method
// fails, runElectionTimer falls back to the library's election.
func (r *raftInstance) campaignIfLeaderLost(lastContact time.Time) {
	timeout := r.heartbeatTimeout()
	deadline := lastContact.Add(timeout)
	hasYielded := false

	for r.hasLostLeader(lastContact) {
		roundTrip := r.quorumRoundTrip()
		silent := r.querySilentVoters(lastContact, deadline, roundTrip)

		if wait := time.Until(deadline); wait > 0 && !sleep.For(r.ctx, wait) {
			return
		}
		if !r.hasLostLeader(lastContact) || r.transport.CheckMayCampaign() != nil {
			return
		}

		// This node yields only once, since the preferred voter may never start.
		wins, yields := canWin(r.id, r.leaderSilence(), countVoters(r.servers()), silent, deadline, timeout, roundTrip)
		if wins && (!yields || hasYielded) {
			if err := r.transport.StartElection(); err != nil {
				r.log.Debug("failed to start an election", slog.Any("err", err))
			}
			return
		}

		pause := max(roundTrip/2, campaignRetry)
		if wins {
			hasYielded = true
			pause = 2*roundTrip + 2*campaignSpacing // the other node should start an election by then
		}
		if !sleep.For(r.ctx, pause) {
			return
		}
	}
}

// hasLostLeader reports whether this node is a follower and has not heard from a leader since
// lastContact. A node that is writing cannot know: it is storing a leader's entries or a vote.
func (r *raftInstance) hasLostLeader(lastContact time.Time) bool {
	isListening := r.ctx.Err() == nil && r.raft.State() == raft.Follower && !r.logs.IsWriting()
	return isListening && !r.raft.LastContact().After(lastContact)
}

// silentVoter is the response of another voter that is not the leader.
type silentVoter struct {
	leaderSilence
	id    raft.ServerID
	since time.Time // time of its last contact, by the local clock
}

// querySilentVoters queries the other voters for the time since their last contact with a leader.
// It returns when all of them have responded or, after the deadline, when enough for a majority
// have.
func (r *raftInstance) querySilentVoters(lastContact, deadline time.Time, roundTrip time.Duration) (list []silentVoter) {
	timeout := unknownPeerTimeout
	if roundTrip > 0 {
		timeout = callRoundTrips*roundTrip + campaignRetry // there may be no connection yet
	}
	ctx, cancel := context.WithTimeout(r.ctx, timeout)
	defer cancel()

	answers := make(chan *silentVoter)
	pending := 0
	needed := countVoters(r.servers()) / 2 // a majority together with this node
	for _, s := range r.servers() {
		if s.Suffrage != raft.Voter || string(s.ID) == r.id {
			continue
		}
		pending++
		go func() {
			select {
			case answers <- r.querySilentVoter(ctx, s.ID):
			case <-ctx.Done():
			}
		}()
	}

	timer := time.NewTimer(time.Until(deadline))
	defer timer.Stop()
	isLate := false
	for pending > 0 && (!isLate || len(list) < needed) {
		select {
		case voter := <-answers:
			pending--
			if voter != nil && voter.SilentMS > 0 {
				list = append(list, *voter)
			}
		case <-timer.C:
			isLate = true
		case <-ctx.Done():
			return list
		}
	}
	return list
}

// querySilentVoter returns the response of one voter, or nil if there is none.
func (r *raftInstance) querySilentVoter(ctx context.Context, id raft.ServerID) *silentVoter {
	start := time.Now()
	silence, err := r.queryLeaderSilence(ctx, string(id))
	if err != nil {
		return nil
	}

	// Only durations are exchanged, so the clocks need not agree. The response is assumed to be
	// half a round trip old.
	now := time.Now()
	silentFor := time.Duration(silence.SilentMS)*time.Millisecond + now.Sub(start)/2
	return &silentVoter{leaderSilence: silence, id: id, since: now.Add(-silentFor)}
}

// canWin reports whether a majority of the voters has lost contact with the leader and would vote
// for node id, whose log local describes. yields reports whether another voter should start the election
// instead: the longer log decides, then the higher priority, then the lower ID. list contains the responses
// of the other voters, and now is the time at which the heartbeat timeout of this node expires.
func canWin(
	id string, local leaderSilence, voters int, list []silentVoter, now time.Time, timeout, roundTrip time.Duration,
) (hasMajority, yields bool) {
	votes := 1
	for _, voter := range list {
		if now.Sub(voter.since) < time.Duration(silentFraction*float64(timeout)) {
			continue // it may still have a leader
		}

		switch {
		case voter.isBehind(local):
			votes++
		case local.isBehind(voter.leaderSilence):
			yields = true // it would not vote for a shorter log
		case voter.Priority != local.Priority:
			votes++
			yields = yields || voter.Priority > local.Priority
		default:
			votes++
			// It starts an election when its own timeout expires, unless it hears of this one
			// first. Usually, both had their last contact at the same time.
			if remaining := voter.since.Add(timeout).Sub(now); remaining < roundTrip+campaignSpacing && string(voter.id) < id {
				yields = true
			}
		}
	}
	return votes > voters/2, yields
}
