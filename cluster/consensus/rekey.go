package consensus

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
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

// SetRekey starts a rekey or records its progress. If r has NewlyStolen, it only adds those to the
// latest one. It returns once this node has applied that.
func (n *Node) SetRekey(ctx context.Context, r Rekey) error {
	if (r.CA == "" || r.Secret == "") && !r.MustStartOver() {
		return errors.New("the rekey lacks its CA or its secret; start it with `eider cluster rekey`")
	}
	if err := n.WaitFirstLevel(ctx); err != nil {
		return err
	}

	request := memberRequest{Kind: memberInvitation, ID: n.id, Invitation: invitationStep{Rekey: &r}}
	result, err := n.requestMemberOp(ctx, request)
	if err != nil {
		return err
	}
	return n.WaitApplied(ctx, result.Index)
}

// maxSuperseded is the number of superseded secrets that a cluster remembers.
const maxSuperseded = 100

// setRekey merges the progress of a rekey into the table. It never restores the trust that a rekey has ended,
// even if a request arrives late.
func (t *memberTable) setRekey(next Rekey) error {
	last := cmp.Or(t.Rekey, &Rekey{TrustEnded: true, Finished: true})
	switch isEnding := next.TrustEnded || next.Finished; {
	case next.MustStartOver():
		// A theft is reported. The trust stays as it is: the quorum may need the old CAs.
		stolen := union(last.NewlyStolen, next.NewlyStolen)
		next = *last
		next.NewlyStolen = stolen
	case isEnding && last.MustStartOver():
		return errors.New("a stolen node may have the CA of this rekey; start over with `eider cluster rekey`")
	case last.CA == next.CA: // the same rekey continues
		next.TrustEnded = next.TrustEnded || last.TrustEnded
		next.NewlyStolen = last.NewlyStolen
	case isEnding:
		return errors.New("another rekey has started in the meantime; see `eider cluster health`")
	default: // a new rekey starts
		isCovered := func(id string) bool { return slices.Contains(next.Stolen, id) }
		next.NewlyStolen = slices.DeleteFunc(slices.Clone(last.NewlyStolen), isCovered)
	}

	// A thief must not block the end of a rekey by listing the new secret.
	superseded := slices.DeleteFunc(union(last.Superseded, next.Superseded), func(id string) bool { return id == next.Secret })
	if last.IsUnfinished() && (next.CA != last.CA || next.MustStartOver()) {
		superseded = union(superseded, []string{last.Secret})
	}
	next.Superseded = superseded[max(0, len(superseded)-maxSuperseded):]
	t.Rekey = &next
	return nil
}

// union returns a copy of list, followed by the new IDs in more.
func union(list, more []string) []string {
	list = slices.Clone(list)
	for _, id := range more {
		if !slices.Contains(list, id) {
			list = append(list, id)
		}
	}
	return list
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
