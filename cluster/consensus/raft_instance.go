package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/internal/batch"
	"github.com/eider-dns/eider/cluster/consensus/internal/replication"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

const (
	// raftMaxAppend is Raft's MaxAppendEntries: the maximum number of entries in a message and in a
	// call of ApplyBatch. 64 full entries are 4 MiB.
	raftMaxAppend = 64
	// bootstrapIndex is the index of the entry written by bootstrap.
	bootstrapIndex = 1
	// neverSnapshot disables Raft's own trigger; runSnapshots replaces it.
	neverSnapshot     = 1 << 62
	neverSnapshotTime = 1000 * time.Hour
)

// raftDependencies are the parts of the node that a raftInstance uses. They outlive it.
type raftDependencies struct {
	*resources
	state     *nodeState
	addresses *addressBook
	settings  *appliedSettings
	logFiles  *logFiles
	peers     *peerFinder
	validator *diskValidator
	content   *contentMember
	witnesses *witnessSet

	// The instance records its measurements in these.
	progress   *progressTracker
	links      *voterLinks
	latencies  *latencyRecorder
	roundTrips *replication.RoundTrips

	// The instance runs the loops of these, and close waits for them.
	members       *memberManager
	search        *memberSearch
	guard         *historyGuard
	secondCluster *secondClusterResolver
	catchUp       *catchUp

	measureRequests <-chan struct{}
	agreedTime      func(context.Context) (time.Time, bool)
	scaleTimeout    func(time.Duration) time.Duration
	divergedAt      func() uint64
}

func (n *Node) raftDependencies() raftDependencies {
	return raftDependencies{
		resources: &n.resources, state: n.state, addresses: n.addresses, settings: n.settings, logFiles: n.logFiles,
		peers: n.peers, validator: n.validator, content: n.content, witnesses: &n.witnesses,
		progress: &n.progress, links: &n.links, latencies: &n.latencies, roundTrips: &n.roundTrips,
		members: n.members, search: n.search, guard: &n.guard, secondCluster: &n.secondCluster, catchUp: n.catchUp,
		measureRequests: n.measureRequests, agreedTime: n.agreedTime, scaleTimeout: n.ScaleTimeout, divergedAt: n.divergedAt,
	}
}

// raftInstance is Raft between opening and closing its log. After a failed write, the log is closed
// and opened again with a new instance, while the node keeps answering queries.
type raftInstance struct {
	raftDependencies
	ctx         context.Context // ends with the instance, unlike resources.ctx
	cancel      func()
	logs        *raftlog.Store
	stream      *peerconn.Stream
	transport   *replication.Transport
	raft        *raft.Raft
	batcher     *batch.Batcher
	reads       *readConfirmer
	comparer    contentComparer
	candidacy   candidacy
	repairs     chan func() // passes a repair to runRepairs
	wg          sync.WaitGroup
	confirmedBy sync.Map // has the IDs of the voters that confirmOriginal has asked as keys
	started     time.Time
	successor   atomic.Pointer[string] // ID of the next leader during a leadership transfer, otherwise nil
	oldestEntry atomic.Int64           // lower limit for the time of the oldest entry without a snapshot, in Unix nanoseconds
}

// isRunning reports whether r has been started and not closed. Raft's goroutines begin before start has
// assigned r.raft, so their callbacks must check this before they use that field.
func (r *raftInstance) isRunning() bool { return r.state.running.Load() == r }

// start starts Raft and all goroutines that depend on it.
func (r *raftInstance) start() error {
	if err := r.startLibrary(); err != nil {
		return err
	}

	r.batcher = batch.New(r.ctx, r.identity.Get().Cluster, FeatureLevel, r.fsm.sm)
	r.batcher.Now = r.entryTime
	r.batcher.OnCommit = r.latencies.recordCommit
	r.reads = &readConfirmer{raftInstance: r, wake: make(chan struct{}, 1)}
	r.comparer.raft = r
	r.repairs = make(chan func())

	r.started = time.Now()
	r.oldestEntry.Store(r.started.UnixNano())
	r.secondCluster.changes.startIndex.CompareAndSwap(0, r.raft.LastIndex()) // later instances keep the first value
	r.port.Attach(r.stream)

	// This publishes r to other goroutines, so all its fields must be assigned by now.
	r.state.running.Store(r)
	r.state.set("", "")
	r.startLoops()
	return nil
}

// startLibrary creates the transport, and starts the Raft library with it.
func (r *raftInstance) startLibrary() (err error) {
	r.logs.Hint = r.fsm.hint
	if err := r.logs.ReadEnds(); err != nil { // initializes Ends and ToApply
		return err
	}
	if err := r.enterAdmissionTerm(); err != nil {
		return fmt.Errorf("store the term of the admission: %w", err)
	}

	c := r.raftConfig()
	r.stream = peerconn.NewStream(r.port)
	r.transport = replication.NewTransport(r.ctx, r.stream, c, r.transportOptions())

	logs := &observedLog{Store: r.logs, instance: r}
	r.fsm.onInstall = logs.onInstall
	r.fsm.onCommit = r.transport.Notifier.OnCommit
	r.logs.Early = r.transport.Notifier.AppendParallel // followers get entries while the leader writes them

	snapshots := replication.RejectOlderSnapshots(withheldSnapshots{r.snaps, r}, r.libraryApplied)
	if r.raft, err = logs.newRaft(c, snapshots); err != nil {
		r.transport.Close()
		return fmt.Errorf("start raft: %w", err)
	}
	r.candidacy.watch(r.raft)
	return nil
}

// libraryApplied returns the last index that the library has passed on to be applied, including entries
// that the state machine does not see. It is only called after Raft has started.
func (r *raftInstance) libraryApplied() uint64 { return r.raft.AppliedIndex() }

func (r *raftInstance) transportOptions() replication.Options {
	return replication.Options{
		Health:     r.logs,
		Entries:    r.logs,
		Terms:      r.logs.Terms,
		RoundTrips: r.roundTrips,
		Log:        r.log,
		Spawn:      r.wg.Go,

		// The state of this node.
		Halted:        func() bool { return r.state.applyStoppedAt.Load() != 0 },
		Applied:       r.libraryApplied,
		Followers:     r.followers,
		IsReplicating: r.isReplicating,
		IsFollowing:   r.isFollowing,
		IsNonVoter:    r.isNonVoter,
		WritingTerm:   r.writingTerm,

		// Which disks count, and when this one may vote or campaign.
		Disk:          r.identity.Get().Incarnation.String(),
		DiskOf:        r.addresses.countedDiskText,
		CountsDisk:    r.countsDisk,
		CheckOwnDisk:  r.checkOwnDisk,
		CheckMayVote:  r.checkMayVote,
		CheckVoter:    r.confirmOriginal,
		CheckElection: r.checkElection,
		StandInFor:    r.standInFor,

		CheckSnapshot: r.guard.checkSnapshot,
		CallSnapshot: func(ctx context.Context, to raft.ServerAddress, payload []byte) ([]byte, error) {
			return r.snapshotCalls.Call(ctx, string(to), callSnapshot, payload)
		},
	}
}

// startLoops starts the background work of the instance. Each loop ends with r.ctx, and close waits for it.
func (r *raftInstance) startLoops() {
	r.wg.Go(r.trackLeader)
	r.wg.Go(func() { r.batcher.Run(r.raft, r.mayAppend) })
	r.wg.Go(r.reads.run)
	r.wg.Go(r.saveContactTimes)
	r.wg.Go(r.sendTargets)
	r.wg.Go(r.watchCommits)
	r.wg.Go(r.runSnapshots)
	r.wg.Go(r.runRepairs)
	r.wg.Go(func() { r.guard.run(r) })
	r.wg.Go(func() { r.secondCluster.run(r) })
	r.wg.Go(func() { r.search.run(r, r.members.recordAddresses) })
	r.wg.Go(func() { r.catchUp.findIndex(r) })
	r.wg.Go(r.runElectionTimer)
	r.wg.Go(r.measureRoundTrips)
	r.wg.Go(func() { r.members.run(r) })
}

// mayAppend returns an error if this node must not append changes. A leader without contact to a
// quorum steps down soon. Entries that it appends in the meantime could be committed later, after
// the client was told that the change was not made.
func (r *raftInstance) mayAppend() error {
	if r.raft.State() != raft.Leader {
		return fmt.Errorf("node %s is not the leader", r.id)
	}
	if err := r.checkApplying(); err != nil {
		return err
	}
	if successor := r.successor.Load(); successor != nil {
		return fmt.Errorf("leadership is being transferred to node %s", *successor)
	}
	if r.logs.Degraded() {
		return errors.New("the log of the leader is not writable")
	}
	if !r.transport.HasLease(r.raft.GetConfiguration().Configuration()) {
		return errors.New("the leader has no contact with a majority of the nodes")
	}
	return nil
}

// checkApplying returns an error if the state machine has stopped applying entries.
func (r *raftInstance) checkApplying() error {
	if r.state.applyStoppedAt.Load() != 0 {
		return fmt.Errorf("the state machine of leader %s stopped; see its status", r.id)
	}
	return nil
}

// configuration returns the latest configuration and the index to pass when changing it. Raft
// rejects the change if there was another one in between. The index is read first, so that it is
// never too new.
func (r *raftInstance) configuration() (raft.Configuration, uint64) {
	index := r.fsm.configIndex.Load()
	return r.raft.GetConfiguration().Configuration(), index
}

func (r *raftInstance) servers() []raft.Server {
	return r.raft.GetConfiguration().Configuration().Servers
}

// lastEntry returns the end of the log, or of a later snapshot. The term is 0 if it is unknown.
func (r *raftInstance) lastEntry() raftlog.End {
	last := raftlog.End{Index: r.raft.LastIndex()}
	if _, end := r.logs.Ends(); end.Index == last.Index {
		last.Term = end.Term
	} else if at, term := r.lastSnapshot(); at == last.Index {
		last.Term = term
	}
	return last
}

// followers returns the other nodes if this one is the leader.
func (r *raftInstance) followers() []raft.Server {
	if !r.isRunning() || r.raft.State() != raft.Leader {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(r.servers()), func(s raft.Server) bool { return string(s.ID) == r.id })
}

// close stops Raft, then closes its connections and its log.
func (r *raftInstance) close() error {
	r.state.running.CompareAndSwap(r, nil)
	r.cancel()

	if r.raft != nil {
		r.port.Detach(r.stream)
		future := r.raft.Shutdown()
		r.stream.Close() // cancels calls that wait for other nodes
		if err := future.Error(); err != nil {
			r.log.Warn("failed to shut down Raft", slog.Any("err", err))
		}
		r.transport.CloseStreams()
		r.wg.Wait()
	}

	if err := r.logs.Close(); err != nil {
		return fmt.Errorf("close the log: %w", err)
	}
	return nil
}

// await waits for a future. It also returns when r is closed.
func (r *raftInstance) await(f raft.Future) error {
	err := batch.Await(r.ctx, f)
	if errors.Is(err, context.Canceled) {
		return ErrStopped
	}
	return err
}

// isReplicating reports whether this node is the leader of a term and replicates to a node.
func (r *raftInstance) isReplicating(id raft.ServerID, term uint64) bool {
	if r.ctx.Err() != nil || !r.isRunning() {
		return false
	}

	leadsTerm := r.raft.State() == raft.Leader && r.raft.CurrentTerm() == term
	return leadsTerm && findServer(r.raft.GetConfiguration().Configuration(), string(id)) != nil
}

// isFollowing reports whether this node is a follower in a term.
func (r *raftInstance) isFollowing(term uint64) bool {
	return r.isRunning() && r.raft.State() == raft.Follower && r.raft.CurrentTerm() == term
}

// isNonVoter reports whether a node is a member without a vote.
func (r *raftInstance) isNonVoter(id raft.ServerID) bool {
	if !r.isRunning() {
		return false
	}
	s := findServer(r.raft.GetConfiguration().Configuration(), string(id))
	return s != nil && s.Suffrage != raft.Voter
}

// writingTerm returns the current term while Raft waits for a write, and otherwise 0.
func (r *raftInstance) writingTerm() uint64 {
	if !r.isRunning() || !r.logs.IsWriting() {
		return 0
	}
	return r.raft.CurrentTerm()
}

// withoutLog returns an instance that has no log, and is never started.
func (n *Node) withoutLog() *raftInstance {
	return &raftInstance{raftDependencies: n.raftDependencies(), ctx: n.ctx, cancel: func() {}}
}

// openLog opens the log and returns a new Raft instance, which start runs.
func (n *Node) openLog() (*raftInstance, error) {
	if err := n.inspection.CheckDirectories(); err != nil {
		return nil, err
	}

	ctx, cancel := context.WithCancelCause(context.Background())
	r := &raftInstance{raftDependencies: n.raftDependencies(), ctx: ctx, cancel: func() { cancel(ErrStopped) }}

	var err error
	if r.logs, err = raftlog.Open(r.ctx, raftlog.Options{
		Dir:         n.raftDir,
		Kind:        n.self.LogEngine(),
		KeepEntries: n.tuning.KeepEntries,
		HeldBytes:   n.tuning.HeldBytes,
		CacheBytes:  n.tuning.CacheBytes,
		StallAfter:  n.tuning.StallAfter,
		WriteDelay:  n.tuning.WriteDelay,
		WriteError:  n.tuning.WriteError,
		Log:         n.log,
		Safe:        n.content.trimLimit,
		Snapshot:    n.lastSnapshot,
		CheckDir:    n.inspection.CheckDirectories,
	}); err != nil {
		r.cancel()
		return nil, err
	}

	n.guard.logs.Store(r.logs)
	n.guard.offered.Store(nil) // it may belong to an earlier epoch
	r.wg.Go(r.watchFiles)
	return r, nil
}
