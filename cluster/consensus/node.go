package consensus

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/internal/replication"
)

// Node is this node's part of the cluster. Its methods are safe for concurrent use.
type Node struct {
	resources

	// These parts use only the resources and what is passed to them, mostly by connectParts.
	state        *nodeState           // the running Raft instance, and the known leader
	addresses    *addressBook         // the members, and where to dial them
	settings     *appliedSettings     // the feature level and the table of members
	disk         *diskMonitor         // reports and retries failed writes
	logFiles     *logFiles            // checks and replaces the log
	proposer     *proposer            // takes changes to the leader
	reader       *indexReader         // gets the index for a linearizable read
	catchUp      *catchUp             // decides when an empty store has become complete
	peers        *peerFinder          // sends hellos
	search       *memberSearch        // looks for members at other addresses
	duplicates   *duplicateFinder     // detects copies of a data directory
	conflicts    *conflictResolver    // decides between two recoveries
	validator    *diskValidator       // decides whether this disk may run Raft
	bootstrapper *bootstrapper        // founds a cluster
	joiner       *joiner              // makes this node a member
	rejoiner     *rejoiner            // returns to a cluster that was recovered without this node
	certificates *certificateRegistry // nil without TLS
	members      *memberManager       // the leader's polls and changes of members
	witnesses    witnessSet
	links        voterLinks // which voters this node reaches
	latencies    latencyRecorder
	roundTrips   replication.RoundTrips

	// These parts coordinate the others, and refer to the node.
	content       *contentMember  // compares the data with that of the other nodes
	progress      progressTracker // measures staleness and delays
	guard         historyGuard    // protects applied entries from a leader that has lost them
	secondCluster secondClusterResolver

	invitations invitations

	// Callbacks from Options. All but agreedTime may be nil.
	report       func() []byte
	agreedTime   func(context.Context) (time.Time, bool)
	onMessage    func(message []byte) error
	onAppRequest func(question []byte) ([]byte, error)

	// safe is the index up to which the log can be trimmed without making a live node need a snapshot: the
	// checkpoints of all nodes in the leader's last poll include it. It decreases when a lagging node
	// responds again.
	safe atomic.Uint64
	// diverged is the first index at which the hash chain differs from that of the other nodes, or 0.
	// Only a comparison by a leader sets or clears it.
	diverged atomic.Uint64

	measureRequests  chan struct{}        // requests a measurement of the round trips; has room for one
	recoveryRequests chan recoveryRequest // the supervisor receives from it only while Raft runs

	cancel    context.CancelFunc // ends ctx
	done      chan struct{}      // closed when supervise returns
	stopOnce  sync.Once
	diskLoops sync.WaitGroup // waits for retryWrites and restartWhenWritable
}

// connectParts creates the parts of the node. Each comes after those that it uses.
func (n *Node) connectParts() {
	res := &n.resources
	n.witnesses = witnessSet{self: n.self, ids: map[string]bool{}}
	n.secondCluster = secondClusterResolver{node: n, suspects: map[string]string{}}
	n.state = &nodeState{
		resources: res, name: stateStarting, leaderChanged: make(chan struct{}),
		haltRequests: make(chan error, 1), restartRequired: make(chan struct{}),
		refusals: refusals{log: n.log, hosts: map[string]refusedHost{}},
	}

	n.addresses = newAddressBook(res, n.state)
	n.settings = &appliedSettings{resources: res}
	n.links.requests = make(chan struct{}, 1)
	n.links.byPeer = map[string]linkState{}
	n.disk = &diskMonitor{resources: res, state: n.state}
	n.logFiles = &logFiles{resources: res, state: n.state, addresses: n.addresses, openLog: n.openLog, withoutLog: n.withoutLog}

	n.proposer = &proposer{resources: res, settings: n.settings, state: n.state, progress: &n.progress, changes: &n.secondCluster.changes}
	n.reader = &indexReader{resources: res, state: n.state}
	n.catchUp = &catchUp{resources: res, reader: n.reader, done: make(chan struct{})}

	n.peers = &peerFinder{
		resources: res, state: n.state, addresses: n.addresses, settings: n.settings,
		guard: &n.guard, process: datadir.NewToken(),
	}
	n.search = &memberSearch{
		resources: res, addresses: n.addresses, peers: n.peers, wake: make(chan struct{}, 1), wanted: map[string]bool{},
	}
	n.duplicates = &duplicateFinder{
		resources: res, addresses: n.addresses, peers: n.peers,
		originals: map[string]datadir.Token{}, reports: map[string]timedReport{},
	}

	n.conflicts = &conflictResolver{resources: res, state: n.state, addresses: n.addresses}
	n.validator = &diskValidator{
		resources: res, state: n.state, addresses: n.addresses, peers: n.peers,
		conflicts: n.conflicts, guard: &n.guard, removed: make(chan struct{}),
	}
	n.bootstrapper = &bootstrapper{resources: res, state: n.state}

	parts := peerParts{
		resources: res, state: n.state, addresses: n.addresses, peers: n.peers, conflicts: n.conflicts, validator: n.validator,
	}
	n.joiner = &joiner{peerParts: parts, bootstrapper: n.bootstrapper, catchUp: n.catchUp}
	n.rejoiner = &rejoiner{peerParts: parts, logFiles: n.logFiles}
}

// peerParts are the parts that find other nodes, and decide whether this disk belongs to their cluster.
type peerParts struct {
	*resources
	state     *nodeState
	addresses *addressBook
	peers     *peerFinder
	conflicts *conflictResolver
	validator *diskValidator
}

// SetAutoJoin changes the setting auto_join. It is safe for concurrent use.
func (n *Node) SetAutoJoin(on bool) { n.members.autoJoin.Store(on) }

// WaitApplied waits until this node has applied index.
func (n *Node) WaitApplied(ctx context.Context, index uint64) error { return n.waitApplied(ctx, index) }

func (res *resources) waitApplied(ctx context.Context, index uint64) error {
	if err := res.fsm.waiters.wait(ctx, index, res.stopped); err != nil {
		return fmt.Errorf("wait for index %d (applied: %d): %w", index, res.fsm.waiters.applied.Load(), err)
	}
	return nil
}

// Applied returns the index that this node has applied.
func (n *Node) Applied() uint64 { return n.applied() }

func (res *resources) applied() uint64 { return res.fsm.waiters.applied.Load() }

// Shutdown transfers leadership, takes a last snapshot and closes everything except the state
// machine. It always waits until everything is closed; ctx only limits the first two steps. If ctx
// is already done, these are skipped, as in a crash.
func (n *Node) Shutdown(ctx context.Context) error {
	n.stopOnce.Do(func() {
		n.stopping.Store(true)
		if r := n.state.running.Load(); r != nil && ctx.Err() == nil {
			r.prepareShutdown(ctx)
		}
		close(n.stopped)
		n.cancel()
	})
	<-n.done
	return nil
}

// RejectedConnections returns the number of connections that the cluster port has rejected since the start,
// by reason: crowd (too many connections), tls, certificate, hello (invalid handshake), cluster (not a member),
// secret.
func (n *Node) RejectedConnections() map[string]uint64 { return n.port.Rejections() }
