package clusterinfo

import (
	"net/netip"
	"time"
)

// MemberOp is a request to change the members of the cluster.
type MemberOp struct {
	Kind MemberKind    `json:"kind"`
	ID   string        `json:"id,omitempty"`
	By   string        `json:"by,omitempty"`   // MemberJoin only: the node that ID replaces
	Vote bool          `json:"vote,omitempty"` // MemberJoin only: whether the node may become a voter
	For  time.Duration `json:"for,omitempty"`  // MemberCleanup only; 0: disabled
	Addr netip.Addr    `json:"addr,omitzero"`  // MemberMoved only

	// For the history; ChangeMembers takes them from WithMemberAuthor.
	Author string `json:"author,omitempty"`
	Reason string `json:"reason,omitempty"`
}

// MemberKind is the operation of a MemberOp.
type MemberKind string

// Operations of MemberOp.
const (
	MemberJoin    MemberKind = "join"    // allow node ID to join; if By is set, remove node By when ID is a voter
	MemberRemove  MemberKind = "remove"  // permanently remove node ID and fence its disk
	MemberPromote MemberKind = "promote" // make node ID a voter when it has caught up
	MemberDemote  MemberKind = "demote"  // make node ID a non-voter
	MemberCleanup MemberKind = "cleanup" // remove nodes that have been unreachable for the duration For
	MemberUpgrade MemberKind = "upgrade" // finish the upgrade; nodes of the previous release can no longer join or return
	MemberMoved   MemberKind = "moved"   // record that node ID of a restored backup had the public address Addr
)

// Members describes the members of the cluster, as far as a node knows them.
type Members struct {
	Cluster      string        `json:"cluster"`
	ClusterID    string        `json:"cluster_id"`
	Epoch        uint64        `json:"epoch"`
	Founding     string        `json:"founding,omitempty"` // random ID drawn at the first start; "" if not set yet
	Index        uint64        `json:"index"`              // index of the configuration
	Nodes        []Member      `json:"nodes"`              // sorted by ID
	JoinRequests []JoinRequest `json:"asking,omitempty"`
	Fenced       int           `json:"fenced"`  // number of permanently removed disks
	Cleanup      time.Duration `json:"cleanup"` // nanoseconds; 0: disabled

	// Refusal describes, at a node that is not admitted, a failed handshake with a node that may be a member.
	Refusal string `json:"refusal,omitempty"`
}

// Member describes one node.
type Member struct {
	ID       string `json:"id"`
	Address  string `json:"address,omitempty"`
	In       bool   `json:"in"`                 // false: expected, but has not joined yet
	Voter    bool   `json:"voter"`              // currently a voter
	Vote     string `json:"vote,omitempty"`     // the operator's choice, "yes" or "no"; "": according to the node's configuration
	Replaces string `json:"replaces,omitempty"` // node to remove when this one is a voter

	NoCAKey bool `json:"no_ca_key,omitempty"` // invitations for it omit the CA key

	// Rejoining means that the node was a member and is still expected, but is not In: the leader has
	// removed its old disk, and has not added the new one yet.
	Rejoining bool `json:"rejoining,omitempty"`
}

// JoinRequest is a node that asked to join without being expected.
type JoinRequest struct {
	ID      string    `json:"id"`
	Address string    `json:"address"`
	At      time.Time `json:"at"`
}

// Rekey describes the latest replacement of the CA and the secret by `eider cluster rekey`.
type Rekey struct {
	Host    string    `json:"host"` // ID of the node on whose host it was started
	Started time.Time `json:"started"`
	Stolen  []string  `json:"stolen,omitempty"`
	CA      string    `json:"ca"`      // ID of the new CA
	OldCAs  []string  `json:"old_cas"` // IDs of the CAs that it replaces
	Secret  string    `json:"secret"`  // ID of the new secret

	TrustEnded bool `json:"trust_ended,omitempty"` // in OldCAs
	Finished   bool `json:"finished,omitempty"`

	// NewlyStolen contains the stolen nodes for which no new CA exists yet. They may have CA and Secret.
	NewlyStolen []string `json:"newly_stolen,omitempty"`
	// Superseded contains the IDs of secrets that a thief may have, so that the cluster must not switch to them.
	Superseded []string `json:"superseded,omitempty"`
}

// MustStartOver reports whether a theft needs another CA, even if this rekey is finished. r may be nil.
func (r *Rekey) MustStartOver() bool { return r != nil && len(r.NewlyStolen) > 0 }

// IsUnfinished reports whether a rekey has started, and steps remain. r may be nil.
func (r *Rekey) IsUnfinished() bool { return r != nil && !r.Finished }

// TrustsOldCAs reports whether nodes still trust OldCAs. r may be nil.
func (r *Rekey) TrustsOldCAs() bool { return r.IsUnfinished() && !r.TrustEnded }
