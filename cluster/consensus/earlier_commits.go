package consensus

import (
	"context"
	"time"
)

// A restarted node serves the data that it had when it stopped. If its address has changed, the leader may
// not reach it for a long time, so the node asks the leader itself what it has missed.

// leaderPatience is the time for which AwaitEarlierCommits waits for a response of the leader.
const leaderPatience = 3 * time.Second

// AwaitEarlierCommits waits until this node has applied the changes that were committed before the call.
// It gives up if it finds no leader, or if none has responded for leaderPatience.
func (n *Node) AwaitEarlierCommits(ctx context.Context) {
	var wanted uint64 // 0 until a leader has responded
	for responded := time.Now(); time.Since(responded) < leaderPatience && ctx.Err() == nil; {
		leader := n.askForLeader(ctx)
		if leader == "" && wanted == 0 {
			return
		}

		if index, err := n.commitIndexOf(ctx, leader); err == nil {
			responded = time.Now()
			if wanted == 0 { // a later index could keep a node that is catching up from ever being ready
				wanted = max(index, bootstrapIndex)
			}
		}

		if n.awaitIndex(ctx, wanted) {
			return
		}
	}
}

// askForLeader returns the ID of the leader, or "". Until a leader has reached this node, it asks the members.
func (n *Node) askForLeader(ctx context.Context) string {
	if known, _ := n.state.knownLeader(); known.id != "" {
		return known.id
	}

	// The members that are down must not delay the response of the leader for long.
	for _, peer := range n.peers.probe(ctx, n.addresses.Hints(), n.ScaleTimeout(pollTimeout)) {
		if peer.Leads {
			return peer.ID
		}
	}
	return ""
}

// commitIndexOf returns the index for a linearizable read, from a leader that Raft need not know.
func (n *Node) commitIndexOf(ctx context.Context, leader string) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, leaderPatience)
	defer cancel()

	switch leader {
	case "":
		return 0, errNoLeaderKnown
	case n.id:
		return n.reader.confirmIndexOnce(ctx)
	}
	return n.reader.askLeader(ctx, leader, nil)
}

// awaitIndex reports whether this node applies an index within one poll. 0 stands for an unknown index.
func (n *Node) awaitIndex(ctx context.Context, index uint64) bool {
	ctx, cancel := context.WithTimeout(ctx, n.tuning.Poll)
	defer cancel()

	if index > 0 && n.WaitApplied(ctx, index) == nil {
		return true
	}
	<-ctx.Done()
	return false
}
