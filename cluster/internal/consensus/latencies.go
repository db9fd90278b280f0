package consensus

import (
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/internal/progress"
)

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
