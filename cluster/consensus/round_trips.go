package consensus

import (
	"cmp"
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/internal/progress"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
)

const (
	// measureInterval is the interval at which a node measures the round trips to the voters. This
	// also keeps the connections open that an election needs, so that it does not wait for
	// handshakes.
	measureInterval = 10 * time.Second
	// remeasureDelay is the minimum time between measurements after a new connection: a restarted
	// node has lost its previous connections.
	remeasureDelay = time.Second
	// measureTimeout limits a measurement. The first one may wait for handshakes.
	measureTimeout = 10 * time.Second
	// probeSize exceeds the size of a jumbo frame, in bytes.
	probeSize = 10 << 10
	// electionRoundTrips is the number of round trips that an election may take: a pre-vote and a
	// vote, each up to twice as long as usual.
	electionRoundTrips = 4
	// callRoundTrips is the number of round trips added to timeouts of operations that need a few
	// messages.
	callRoundTrips = 4
)

// requestMeasurement schedules a measurement soon.
func (n *Node) requestMeasurement() { signal(n.measureRequests) }

// quorumRoundTrip returns the round trip to the most distant node on which a change or an election
// depends.
func (r *raftInstance) quorumRoundTrip() time.Duration {
	_, leader := r.raft.LeaderWithID()
	servers := r.servers()
	self := raft.ServerID(r.id)
	return max(r.roundTrips.ToQuorum(servers, self, leader), r.roundTrips.Shortest(leader))
}

// ScaleTimeout returns the timeout for an operation that may take the given time on nearby nodes. It
// adds time for the distance of the nodes. It is safe for concurrent use.
func (n *Node) ScaleTimeout(near time.Duration) time.Duration {
	r := n.state.running.Load()
	if r == nil {
		return near
	}

	farthest := time.Duration(0)
	for _, s := range r.servers() {
		farthest = max(farthest, n.roundTrips.Shortest(s.ID))
	}
	return near + callRoundTrips*farthest
}

// measureRoundTrips measures the round trips to the voters until r is closed. A leader measures
// those to all nodes.
func (r *raftInstance) measureRoundTrips() {
	timer := time.NewTimer(0)
	defer timer.Stop()

	var last time.Time
	for {
		select {
		case <-timer.C:
		case <-r.measureRequests:
			timer.Reset(remeasureDelay - time.Since(last))
			continue
		case <-r.links.requests:
			r.checkVoterLinks()
			continue
		case <-r.ctx.Done():
			return
		}

		last = time.Now()
		for _, s := range r.servers() {
			if string(s.ID) != r.id && (s.Suffrage == raft.Voter || r.raft.State() == raft.Leader) {
				r.wg.Go(func() { r.measurePeer(s) })
			}
		}
		timer.Reset(measureInterval)
	}
}

// measurePeer measures the round trip to a node. It first opens the connections that a new leader
// needs, for Raft and for calls. It then measures again, since the first message may have waited
// for a connection.
func (r *raftInstance) measurePeer(s raft.Server) {
	var calls sync.WaitGroup
	sendAppend := func() { r.transport.Measure(s) }
	calls.Go(sendAppend)
	calls.Go(func() { r.callPeer(s, r.calls, 0, (*progress.Forwarding).RecordCall) })
	calls.Go(func() { r.checkLink(s) }) // opens the connection of smallCalls
	r.ifLeader(s, func(f *progress.Forwarding) {
		if f.NeedsProbe() { // on another connection, since a lost packet blocks the changes behind it
			calls.Go(func() { r.callPeer(s, r.probeCalls, probeSize, (*progress.Forwarding).RecordProbe) })
		}
	})

	sendAppend()
	calls.Wait()
	if r.ctx.Err() == nil {
		sendAppend()
	}
}

// callPeer sends a call with a padding that the receiver ignores, and records the outcome if s is the leader.
func (r *raftInstance) callPeer(s raft.Server, pool *peerconn.ClientPool, padding int, record func(*progress.Forwarding, time.Time, bool)) {
	ctx, cancel := context.WithTimeout(r.ctx, measureTimeout)
	defer cancel()
	_, err := pool.Call(ctx, string(s.ID), callLeaderSilence, make([]byte, padding))
	r.ifLeader(s, func(f *progress.Forwarding) { record(f, time.Now(), err == nil) })
}

func (r *raftInstance) ifLeader(s raft.Server, use func(*progress.Forwarding)) {
	if _, leader := r.raft.LeaderWithID(); leader == s.ID {
		r.progress.withForwarding(string(leader), use)
	}
}

// leaderSilence is the time since a node last heard from a leader, and the end of its log. Nodes
// exchange it to decide which of them starts an election.
type leaderSilence struct {
	SilentMS int64  `json:"for"` // milliseconds since the last contact with a leader; 0: it leads, is writing or may not vote
	Term     uint64 `json:"term"`
	Index    uint64 `json:"index"` // index of the last entry; Term is its term
	// Priority decides between voters with equal logs: the higher one starts the election.
	Priority int `json:"priority,omitempty"`
}

// Values of leaderSilence.Priority.
const (
	priorityWitness = 1
	priorityFull    = 2
)

// isBehind reports whether the log ends before the other one.
func (s leaderSilence) isBehind(o leaderSilence) bool {
	return cmp.Or(cmp.Compare(s.Term, o.Term), cmp.Compare(s.Index, o.Index)) < 0
}

func (r *raftInstance) leaderSilence() leaderSilence {
	s := leaderSilence{Priority: priorityFull}
	if r.self.Witness {
		s.Priority = priorityWitness
	}

	if r.raft.State() == raft.Leader || r.logs.IsWriting() { // see hasLostLeader
		return s
	}
	if r.checkMayVote() != nil { // no node may start an election that counts on this vote
		return s
	}

	if r.transport.CheckMayCampaign() == nil { // otherwise, other nodes must not wait for this node's election
		_, last := r.logs.Ends()
		s.Term = last.Term
		s.Index = last.Index
	}
	s.SilentMS = max(r.sinceContact().Milliseconds(), 1)
	return s
}

func (r *raftInstance) queryLeaderSilence(ctx context.Context, id string) (s leaderSilence, err error) {
	answer, err := r.smallCalls.Call(ctx, id, callLeaderSilence, nil)
	if err == nil {
		err = json.Unmarshal(answer, &s)
	}
	return s, err
}

// sinceContact returns the time since the last contact with a leader, or since the start if that is
// shorter, which allows time for the first election.
func (r *raftInstance) sinceContact() time.Duration {
	return min(time.Since(r.raft.LastContact()), time.Since(r.started))
}
