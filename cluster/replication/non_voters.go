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

// isRedundant reports whether a message would tell a non-voter only what it has confirmed within
// half of the heartbeat timeout.
func (n *CommitNotifier) isRedundant(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest) bool {
	if args.PrevLogEntry == 0 || len(args.Entries) > 0 || !n.trans.isNonVoter(id) {
		return false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	f := n.followers[id]
	if f == nil || f.term != args.Term || f.address != to {
		return false
	}
	last := f.lastConfirmed
	isSame := last.index == args.PrevLogEntry && last.commit == args.LeaderCommitIndex
	return isSame && time.Since(last.sent) < n.trans.config.HeartbeatTimeout/2
}

// confirmation is a message of the Raft library that a follower has accepted.
type confirmation struct {
	index, commit uint64 // its last entry and its commit index
	sent          time.Time
}
