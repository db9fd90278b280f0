package consensus

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/peerconn"
)

// A heartbeat does not prove that a follower has current data, since small packets may pass where entries do
// not. So once per Tuning.Poll, the leader sends each follower a *target*: an index that includes every
// acknowledged change. A follower that does not apply its target becomes stale (staleness.go).

// targetTimeout is long since a timeout closes the connection, and a new one needs large packets
// for its TLS handshake.
const targetTimeout = 10 * time.Second

// leaderTarget is the request of callTarget, and part of each poll.
type leaderTarget struct {
	Term uint64 `json:"term"`
	// Target is the index that a current node has applied, unless IsWithheld is set.
	Target     uint64 `json:"target,omitempty"`
	IsWithheld bool   `json:"no_quorum,omitempty"`
	// IsSeparate is always true. Without it, release 1.6.0 would take any contact for progress.
	IsSeparate bool `json:"separate,omitempty"`
	// MaySilence means that the follower is a voter and the leader answers queries, so that a follower
	// which does not get the target may stop answering. Only callTarget has it.
	MaySilence bool `json:"may_silence,omitempty"`
}

// targetAnswer is the response of callTarget. It must fit into a small packet.
type targetAnswer struct {
	ID        string `json:"id"`
	BulkBytes uint64 `json:"bulk_bytes"` // grows while a large message or a snapshot arrives (peerconn.Stream)
}

// target returns the current target. A leader without a quorum withholds it.
func (r *raftInstance) target() leaderTarget {
	return leaderTarget{Term: r.raft.CurrentTerm(), Target: r.position().Target(), IsWithheld: !r.leadsQuorum(), IsSeparate: true}
}

// sendTargets sends the target to all followers while this node is the leader, until r is closed.
// No follower waits for another.
func (r *raftInstance) sendTargets() {
	// Each channel holds the last response of a follower. It is empty during a call, so calls never pile up.
	latest := map[raft.ServerID]chan targetAnswer{}
	for range r.activity.Ticks(r.ctx, r.tuning.Poll) {
		followers := r.followers()
		if len(followers) == 0 {
			clear(latest)
		}

		for _, s := range followers {
			answer := latest[s.ID]
			if answer == nil {
				answer = make(chan targetAnswer, 1)
				answer <- targetAnswer{}
				latest[s.ID] = answer
			}

			select {
			case previous := <-answer:
				r.wg.Go(func() { answer <- r.sendTarget(s, previous) })
			default:
			}
		}
	}
}

// sendTarget returns the response of a follower, or the previous one after a failure.
func (r *raftInstance) sendTarget(s raft.Server, previous targetAnswer) (answer targetAnswer) {
	target := r.target()
	target.IsWithheld = target.IsWithheld || r.members.hasDiverged(string(s.ID)) // only a poll informs the node
	answersQueries := !r.self.ServesNoDNS() && r.catchUp.isDone()
	target.MaySilence = !target.IsWithheld && s.Suffrage == raft.Voter && answersQueries

	ctx, cancel := context.WithTimeout(r.ctx, targetTimeout)
	defer cancel()
	answer, err := callJSON[targetAnswer](ctx, r.smallCalls, string(s.ID), callTarget, target)
	if err != nil || answer.ID != string(s.ID) {
		return previous
	}

	r.members.postponeCleanup(answer.ID)
	// A large message is still arriving, so it must not time out and start again.
	if answer.BulkBytes > previous.BulkBytes {
		r.transport.RenewTimeouts(raft.ServerAddress(r.port.Target(answer.ID)))
	}
	return answer
}

// onTarget answers callTarget.
func (n *Node) onTarget(from peerconn.Hello, payload []byte) ([]byte, error) {
	var target leaderTarget
	if err := json.Unmarshal(payload, &target); err != nil {
		return nil, fmt.Errorf("%w: %w", errInvalidCall, err)
	}

	// This needs no running Raft: a leader with a quorum is right about its commits, whatever its term.
	if target.MaySilence {
		n.progress.announce(target.Target)
	}

	r := n.state.running.Load()
	if r == nil {
		return nil, n.state.notRunningError()
	}
	if r.isCurrentLeader(from.ID, target.Term) {
		n.progress.expect(target)
	}
	return json.Marshal(targetAnswer{ID: n.id, BulkBytes: r.stream.BulkBytes()})
}

// isCurrentLeader reports whether this node follows the sender of a call in a term.
func (r *raftInstance) isCurrentLeader(id string, term uint64) bool {
	l, _ := r.state.knownLeader()
	return l.id == id && term >= r.raft.CurrentTerm()
}

func (m *memberManager) hasDiverged(id string) bool {
	m.stateMu.Lock()
	defer m.stateMu.Unlock()
	return m.diverged[id] != 0
}

// postponeCleanup keeps a running node from being removed because its status does not arrive.
func (m *memberManager) postponeCleanup(id string) {
	m.stateMu.Lock()
	defer m.stateMu.Unlock()
	if _, ok := m.unreachableSince[id]; ok {
		m.unreachableSince[id] = time.Now()
	}
}
