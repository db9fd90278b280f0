package consensus

import (
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/internal/progress"
)

// Heartbeats can keep a leader in office although it commits nothing. It then makes another voter start an
// election, in two cases:
//
//   - It is *stuck*: its entries do not reach a majority, as on a path that drops large packets (watchCommits).
//   - It is *stalled*: a write to its own disk hangs (yieldStalledLeadership).
//

// yieldPolls is the time without progress after which a leader yields, in units of Tuning.Poll.
const yieldPolls = 10 //chaos:yield

// watchCommits probes the voters while the entries of this leader wait, until r is closed. Polls
// are not suitable: their responses are large, and they pause during a membership change.
func (r *raftInstance) watchCommits() {
	interval := r.tuning.Poll
	for range r.activity.Ticks(r.ctx, interval) {
		if r.progress.observe().waiting >= interval/2 {
			r.yieldIfStuck()
		}
	}
}

// yieldIfStuck makes another voter start an election if package progress decides so. A regular
// transfer would wait for the entries that do not arrive.
func (r *raftInstance) yieldIfStuck() {
	ctx, cancel := context.WithTimeout(r.ctx, 2*r.scaleTimeout(pollTimeout))
	defer cancel()

	responses := queryVoters(r, "", func(s raft.Server) (v progress.Voter, ok bool) {
		answer, err := r.smallCalls.Call(ctx, string(s.ID), callProbe, nil)
		ok = err == nil && json.Unmarshal(answer, &v) == nil && v.ID == string(s.ID)
		v.Acknowledged = r.transport.Notifier.HasEntries(s.ID, r.raft.CurrentTerm(), v.LastIndex)
		return v, ok
	})

	if !r.leadsQuorum() { // the others may have a new leader, which must not be disturbed
		return
	}
	successor := findServer(r.raft.GetConfiguration().Configuration(), r.progress.chooseSuccessor(r, responses))
	if successor == nil {
		return
	}

	r.log.Warn("entries do not reach a majority: giving up leadership; check the network of this host, including its MTU",
		slog.String("to", string(successor.ID)))
	if err := r.transport.TriggerElection(r.ctx, *successor); err != nil {
		r.log.Warn("failed to transfer leadership", slog.Any("err", err))
	}
}

// chooseSuccessor returns the ID of the voter that should take over, or "".
func (t *progressTracker) chooseSuccessor(r *raftInstance, responses []progress.Voter) string {
	timeout := max(yieldPolls*t.node.tuning.Poll, 3*t.node.config.Timeouts.Heartbeat)

	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	t.update(now, r) // entries may have been committed during the probe
	return t.leader.Decide(now, timeout, countVoters(r.servers()), responses)
}

// onProbe answers callProbe.
func (r *raftInstance) onProbe(ctx context.Context, leader string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, r.scaleTimeout(pollTimeout))
	defer cancel()

	reaches := queryVoters(r, leader, func(s raft.Server) (string, bool) {
		_, err := r.queryLeaderSilence(ctx, string(s.ID))
		return string(s.ID), err == nil
	})

	last := r.lastEntry()
	return json.Marshal(progress.Voter{
		ID: r.id, Witness: r.self.Witness, CanWrite: r.transport.CheckMayCampaign() == nil && r.divergedAt() == 0,
		LastTerm: last.Term, LastIndex: last.Index, Received: r.stream.Furthest.Offset(), Reaches: reaches,
	})
}

// queryVoters calls query concurrently for the other voters, except for one, and returns the
// successful results.
func queryVoters[T any](r *raftInstance, except string, query func(raft.Server) (T, bool)) (results []T) {
	var mu sync.Mutex
	var calls sync.WaitGroup
	for _, s := range r.servers() {
		if s.Suffrage != raft.Voter || slices.Contains([]string{r.id, except}, string(s.ID)) {
			continue
		}
		calls.Go(func() {
			if result, ok := query(s); ok {
				mu.Lock()
				defer mu.Unlock()
				results = append(results, result)
			}
		})
	}
	calls.Wait()
	return results
}

// yieldStalledLeadership makes a follower start an election at once because the disk of this leader
// is stalled. A regular leadership transfer would wait for Raft's main loop, which waits for the
// disk. Without any transfer, the followers would wait for the heartbeat timeout. This is only an
// optimization: the follower still needs a majority to win.
func (r *raftInstance) yieldStalledLeadership() {
	timeout := r.config.Timeouts.Heartbeat
	ctx, cancel := context.WithTimeout(r.ctx, timeout/2)
	defer cancel()

	full, witnesses := r.witnesses.split(r.servers()) // a witness comes first only if its log is longer
	for _, successor := range r.transport.Successors(append(full, witnesses...), raft.ServerID(r.id), timeout) {
		if ctx.Err() != nil {
			return // the followers now start an election on their own
		}
		err := r.transport.TriggerElection(ctx, successor)
		if err == nil {
			r.log.Warn("disk stalled: leadership transferred",
				slog.String("file", r.logs.Target()), slog.String("to", string(successor.ID)))
			return
		}
		r.log.Warn("disk stalled: failed to transfer leadership", slog.String("to", string(successor.ID)), slog.Any("err", err))
	}
}
