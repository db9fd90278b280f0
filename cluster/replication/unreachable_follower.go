package replication

import (
	"time"

	"github.com/hashicorp/raft"
)

// unreachableCheckInterval is the interval at which a failed message checks whether this node still
// replicates to the follower.
const unreachableCheckInterval = 250 * time.Millisecond

// waitUntilReachable delays the failure of a message to a follower until a heartbeat succeeds.
// After each failure, the Raft library doubles the pause before the next message, up to ten
// seconds, and does not end the pause when the follower returns.
func (t *Transport) waitUntilReachable(id raft.ServerID, term uint64) {
	if t.IsReplicating == nil || !t.IsReplicating(id, term) {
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
			if !t.IsReplicating(id, term) {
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
