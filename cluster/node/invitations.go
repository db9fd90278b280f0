package node

import (
	"context"
	"strings"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/invitation"
	"github.com/eider-dns/eider/store/util/phrase"
)

// An *invitation* lets the host of a new node fetch its files from a member, with a token (package
// invitation). A *rekey* replaces the CA and the secret of the cluster, for example after a host
// was stolen ([consensus.Rekey]). The methods in this file pass both to the consensus node, and
// record each change in the audit log.

// Invite opens an invitation for a node.
func (m *membership) Invite(ctx context.Context, o invitation.Offer, verify func() error) (invitation.Receipt, error) {
	n, err := m.raft.wait(ctx)
	if err != nil {
		return invitation.Receipt{}, err
	}
	receipt, err := n.Invite(ctx, o, verify)
	m.audit.LogAction(ctx, "member invite "+phrase.Truncate(o.ID)+" as "+phrase.Truncate(o.RoleText()), n.Applied(), err)
	return receipt, err
}

// Invitations returns the invitations that can still be used.
func (m *membership) Invitations(ctx context.Context) (invitation.List, error) {
	n, err := m.raft.wait(ctx)
	if err != nil {
		return invitation.List{}, err
	}
	return n.Invitations(ctx), nil
}

// CancelInvitation cancels the invitations for a node.
func (m *membership) CancelInvitation(ctx context.Context, id string) (invitation.List, error) {
	n, err := m.raft.wait(ctx)
	if err != nil {
		return invitation.List{}, err
	}
	list, err := n.CancelInvitation(ctx, id)
	if len(list.Invitations) > 0 {
		m.audit.LogAction(ctx, "member cancel invitation "+id, n.Applied(), err)
	}
	return list, err
}

// SetRekey stores the progress of a rekey in the cluster.
func (m *membership) SetRekey(ctx context.Context, r consensus.Rekey) error {
	n, err := m.raft.wait(ctx)
	if err != nil {
		return err
	}

	action := "rekey to CA " + phrase.Truncate(r.CA)
	switch {
	case r.MustStartOver():
		action = "rekey: record the theft of " + phrase.Truncate(strings.Join(r.NewlyStolen, ", "))
	case r.Finished:
		action += ": finish"
	case r.TrustEnded:
		action += ": end the trust in old CAs"
	default:
		action += ": start"
	}

	err = n.SetRekey(ctx, r)
	m.audit.LogAction(ctx, action, n.Applied(), err)
	return err
}

// FoundingIn returns the founding in the checkpoint of a stopped node, or "" if it is unknown. The
// *founding* is a random ID that the first leader of a cluster draws. With it, `eider setup`
// notices that an invitation comes from another cluster than the data of its host.
func FoundingIn(dir string) string {
	st, err := openCheckpoint(dir)
	if err != nil {
		return ""
	}
	defer st.Close()

	view := st.View()
	defer view.Close()
	if members := consensus.MembersIn(view.Setting); len(members.IDs) > 0 {
		return members.Founding.String()
	}
	return ""
}
