package consensus

import (
	"context"
	"log/slog"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/addressbook"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// resources contains the configuration, storage and connections that all parts of a node share. Open
// assigns each field before the cluster port and the supervisor start, so reading them needs no lock.
type resources struct {
	id      string
	self    config.Node
	config  *config.Config
	dir     string
	raftDir string // directory of the log
	tuning  Tuning
	log     *slog.Logger
	jobs    *scheduling.Jobs

	activity *scheduling.Activity // provides tickers that slow down while the node is idle

	inspection *datadir.Inspection // of the start; guards both directories

	identity *datadir.IdentityStore
	// snaps and fsm are still nil when the log is first opened, since the state loads concurrently.
	snaps raft.SnapshotStore
	fsm   *fsm

	names         addressbook.Resolver
	port          *peerconn.Port
	calls         *peerconn.ClientPool
	snapshotCalls *peerconn.ClientPool // sends snapshots on separate connections, so that other calls do not wait
	probeCalls    *peerconn.ClientPool // sends large probes, which must neither wait behind other calls nor block them
	smallCalls    *peerconn.ClientPool // only for requests and responses of one small packet, which pass a path with a wrong MTU

	// Shutdown signals these in order. Between the first two, the node still works: it transfers
	// leadership and takes a snapshot.
	stopping atomic.Bool     // the loss of the leader and of connections is expected, and no warning
	stopped  chan struct{}   // releases waiting calls
	ctx      context.Context // ends the supervisor and the background work
}

// hasStopped reports whether the shutdown has closed stopped, which is later than setting stopping. ErrStopped
// does not show that, since it may also refer to a Raft instance that is being restarted.
func (res *resources) hasStopped() bool {
	select {
	case <-res.stopped:
		return true
	default:
		return false
	}
}

// lastSnapshot returns the position of the newest snapshot of this node, or 0 if there is none.
func (res *resources) lastSnapshot() (index, term uint64) {
	if at := newestSnapshot(res.snaps); at != nil {
		return at.Index, at.Term
	}
	return 0, 0
}

// snapshotIndex returns the index of the newest snapshot, or 0 if there is none.
func (res *resources) snapshotIndex() uint64 {
	index, _ := res.lastSnapshot()
	return index
}

// currentCheckpoint returns the position and configuration of the newest snapshot.
func (res *resources) currentCheckpoint() (checkpoint datadir.Checkpoint) {
	if last := newestSnapshot(res.snaps); last != nil {
		checkpoint.Index = last.Index
		checkpoint.Term = last.Term
		if len(last.Configuration.Servers) > 0 {
			checkpoint.Configuration = raft.EncodeConfiguration(last.Configuration)
		}
	}
	return checkpoint
}

func (res *resources) raftConfig() *raft.Config {
	t := res.config.Timeouts
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(res.id)

	c.HeartbeatTimeout = t.Heartbeat
	c.ElectionTimeout = t.Election
	c.LeaderLeaseTimeout = t.Lease()
	c.CommitTimeout = t.Commit

	c.MaxAppendEntries = raftMaxAppend
	c.TrailingLogs = res.tuning.TrailingEntries

	c.SnapshotThreshold = neverSnapshot
	c.SnapshotInterval = neverSnapshotTime

	c.NoSnapshotRestoreOnStart = true // the state machine persists its own state
	c.NoLegacyTelemetry = true
	c.ShutdownOnRemove = false // a removed node keeps answering queries and reports its removal
	c.BatchApplyCh = false     // it would disable the enqueue timeout, and one entry is in flight at a time
	c.Logger = newRaftLog(res.log, res.stopping.Load)
	return c
}

// trySend sends v unless c is full.
func trySend[T any](c chan<- T, v T) {
	select {
	case c <- v:
	default:
	}
}

// signal wakes the receiver of c, unless a signal is pending.
func signal(c chan<- struct{}) { trySend(c, struct{}{}) }

// waitingLock is a mutex that may be held while waiting for other nodes. With a sync.Mutex, that
// would stop the clock of tests in virtual time. Its capacity is 1.
type waitingLock chan struct{}

func (l waitingLock) Lock()   { l <- struct{}{} }
func (l waitingLock) Unlock() { <-l }

func (l waitingLock) TryLock() bool {
	select {
	case l <- struct{}{}:
		return true
	default:
		return false
	}
}
