package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/port"
	"github.com/eider-dns/eider/cluster/replication"
)

// Node is this node's part of the cluster. Its methods are safe for concurrent use.
type Node struct {
	id            string
	self          config.Node
	config        *config.Config
	autoJoin      atomic.Bool // initially that of the configuration
	dir           string
	raftDir       string // directory of the log
	tuning        Tuning
	log           *slog.Logger
	report        func() []byte
	mayLead       func(report []byte) bool
	agreedTime    func(context.Context) (time.Time, bool)
	witnesses     witnessSet
	onMessage     func(message []byte) error
	onAppRequest  func(question []byte) ([]byte, error)
	snaps         raft.SnapshotStore
	fsm           *fsm
	identity      *datadir.IdentityStore
	port          *port.Port
	calls         *port.ClientPool
	snapshotCalls *port.ClientPool // sends snapshots on separate connections, so that other calls do not wait
	probeCalls    *port.ClientPool // sends probes, which must neither wait behind other calls nor block them
	members       *memberManager
	content       *contentMember
	progress      progressTracker
	latencies     latencyRecorder
	guard         historyGuard

	roundTrips      replication.RoundTrips
	measureRequests chan struct{}                // requests a measurement of the round trips; has room for one
	running         atomic.Pointer[raftInstance] // nil while Raft is not running
	safe            atomic.Uint64                // entries up to this index are in the checkpoints of all live nodes
	levelTimedOut   atomic.Bool                  // waiting for the first feature level timed out
	haltedAt        atomic.Int64                 // when the state machine stopped, in Unix nanoseconds; 0: it is running

	diverged atomic.Uint64 // first index at which the hash chain differs from that of the other nodes; 0: none known

	lastConflict atomic.Pointer[conflictReport] // latest conflicting recovery

	lastTable        atomic.Pointer[appliedTable] // latest table of members
	haltRequests     chan error                   // reasons to stop Raft permanently on this disk
	process          datadir.Token                // random ID of this process, to detect copies of a data directory
	recoveryRequests chan recoveryRequest         // requests to make this node the only voter
	removed          chan struct{}                // closed when this node was removed from the cluster
	restartRequired  chan struct{}                // closed when this node must restart with an empty disk

	mu            sync.Mutex
	state         string // state while Raft is not running: stateJoining, stateFailed, ...
	reason        string
	quarantined   []datadir.Aside // files moved to quarantine since the start
	currentLeader leader
	leaderChanged chan struct{} // closed when currentLeader changes

	ctx      context.Context // canceled when the shutdown starts
	cancel   context.CancelFunc
	stopping atomic.Bool   // Shutdown was called
	stopped  chan struct{} // closed when the shutdown starts, to release waiting calls
	done     chan struct{} // closed when supervise returns
	stopOnce sync.Once
	retrying sync.WaitGroup // runs retryWrites
}

// SetAutoJoin changes the setting auto_join. It is safe for concurrent use.
func (n *Node) SetAutoJoin(on bool) { n.autoJoin.Store(on) }

// WaitApplied waits until this node has applied index.
func (n *Node) WaitApplied(ctx context.Context, index uint64) error {
	if err := n.fsm.waiters.wait(ctx, index, n.stopped); err != nil {
		return fmt.Errorf("wait for index %d (applied: %d): %w", index, n.fsm.waiters.applied.Load(), err)
	}
	return nil
}

// Applied returns the index that this node has applied.
func (n *Node) Applied() uint64 { return n.fsm.waiters.applied.Load() }

// Shutdown transfers leadership, takes a last snapshot and closes everything except the state
// machine. It always waits until everything is closed; ctx only limits the first two steps. If ctx
// is already done, these are skipped, as in a crash.
func (n *Node) Shutdown(ctx context.Context) error {
	n.stopOnce.Do(func() {
		n.stopping.Store(true)
		if r := n.running.Load(); r != nil && ctx.Err() == nil {
			r.prepareShutdown(ctx)
		}
		close(n.stopped)
		n.cancel()
	})
	<-n.done
	return nil
}

// Strangers returns the number of connections that the cluster port has rejected since the start,
// by reason: crowd, tls, certificate, hello, cluster.
func (n *Node) Strangers() map[string]uint64 { return n.port.Rejections() }
