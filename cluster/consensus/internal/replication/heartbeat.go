package replication

import (
	"bytes"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// heartbeatsPerTimeout is the number of heartbeats that are sent to a distant node per
	// heartbeat timeout, whether or not it responds. Nodes with a shorter round trip receive one at
	// a time.
	heartbeatsPerTimeout = 8
	// maxHeartbeatsInFlight limits the unanswered heartbeats to a node, each on its own connection.
	maxHeartbeatsInFlight = transportPool
	// contactRoundTrips is the number of round trips for which a distant node counts as reachable
	// after a response. A new leader has no response of its own term for at least one round trip.
	contactRoundTrips = 3
)

// heartbeatState tracks the heartbeats to one node.
type heartbeatState struct {
	inFlight int
	answered chan struct{} // closed with the next response
	resp     raft.AppendEntriesResponse
}

// isHeartbeat reports whether a message of the Raft library is a heartbeat.
func isHeartbeat(args *raft.AppendEntriesRequest) bool {
	return args.PrevLogEntry == 0 && len(args.Entries) == 0 && args.LeaderCommitIndex == 0
}

// sendHeartbeats sends heartbeats to a distant node at regular intervals until any of them is
// answered. The Raft library sends the next heartbeat only after a response to the previous one:
// followers would receive one per round trip, and none for three round trips if a packet is lost.
// With separate connections, heartbeats do not wait for each other.
func (t *Transport) sendHeartbeats(
	id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	t.mu.Lock()
	state := t.heartbeats[id]
	if state == nil {
		state = &heartbeatState{answered: make(chan struct{})}
		t.heartbeats[id] = state
	}
	answered := state.answered
	t.mu.Unlock()
	failed := make(chan error, maxHeartbeatsInFlight)
	ticker := time.NewTicker(t.heartbeatInterval)
	defer ticker.Stop()
	for {
		t.mu.Lock()
		if state.inFlight < maxHeartbeatsInFlight {
			state.inFlight++
			go t.sendHeartbeat(state, id, target, *args, failed)
		}
		t.mu.Unlock()
		select {
		case <-answered:
			t.mu.Lock()
			*resp = cloneResponse(state.resp)
			t.mu.Unlock()
			return nil
		case err := <-failed:
			return err
		case <-ticker.C:
			// This response is made up to keep the library's lease. It is recorded neither as an
			// exchange nor as a confirmation, so it cannot extend HasLease or confirm a read.
			if t.hasRecentContact(id) {
				*resp = raft.AppendEntriesResponse{Term: args.Term, Success: true}
				return nil
			}
		}
	}
}

func (t *Transport) sendHeartbeat(
	state *heartbeatState, id raft.ServerID, target raft.ServerAddress, args raft.AppendEntriesRequest, failed chan<- error,
) {
	var resp raft.AppendEntriesResponse
	sent := time.Now()
	err := sendToDisk(t, t.NetworkTransport.AppendEntries, id, target, &args, &resp)
	t.recordExchange(id, sent, err)
	if err == nil {
		t.confirmations.record(id, args.Term, sent, &resp)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	state.inFlight--
	if err != nil {
		failed <- err // the channel has room for all heartbeats
		return
	}
	state.resp = resp
	close(state.answered)
	state.answered = make(chan struct{})
}

// cloneResponse returns a copy of a stored response that shares no memory with it. The library
// decodes its next response into the slices of the previous one.
func cloneResponse(resp raft.AppendEntriesResponse) raft.AppendEntriesResponse {
	resp.ID = bytes.Clone(resp.ID)
	resp.Addr = bytes.Clone(resp.Addr)
	return resp
}

// hasRecentContact reports whether a distant node responded so recently that the next response
// cannot be expected yet.
func (t *Transport) hasRecentContact(id raft.ServerID) bool {
	t.mu.Lock()
	heard := t.lastExchange[id].heard
	t.mu.Unlock()
	return time.Since(heard) < t.contactAllowance(id)
}

// isDistant reports whether heartbeats to a node are sent before the previous one is answered.
func (t *Transport) isDistant(id raft.ServerID) bool {
	return t.RoundTrips.Shortest(id) > t.heartbeatInterval
}

// contactAllowance returns the additional time for which a node may be silent because of its
// distance.
func (t *Transport) contactAllowance(id raft.ServerID) time.Duration {
	if !t.isDistant(id) {
		return 0
	}
	return contactRoundTrips * t.RoundTrips.Shortest(id)
}

// termConfirmations contains the latest proof of each follower that it has seen no later term than
// that of this leader. Responses that the Transport repeats or makes up prove nothing.
type termConfirmations struct {
	mu     sync.Mutex
	latest map[raft.ServerID]termConfirmation
	next   chan struct{} // closed with the next one; nil if nothing waits for it
}

type termConfirmation struct {
	term uint64
	sent time.Time // of the message that the follower answered
}

// record records the response of a follower to a message of a term.
func (c *termConfirmations) record(id raft.ServerID, term uint64, sent time.Time, resp *raft.AppendEntriesResponse) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// A rejection in the same term is a proof, too. The time of sending counts, since a response
	// may have been on its way while the follower voted for another leader.
	if resp.Term != term || sent.Before(c.latest[id].sent) {
		return
	}
	if c.latest == nil {
		c.latest = map[raft.ServerID]termConfirmation{}
	}
	c.latest[id] = termConfirmation{term, sent}
	if c.next != nil {
		close(c.next)
		c.next = nil
	}
}

// NextConfirmation returns a channel that is closed when the result of IsTermConfirmed may change.
func (t *Transport) NextConfirmation() <-chan struct{} {
	c := &t.confirmations
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.next == nil {
		c.next = make(chan struct{})
	}
	return c.next
}

// IsTermConfirmed reports whether a majority of the voters was still in a term when it answered
// messages that were sent after the given time. The caller checks this for its own node.
func (t *Transport) IsTermConfirmed(configuration raft.Configuration, term uint64, moment time.Time) bool {
	c := &t.confirmations
	c.mu.Lock()
	defer c.mu.Unlock()
	return isMajority(configuration, func(id raft.ServerID) bool {
		return id == t.config.LocalID || (c.latest[id].term == term && c.latest[id].sent.After(moment))
	})
}
