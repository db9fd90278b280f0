package replication

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// termConfirmations contains the latest proof of each follower that it has seen no later term than
// that of this leader. Responses that the Transport repeats or makes up are no proof.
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
		return id == t.config.LocalID || c.latest[id].term == term && c.latest[id].sent.After(moment)
	})
}
