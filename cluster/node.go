package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/port"
	"github.com/eider-dns/eider/cluster/raftlog"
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

// Open starts this node's part of the cluster. It returns when the node has restored the state that
// it had applied, without waiting for other nodes. An error means that the operator must correct
// something first, such as a data directory of another node or an address in use. Later problems
// appear in Status, and the process keeps running.
func Open(ctx context.Context, o Options) (*Node, error) {
	if o.Config == nil || o.Load == nil && (o.StateMachine == nil || o.Snapshots == nil) {
		return nil, errors.New("cluster: Config, StateMachine and Snapshots are required")
	}
	if o.Config.TLS() != (o.Keys != nil) {
		// Never fall back to plaintext by mistake.
		return nil, errors.New("cluster: Keys must be set if and only if the configuration has \"tls\"")
	}
	self, err := o.Config.Node(o.ID)
	if err != nil {
		return nil, err
	}
	n := &Node{
		id:               o.ID,
		self:             self,
		config:           o.Config,
		dir:              o.Dir,
		tuning:           o.Tuning.withDefaults(o.Config, self),
		log:              o.Log,
		report:           o.Report,
		mayLead:          o.MayLead,
		onMessage:        o.Told,
		onAppRequest:     o.Asked,
		state:            stateStarting,
		leaderChanged:    make(chan struct{}),
		stopped:          make(chan struct{}),
		done:             make(chan struct{}),
		haltRequests:     make(chan error, 1),
		removed:          make(chan struct{}),
		restartRequired:  make(chan struct{}),
		recoveryRequests: make(chan recoveryRequest),
		process:          datadir.NewToken(),
		measureRequests:  make(chan struct{}, 1),
		agreedTime:       o.AgreedTime,
	}
	if n.agreedTime == nil {
		n.agreedTime = func(context.Context) (time.Time, bool) { return time.Now(), true }
	}
	n.autoJoin.Store(o.Config.AutoJoin)
	for _, node := range o.Config.Nodes {
		n.witnesses.set(node.ID, node.Witness)
	}
	if n.dir == "" {
		n.dir = self.DataDir
	}
	if n.log == nil {
		n.log = slog.New(slog.DiscardHandler)
	}
	n.log = n.log.With(slog.String("node", n.id))
	n.raftDir = self.LogDir(n.dir)
	for _, dir := range []string{n.dir, n.raftDir} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, fmt.Errorf("create the data directory: %w", err)
		}
	}
	inspection := o.Found
	if inspection == nil {
		if inspection, err = datadir.Inspect(n.dir, n.id, n.config, false, n.log); err != nil {
			return nil, err
		}
	}
	n.quarantined = inspection.Aside
	n.progress.node, n.content = n, newContentMember(n, o.Release)
	n.guard.node, n.guard.wake = n, make(chan struct{}, 1)
	n.SetStaleLimit(self.Stale.Limit)
	if saved := LastContact(n.dir); !saved.IsZero() {
		n.progress.staleness.AsOf = time.Now().Add(-time.Since(saved)) // continues on the monotonic clock
	}
	if n.identity, err = datadir.OpenIdentity(n.dir, n.raftDir, n.id, n.config); err != nil {
		return nil, err
	}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	r, err := n.prepare(&o)
	if err != nil {
		n.cancel()
		return nil, err
	}
	listener, err := port.Listen(self.RaftBind(), n.config.Plaintext || o.Keys != nil)
	if err != nil {
		n.cancel()
		return nil, errors.Join(err, r.close(), n.fsm.hint.Close())
	}
	n.port = port.New(port.Options{
		Listener:  listener,
		Advertise: self.RaftLoc,
		Plaintext: n.config.Plaintext,
		Keys:      o.Keys,
		Handle:    n.handleCall,
		Log:       n.log,
		Dial:      o.Dial,
		Gate: &peerAdmission{
			identity:  n.identity,
			log:       n.log,
			isFenced:  func(t datadir.Token) bool { table := n.table(); return table != nil && table.table.fenced(t) },
			onConnect: n.requestMeasurement,
		},
	})
	if o.Keys != nil {
		o.Keys.OnChange(n.port.CloseUntrusted)
	}
	n.calls, n.snapshotCalls, n.probeCalls = port.NewClientPool(n.port), port.NewClientPool(n.port), port.NewClientPool(n.port)
	n.members = newMembers(n)
	n.port.Start()
	n.retrying.Go(n.retryWrites)
	go n.supervise(r) // waits for both
	return n, nil
}

// clusterOf returns the cluster to which the state of a state machine belongs, or zero if it is
// unknown.
func clusterOf(sm StateMachine) datadir.Token {
	if b, ok := sm.(interface{ Cluster() [16]byte }); ok {
		return b.Cluster()
	}
	return datadir.Token{}
}

// prepare opens the log while the state machine loads its state. It then checks that both belong to
// this node, and replays the entries that the node had applied.
func (n *Node) prepare(o *Options) (*raftInstance, error) {
	if o.Found != nil && o.Found.ReadOnly != "" {
		return n.prepareReadOnly(o)
	}
	loaded := make(chan error, 1)
	go func() {
		if o.Load == nil {
			loaded <- nil
		} else {
			loaded <- o.Load(o)
		}
	}()
	r, err := n.openLog()
	if failed := <-loaded; failed != nil {
		if err == nil {
			err = r.close()
		}
		return nil, errors.Join(failed, err)
	}
	sm := o.StateMachine
	n.snaps = o.Snapshots
	if r, err = n.replaceDamagedLog(r, err); err != nil {
		return nil, err
	}
	if id, stateCluster := n.identity.Get(), clusterOf(sm); id.Admitted && stateCluster != (datadir.Token{}) && stateCluster != id.Cluster {
		err := fmt.Errorf("%w: the state in %s belongs to cluster %.8s, but this node to cluster %.8s; "+
			"move it away to rebuild it from the log or from other nodes",
			ErrForeign, n.dir, stateCluster, id.Cluster)
		return nil, errors.Join(err, r.close())
	}
	logID, err := n.adoptLog(r.logs, sm)
	if err != nil {
		return nil, errors.Join(err, r.close())
	}
	if r, err = n.markStart(r); err != nil {
		return nil, err
	}
	hint, err := raftlog.OpenHint(n.dir, logID)
	if err != nil {
		return nil, errors.Join(err, r.close())
	}
	n.fsm = &fsm{sm: sm, hint: hint, snaps: n.snaps, log: n.log, onHalt: n.setHalted}
	if sm, ok := sm.(interface{ Halted() error }); ok {
		if err := sm.Halted(); err != nil {
			n.setHalted(err)
		}
	}
	n.fsm.loadConfigIndex()
	r, err = n.ensureLogUsable(r)
	if r == nil {
		return nil, errors.Join(err, n.fsm.hint.Close())
	}
	if err != nil {
		n.setState(stateFailed, err.Error())
		// Acknowledged changes, which the next checkpoint then includes.
		entries := n.fsm.replay(r.logs, r.logs.WholeTo(n.durable()), raftMaxAppend)
		n.log.Info("state restored up to a gap in the log", slog.Uint64("index", sm.Applied()), slog.Int("replayed", entries))
		n.fsm.waiters.publish(sm.Applied())
		return r, nil
	}
	start := time.Now()
	last, err := r.logs.LastIndex()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("replay the log: %w", err), r.close(), n.fsm.hint.Close())
	}
	entries := n.fsm.replay(r.logs, last, raftMaxAppend)
	n.fsm.waiters.publish(sm.Applied())
	n.log.Info("state restored",
		slog.Uint64("index", sm.Applied()), slog.Int("replayed", entries), slog.Duration("took", time.Since(start)))
	return r, nil
}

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
