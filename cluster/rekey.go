package cluster

import (
	"context"
	"errors"
	"slices"

	"github.com/eider-dns/eider/cluster/internal/clusterinfo"
	"github.com/eider-dns/eider/store/record"
)

// Rekey describes the latest replacement of the CA and the secret. It is stored in the table of
// members, which users cannot write, a recovery keeps, and a restore omits.
type Rekey = clusterinfo.Rekey

// Rekey returns the latest rekey that this node has applied, or nil. It is read-only.
func (n *Node) Rekey() *Rekey { return n.settings.rekey() }

func (a *appliedSettings) rekey() *Rekey {
	if t := a.table(); t != nil {
		return t.table.Rekey
	}
	return nil
}

// SetRekey starts a rekey or records its progress. It returns once this node has applied that.
func (n *Node) SetRekey(ctx context.Context, r Rekey) error {
	switch {
	case n.ClusterLevel() < record.RekeyLevel:
		return FeatureLevelError(record.RekeyLevel, n.settings.value, func() string { return "" })
	case r.CA == "" || r.Secret == "":
		return errors.New("the rekey lacks its CA or its secret; start it with `eider cluster rekey`")
	}
	result, err := n.requestMemberOp(ctx, memberRequest{MemberOp{Kind: memberInvitation, ID: n.id}, invitationStep{Rekey: &r}})
	if err != nil {
		return err
	}
	return n.WaitApplied(ctx, result.Index)
}

// setRekey never restores the trust that a rekey has ended, even if a request arrives late.
func (t *memberTable) setRekey(next Rekey) error {
	switch isSame := t.Rekey != nil && t.Rekey.CA == next.CA; {
	case isSame:
		next.TrustEnded = next.TrustEnded || t.Rekey.TrustEnded
	case next.TrustEnded || next.Finished:
		return errors.New("another rekey has started in the meantime; see `eider cluster health`")
	}
	t.Rekey = &next
	return nil
}

// allowsTransitional reports whether the node trusts a CA that its files mark as transitional. A node
// that was empty does not before it has caught up, since the log passes through earlier rekeys.
func (n *Node) allowsTransitional(caID string) bool {
	id := n.identity.Get()
	if !id.Admitted || n.Applied() < id.AdmittedAt {
		return false
	}
	r := n.Rekey() // after Applied, so that it is not older
	return r.TrustsOldCAs() && slices.Contains(r.OldCAs, caID)
}
