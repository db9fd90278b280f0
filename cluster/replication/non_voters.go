package replication

import (
	"time"

	"github.com/hashicorp/raft"
)

// The Raft library sends an idle follower about twenty messages per second: heartbeats, and empty
// AppendEntries messages with the commit index. Neither elections nor the lease depend on
// non-voters, so one message within their heartbeat timeout is sufficient. Preferably this is an
// empty AppendEntries message, which also detects a follower that has lost its log.

// isNonVoter reports whether a follower is known not to vote.
func (t *Transport) isNonVoter(id raft.ServerID) bool { return t.IsNonVoter != nil && t.IsNonVoter(id) }

// delayHeartbeat waits while a non-voter has answered a message that was sent within two thirds of
// the heartbeat timeout.
func (t *Transport) delayHeartbeat(id raft.ServerID, term uint64) {
	for t.isNonVoter(id) && t.IsReplicating(id, term) {
		t.mu.Lock()
		last := t.lastExchange[id]
		t.mu.Unlock()
		wait := time.Until(last.answered.Add(t.config.HeartbeatTimeout * 2 / 3))
		if wait <= 0 || !last.ok {
			return
		}
		select {
		case <-time.After(wait):
		case <-t.ctx.Done():
			return
		}
	}
}

// skipRepetition holds back a message that would tell a non-voter only what it has confirmed in the
// current period, which is half of the heartbeat timeout. It returns false if the message is to be
// sent now, and true if newer entries have superseded it. The periods of all non-voters end
// together, since waking up costs an idle leader more than sending.
func (n *CommitNotifier) skipRepetition(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest) bool {
	isIdle := args.PrevLogEntry > 0 && len(args.Entries) == 0 && args.LeaderCommitIndex == args.PrevLogEntry
	if !isIdle || !n.trans.isNonVoter(id) {
		return false
	}
	n.mu.Lock()
	var last confirmation
	if f := n.followers[id]; f != nil && f.term == args.Term && f.address == to && n.newest <= args.PrevLogEntry {
		last = f.lastConfirmed
	}
	if n.appended == nil {
		n.appended = make(chan struct{})
	}
	appended := n.appended
	n.mu.Unlock()
	if last.index != args.PrevLogEntry || last.commit != args.LeaderCommitIndex {
		return false
	}
	period := max(n.trans.config.HeartbeatTimeout/2, 1)
	select {
	case <-appended:
		return true
	case <-time.After(time.Until(last.sent.Add(period - last.sent.Sub(n.created)%period))):
	case <-n.trans.ctx.Done():
	}
	return false
}

// signalAppended releases the messages in skipRepetition when entries up to index are appended.
func (n *CommitNotifier) signalAppended(index uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.newest = index
	if n.appended != nil {
		close(n.appended)
		n.appended = nil
	}
}

// confirmation is a message of the Raft library that a follower has accepted.
type confirmation struct {
	index, commit uint64 // its last entry and its commit index
	sent          time.Time
}
