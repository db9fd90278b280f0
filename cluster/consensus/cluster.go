// Package consensus runs this node's part of the Raft cluster: the log, the connections to other
// nodes, membership, leadership, and forwarding of changes to the leader.
//
// It owns the cluster port, the log and the identity in the data directory (packages raftlog and
// datadir), and the order of changes. A change that succeeds is committed on a majority and applied
// exactly once on the node that was called. An error states whether the change was certainly not
// made (ErrNoLeader) or may have been made (ErrUnknown).
//
// The package does not depend on what records mean, how the state machine stores its state, or how
// queries are answered: it takes a StateMachine and a raft.SnapshotStore, and imports neither store
// nor checkpoint.
package consensus

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus/addressbook"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/internal/batch"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// The package uses these terms throughout:
//
//   - A *disk* is the data directory of a node together with its log. Its random ID is the *incarnation*.
//     A node that loses its log keeps its node ID, but gets a new incarnation.
//   - A node *counts* a disk if it takes that disk for the member with its ID (bound_disks.go). A disk that
//     was permanently removed is *fenced*.
//   - The *identity* is the file in which a node keeps what it knows outside the log (datadir.Identity).
//   - A *server* is an element of Raft's *configuration*. The field config is the configuration file instead.
//   - The *table of members* is replicated state with the nodes that may join or vote (member_table.go).
//   - A *checkpoint* is the state that the state machine has written to disk. Raft calls it a snapshot.
//   - A *hello* is an exchange of peerInfo, which also works between non-members (peer_info.go). A *poll* is
//     the leader's periodic query of all members (member_manager.go).
//   - The *epoch* increases whenever an operator recovers a cluster that has lost its majority (recover.go).
//
// Start with open.go and supervise.go for the life of a node, and with propose.go for that of a change.
// node.go lists the parts, and README.md has the states of a node and the files by topic.

// StateMachine applies committed entries. Raft calls it from one goroutine. For a command,
// ApplyBatch returns a []record.Result with one result for each change of the entry, or an error.
//
// Type assertions find its optional abilities, such as settingReader and chainedStateMachine.
// checkpoint.FSM has all of them.
type StateMachine interface {
	raft.BatchingFSM
	// Applied returns the index of the last command or configuration applied, even if a snapshot
	// covers later entries. Entries up to this index are skipped when they are applied again. It is
	// safe for concurrent use.
	Applied() uint64
	// Requests returns the number of changes with an ID ever processed, and how many of the latest
	// results are remembered for retries. It is safe for concurrent use.
	Requests() (decided uint64, remembered int)
}

// Errors of Propose. Any other error concerns the change itself.
var (
	// ErrNoLeader means that no leader with a quorum accepted the change in time. The change was
	// not made and never will be; it is safe to propose it again.
	ErrNoLeader = record.ErrNotDone
	// ErrUnknown means that the change may be committed, now or later. It is safe to propose it
	// again with the same ID. With another ID, it may be made twice.
	ErrUnknown = batch.ErrUnknown
	// ErrStopped means that the node is shutting down.
	ErrStopped = peerconn.ErrClosed
	// ErrBusy means that too many changes are waiting at the leader. Propose also wraps
	// ErrNoLeader.
	ErrBusy = batch.ErrBusy
	// ErrForeign means that the data directory belongs to another node or cluster.
	ErrForeign = datadir.ErrForeign
	// ErrDamaged means that a file is damaged and cannot be moved to quarantine, or belongs to the
	// only node of a cluster.
	ErrDamaged = datadir.ErrDamaged
)

// Options configures a node. ID and Config are required, and so are StateMachine and Snapshots unless Load
// sets them.
type Options struct {
	ID           string
	Config       *config.Config
	StateMachine StateMachine                          // ready to apply entries
	Snapshots    raft.SnapshotStore                    // of StateMachine, which has loaded the newest one
	Dir          string                                // data directory; default: that of Config
	OnMessage    func(message []byte) error            // handles messages to the leader (Node.SendToLeader); nil: they are rejected
	OnRequest    func(question []byte) ([]byte, error) // handles requests from other nodes (Node.Request); nil: they are rejected
	// Returns data to include in the status for other nodes, called at any time; may be nil.
	Report func() []byte
	Log    *slog.Logger // nil: no logging
	Keys   *pki.Keeper  // certificates for mutual TLS; required if the configuration has "tls"

	// SecretKeys lets nodes without Keys authenticate each other. It may be nil.
	SecretKeys SecretKeys

	// Release identifies the program. Nodes are only repaired automatically while all have the same.
	Release string

	// MayLead reports whether a witness may transfer its leadership to the node that returned this
	// Report. If it is nil, it may.
	MayLead func(report []byte) bool

	// AgreedTime returns the time on which most nodes agree, which the leader uses for log entries
	// and the end of an upgrade. If ok is false, the time is only an estimate. It may wait briefly.
	// If it is nil, the local clock is used.
	AgreedTime func(context.Context) (now time.Time, ok bool)

	// Found is the result of a preceding datadir.Inspect of Dir. If it is nil, Open calls it.
	Found *datadir.Inspection
	// Load sets StateMachine and Snapshots once their state is in memory, while Open reads the log.
	// If it returns an error, Open fails. If it is nil, they are already set.
	Load func(*Options) error

	// Names resolves host names. Default: the resolver of the system.
	Names addressbook.Resolver
	// Bind calls open with each address of the cluster port, also after it has returned. Default: at
	// once, with the configured address.
	Bind func(open func(address string) error) error

	// Dial connects to other nodes. Tests use it to simulate network partitions. Default:
	// net.Dialer.
	Dial func(network, address string, timeout time.Duration) (net.Conn, error)
	// Listen opens the cluster port, for tests with a network in memory. Default: peerconn.Listen.
	Listen func(address string, allowRemote bool) (net.Listener, error)
	// Activity slows the periodic checks down while the node is idle. Default: that of the process.
	Activity *scheduling.Activity
	// Tuning is for tests. Zero values select the defaults.
	Tuning Tuning

	Jobs *scheduling.Jobs // reports background work that fails or hangs; may be nil
}

// Tuning contains parameters that need no change in production.
type Tuning struct {
	KeepEntries     uint64        // entries always kept in the log; default: TrailingEntries, at most DefaultKeepEntries
	TrailingEntries uint64        // entries kept in the log after a snapshot; limits.trailing_entries
	SnapshotEntries uint64        // number of new entries that triggers a snapshot; limits.snapshot_entries
	SnapshotBytes   int64         // number of new log bytes that triggers a snapshot
	HeldBytes       int64         // size of the log up to which it keeps entries for lagging nodes; default: that of raftlog
	CacheBytes      int           // size of the newest entries that are kept in memory; default: that of raftlog
	SnapshotAge     time.Duration // age of the oldest new entry that triggers a snapshot
	Stable          time.Duration // time for which a node must keep up before it becomes a voter
	Poll            time.Duration // interval at which the leader queries the status of all nodes
	StallAfter      time.Duration // duration of a log write after which the leader steps down
	Gather          time.Duration // time to wait for further nodes when a majority is ready to bootstrap
	WriteDelay      time.Duration // added to each log write, to simulate a slow disk
	WriteError      func() error  // called before each log write, to simulate a full disk; may be nil
}

// FeatureLevel is the highest level of entries that this release proposes. An entry has the highest
// level of its changes. A node that does not support the level of an entry stops applying instead
// of skipping the entry.
const FeatureLevel = record.Level16

// Defaults of Tuning.
const (
	// DefaultKeepEntries must far exceed the number of entries in flight. With a shorter log,
	// followers would repeatedly fall behind its start and need a snapshot.
	DefaultKeepEntries = 10_000
	// DefaultTrailingEntries is the number of entries by which a follower may lag without needing a
	// snapshot.
	DefaultTrailingEntries = 20_480
	// DefaultSnapshotEntries, DefaultSnapshotBytes and DefaultSnapshotAge limit the log to replay
	// after a crash. A snapshot is a checkpoint of the store, which is written in any case.
	DefaultSnapshotEntries = 8192
	DefaultSnapshotBytes   = 64 << 20
	DefaultSnapshotAge     = 5 * time.Minute
	// DefaultStable is the time for which a new node must keep up before it becomes a voter.
	DefaultStable = 2 * time.Second
	// DefaultPoll also limits the age of the status of other nodes.
	DefaultPoll = time.Second
	// DefaultStallAfter is six times the slowest log write measured on a healthy disk (0.25 s). It
	// leaves half of the three seconds in which a new leader must be elected for the election.
	DefaultStallAfter = 1500 * time.Millisecond
	// DefaultGather gives all nodes that are started together time to take part in the bootstrap.
	DefaultGather = time.Second
)

// Defaults of Tuning on a witness, which has little memory and disk space.
const (
	witnessHeldBytes  = 16 << 20
	witnessCacheBytes = 256 << 10
)

func (t Tuning) withDefaults(c *config.Config, self config.Node) Tuning {
	if self.Witness {
		t.HeldBytes = cmp.Or(t.HeldBytes, witnessHeldBytes)
		t.CacheBytes = cmp.Or(t.CacheBytes, witnessCacheBytes)
	}
	t.TrailingEntries = cmp.Or(t.TrailingEntries, uint64(c.LogRetention(self)), DefaultTrailingEntries)
	t.SnapshotEntries = cmp.Or(t.SnapshotEntries, uint64(c.Limits.SnapshotEntries), DefaultSnapshotEntries)
	t.KeepEntries = cmp.Or(t.KeepEntries, min(DefaultKeepEntries, t.TrailingEntries))
	t.SnapshotBytes = cmp.Or(t.SnapshotBytes, DefaultSnapshotBytes)
	t.SnapshotAge = cmp.Or(t.SnapshotAge, DefaultSnapshotAge)
	t.Stable = cmp.Or(t.Stable, DefaultStable)
	t.Poll = cmp.Or(t.Poll, DefaultPoll)
	t.StallAfter = cmp.Or(t.StallAfter, DefaultStallAfter)
	t.Gather = cmp.Or(t.Gather, DefaultGather)
	return t
}
