package replication

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// CommitNotifier sends followers what the Raft library would send later: entries that the leader is
// still writing to its disk (appendPipeline), and notifications of commits. The library announces a
// commit with the next entry, which the leader must first sync, or after the commit timeout. Until
// then, clients of a follower would wait. A notification is a regular AppendEntries message without
// entries that follows the committed entry, in the term of both. It remains valid, so it may arrive
// late or twice (Raft section 5.3). Only followers that were sent the entry receive it, after the
// entry.
type CommitNotifier struct {
	trans   *Transport
	header  raft.RPCHeader
	created time.Time

	mu        sync.Mutex
	index     uint64 // index of the newest committed entry of this leader
	term      uint64 // term of that entry
	followers map[raft.ServerID]*follower
	newest    uint64 // index of the last entry appended to the log of this node
}

// follower is the replication state of a follower in one term.
//
// CommitNotifier.mu protects it. address and term never change, and match never decreases: after a
// rejection, or with another term, address or disk, the whole value is replaced. Only match proves that
// entries are on the follower's disk. sent is optimistic, and returns to match when a pipeline
// stops.
type follower struct {
	address        raft.ServerAddress
	term           uint64          // term of this leader
	match          uint64          // last entry known to be replicated
	sent           uint64          // last entry replicated or in flight
	notifiedCommit uint64          // last commit index sent
	leaderCommit   uint64          // highest commit index that the Raft library has tried to send
	lastConfirmed  confirmation    // see skipRepetition
	lastLate       time.Time       // when a message was last late or failed
	released       chan struct{}   // closed to end the wait in skipRepetition; may be nil
	pipeline       *appendPipeline // nil: the Raft library sends entries

	progress chan struct{}              // closed with the next response, or when the pipeline stops
	resp     raft.AppendEntriesResponse // last response on the pipeline
}

// signalProgress wakes all goroutines that wait for a response. The caller holds n.mu.
func (f *follower) signalProgress() {
	close(f.progress)
	f.progress = make(chan struct{})
}

// follower returns the state of a follower in a term. The caller holds n.mu.
func (n *CommitNotifier) follower(id raft.ServerID, address raft.ServerAddress, term uint64) *follower {
	f := n.followers[id]
	if f == nil || f.term != term || f.address != address {
		if f != nil {
			n.discard(id, f)
		}
		f = &follower{address: address, term: term, progress: make(chan struct{})}
		n.followers[id] = f
	}
	return f
}

// recordAppended records that a follower accepted a message of the Raft library. Heartbeats contain
// no index.
func (n *CommitNotifier) recordAppended(id raft.ServerID, address raft.ServerAddress, args *raft.AppendEntriesRequest, sent time.Time) {
	if args.PrevLogEntry == 0 {
		return
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	f := n.follower(id, address, args.Term)
	f.match = max(f.match, endIndex(args))
	f.notifiedCommit = max(f.notifiedCommit, args.LeaderCommitIndex)
	f.sent = max(f.sent, f.match)
	f.lastConfirmed = confirmation{endIndex(args), args.LeaderCommitIndex, sent}

	if f.pipeline == nil {
		n.startPipeline(id, f)
	}
	n.notifyCommit(f)
}

// recordRejected discards the state of a follower that rejected a message, since it may have lost
// its disk. Late responses on its pipeline only change the discarded state.
func (n *CommitNotifier) recordRejected(id raft.ServerID, term uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if f := n.followers[id]; f != nil && f.term == term {
		n.discard(id, f)
	}
}

// discard removes the state of a follower. The caller holds n.mu.
func (n *CommitNotifier) discard(id raft.ServerID, f *follower) {
	f.release()
	if f.pipeline != nil {
		n.stopPipeline(f, f.pipeline)
	}
	delete(n.followers, id)
}

// OnCommit records a committed entry and notifies the followers. There are none on a node that is
// not the leader.
func (n *CommitNotifier) OnCommit(index, term uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.index = index
	n.term = term
	for _, f := range n.followers {
		n.notifyCommit(f)
	}
}

// notifyCommit sends a commit notification if the follower needs one. A leader that cannot commit
// further entries sends none. The caller holds n.mu.
func (n *CommitNotifier) notifyCommit(f *follower) {
	connected := f.pipeline != nil && f.term == n.term
	lacksOnlyCommit := f.sent >= n.index && f.notifiedCommit < n.index
	if !connected || !lacksOnlyCommit {
		return
	}
	if n.trans.Health.Stalled() || n.trans.isHalted() {
		return
	}

	f.enqueue(raft.AppendEntriesRequest{
		RPCHeader:         n.header,
		Term:              n.term,
		PrevLogEntry:      n.index,
		PrevLogTerm:       n.term,
		LeaderCommitIndex: n.index,
	})
}

// startPipelines starts the pipelines to all followers when this node becomes the leader. Like the
// Raft library, it assumes that their logs match that of this node. The caller holds n.mu.
func (n *CommitNotifier) startPipelines(term uint64, last raftlog.End) {
	for _, s := range n.trans.Followers() {
		if f := n.follower(s.ID, n.trans.withDisk(s.ID, s.Address), term); f.pipeline == nil {
			f.sent = last.Index
			n.startPipeline(s.ID, f)
		}
	}
}

// matchIndex returns the index of the last entry that a follower is known to have.
func (n *CommitNotifier) matchIndex(id raft.ServerID) uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	if f := n.followers[id]; f != nil {
		return f.match
	}
	return 0
}

// HasEntries reports whether a follower has accepted all entries up to index from this leader in a
// term, on the disk that counts now.
func (n *CommitNotifier) HasEntries(id raft.ServerID, term, index uint64) bool {
	n.mu.Lock()
	defer n.mu.Unlock()

	f := n.followers[id]
	hasAccepted := f != nil && f.term == term && f.match >= index
	return hasAccepted && n.trans.checkDisk(id, f.address) == nil
}
