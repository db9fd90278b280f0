// Package checkpoint implements the state machine of a node. It applies committed log entries to
// the store, writes checkpoints of the store to its file, and provides that file to Raft as a
// snapshot. *Dirty* changes are those since the last checkpoint, and the *durable* state is the one in it.
//
// Each entry is applied once. The log is only trimmed up to the last checkpoint. A received
// snapshot either replaces the whole content of the store or has no effect. The package does not
// depend on sockets, leadership or the origin of changes.
package checkpoint

import (
	"bytes"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/disk"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// Level is the highest feature level of log entries that this release can apply. An entry with a
// higher level stops this node's state machine, since skipping it would make the node diverge.
const Level = record.Level16

// ErrStopped is wrapped by the results of all entries after one that the state machine cannot
// apply. The state machine stops before that entry, and queries are answered from its last state.
var ErrStopped = errors.New("the state machine of this node has stopped")

// Options configures an FSM. Zero values select the defaults.
type Options struct {
	// Dir is the directory for received snapshots. It must be on the same file system as the
	// store's file, which they replace by a rename.
	Dir string
	// Disk contains Dir. Default: the disk of the system.
	Disk disk.Disk
	// CheckpointChanges is the number of changes since the last checkpoint that triggers the next one
	// immediately.
	CheckpointChanges int
	// CheckpointAge is the time between a change and the next checkpoint. It is extended if checkpoints take long
	// (writeDelay).
	CheckpointAge time.Duration
	// Observe is called after a batch of entries is visible in views, on the goroutine that applies
	// entries. zones contains the changed zones; consecutive changes of a zone are combined, with
	// the latest serial. more reports whether other zones may have changed, for example after a
	// snapshot. It must not block, and may be nil.
	Observe func(zones []record.ZoneSerial, more bool)
	// VerifyEvery is the interval at which the store's file is verified in the background.
	VerifyEvery time.Duration
	// Keep is called before a damaged file is replaced by one written from memory, so that the
	// caller can keep it for analysis. It may be nil.
	Keep func(path string, why error)
	// Failed is called after each failed write of a checkpoint or a received snapshot, before it is
	// retried. It may be nil.
	Failed func(error)
	Log    *slog.Logger

	Jobs *scheduling.Jobs // reports background work that fails or hangs; may be nil
}

const (
	// defaultWriteChanges is large because a checkpoint of 100,000 keys takes 6.6 us per key, and
	// one of 1,000 keys 34 us per key (random keys, a million records).
	defaultWriteChanges = 100_000
	defaultWriteAge     = 2 * time.Second
	defaultVerifyEvery  = time.Hour

	// The next checkpoint is delayed by writeDelayFactor times the duration of the last one, so that
	// checkpoints take about a tenth of the time. In a large store, the cost of a checkpoint depends
	// on the size of its pages, so the cost per key decreases with the number of changes. The log
	// contains the changes until then, and a killed node applies them again, so the delay is limited
	// to maxWriteDelay.
	writeDelayFactor = 10
	maxWriteDelay    = 10 * time.Second

	// maxUnwritten is the number of changes since the last checkpoint at which applying entries
	// waits for the next one. It limits the memory and the size of a bbolt transaction.
	maxUnwritten = 3 * defaultWriteChanges

	// writeRetryDelay is the pause after a failed checkpoint, usually because the disk is full.
	writeRetryDelay = 500 * time.Millisecond
)

// FSM applies the log to a store. Raft calls its methods from one goroutine. All other methods are
// safe for concurrent use.
type FSM struct {
	store   *store.Store
	options Options
	log     *slog.Logger

	wake       chan struct{}  // signaled after entries were applied
	urgent     chan struct{}  // signaled when at least CheckpointChanges changes are waiting
	damaged    chan struct{}  // signaled when the store's file was found to be damaged
	done       chan struct{}  // closed by Close
	goroutines sync.WaitGroup // runWriter and runVerifier
	closing    sync.Once

	applying  applyLock                 // held while the state changes; taken before writeMu (store/README.md, Locks)
	recording atomic.Pointer[recording] // nil unless the nodes are comparing their data (recorded_states.go)

	writeMu   sync.Mutex    // held while writing a checkpoint
	written   chan struct{} // closed and replaced after each attempt to write a checkpoint
	writtenMu sync.Mutex    // protects written

	complete      atomic.Pointer[CompleteFunc]         // set by CompleteBy
	configuration atomic.Pointer[decodedConfiguration] // of the latest checkpoint for which metadata was requested

	isFileInDoubt atomic.Bool // see doubtFile

	halted       atomic.Pointer[haltError] // why entries are no longer applied, or nil; never reset
	stats        counters
	writeErr     atomic.Pointer[error] // result of the last attempt to write the store's file
	lastDuration atomic.Int64          // duration of the last checkpoint in nanoseconds
}

type haltError struct{ err error }

// counters holds the values of Stats.
type counters struct {
	entries, changes, refused     atomic.Uint64
	writes, writeErrors, rewrites atomic.Uint64
	snapshotsOut, snapshotsIn     atomic.Uint64
	writeNanos, applyNanos        atomic.Int64
}

// countEntry counts an entry and its encoded changes. Each independent op counts as a change.
func (c *counters) countEntry(changes [][]byte) {
	c.entries.Add(1)
	for _, change := range changes {
		c.changes.Add(uint64(record.Outcomes(change)))
	}
}

// Stats contains statistics since the start of the process.
type Stats struct {
	Entries, Changes, Refused     uint64 // number of applied log entries, applied changes and refused changes
	Panics                        uint64 // number of changes refused because of a panic (store.Store.Panics)
	Checkpoints, CheckpointErrors uint64
	Rewrites                      uint64        // number of damaged files that were replaced by one written from memory
	CheckpointTime, ApplyTime     time.Duration // total
	SnapshotsOut, SnapshotsIn     uint64        // number of snapshots sent to and received from other nodes
	Dirty                         int           // number of changes since the last checkpoint
	CheckpointError               string        // error of the last checkpoint, or ""
	Halted                        string        // why the state machine has stopped, or ""
}

// New returns a state machine for st, which must be loaded, and starts writing checkpoints. It
// removes incompletely received snapshots of previous processes.
func New(st *store.Store, o Options) (*FSM, error) {
	if o.CheckpointChanges <= 0 {
		o.CheckpointChanges = defaultWriteChanges
	}
	if o.CheckpointAge <= 0 {
		o.CheckpointAge = defaultWriteAge
	}
	if o.VerifyEvery <= 0 {
		o.VerifyEvery = defaultVerifyEvery
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	o.Disk = disk.Or(o.Disk)

	f := &FSM{
		store:    st,
		options:  o,
		log:      o.Log,
		wake:     make(chan struct{}, 1),
		urgent:   make(chan struct{}, 1),
		damaged:  make(chan struct{}, 1),
		done:     make(chan struct{}),
		applying: make(applyLock, 1),
		written:  make(chan struct{}),
	}

	if err := f.removeLeftovers(); err != nil && !errors.Is(err, syscall.EROFS) {
		return nil, err
	}
	f.haltIfLevelUnsupported()
	f.loadDoubt()

	f.goroutines.Add(2)
	go f.runWriter()
	go f.runVerifier()
	return f, nil
}

// Stats returns the statistics. It is safe for concurrent use.
func (f *FSM) Stats() Stats {
	s := Stats{
		Entries:          f.stats.entries.Load(),
		Changes:          f.stats.changes.Load(),
		Refused:          f.stats.refused.Load(),
		Checkpoints:      f.stats.writes.Load(),
		CheckpointErrors: f.stats.writeErrors.Load(),
		Rewrites:         f.stats.rewrites.Load(),
		CheckpointTime:   time.Duration(f.stats.writeNanos.Load()),
		ApplyTime:        time.Duration(f.stats.applyNanos.Load()),
		SnapshotsOut:     f.stats.snapshotsOut.Load(),
		SnapshotsIn:      f.stats.snapshotsIn.Load(),
		Dirty:            f.store.Dirty(),
		Panics:           f.store.Panics(),
	}

	if err := f.lastWriteError(); err != nil {
		s.CheckpointError = err.Error()
	}
	if err := f.Halted(); err != nil {
		s.Halted = err.Error()
	}
	return s
}

// Applied returns the index of the last entry in the store's current view.
func (f *FSM) Applied() uint64 { return f.store.Applied() }

// CompleteFunc adds changes, such as signatures, to an entry before a leader proposes it. The entry consists
// of the first n of changes, followed by more. time is that of the entry in Unix nanoseconds. batch.Completer
// has the full contract.
type CompleteFunc func(changes [][]byte, time int64) (n int, more [][]byte, err error)

// CompleteBy sets the function that completes entries of this leader.
func (f *FSM) CompleteBy(fn CompleteFunc) { f.complete.Store(&fn) }

// Complete implements batch.Completer.
func (f *FSM) Complete(changes [][]byte, time int64) (n int, more [][]byte, err error) {
	fn := f.complete.Load()
	if fn == nil {
		return len(changes), nil, nil
	}
	return (*fn)(changes, time)
}

// Requests returns the number of changes with an ID ever processed, and how many of the latest results are
// remembered for retries. It implements batch.StateMachine.
func (f *FSM) Requests() (decided uint64, remembered int) { return f.store.Requests() }

// CheckpointSum returns the index of the latest checkpoint and the checksum of its content.
func (f *FSM) CheckpointSum() (index, sum uint64) {
	m := f.store.Durable()
	return m.Index, m.Sum
}

// Cluster returns the ID of the cluster to which the store's state belongs, or zero if it is not
// set yet.
func (f *FSM) Cluster() [16]byte { return f.store.Cluster() }

// Chain returns the hash chain of the applied entries, for comparison with other nodes.
func (f *FSM) Chain() record.Chain { return f.store.Current().Chain }

// Setting returns a copy of the value of a setting, or nil. It is safe for concurrent use.
func (f *FSM) Setting(id record.Setting) []byte {
	v := f.store.LatestView()
	defer v.Close()
	return bytes.Clone(v.Setting(id))
}

// Durable returns the index of the latest checkpoint.
func (f *FSM) Durable() uint64 { return f.store.Durable().Index }

// countRefused returns the number of refused changes. Each independent op counts as a change.
func countRefused(results []record.Result) (refused uint64) {
	for i := range results {
		if results[i].Status == record.Refused {
			refused++
		}
		for _, o := range results[i].Outcomes {
			if o.Status == record.Refused {
				refused += uint64(o.Count)
			}
		}
	}
	return refused
}
