// Package clusterinfo contains the types and errors that package consensus shares with its clients, which
// must not depend on Raft. The packages that produce the values have aliases.
package clusterinfo

import (
	"fmt"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// ContentStatus is the result of the last comparison of a node's data that had one.
type ContentStatus struct {
	Index uint64 `json:"index"` // at which the data was compared; while it is not equal, the first such index
	// Outcome is equal or differs, compared with a majority of the voters. Without a majority, it is
	// undecided if nodes differ, and damaged if the node's memory contradicts its own checkpoint or index.
	Outcome  string `json:"outcome"`
	Obstacle string `json:"obstacle,omitempty"` // why a node that differs is not repaired automatically
	Mark     string `json:"mark,omitempty"`     // for a damaged node: the file that records that its checkpoint has the damage, too
}

// Delays describes what a node waits for. It is zero if the node keeps up.
type Delays struct {
	BehindSeconds int `json:"behind_seconds,omitempty"` // time for which it has lacked committed entries
	StuckSeconds  int `json:"stuck_seconds,omitempty"`  // the part of that time since its last progress
	CommitSeconds int `json:"commit_seconds,omitempty"` // on the leader: time for which entries have waited without a commit

	SlowSyncMS    int64 `json:"slow_sync_ms,omitempty"`   // duration of the last append to its log, if all recent ones were slow
	CannotForward bool  `json:"cannot_forward,omitempty"` // its calls to the leader keep failing
}

// Failure is the reason why a node is unreachable.
type Failure string

// The failures. Certificates are checked with the clock of the node that connects.
const (
	FailureNoResponse     Failure = "no_response"     // a timeout or another network error
	FailureNotListening   Failure = "not_listening"   // its host refuses the connection
	FailureExpired        Failure = "expired"         // its certificate has expired
	FailureNotYetValid    Failure = "not_yet_valid"   // its certificate is not valid yet
	FailurePeerClock      Failure = "peer_clock"      // by its clock, the certificate of this node is invalid
	FailureOwnCertificate Failure = "own_certificate" // the certificate of this node has expired
	FailureRevoked        Failure = "revoked"         // the certificate of this node is revoked
	FailureHandshake      Failure = "handshake"       // any other rejection, by either node
)

// AbsentVoters contains the IDs of the voters that take no part in an election.
type AbsentVoters struct {
	Unadmitted []string // they run, but wait for a leader to admit them
	Stopped    []string // they would vote if they ran
}

// Cause describes Unadmitted, which must not be empty.
func (a *AbsentVoters) Cause() string {
	if len(a.Unadmitted) == 1 {
		return "node " + a.Unadmitted[0] + " is running, but cannot vote until a leader has admitted it"
	}
	return "nodes " + strings.Join(a.Unadmitted, " and ") + " are running, but cannot vote until a leader has admitted them"
}

// Remedy names the nodes to start.
func (a *AbsentVoters) Remedy() string {
	if len(a.Stopped) == 0 {
		return "see `eider cluster health`"
	}
	return "start node " + strings.Join(a.Stopped, " and node ")
}

// MinLevel is the lowest feature level at which a cluster accepts changes.
const MinLevel = record.Level15

// Upgrade describes an unfinished upgrade: all nodes support a higher feature level than the
// cluster uses.
type Upgrade struct {
	From   uint16    `json:"from"`              // current feature level of the cluster
	To     uint16    `json:"to"`                // feature level after the upgrade
	BackTo string    `json:"back_to,omitempty"` // commit of the release to which nodes can still be downgraded
	Ends   time.Time `json:"ends"`              // time at which it is finished automatically
	Waits  []string  `json:"waits"`             // features that are unavailable until then
}

// Link is the state of the connection from one voter to another. It is zero before the first check.
type Link struct {
	Works   bool  `json:"works"`   // the last check got a response
	Lasting bool  `json:"lasting"` // several consecutive checks had this result
	AgeMS   int64 `json:"age_ms"`  // milliseconds since the start of the last completed check
}

// ConcernsValidity reports whether the node runs, but a clock or the validity of a
// certificate prevents the connection.
func (f Failure) ConcernsValidity() bool {
	switch f {
	case FailureExpired, FailureNotYetValid, FailurePeerClock, FailureOwnCertificate, FailureRevoked:
		return true
	}
	return false
}

// DowngradeTarget describes the release to which nodes can still be downgraded.
func (u *Upgrade) DowngradeTarget() string {
	if version := record.ReleaseAt(u.From).Version; version != "" {
		return "release " + version
	}
	return fmt.Sprintf("a release with feature level %d", u.From)
}

// Quarantined describes a file that was moved to quarantine.
type Quarantined struct {
	File string    `json:"file"` // original name in the data directory
	To   string    `json:"to"`   // current path
	Why  string    `json:"why"`
	At   time.Time `json:"at"`

	IsIntact    bool `json:"intact,omitempty"`       // it is kept until an operator deletes it
	HadDiverged bool `json:"had_diverged,omitempty"` // the file was intact, but the majority had other data
	// Backup is the path of a backup of a store that may have changes that the cluster lacks.
	Backup string `json:"backup,omitempty"`
}

// Disk describes the cluster state in one data directory.
type Disk struct {
	ID        string `json:"id"`
	Location  string `json:"where"` // directory, or address of the cluster port
	Error     string `json:"error,omitempty"`
	Cluster   string `json:"cluster"`
	ClusterID string `json:"cluster_id"`
	Epoch     uint64 `json:"epoch"`
	// ID of the recovery that started the epoch; two recoveries with the same epoch have separate
	// histories.
	Recovery   string `json:"recovery,omitempty"`
	LastTerm   uint64 `json:"last_term"` // term of the last entry in the log or checkpoint
	LastIndex  uint64 `json:"last_index"`
	Applied    uint64 `json:"applied"`    // according to the commit hint
	Checkpoint uint64 `json:"checkpoint"` // index of the last command or configuration in the checkpoint
	Voters     int    `json:"voters"`     // number of voters in its configuration; 0: unknown
	Voter      bool   `json:"voter"`      // whether the node is a voter
	StateSum   uint64 `json:"state_sum"`  // checksum of the checkpoint's content; 0: unknown
	Leader     string `json:"leader,omitempty"`

	IsIncomplete bool `json:"incomplete,omitempty"` // the node has not caught up since it started with an empty store
	LacksLog     bool `json:"lacks_log,omitempty"`  // the node has lost its log, and has only a checkpoint

	Founding string `json:"founding,omitempty"` // ID of the bootstrap of its cluster; "": unknown, or recovered since
}
