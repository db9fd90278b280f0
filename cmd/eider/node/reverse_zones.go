package node

import (
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/reverse"
	"github.com/eider-dns/eider/store"
)

// maxReverseErrors is the maximum number of zones with outdated PTR records in a status.
const maxReverseErrors = 5

// newReverseMaintainer returns the component that maintains PTR records while this node is the
// leader.
func (n *Node) newReverseMaintainer() *reverse.Maintainer {
	return reverse.Open(reverse.Options{
		View: n.store.View, Guards: func(v *store.View) *access.Guards { return accessGuards(v) },
		Propose: n.proposer.Propose, Leading: n.isLeader, Log: n.log,
	})
}
