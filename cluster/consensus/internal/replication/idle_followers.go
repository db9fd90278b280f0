package replication

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/store/util/sleep"
)

// The Raft library sends an idle follower about twenty messages per second: heartbeats, and empty
// AppendEntries messages with the commit index. Neither elections nor the lease depend on
// non-voters, so one message within their heartbeat timeout is sufficient. Preferably this is an
// empty AppendEntries message, which also detects a follower that has lost its log.
//
// Voters get all heartbeats. The empty messages use another connection, and thus keep the contact
// while TCP repeats a lost heartbeat. So they pause only while heartbeats are answered promptly.

const (
	// promptPerLease is the lease of a leader divided by the time in which a prompt response arrives.
	promptPerLease = 10
	// quietTimeouts is the number of heartbeat timeouts for which empty messages to a voter continue
	// after a late or failed message. It is also their longest pause.
	quietTimeouts = 10
)

// isNonVoter reports whether a follower is known not to vote.
func (t *Transport) isNonVoter(id raft.ServerID) bool { return t.IsNonVoter != nil && t.IsNonVoter(id) }

// delayHeartbeat waits while a non-voter has answered a message that was sent within two thirds of
// the heartbeat timeout.
func (t *Transport) delayHeartbeat(id raft.ServerID, target raft.ServerAddress, term uint64) {
	for t.isNonVoter(id) && t.isReplicatingTo(id, target, term) {
		t.mu.Lock()
		last := t.lastExchange[id]
		t.mu.Unlock()
		wait := time.Until(last.answered.Add(t.config.HeartbeatTimeout * 2 / 3))
		if wait <= 0 || !last.ok {
			return
		}
		if !sleep.For(t.ctx, wait) {
			return
		}
	}
}

// skipRepetition holds back a message that would tell a follower only what it has confirmed in the
// current period. It returns false if the message is to be sent now, and true if it is superseded.
// The periods of all followers end together, since waking up costs an idle leader more than sending.
func (n *CommitNotifier) skipRepetition(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest) bool {
	t := n.trans
	isIdle := args.PrevLogEntry > 0 && len(args.Entries) == 0 && args.LeaderCommitIndex == args.PrevLogEntry
	if !isIdle || t.IsReplicating == nil {
		return false
	}

	isVoter := !t.isNonVoter(id)
	period := max(t.config.HeartbeatTimeout/2, 1)
	if isVoter {
		if t.isDistant(id) { // answerFromPipeline saves these messages
			return false
		}
		period = quietTimeouts * t.config.HeartbeatTimeout
	}

	n.mu.Lock()
	f := n.followers[id]
	isRepetition := f != nil && f.hasConfirmed(to, args) && n.newest <= args.PrevLogEntry
	if !isRepetition || (isVoter && time.Since(f.lastLate) < period) {
		n.mu.Unlock()
		return false
	}
	sent := f.lastConfirmed.sent
	released := make(chan struct{})
	f.release()
	f.released = released
	n.mu.Unlock()

	select {
	case <-released:
		if !isVoter { // a made-up response of a voter would extend the lease
			return true
		}
	case <-time.After(time.Until(sent.Add(period - sent.Sub(n.created)%period))):
	case <-t.ctx.Done():
	}
	return !t.isReplicatingTo(id, to, args.Term) // a message of a former leader would delay the election
}

// hasConfirmed reports whether the follower has accepted the same empty message. The caller holds n.mu.
func (f *follower) hasConfirmed(to raft.ServerAddress, args *raft.AppendEntriesRequest) bool {
	last := f.lastConfirmed
	isSameMessage := last.index == args.PrevLogEntry && last.commit == args.LeaderCommitIndex
	return f.term == args.Term && f.address == to && isSameMessage
}

// release ends the wait of a message in skipRepetition. The caller holds n.mu.
func (f *follower) release() {
	if f.released != nil {
		close(f.released)
		f.released = nil
	}
}

// signalAppended releases the messages in skipRepetition when entries up to index are appended.
func (n *CommitNotifier) signalAppended(index uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.newest = index
	for _, f := range n.followers {
		f.release()
	}
}

// resumeRepetitions is called when a message to a follower is late or has failed. The follower may
// have restarted, and then lacks the commit index.
func (n *CommitNotifier) resumeRepetitions(id raft.ServerID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if f := n.followers[id]; f != nil {
		f.lastLate = time.Now()
		f.release()
	}
}

// sendWatched sends a heartbeat, and resumes the empty messages as soon as its response is late.
func (t *Transport) sendWatched(
	id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	late := time.AfterFunc(t.config.LeaderLeaseTimeout/promptPerLease, func() { t.Notifier.resumeRepetitions(id) })
	defer late.Stop()
	return sendToDisk(t, t.NetworkTransport.AppendEntries, id, target, args, resp)
}

// confirmation is a message of the Raft library that a follower has accepted.
type confirmation struct {
	index, commit uint64 // its last entry and its commit index
	sent          time.Time
}
