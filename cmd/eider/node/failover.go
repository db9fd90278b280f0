package node

import (
	"context"
	"errors"
	"time"

	"github.com/eider-dns/eider/cluster/port"
	"github.com/eider-dns/eider/cmd/eider/node/internal/failover"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/view"
)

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
		Works:       n.memberWorks,
		Propose:     n.proposer.Propose,
		Jobs:        n.settings.Jobs,
	}
}

// works reports whether this node is current and can take changes.
func (res *resources) works() bool {
	c := res.proposer.get()
	if c == nil || !res.proposer.isServing() {
		return false
	}

	// A node that has halted or diverged, or that the leader does not count, becomes stale.
	st := c.Status()
	age, isKnown := st.Staleness()
	if !isKnown || age > maxWorkingStaleness {
		return false
	}

	_, auditHangs := res.audit.Hanging()
	return !st.Degraded && !st.Delays.CannotForward && !auditHangs
}

// memberWorks implements failover.NameKeeper.Works.
func (res *resources) memberWorks(ctx context.Context, id string) bool {
	ctx, cancel := context.WithTimeout(ctx, res.proposer.Patience(worksTimeout))
	defer cancel()

	response, err := res.askMember(ctx, id, worksRequest, nil)
	isEarlierRelease := errors.As(err, new(port.RemoteError))
	return isEarlierRelease || string(response) == worksResponse
}

// answerWorks answers a worksRequest.
func (res *resources) answerWorks() []byte {
	if res.works() {
		return []byte(worksResponse)
	}
	return nil
}

// askMember sends a request of a kind to messageRouter.answerNode of a member.
func (res *resources) askMember(ctx context.Context, id string, kind byte, request []byte) ([]byte, error) {
	c := res.proposer.get()
	if c == nil {
		return nil, errStarting
	}
	return c.Ask(ctx, id, append([]byte{kind}, request...))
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
		Members:      n.memberIDs,
		CanLead:      n.canTakeOver,
		IsRekeying:   n.isRekeying,
		Ask: func(ctx context.Context, id string, request []byte) ([]byte, error) {
			return n.askMember(ctx, id, probeRequest, request)
		},
		TransferTo: func(ctx context.Context, id string) error {
			if err := n.proposer.TransferLeadership(ctx, id); err != nil && n.isLeader() {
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
	return n.proposer.get().Status().Voter && n.signer.UndecryptableZones() == 0
}

// isRekeying reports whether a rekey is unfinished. A stolen node may then still be a voter.
func (res *resources) isRekeying() bool {
	c := res.proposer.get()
	if c == nil {
		return false
	}
	rekey := c.Rekey()
	return rekey.IsUnfinished() || rekey.MustStartOver()
}

func (w *workers) countFailingTasks() int {
	_, count := w.transfersIn.Failing(0)
	w.aliases.EachExternal(func(_ record.Name, isFailing bool) {
		if isFailing {
			count++
		}
	})
	return count
}

// externalTasks returns the transfers and lookups of the leader.
func (w *workers) externalTasks() (tasks []failover.Task) {
	w.transfersIn.EachZone(func(apex record.Name, primaries string, isFailing bool) {
		tasks = append(tasks, failover.Task{Kind: failover.Transfer, Name: apex.String(), Source: primaries, IsFailing: isFailing})
	})
	w.aliases.EachExternal(func(name record.Name, isFailing bool) {
		tasks = append(tasks, failover.Task{Kind: failover.Lookup, Name: name.String(), Source: name.String(), IsFailing: isFailing})
	})
	return tasks
}

func (w *workers) probeTask(ctx context.Context, task failover.Task) bool {
	name, err := record.ParseName(task.Name)
	switch {
	case err != nil:
		return false
	case task.Kind == failover.Transfer:
		return w.transfersIn.Probe(ctx, name)
	case task.Kind == failover.Lookup:
		return w.aliases.Probe(ctx, name)
	}
	return false
}
