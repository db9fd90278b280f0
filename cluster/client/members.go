package client

import (
	"context"
	"net/url"

	"github.com/eider-dns/eider/cluster/config/nodecerts"
	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/consensus/invitation"
	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
)

// MemberResult is the result of a membership operation. Index is 0 if no log entry was needed.
type MemberResult struct {
	Index uint64 `json:"index"`
	Epoch uint64 `json:"epoch,omitempty"` // after a recovery

	FormerServers []nodestatus.FormerServer `json:"former_servers,omitempty"` // name servers on the node that left or was removed

	MoreFormerServers int `json:"more_former_servers,omitempty"` // number of those that the list omits
}

// Members returns the members of the cluster.
func (c *Client) Members(ctx context.Context) (Members, error) {
	return v1Members.call(ctx, c, nil, NoBody{})
}

// ChangeMembers runs a membership operation (consensus.Node.ChangeMembers).
func (c *Client) ChangeMembers(ctx context.Context, op MemberOp) (MemberResult, error) {
	q := url.Values{"id": {op.ID}, "replaces": {op.By}}
	if !op.Vote {
		q.Set("vote", "no")
	}
	if op.Kind == clusterinfo.MemberCleanup {
		q.Set("after", op.For.String())
	}
	if op.Addr.IsValid() {
		q.Set("address", op.Addr.String())
	}
	return c.changeMembers(ctx, string(op.Kind), q)
}

// TransferLeadership makes a node the leader. If id is empty, the most up-to-date node is chosen.
func (c *Client) TransferLeadership(ctx context.Context, id string) error {
	_, err := c.changeMembers(ctx, "transfer", url.Values{"id": {id}})
	return err
}

// Leave removes the node from the cluster and stops it.
func (c *Client) Leave(ctx context.Context) (MemberResult, error) {
	return c.changeMembers(ctx, "leave", url.Values{})
}

// Disks returns the state of the disks of all reachable nodes.
func (c *Client) Disks(ctx context.Context) ([]Disk, error) {
	return v1Disks.call(ctx, c, nil, NoBody{})
}

// Recover makes the node the only voter of its cluster and starts a new epoch.
func (c *Client) Recover(ctx context.Context, ignoreWarnings bool) (MemberResult, error) {
	q := url.Values{}
	if ignoreWarnings {
		q.Set("anyway", "1")
	}
	return c.changeMembers(ctx, "recover", q)
}

func (c *Client) changeMembers(ctx context.Context, operation string, q url.Values) (MemberResult, error) {
	q.Set("act", operation)
	return v1ChangeMembers.call(ctx, c, q, NoBody{})
}

// Invite opens an invitation at the node.
func (c *Client) Invite(ctx context.Context, o invitation.Offer) (invitation.Receipt, error) {
	return v1Invite.call(ctx, c, nil, o)
}

// Invitations returns the invitations of all nodes that can still be used.
func (c *Client) Invitations(ctx context.Context) (invitation.List, error) {
	return v1Invitations.call(ctx, c, nil, NoBody{})
}

// CancelInvitation cancels the invitations for a node, and returns them.
func (c *Client) CancelInvitation(ctx context.Context, id string) (invitation.List, error) {
	return v1CancelInvitation.call(ctx, c, url.Values{"id": {id}}, NoBody{})
}

// Rekey is the state of `eider cluster rekey`.
type Rekey = clusterinfo.Rekey

// SetRekey records a step of `eider cluster rekey`. It works only on the admin socket.
func (c *Client) SetRekey(ctx context.Context, r Rekey) error {
	_, err := v1SetRekey.call(ctx, c, nil, r)
	return err
}

// NodeCertificate describes a certificate that a node has used, or that was revoked.
type NodeCertificate = nodecerts.NodeCertificate

// NodeCertificateSelection is the request to revoke certificates of a node. It has Node or Certificate.
type NodeCertificateSelection struct {
	Node        string `json:"node,omitempty"`
	Serial      string `json:"serial,omitempty"`      // hexadecimal; empty: all recorded certificates of Node
	Certificate []byte `json:"certificate,omitempty"` // DER; it need not be recorded
}

// RevokedNodeCertificates is the response to a NodeCertificateSelection.
type RevokedNodeCertificates struct {
	Node    string   `json:"node"`
	Serials []string `json:"serials"` // including those that were already revoked
}

// The routes for the certificates of nodes.
var (
	RouteNodeCertificates = read[[]NodeCertificate]("/node-certificates",
		"list the certificates that nodes have used, and their revocations")
	RouteRevokeNodeCertificates = action[NodeCertificateSelection, RevokedNodeCertificates](post, "/node-certificates/revoke",
		"revoke the recorded certificates of a node, or one certificate",
	).oneChange("")
)
