// Package cluster is the entry to this node's part of the Raft cluster. The code is in internal/consensus,
// and `go doc ./cluster/internal/consensus Node` shows the methods of [Node].
//
// README.md has a map of the directories.
package cluster

import (
	"context"
	"log/slog"
	"time"

	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/internal/consensus"
	"github.com/eider-dns/eider/cluster/internal/invitation"
	"github.com/eider-dns/eider/store/record"
)

// Node is this node's part of the cluster. `go doc ./cluster/internal/consensus Node` shows its methods.
type Node = consensus.Node

// The options and the status of a node. Package consensus describes these types and the following names.
type (
	Options       = consensus.Options
	Tuning        = consensus.Tuning
	StateMachine  = consensus.StateMachine
	Status        = consensus.Status
	NodeStatus    = consensus.NodeStatus
	ContentStatus = consensus.ContentStatus
	Delays        = consensus.Delays
	Latencies     = consensus.Latencies
	Link          = consensus.Link
	Failure       = consensus.Failure
	Disk          = consensus.Disk
	Member        = consensus.Member
	Members       = consensus.Members
	MemberKind    = consensus.MemberKind
	MemberOp      = consensus.MemberOp
	StoredMembers = consensus.StoredMembers
	Asking        = consensus.Asking
	Rekey         = consensus.Rekey
	Upgrade       = consensus.Upgrade
)

// The feature levels of this release, limits, the defaults of Tuning, and the values of MemberKind and Failure.
const (
	FeatureLevel           = consensus.FeatureLevel
	MinLevel               = consensus.MinLevel
	MaxNote                = consensus.MaxNote
	MinCleanup             = consensus.MinCleanup
	MaxCleanup             = consensus.MaxCleanup
	CleanupVoters          = consensus.CleanupVoters
	DefaultKeepEntries     = consensus.DefaultKeepEntries
	DefaultTrailingEntries = consensus.DefaultTrailingEntries
	DefaultSnapshotEntries = consensus.DefaultSnapshotEntries
	DefaultSnapshotBytes   = consensus.DefaultSnapshotBytes
	DefaultSnapshotAge     = consensus.DefaultSnapshotAge
	DefaultStable          = consensus.DefaultStable
	DefaultPoll            = consensus.DefaultPoll
	DefaultStallAfter      = consensus.DefaultStallAfter
	DefaultGather          = consensus.DefaultGather
	MemberJoin             = consensus.MemberJoin
	MemberRemove           = consensus.MemberRemove
	MemberPromote          = consensus.MemberPromote
	MemberDemote           = consensus.MemberDemote
	MemberCleanup          = consensus.MemberCleanup
	MemberUpgrade          = consensus.MemberUpgrade
	MemberMoved            = consensus.MemberMoved
	FailureNoResponse      = consensus.FailureNoResponse
	FailureNotListening    = consensus.FailureNotListening
	FailureExpired         = consensus.FailureExpired
	FailureNotYetValid     = consensus.FailureNotYetValid
	FailurePeerClock       = consensus.FailurePeerClock
	FailureOwnCertificate  = consensus.FailureOwnCertificate
	FailureHandshake       = consensus.FailureHandshake
)

// The errors of a Node.
var (
	ErrNoLeader    = consensus.ErrNoLeader
	ErrUnknown     = consensus.ErrUnknown
	ErrStopped     = consensus.ErrStopped
	ErrBusy        = consensus.ErrBusy
	ErrForeign     = consensus.ErrForeign
	ErrDamaged     = consensus.ErrDamaged
	ErrRemoved     = consensus.ErrRemoved
	ErrLevel       = consensus.ErrLevel
	ErrUnconfirmed = consensus.ErrUnconfirmed
)

// Open starts this node's part of the cluster. It does not wait for other nodes.
func Open(ctx context.Context, o Options) (*Node, error) { return consensus.Open(ctx, o) }

// AsStartupImport marks the changes that a node makes at each start with an empty disk.
func AsStartupImport(ctx context.Context) context.Context { return consensus.AsStartupImport(ctx) }

// WithMemberAuthor gives changes of members an author and a reason in the history.
func WithMemberAuthor(ctx context.Context, author, reason string) context.Context {
	return consensus.WithMemberAuthor(ctx, author, reason)
}

// InspectDisk is like InspectDisk, but reads the log in raftDir.
func InspectDisk(dir, raftDir string, c datadir.Checkpoint) (Disk, error) {
	return consensus.InspectDisk(dir, raftDir, c)
}

// BestDisk returns the index of the disk with the most recent state, or -1 if none is usable.
func BestDisk(disks []Disk) (int, error) { return consensus.BestDisk(disks) }

// DifferingDisks returns pairs of disks that have different content at the same index.
func DifferingDisks(disks []Disk) (pairs [][2]int) { return consensus.DifferingDisks(disks) }

// RecoverDisk is like RecoverDisk, but uses the log in raftDir.
func RecoverDisk(dir, raftDir string, c datadir.Checkpoint, log *slog.Logger) error {
	return consensus.RecoverDisk(dir, raftDir, c, log)
}

// CheckOnlyNode returns an error unless dir belongs to the stopped only voter of a cluster.
func CheckOnlyNode(dir string, c datadir.Checkpoint) error { return consensus.CheckOnlyNode(dir, c) }

// RenameDisk gives the stopped only node of a cluster another cluster name, ID and address.
func RenameDisk(dir string, c datadir.Checkpoint, cluster, id, address string) error {
	return consensus.RenameDisk(dir, c, cluster, id, address)
}

// LastContact returns the time when the node in dir was last up to date with its leader, or zero.
func LastContact(dir string) time.Time { return consensus.LastContact(dir) }

// MembersIn returns the table of members in the settings.
func MembersIn(setting func(record.Setting) []byte) StoredMembers {
	return consensus.MembersIn(setting)
}

// DescribeMembers formats the table of members in an event of the history.
func DescribeMembers(value []byte) string { return consensus.DescribeMembers(value) }

// DescribeInvitation formats the step of an invitation between two tables of members.
func DescribeInvitation(before, after []byte) (id string, state invitation.State, text string) {
	return consensus.DescribeInvitation(before, after)
}

// FeatureLevelError returns the error for a change that needs a higher feature level than the settings contain.
func FeatureLevelError(required uint16, setting func(record.Setting) []byte, olderNodes func() string) error {
	return consensus.FeatureLevelError(required, setting, olderNodes)
}
