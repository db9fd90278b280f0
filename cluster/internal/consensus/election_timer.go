package consensus

import (
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/nameserver/scheduling"
)

const (
	// electionCheckInterval is the interval at which a candidate or the only voter checks its
	// state.
	electionCheckInterval = 20 * time.Millisecond
	// idleCheckInterval applies to a leader that is writing, and to a voter that has lost its leader.
	idleCheckInterval = 100 * time.Millisecond
	// electionSpread is the fraction of the heartbeat timeout over which nodes randomly spread
	// their elections after losing a leader.
	electionSpread = 4
	// timeoutStep is the granularity at which timeouts follow the round trip. maxElectionTimeout is
	// the maximum after repeated elections without a winner.
	timeoutStep        = 100 * time.Millisecond
	maxElectionTimeout = 10 * time.Second
	// electionWrites is the number of consecutive writes in an election: one for the term and two for
	// the vote, first at the candidate and then at a voter.
	electionWrites = 6
	// distantRoundTrip is the round trip above which the heartbeat timeout increases.
	distantRoundTrip = 250 * time.Millisecond
)

// runElectionTimer starts an election as soon as the heartbeat timeout expires. The Raft library
// checks the timeout at random intervals of one to two timeouts, so it may notice a lost leader up
// to three timeouts late. To make it check immediately, checkTimeoutNow shortens the timeout by a
// nanosecond. The library then decides as usual, and its pre-vote prevents slow nodes from
// disturbing a leader. Before that, campaignIfLeaderLost queries the other voters. The only voter
// of a cluster does not wait. The loop sleeps until the timeout can expire, since frequent wake-ups
// of an idle node take CPU time from queries.
func (r *raftInstance) runElectionTimer() {
	timer := time.NewTimer(electionCheckInterval)
	defer timer.Stop()
	randomDelay := func() time.Duration { return rand.N(r.config.Timeouts.Heartbeat/electionSpread + 1) }
	// last is the start of the current silence: the latest of the start, the last contact with a
	// leader, and the last call of checkTimeoutNow.
	last, delay := r.started, randomDelay()
	var yieldedFor time.Time   // start of the stalled write for which leadership was yielded
	var lastCampaign time.Time // last contact for which campaignIfLeaderLost was called
	var campaigning sync.Mutex
	var failed failedElections
	var deposed <-chan struct{} // nil unless this node leads
	for {
		select {
		case <-timer.C:
		case <-deposed:
			deposed = nil
			timer.Reset(idleCheckInterval) // the library has yet to record this moment as the last contact
			continue
		case <-r.ctx.Done():
			return
		}
		timer.Reset(electionCheckInterval)
		_, leaderChanged := r.state.knownLeader() // before the state is read, so that no change is missed
		deposed = nil
		if contact := r.raft.LastContact(); contact.After(last) {
			last = contact
		}
		state := r.raft.State()
		timeout := r.heartbeatTimeout()
		r.setTimeouts(timeout, failed.timeout(r, state), state == raft.Candidate)
		if state != raft.Follower {
			if state == raft.Leader {
				deposed = leaderChanged
				timer.Reset(r.untilStallCheck())
				if _, since, stalled := r.logs.Hanging(); stalled && !since.Equal(yieldedFor) && len(r.servers()) > 1 {
					yieldedFor = since
					r.wg.Go(r.yieldStalledLeadership)
				}
			}
			continue
		}
		servers := r.servers()
		voters := countVoters(servers)
		if !hasVoter(servers, r.id) {
			timer.Reset(timeout / 2) // less than the timeout of a voter, in case it is promoted
			continue
		}
		roundTrip := r.quorumRoundTrip()
		// Nearby nodes elect their first leader with the library's method. A node that starts an
		// election without it and loses remains a candidate for more than a second, although there
		// is a leader.
		first := last.Equal(r.started) && roundTrip < campaignSpacing
		// The library's election is the fallback, so it waits until a campaign has had time to
		// finish.
		extra := delay
		if !first {
			extra += 2*roundTrip + 3*campaignSpacing
		}
		if voters > 1 && !first && !last.Equal(lastCampaign) {
			if remaining := time.Until(last.Add(timeout - min(roundTrip, timeout/2))); remaining > 0 {
				timer.Reset(remaining) // contact with a leader in the meantime postpones it
				continue
			}
			if campaigning.TryLock() {
				contact := last
				lastCampaign = contact
				r.wg.Go(func() {
					defer campaigning.Unlock()
					r.campaignIfLeaderLost(contact)
				})
			}
		}
		if remaining := time.Until(last.Add(timeout + extra)); voters > 1 && remaining > 0 {
			timer.Reset(min(remaining, idleCheckInterval))
			continue
		}
		last = time.Now()
		delay = randomDelay()
		r.checkTimeoutNow()
	}
}

// untilStallCheck returns the time until a leader looks for a stalled write. A write that has not
// begun cannot count as stalled before that.
func (r *raftInstance) untilStallCheck() time.Duration {
	if r.logs.IsWriting() || r.applied() < r.logs.ToApply() { // the commit hint is written before entries are applied
		return idleCheckInterval
	}
	return min(scheduling.UntilNextTick(time.Second), max(r.tuning.StallAfter, idleCheckInterval))
}

// checkTimeoutNow makes the Raft library check the heartbeat timeout immediately, or restarts its
// wait for votes.
func (r *raftInstance) checkTimeoutNow() {
	c := r.raft.ReloadableConfig()
	current := c
	c.HeartbeatTimeout--
	if err := r.raft.ReloadConfig(c); err == nil {
		_ = r.raft.ReloadConfig(current) // cannot fail: these settings were valid before
	}
}

// heartbeatTimeout returns the time without contact after which a leader is considered lost. It
// increases with the distance of the nodes, where a few lost or late messages should not cause an
// election, which takes long. A non-voter adds the longer interval between its messages.
func (r *raftInstance) heartbeatTimeout() time.Duration {
	timeout := r.config.Timeouts.Heartbeat
	if r.isNonVoter(raft.ServerID(r.id)) {
		timeout += timeout / 2
	}
	return timeout + roundUpTimeout(r.quorumRoundTrip()-distantRoundTrip)
}

// roundUpTimeout rounds up to a multiple of timeoutStep, to avoid constant small changes.
func roundUpTimeout(d time.Duration) time.Duration {
	return (max(d, 0) + timeoutStep - 1) / timeoutStep * timeoutStep
}

// setTimeouts changes the timeouts of the Raft library. If inElection is set, they also apply to
// the current election.
func (r *raftInstance) setTimeouts(heartbeat, election time.Duration, inElection bool) {
	c := r.raft.ReloadableConfig()
	election = max(heartbeat, election)
	if c.HeartbeatTimeout == heartbeat && c.ElectionTimeout == election {
		return
	}
	c.HeartbeatTimeout = heartbeat
	c.ElectionTimeout = election
	if err := r.raft.ReloadConfig(c); err != nil {
		r.log.Debug("failed to change the timeouts of Raft", slog.Any("err", err))
		return
	}
	if inElection {
		r.checkTimeoutNow()
	}
}

// failedElections counts the elections without a winner since the last leader.
type failedElections struct {
	term  uint64 // term of the last one
	count int
	since time.Time // when a leader was last known
}

// timeout returns the timeout of the next election. It allows for the round trips and the writes of
// the votes, and doubles with each election without a winner. Writes from before the loss of the
// leader do not count, since the disk may have recovered.
func (e *failedElections) timeout(r *raftInstance, state raft.RaftState) time.Duration {
	minimum := r.config.Timeouts.Election
	writes := min(electionWrites*r.logs.VoteWriteTime(e.since), maxElectionTimeout)
	if needed := electionRoundTrips*r.quorumRoundTrip() + writes; needed > minimum {
		minimum = roundUpTimeout(needed)
	}
	if _, leader := r.raft.LeaderWithID(); leader != "" {
		e.count, e.term, e.since = 0, r.trans.LastCampaignTerm(), time.Now()
	} else if term := r.trans.LastCampaignTerm(); term != e.term && state == raft.Candidate {
		e.term = term
		e.count++
	}
	return e.backoff(minimum)
}

func (e *failedElections) backoff(minimum time.Duration) time.Duration {
	timeout := minimum
	for n := 1; n < e.count && timeout < maxElectionTimeout; n++ {
		timeout = min(2*timeout, maxElectionTimeout)
	}
	return timeout
}
