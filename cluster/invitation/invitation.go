// Package invitation creates and uses the tokens with which a host fetches the files of its node.
//
// It contains only the names that commands need. The protocol and the server are internal.
package invitation

import (
	"github.com/eider-dns/eider/cluster/internal/invitation"
	zonetext "github.com/eider-dns/eider/zonefile/text"
)

type (
	// Token is the credential of one invitation.
	Token = invitation.Token
	// Terms describe whom an invitation admits.
	Terms = invitation.Terms
	// Role is the role of an invited node.
	Role = invitation.Role
	// Offer is a new invitation, from Token.Offer.
	Offer = invitation.Offer
	// Receipt identifies the node that has accepted an Offer, for Token.Bind.
	Receipt = invitation.Receipt
	// Invitation is the public part of an invitation.
	Invitation = invitation.Invitation
	// List contains invitations of a cluster.
	List = invitation.List
	// Client uses a token on behalf of one host.
	Client = invitation.Client
	// Preview is the part of an invitation that a host can read without claiming it.
	Preview = invitation.Preview
	// Cluster identifies the cluster of a Preview.
	Cluster = invitation.Cluster
)

// The roles.
const (
	Voter    = invitation.Voter
	NonVoter = invitation.NonVoter
	Witness  = invitation.Witness
	Member   = invitation.Member // keeps its role, and only gets files
)

const (
	// Claimed is the state of an Invitation whose files a host may have.
	Claimed = invitation.Claimed
	// MaxLifetime is the limit of Offer.Lifetime.
	MaxLifetime = invitation.MaxLifetime
)

// NewToken returns a token with a new secret. It is usable after Token.Bind.
func NewToken() Token { return invitation.NewToken() }

// ParseToken parses the result of Token.Encode. Errors contain no part of text.
func ParseToken(text string) (Token, error) {
	return invitation.ParseToken(string(zonetext.TrimBOM([]byte(text)))) // the shell may have read it from a file
}
