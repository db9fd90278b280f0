package invitation

import "time"

// Limits of an invitation.
const (
	MaxLifetime = time.Hour
	MaxSize     = 1 << 20 // of an Offer in JSON, in bytes; a usual one has 20 KB
)

// Role is the role of an invited node.
type Role string

// The roles.
const (
	Voter    Role = "voter"
	NonVoter Role = "non-voter"
	Witness  Role = "witness"
	Member   Role = "member" // keeps its role, and only gets files
)

// Terms describe whom an invitation admits.
type Terms struct {
	ID       string `json:"id"`
	Address  string `json:"address"` // of its cluster port
	Role     Role   `json:"role"`
	Replaces string `json:"replaces,omitempty"`
	NoCAKey  bool   `json:"no_ca_key,omitempty"` // the host does not get the CA key, even as a voter
}

// RoleText returns the role for display.
func (t Terms) RoleText() string {
	if t.Replaces != "" {
		return string(t.Role) + " in place of " + t.Replaces
	}
	return string(t.Role)
}

// Offer is a new invitation. It contains no secret in plain text.
type Offer struct {
	Terms
	Lifetime    time.Duration `json:"lifetime"`    // nanoseconds
	Config      []byte        `json:"config"`      // lets a host run its checks before it claims the invitation
	Certificate []byte        `json:"certificate"` // of the invited node, in DER
	ClientKey   []byte        `json:"client_key"`  // public key of the token
	Files       []byte        `json:"files"`       // encrypted

	// The IDs of the CAs and secrets in Files, by which the node notices that these are outdated.
	CAs     []string `json:"cas,omitempty"`
	Secrets []string `json:"secrets,omitempty"`

	Cluster Cluster `json:"-"` // set by the node
	// Verify is set by the node, and returns an error if it would refuse the invitation now. It may be nil.
	Verify func() error `json:"-"`
}

// Cluster identifies a cluster. Empty values are unknown.
type Cluster struct {
	ID       string `json:"id,omitempty"`
	Epoch    uint64 `json:"epoch,omitempty"`
	Founding string `json:"founding,omitempty"` // each recovery draws a new one
}

// Differs reports whether other is known to be another cluster.
func (c Cluster) Differs(other Cluster) bool {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	return differ(c.ID, other.ID) || (c.Epoch == other.Epoch && differ(c.Founding, other.Founding))
}

// Receipt identifies the node that has accepted an Offer.
type Receipt struct {
	Address   string `json:"address"`
	ServerKey []byte `json:"server_key"`
}

// State is the state of an invitation.
type State string

// The states. Only open and claimed invitations have files.
const (
	Open     State = "open"
	Claimed  State = "claimed" // one host may have the files, and may fetch them again
	Used     State = "used"
	Expired  State = "expired"
	Canceled State = "canceled"
	Outdated State = "outdated" // only in a list: it is open, but Offer.Verify fails
)

// Invitation is the public part of an invitation.
type Invitation struct {
	Terms
	State       State  `json:"state"`
	Inviter     string `json:"inviter"` // ID of the node that has it
	SecondsLeft int    `json:"seconds_left"`
	ClaimedFrom string `json:"claimed_from,omitempty"` // IP address
}

// List contains invitations of a cluster.
type List struct {
	Invitations []Invitation `json:"invitations,omitempty"`
	Unreachable []string     `json:"unreachable,omitempty"` // nodes that may have more
}
