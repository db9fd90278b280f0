package admin

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/invitation"
)

// This file has the routes for invitations and rekeys. An *invitation* lets the host of a new node
// fetch its files from this node, with a token (package invitation). A *rekey* replaces the CA and
// the secret of the cluster, for example after a host was stolen ([consensus.Rekey]).

// inviter is a [Membership] that supports invitations and rekeys.
type inviter interface {
	Invite(ctx context.Context, o invitation.Offer, verify func() error) (invitation.Receipt, error)
	Invitations(ctx context.Context) (invitation.List, error)
	CancelInvitation(ctx context.Context, id string) (invitation.List, error)
	SetRekey(ctx context.Context, r consensus.Rekey) error
}

func withInviter(next func(*Server, context.Context, inviter, *request) (any, error)) handler {
	return withTimeout(func(s *Server, r *request) (any, error) {
		node, ok := s.members.(inviter)
		if !ok {
			return nil, errNoMembers
		}
		result, err := next(s, consensus.WithMemberAuthor(r.Context(), r.caller().Who, r.caller().Reason), node, r)
		return result, changeError(http.StatusConflict, err)
	})
}

// postInvitation opens an invitation. When a host uses it, it fails if its author has lost access,
// or if the cluster has switched to a secret that its files lack.
func (s *Server) postInvitation(ctx context.Context, node inviter, r *request) (any, error) {
	var offer invitation.Offer
	if err := r.decode(&offer); err != nil {
		return nil, withStatus(http.StatusBadRequest, err)
	}
	caller := r.caller()
	secrets := offer.Secrets
	before := s.accessOps.access.Secret.Choice().Current
	return node.Invite(ctx, offer, func() error {
		if err := caller.Verify(); err != nil {
			return fmt.Errorf("the author of the invitation has lost access: %w", err)
		}
		if current := s.accessOps.access.Secret.Choice().Current; current != before && !slices.Contains(secrets, current) {
			return fmt.Errorf("since the invitation, the cluster has switched to the secret %s, which its files lack", current)
		}
		return nil
	})
}

// postRekey stores the progress of a rekey. It accepts only clients of the admin socket. A stolen
// host may have the key of the old CA, with which its thief can issue operator certificates, and
// then create tokens. So no remote client can be trusted until the rekey is finished.
func (s *Server) postRekey(ctx context.Context, node inviter, r *request) (any, error) {
	if _, isRemote := r.Context().Value(connKey{}).(*adminConn); isRemote {
		return nil, &StatusError{http.StatusForbidden, "a rekey needs the admin socket; run `eider cluster rekey` on the host of a voter"}
	}
	var next consensus.Rekey
	if err := r.decode(&next); err != nil {
		return nil, withStatus(http.StatusBadRequest, err)
	}
	return struct{}{}, node.SetRekey(ctx, next)
}

func (s *Server) getInvitations(ctx context.Context, node inviter, _ *request) (any, error) {
	return node.Invitations(ctx)
}

func (s *Server) postCancelInvitation(ctx context.Context, node inviter, r *request) (any, error) {
	return node.CancelInvitation(ctx, r.query.Get("id"))
}
