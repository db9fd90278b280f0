package node

import (
	"github.com/eider-dns/eider/cluster/autorecords/reverse"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// newReverseMaintainer returns the component that maintains PTR records while this node is the
// leader.
func (n *Node) newReverseMaintainer() *reverse.Maintainer {
	return reverse.New(reverse.Options{
		View: n.store.View, QueryRestrictions: func(v *store.View) *access.QueryRestrictions { return queryRestrictions(v) },
		Propose: n.proposer.Propose, Leading: n.raft.isLeader, Log: n.log,
		Jobs: n.settings.Jobs,
	})
}

// previewPTRs implements admin.Options.AutomaticPTRs.
func (n *Node) previewPTRs(before, after *store.View) []record.Op {
	current := n.store.View()
	defer current.Close()
	return reverse.Preview(before, after, queryRestrictions(current))
}
