package client

import (
	"context"
	"net/url"

	"github.com/eider-dns/eider/cluster/internal/clusterinfo"
	"github.com/eider-dns/eider/cluster/internal/nodestatus"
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

// ChangeMembers runs a membership operation (cluster.Node.ChangeMembers).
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
