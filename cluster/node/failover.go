package node

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/peerconn"
	"github.com/eider-dns/eider/cluster/node/internal/failover"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/view"
)

// This file connects the two components of package failover to the node. The [failover.NameKeeper]
// keeps the addresses of the nodes that *work* at their DNS names; a node works if it is current
// and can take changes. The [failover.HandOver] passes the leadership on if the leader fails at
// *tasks*, which are zone transfers and lookups of ALIAS targets, and another node succeeds at
// them.

const (
	// worksRequest asks a member whether it works. The response is worksResponse, or empty.
	worksRequest  = 'W'
	worksResponse = "works"
	// probeRequest starts a request for failover.HandOver.
	probeRequest = 'P'

	// worksTimeout limits a worksRequest to a nearby node.
	worksTimeout = time.Second
	// maxWorkingStaleness is the age of its data up to which a node counts as current.
	maxWorkingStaleness = 5 * time.Second
)

// newNameKeeper returns the component that keeps the addresses of the working nodes at their names.
func (n *Node) newNameKeeper() *failover.NameKeeper {
	return &failover.NameKeeper{
		View:        func() view.Reader { return n.store.View() },
		PublicAddrs: n.publicAddrsByMember,
		Works:       n.raft.memberWorks,
		Propose:     n.proposer.Propose,
		Jobs:        n.settings.Jobs,

		LacksAddresses: func() bool { return slices.ContainsFunc(n.raft.memberIDs(), n.directory.IsPod) },
	}
}

// works reports whether this node is current and can take changes.
func (n *Node) works() bool {
	c := n.raft.get()
	if c == nil || !n.raft.isServing() {
		return false
	}

	// A node that has halted or diverged, or that the leader does not count, becomes stale.
	st := c.Status()
	age, isKnown := st.Staleness()
	if !isKnown || age > maxWorkingStaleness {
		return false
	}

	_, auditHangs := n.audit.Hanging()
	return !st.Degraded && !st.Delays.CannotForward && !auditHangs
}

// memberWorks implements failover.NameKeeper.Works.
func (r *deferredRaft) memberWorks(ctx context.Context, id string) bool {
	ctx, cancel := context.WithTimeout(ctx, r.ScaleTimeout(worksTimeout))
	defer cancel()

	response, err := r.askMember(ctx, id, worksRequest, nil)
	isEarlierRelease := errors.As(err, new(peerconn.RemoteError))
	return isEarlierRelease || string(response) == worksResponse
}

// answerWorks answers a worksRequest.
func (n *Node) answerWorks() []byte {
	if n.works() {
		return []byte(worksResponse)
	}
	return nil
}

// askMember sends a request of a kind to messageRouter.answerNode of a member.
func (r *deferredRaft) askMember(ctx context.Context, id string, kind byte, request []byte) ([]byte, error) {
	c := r.get()
	if c == nil {
		return nil, errStarting
	}
	return c.Request(ctx, id, append([]byte{kind}, request...))
}

// newHandOver returns the component that moves the leadership away from a node that cannot reach
// primaries or resolvers.
func (n *Node) newHandOver() *failover.HandOver {
	return &failover.HandOver{
		ID:           n.settings.Node.ID,
		Log:          n.log,
		CountFailing: n.countFailingTasks,
		Tasks:        n.externalTasks,
		Probe:        n.probeTask,
		Members:      n.raft.memberIDs,
		CanLead:      n.canTakeOver,
		IsRekeying:   n.raft.isRekeying,
		Request: func(ctx context.Context, id string, request []byte) ([]byte, error) {
			return n.raft.askMember(ctx, id, probeRequest, request)
		},
		TransferTo: func(ctx context.Context, id string) error {
			if err := n.membership.TransferLeadership(ctx, id); err != nil && n.raft.isLeader() {
				return err
			}
			return nil
		},
		Jobs: n.settings.Jobs,
	}
}

// canTakeOver reports whether this node would keep the leadership. A witness, and a node that cannot
// decrypt the keys of a zone, would pass it on.
func (n *Node) canTakeOver() bool {
	if !n.works() || n.settings.Node.Witness {
		return false
	}
	return n.raft.get().Status().Voter && n.signer.UndecryptableZones() == 0
}

// isRekeying reports whether the replacement of the CA and the secret ([consensus.Rekey]) is
// unfinished. A stolen node may then still be a voter.
func (r *deferredRaft) isRekeying() bool {
	c := r.get()
	if c == nil {
		return false
	}
	rekey := c.Rekey()
	return rekey.IsUnfinished() || rekey.MustStartOver()
}

func (n *Node) countFailingTasks() int {
	_, count := n.transfersIn.Failing(0)
	n.aliases.EachExternal(func(_ record.Name, isFailing bool) {
		if isFailing {
			count++
		}
	})
	return count
}

// externalTasks returns the transfers and lookups of the leader.
func (n *Node) externalTasks() (tasks []failover.Task) {
	n.transfersIn.EachZone(func(apex record.Name, primaries string, isFailing bool) {
		tasks = append(tasks, failover.Task{Kind: failover.Transfer, Name: apex.String(), Source: primaries, IsFailing: isFailing})
	})
	n.aliases.EachExternal(func(name record.Name, isFailing bool) {
		tasks = append(tasks, failover.Task{Kind: failover.Lookup, Name: name.String(), Source: name.String(), IsFailing: isFailing})
	})
	return tasks
}

func (n *Node) probeTask(ctx context.Context, task failover.Task) bool {
	name, err := record.ParseName(task.Name)
	switch {
	case err != nil:
		return false
	case task.Kind == failover.Transfer:
		return n.transfersIn.Probe(ctx, name)
	case task.Kind == failover.Lookup:
		return n.aliases.Probe(ctx, name)
	}
	return false
}
