package consensus

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/internal/progress"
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

	// Only callTarget has these. MaySilence is a progress.Permit, and HasOutdated means that some member is outdated.
	MaySilence  bool `json:"may_silence,omitempty"`
	HasOutdated bool `json:"has_outdated,omitempty"`
}

// targetAnswer is the response of callTarget. It must fit into a small packet.
type targetAnswer struct {
	ID        string `json:"id"`
	BulkBytes uint64 `json:"bulk_bytes"` // grows while a large message or a snapshot arrives (peerconn.Stream)
	progress.Report

	receivedAt time.Time
}

// target returns the current target. A leader without a quorum withholds it.
func (r *raftInstance) target() leaderTarget {
	return leaderTarget{Term: r.raft.CurrentTerm(), Target: r.position().Target(), IsWithheld: !r.leadsQuorum()}
}

// sendTargets sends the target to all followers while this node is the leader, until r is closed.
// No follower waits for another.
func (r *raftInstance) sendTargets() {
	// Each channel holds the last response of a follower. It is empty during a call, so calls never pile up.
	latest := map[raft.ServerID]chan targetAnswer{}
	answers := map[raft.ServerID]targetAnswer{} // the last one that was taken from each channel
	for range r.activity.Ticks(r.ctx, r.tuning.Poll) {
		followers := r.followers()
		if len(followers) == 0 {
			clear(latest)
			clear(answers)
			continue
		}

		var idle []raft.ServerID
		for _, s := range followers {
			if latest[s.ID] == nil {
				latest[s.ID] = make(chan targetAnswer, 1)
				latest[s.ID] <- targetAnswer{}
			}

			select {
			case answers[s.ID] = <-latest[s.ID]:
				idle = append(idle, s.ID)
			default:
			}
		}

		permitted, hasOutdated := r.decideSilence(followers, answers)
		for _, id := range idle {
			target := r.targetFor(id, permitted[string(id)], hasOutdated)
			answer := latest[id]
			previous := answers[id]
			r.wg.Go(func() { answer <- r.sendTarget(id, target, previous) })
		}
	}
}

// targetFor returns the request of callTarget for one follower. maySilence and hasOutdated are the results
// of decideSilence.
func (r *raftInstance) targetFor(id raft.ServerID, maySilence, hasOutdated bool) leaderTarget {
	target := r.target()
	hasQuorum := !target.IsWithheld

	target.MaySilence = maySilence && hasQuorum
	target.HasOutdated = hasOutdated
	if r.members.hasDiverged(string(id)) { // only a poll informs the node
		target.IsWithheld = true
	}
	return target
}

// sendTarget returns the response of a follower, or the previous one after a failure.
func (r *raftInstance) sendTarget(id raft.ServerID, target leaderTarget, previous targetAnswer) (answer targetAnswer) {
	ctx, cancel := context.WithTimeout(r.ctx, targetTimeout)
	defer cancel()
	answer, err := callJSON[targetAnswer](ctx, r.smallCalls, string(id), callTarget, target)
	if err != nil || answer.ID != string(id) {
		return previous
	}
	answer.receivedAt = time.Now()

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
	n.progress.announce(target)

	answer := targetAnswer{ID: n.id}
	if r := n.state.running.Load(); r != nil {
		if r.isCurrentLeader(from.ID, target.Term) {
			n.progress.expect(target)
		}
		answer.BulkBytes = r.stream.BulkBytes()
	}
	answer.Report = n.reportTo(from.ID)
	return json.Marshal(answer)
}

// isCurrentLeader reports whether this node follows the sender of a call in a term.
func (r *raftInstance) isCurrentLeader(id string, term uint64) bool {
	l, _ := r.state.knownLeader()
	return l.id == id && term >= r.raft.CurrentTerm()
}

func (m *memberManager) hasDiverged(id string) bool {
	m.stateMu.Lock()
	defer m.stateMu.Unlock()
	return m.diverged[id].index != 0
}

// postponeCleanup keeps a running node from being removed because its status does not arrive.
func (m *memberManager) postponeCleanup(id string) {
	m.stateMu.Lock()
	defer m.stateMu.Unlock()
	if _, ok := m.unreachableSince[id]; ok {
		m.unreachableSince[id] = time.Now()
	}
}
