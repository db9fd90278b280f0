package consensus

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/consensus/internal/progress"
)

// Delays describes what a node waits for. It is zero if the node keeps up.
type Delays = clusterinfo.Delays

// progressTracker passes the state of a node to package progress. It outlives Raft instances, is
// safe for concurrent use, and never waits for a disk.
type progressTracker struct {
	node       *Node
	staleLimit atomic.Int64 // a time.Duration

	mu           sync.Mutex
	staleness    progress.Staleness
	gap          progress.LogGap
	permit       progress.Permit
	leader       progress.Leader
	calledLeader string // the leader that forwarding refers to
	forwarding   progress.Forwarding

	outdatedAt  time.Time // the last time at which the leader knew of an outdated member
	failedPorts []string  // see SetFailedPorts
}

// Staleness is equivalent to Status().Staleness() but much cheaper.
func (n *Node) Staleness() (d time.Duration, ok bool) {
	return Status{StalenessMS: n.progress.observe().stalenessMS}.Staleness()
}

// observation is the result of progressTracker.observe.
type observation struct {
	asOf        time.Time     // as of which the node is current; zero: it never was
	stalenessMS int64         // as in Status
	waiting     time.Duration // see progress.Leader.Waiting
	delays      Delays
}

// observe evaluates the current state of the node.
func (t *progressTracker) observe() observation {
	t.mu.Lock()
	defer t.mu.Unlock()

	now := time.Now()
	r := t.node.state.running.Load()
	o := observation{stalenessMS: -1}
	if r != nil {
		t.update(now, r)
		behind, stuck := t.staleness.Behind(now)
		_, leader := r.raft.LeaderWithID()
		o.waiting = t.leader.Waiting(now)
		o.delays = Delays{
			BehindSeconds: int(behind.Seconds()), StuckSeconds: int(stuck.Seconds()), CommitSeconds: int(o.waiting.Seconds()),
			SlowSyncMS:    t.node.latencies.slowSync(now).Milliseconds(),
			CannotForward: t.calledLeader == string(leader) && t.forwarding.IsFailing(now),
		}
	}

	o.asOf = t.staleness.AsOf
	if !o.asOf.IsZero() {
		o.stalenessMS = max(now.Sub(o.asOf).Milliseconds(), 0)
	}
	return o
}

// update records the position of the node. The caller holds t.mu.
func (t *progressTracker) update(now time.Time, r *raftInstance) {
	position := r.position()
	contact := r.raft.LastContact()
	term := uint64(0) // stays 0 unless this node leads

	// No node polls the leader, so it sets its own target. Without a quorum, it sets none and
	// becomes stale like a follower: another leader may be committing changes.
	if r.leadsQuorum() {
		contact = now
		t.staleness.Expect(now, position.Target())
	} else if r.raft.State() == raft.Leader {
		contact = r.transport.QuorumContact(r.servers())
	}

	if r.raft.State() == raft.Leader {
		term = r.raft.CurrentTerm()
	}

	// A node that has stopped applying entries or has diverged does not become current.
	t.staleness.Observe(now, contact, position, t.node.isSound())
	t.leader.Observe(now, term, position)
}

// expect records the target of the leader.
func (t *progressTracker) expect(target leaderTarget) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if target.IsWithheld {
		return
	}

	t.staleness.Expect(time.Now(), target.Target)
}

// withForwarding passes the state of the path to a leader to use. Another leader starts with a new state.
func (t *progressTracker) withForwarding(leader string, use func(*progress.Forwarding)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if leader != t.calledLeader {
		t.calledLeader = leader
		t.forwarding = progress.Forwarding{}
	}
	use(&t.forwarding)
}

// position reads the commit index first, so that the other fields include the committed entries.
func (r *raftInstance) position() progress.Position {
	return progress.Position{
		Commit: r.raft.CommitIndex(), ToApply: r.logs.ToApply(), Applied: r.applied(), Last: r.raft.LastIndex(),
		Received: r.stream.Furthest.Offset(),
	}
}

// leadsQuorum reports whether this node is the leader and a majority responds to it. The state of
// Raft is not sufficient, since it does not change while a write hangs.
func (r *raftInstance) leadsQuorum() bool {
	return r.raft.State() == raft.Leader && r.transport.HasLease(r.raft.GetConfiguration().Configuration())
}

// slowSync is the duration from which an append to the log is slow. A healthy disk under load
// reaches it only occasionally.
const slowSync = 250 * time.Millisecond

// Latencies contains the durations of writes since the start of a node.
type Latencies struct {
	Sync   progress.Histogram // appends to its log
	Commit progress.Histogram // entries that it proposed as the leader, until they were applied
}

// Latencies returns the durations of the writes of this node.
func (n *Node) Latencies() Latencies {
	n.latencies.mu.Lock()
	defer n.latencies.mu.Unlock()
	return n.latencies.total
}

// latencyRecorder collects Latencies. It is safe for concurrent use.
type latencyRecorder struct {
	mu        sync.Mutex
	total     Latencies
	lastSync  time.Duration
	slowSyncs progress.Streak
}

func (l *latencyRecorder) recordCommit(took time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.total.Commit.Add(took)
}

func (l *latencyRecorder) recordSync(start time.Time) {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lastSync = now.Sub(start)
	l.total.Sync.Add(l.lastSync)
	l.slowSyncs.Record(now, l.lastSync >= slowSync)
}

// slowSync returns the duration of the last append if all recent ones were slow, and otherwise 0.
func (l *latencyRecorder) slowSync(now time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.slowSyncs.IsLasting(now) {
		return 0
	}
	return l.lastSync
}
