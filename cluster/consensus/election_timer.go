package consensus

import (
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/store/util/scheduling"
)

// This file decides when a voter that has lost its leader starts an election. The Raft library checks the
// heartbeat timeout at random intervals of one to two timeouts, so it may notice the loss up to three
// timeouts late. Two mechanisms are faster:
//
//   - A *campaign* (campaign.go) asks the other voters one round trip before the timeout. If a majority has
//     lost the leader, too, one node starts an election without a pre-vote.
//   - The *library's election* is the fallback if a campaign fails. checkTimeoutNow makes the
//     library check its timeout at once. It then decides as usual, and its pre-vote prevents slow nodes from
//     disturbing a leader.
//
// For example, with a timeout of 750 ms and a round trip of 10 ms, the campaign begins 740 ms after the last
// contact. The fallback follows after 750 ms, plus 320 ms for the campaign (two round trips and three times
// campaignSpacing), plus a jitter of up to a quarter of the timeout.

const (
	// electionCheckInterval is the interval at which a candidate or the only voter checks its
	// state.
	electionCheckInterval = 20 * time.Millisecond
	// idleCheckInterval applies to a leader that is writing, and to a voter that has lost its leader.
	idleCheckInterval = 100 * time.Millisecond
	// electionSpread divides the heartbeat timeout. The result is the period over which nodes randomly spread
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

// electionTimer is the state of runElectionTimer. Only its goroutine uses it.
type electionTimer struct {
	r     *raftInstance
	timer *time.Timer // for the next check

	// silentSince is the latest of the start, the last contact with a leader, and the last call of
	// checkTimeoutNow.
	silentSince time.Time
	jitter      time.Duration // of the library's next election
	failed      failedElections

	campaignedFor time.Time  // the silentSince for which campaignIfLeaderLost was last called
	campaigning   sync.Mutex // held while it runs
	yieldedFor    time.Time  // start of the stalled write for which leadership was last yielded
}

// runElectionTimer starts an election as soon as the heartbeat timeout expires. It sleeps until the
// timeout can expire, since frequent wake-ups of an idle node take CPU time from queries.
func (r *raftInstance) runElectionTimer() {
	e := &electionTimer{r: r, timer: time.NewTimer(electionCheckInterval), silentSince: r.started, jitter: r.electionJitter()}
	defer e.timer.Stop()

	var deposed <-chan struct{}
	for {
		select {
		case <-e.timer.C:
			deposed = e.check()
		case <-deposed:
			deposed = nil
			e.timer.Reset(idleCheckInterval) // the library has yet to record this moment as the last contact
		case <-r.ctx.Done():
			return
		}
	}
}

func (r *raftInstance) electionJitter() time.Duration {
	return rand.N(r.config.Timeouts.Heartbeat/electionSpread + 1)
}

// check acts on the current state of Raft, and schedules the next check. If this node leads, it returns a
// channel that is closed when the leader changes, and otherwise nil.
func (e *electionTimer) check() (deposed <-chan struct{}) {
	r := e.r
	e.timer.Reset(electionCheckInterval) // unless a step below chooses another time

	_, leaderChanged := r.state.knownLeader() // before the state is read, so that no change is missed
	if contact := r.raft.LastContact(); contact.After(e.silentSince) {
		e.silentSince = contact
	}

	state := r.raft.State()
	timeout := r.heartbeatTimeout()
	r.setTimeouts(timeout, e.failed.timeout(r, state), state == raft.Candidate)

	switch state {
	case raft.Leader:
		e.checkAsLeader()
		return leaderChanged
	case raft.Follower:
		e.checkAsFollower(timeout)
	}
	return nil
}

// checkAsLeader yields the leadership once for each write that stalls.
func (e *electionTimer) checkAsLeader() {
	r := e.r
	e.timer.Reset(r.untilStallCheck())

	_, since, isStalled := r.logs.Hanging()
	if isStalled && !since.Equal(e.yieldedFor) && len(r.servers()) > 1 {
		e.yieldedFor = since
		r.wg.Go(r.yieldStalledLeadership)
	}
}

// checkAsFollower starts a campaign or the library's election if its time has come. timeout is the
// heartbeat timeout.
func (e *electionTimer) checkAsFollower(timeout time.Duration) {
	r := e.r
	servers := r.servers()
	if !hasVoter(servers, r.id) {
		e.timer.Reset(timeout / 2) // less than the timeout of a voter, in case it is promoted
		return
	}
	if countVoters(servers) == 1 { // there is no other leader to wait for
		e.startLibraryElection()
		return
	}

	// Nearby nodes elect their first leader with the library's method. A node that starts an
	// election without it and loses remains a candidate for more than a second, although there
	// is a leader.
	roundTrip := r.quorumRoundTrip()
	mayCampaign := !e.silentSince.Equal(r.started) || roundTrip >= campaignSpacing

	if mayCampaign && !e.silentSince.Equal(e.campaignedFor) {
		campaignAt := e.silentSince.Add(timeout - min(roundTrip, timeout/2))
		if remaining := time.Until(campaignAt); remaining > 0 {
			e.timer.Reset(remaining) // contact with a leader in the meantime postpones it
			return
		}
		e.startCampaign()
	}

	// The library's election is the fallback, so it waits until a campaign has had time to finish.
	electionAt := e.silentSince.Add(timeout + e.jitter)
	if mayCampaign {
		electionAt = electionAt.Add(2*roundTrip + 3*campaignSpacing)
	}
	if remaining := time.Until(electionAt); remaining > 0 {
		e.timer.Reset(min(remaining, idleCheckInterval))
		return
	}
	e.startLibraryElection()
}

// startCampaign calls campaignIfLeaderLost in the background, unless the previous call is still running.
func (e *electionTimer) startCampaign() {
	if !e.campaigning.TryLock() {
		return
	}

	lastContact := e.silentSince
	e.campaignedFor = lastContact
	e.r.wg.Go(func() {
		defer e.campaigning.Unlock()
		e.r.campaignIfLeaderLost(lastContact)
	})
}

func (e *electionTimer) startLibraryElection() {
	e.silentSince = time.Now()
	e.jitter = e.r.electionJitter()
	e.r.checkTimeoutNow()
}

// untilStallCheck returns the time until a leader looks for a stalled write. A write that has not
// begun cannot count as stalled before that.
func (r *raftInstance) untilStallCheck() time.Duration {
	// Unapplied entries also lead to a write: before a node applies them, it stores their index in a
	// file, the commit hint (package raftlog).
	if r.logs.IsWriting() || r.applied() < r.logs.ToApply() {
		return idleCheckInterval
	}
	return min(scheduling.UntilNextTick(time.Second), max(r.tuning.StallAfter, idleCheckInterval))
}

// checkTimeoutNow makes the Raft library check the heartbeat timeout immediately, or restarts its
// wait for votes. The library does so when the timeout shrinks, so this shortens it by a nanosecond
// and then restores it.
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
		*e = failedElections{term: r.transport.LastCampaignTerm(), since: time.Now()}
	} else if term := r.transport.LastCampaignTerm(); term != e.term && state == raft.Candidate {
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
