package replication

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// StartElection starts an election on this node without a pre-vote; the caller has queried the
// other voters. It uses the message with which a leader transfers leadership.
func (t *Transport) StartElection() error {
	local := t.localTransport(transportTimeout)
	defer local.Close()
	return local.TimeoutNow(t.config.LocalID, t.LocalAddr(), &raft.TimeoutNowRequest{RPCHeader: t.Notifier.header},
		new(raft.TimeoutNowResponse))
}

// localTransport returns a transport to the Raft instance of this node. A timeout of 0 means none.
// The caller must close it.
func (t *Transport) localTransport(timeout time.Duration) *raft.NetworkTransport {
	return raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:          t.stream.Loopback(),
		MaxPool:         0, // Close leaves idle connections open
		MaxRPCsInFlight: 1,
		Timeout:         timeout,
		Logger:          t.config.Logger,
	})
}

// TriggerElection makes a node start an election although it has a leader. It returns nil when the
// node has done so. If ctx ends first, the node may still do so later.
func (t *Transport) TriggerElection(ctx context.Context, successor raft.Server) error {
	answered := make(chan error, 1)
	go func() { // the library may wait for ten seconds
		answered <- t.TimeoutNow(successor.ID, successor.Address,
			&raft.TimeoutNowRequest{RPCHeader: t.Notifier.header}, new(raft.TimeoutNowResponse))
	}()
	select {
	case err := <-answered:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Successors returns the voters that responded to this leader within maxAge, sorted by how much of
// its log they have. Other voters may already have a new leader, which must not be disturbed: a
// process that was suspended looks like one with a stalled disk.
func (t *Transport) Successors(servers []raft.Server, self raft.ServerID, maxAge time.Duration) []raft.Server {
	now := time.Now()
	t.mu.Lock()
	voters := slices.DeleteFunc(slices.Clone(servers), func(s raft.Server) bool {
		return s.Suffrage != raft.Voter || s.ID == self || now.Sub(t.lastExchange[s.ID].answered) >= maxAge
	})
	t.mu.Unlock()
	slices.SortStableFunc(voters, func(a, b raft.Server) int {
		return cmp.Compare(t.Notifier.matchIndex(b.ID), t.Notifier.matchIndex(a.ID))
	})
	return voters
}
