package replication

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// busyChecksPerLease is the number of times per leader lease that a waiting heartbeat checks
// whether the main loop is writing.
const busyChecksPerLease = 5

// Consumer returns all incoming messages, for the main loop of Raft.
func (t *Transport) Consumer() <-chan raft.RPC { return t.incoming }

// forwardMessages passes all messages except heartbeats to the main loop.
func (t *Transport) forwardMessages(done <-chan struct{}) {
	for {
		select {
		case rpc := <-t.NetworkTransport.Consumer():
			switch request := rpc.Command.(type) {
			case *raft.RequestVoteRequest:
				identified := identifyCandidate(*request) // first, since the vote is stored under the true ID
				identified.ID = t.standInFor(request.ID, request.LastLogIndex, request.LastLogTerm)
				rpc.Command = identified
			case *raft.RequestPreVoteRequest:
				// The candidate would raise its term for an election that it cannot win.
				if t.checkMayVote() != nil {
					rpc.Respond(&raft.RequestPreVoteResponse{RPCHeader: t.Notifier.header, Term: request.Term}, nil)
					continue
				}
				request.ID = t.standInFor(request.ID, request.LastLogIndex, request.LastLogTerm)
			}

			select {
			case t.incoming <- rpc:
			case <-done:
				return
			}
		case <-done:
			return
		}
	}
}

// standInFor returns the ID for a received request for a vote or pre-vote.
func (t *Transport) standInFor(candidate []byte, lastIndex, lastTerm uint64) []byte {
	if t.StandInFor == nil {
		return candidate
	}
	return []byte(t.StandInFor(raft.ServerID(candidate), raftlog.End{Index: lastIndex, Term: lastTerm}))
}

// forwardHeartbeat passes a heartbeat to the main loop. If that waits for a slow disk, it responds
// itself, since the leader would lose its lease with each entry. This changes no state. The
// response still proves that this node has not voted in a later term, since Raft enters a term
// before it votes.
func (t *Transport) forwardHeartbeat(rpc raft.RPC) {
	term := rpc.Command.(*raft.AppendEntriesRequest).Term
	mainLoop := t.incoming
	response := make(chan raft.RPCResponse, 1)
	// A follower of this term answers without a write. It needs no ticker, which would wake up an idle
	// process even after Stop.
	if t.IsFollowing != nil && t.IsFollowing(term) {
		select {
		case mainLoop <- rpc:
			return
		default:
		}
	}
	check := time.NewTicker(t.config.LeaderLeaseTimeout / busyChecksPerLease)
	defer check.Stop()
	for {
		select {
		case mainLoop <- raft.RPC{Command: rpc.Command, RespChan: response}:
			mainLoop = nil
		case r := <-response:
			rpc.Respond(r.Response, r.Error)
			return
		case <-check.C:
			if t.WritingTerm != nil && t.WritingTerm() == term && !t.Health.Degraded() {
				rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: t.Notifier.header, Term: term, Success: true}, nil)
				return
			}
		case <-t.ctx.Done():
			return // the connection ends with the transport
		}
	}
}

// unreachableCheckInterval is the interval at which a failed message checks whether this node still
// replicates to the follower.
const unreachableCheckInterval = 250 * time.Millisecond

// waitUntilReachable delays the failure of a message to a follower until a heartbeat succeeds.
// After each failure, the Raft library doubles the pause before the next message, up to ten
// seconds, and does not end the pause when the follower returns.
func (t *Transport) waitUntilReachable(id raft.ServerID, target raft.ServerAddress, term uint64) {
	if !t.isReplicatingTo(id, target, term) {
		return
	}
	t.mu.Lock()
	reachable := t.reachable[id]
	if reachable == nil {
		reachable = make(chan struct{})
		t.reachable[id] = reachable
	}
	t.mu.Unlock()
	check := time.NewTicker(unreachableCheckInterval)
	defer check.Stop()
	for {
		select {
		case <-reachable:
			return
		case <-check.C:
			if !t.isReplicatingTo(id, target, term) {
				return
			}
		case <-t.ctx.Done():
			return
		}
	}
}

// signalReachable releases the messages that wait for a follower. The caller holds t.mu.
func (t *Transport) signalReachable(id raft.ServerID) {
	if reachable := t.reachable[id]; reachable != nil {
		close(reachable)
		delete(t.reachable, id)
	}
}
