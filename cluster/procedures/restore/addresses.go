package restore

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/consensus"
)

// restoreFormerAddrs warns of the addresses that only the nodes of the backup had. It passes them to the
// cluster, so that its health reports the records that still have them.
func (cs *clusterSteps) restoreFormerAddrs(ctx context.Context) error {
	saved := consensus.MembersIn(cs.view.Setting)
	if len(saved.PublicAddrs) == 0 {
		return nil
	}
	st, err := cs.node.Cluster(ctx)
	if err != nil {
		return err
	}
	var current []netip.AddrPort
	for i := range st.Nodes {
		current = append(current, st.Nodes[i].ClientAddrs()...)
	}
	if former := formerAddrs(saved, current); former != "" {
		cs.out.Noticef("restore: warning: the nodes of the backup had addresses that this cluster lacks: %s; unless you add nodes there, "+
			"update the address records of name servers and MNAMEs, the glue at the registrar, secondaries and clients", former)
	}
	if cs.opts.DryRun { // a sandbox has no members
		return nil
	}
	if err := cs.storeFormerAddrs(ctx, saved, current); err != nil {
		cs.out.Noticef("restore: warning: `eider cluster health` may not report name servers at former addresses: %v", err)
	}
	return nil
}

func (cs *clusterSteps) storeFormerAddrs(ctx context.Context, saved consensus.StoredMembers, current []netip.AddrPort) error {
	var ops []consensus.MemberOp // the latest addresses come last, since the cluster keeps a limited number
	for addr, id := range saved.FormerAddrs {
		ops = append(ops, consensus.MemberOp{Kind: consensus.MemberMoved, ID: id, Addr: addr})
	}
	for _, id := range saved.IDs {
		for _, at := range saved.PublicAddrs[id] {
			ops = append(ops, consensus.MemberOp{Kind: consensus.MemberMoved, ID: id, Addr: at.Addr()})
		}
	}
	for _, op := range ops {
		if slices.ContainsFunc(current, func(at netip.AddrPort) bool { return at.Addr() == op.Addr }) {
			continue
		}
		if _, err := cs.node.ChangeMembers(ctx, op); err != nil {
			return err
		}
	}
	return nil
}

// formerAddrs lists the addresses of the saved members that are not current.
func formerAddrs(saved consensus.StoredMembers, current []netip.AddrPort) string {
	seen := map[netip.Addr]bool{}
	for _, at := range current {
		seen[at.Addr()] = true
	}
	var former []string
	for _, id := range saved.IDs {
		for _, at := range saved.PublicAddrs[id] {
			if !seen[at.Addr()] {
				seen[at.Addr()] = true
				former = append(former, fmt.Sprintf("%s (%s)", at.Addr(), id))
			}
		}
	}
	return strings.Join(former, ", ")
}
