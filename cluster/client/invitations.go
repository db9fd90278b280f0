package client

import (
	"context"
	"errors"
	"net/url"

	"github.com/eider-dns/eider/cluster/internal/clusterinfo"
	"github.com/eider-dns/eider/cluster/invitation"
)

// Invite opens an invitation at the node.
func (c *Client) Invite(ctx context.Context, o invitation.Offer) (invitation.Receipt, error) {
	return explainOldInviter(v1Invite.call(ctx, c, nil, o))
}

// Invitations returns the invitations of all nodes that can still be used.
func (c *Client) Invitations(ctx context.Context) (invitation.List, error) {
	return explainOldInviter(v1Invitations.call(ctx, c, nil, NoBody{}))
}

// CancelInvitation cancels the invitations for a node, and returns them.
func (c *Client) CancelInvitation(ctx context.Context, id string) (invitation.List, error) {
	return explainOldInviter(v1CancelInvitation.call(ctx, c, url.Values{"id": {id}}, NoBody{}))
}

// Rekey is the state of `eider cluster rekey`.
type Rekey = clusterinfo.Rekey

// SetRekey records a step of `eider cluster rekey`. It works only on the admin socket.
func (c *Client) SetRekey(ctx context.Context, r Rekey) error {
	_, err := v1SetRekey.call(ctx, c, nil, r)
	return err
}

func explainOldInviter[T any](result T, err error) (T, error) {
	if isUnknownRoute(err) {
		err = errors.New("this node runs an older release that has no invitations; upgrade it, or select an upgraded node")
	}
	return result, err
}
