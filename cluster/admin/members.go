package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/usertext"
)

// Membership manages the members of the cluster, as *consensus.Node does.
type Membership interface {
	Members(ctx context.Context) consensus.Members
	ChangeMembers(ctx context.Context, op consensus.MemberOp) (uint64, error)
	TransferLeadership(ctx context.Context, id string) error
	Leave(ctx context.Context) (uint64, error)
	Disks(ctx context.Context) []consensus.Disk
	Recover(ctx context.Context, anyway bool) (epoch uint64, err error)
}

var errNoMembers = &StatusError{http.StatusNotFound, "this node is not part of a cluster"}

// StatusError is an error about an invalid request, with its HTTP status.
type StatusError struct {
	Status int
	Why    string
}

func (e *StatusError) Error() string { return e.Why }

// MemberList lists the members of a cluster.
type MemberList = consensus.Members

// Members returns the members known to this node.
func (o *memberOps) Members(ctx context.Context) (MemberList, error) {
	if o.members == nil {
		return MemberList{}, errNoMembers
	}
	return o.members.Members(ctx), nil
}

// ActOnMembers runs a membership operation as a caller: join, remove, promote, demote, cleanup,
// upgrade, moved, transfer, leave, recover or check-remove.
func (o *memberOps) ActOnMembers(
	ctx context.Context, caller operator.Caller, operation string, q url.Values,
) (result client.MemberResult, err error) {
	if o.members == nil {
		return result, errNoMembers
	}
	ctx = consensus.WithMemberAuthor(operator.WithCaller(ctx, caller), caller.Who, caller.Reason)
	id := q.Get("id")
	var status monitor.ClusterStatus
	if operation == "leave" || operation == "remove" || operation == "check-remove" {
		status = o.status.Cluster(ctx)
		leaving := id
		if operation == "leave" {
			leaving = status.Responder
		}
		formerHosts := status.HostsOf(leaving)
		defer func() {
			if view := o.reader(); view != nil {
				if err == nil {
					result.FormerServers, result.MoreFormerServers = monitor.CountFormerServers(view, formerHosts)
				}
				view.Close()
			}
		}()
	}
	switch operation {
	case "leave":
		result.Index, err = o.members.Leave(ctx)
	case "check-remove":
		err = predictRemoval(o.members.Members(ctx).Nodes, status.Nodes, id)
	case "recover":
		result.Epoch, err = o.members.Recover(ctx, parameters.IsTrue(q.Get("anyway")))
	case "transfer":
		err = o.members.TransferLeadership(ctx, id)
	case "moved":
		op := consensus.MemberOp{Kind: consensus.MemberMoved, ID: id}
		if op.Addr, err = netip.ParseAddr(q.Get("address")); err != nil {
			return result, &StatusError{
				http.StatusBadRequest, fmt.Sprintf("address: invalid IP address %q", phrase.Truncate(q.Get("address"))),
			}
		}
		result.Index, err = o.members.ChangeMembers(ctx, op)
	case "join", "remove", "promote", "demote", "cleanup", "upgrade":
		votes := !parameters.IsFalse(q.Get("vote"))
		op := consensus.MemberOp{Kind: consensus.MemberKind(operation), ID: id, By: q.Get("replaces"), Vote: votes}
		if text := q.Get("after"); text != "" {
			if op.For, err = usertext.ParseDuration(text); err != nil {
				return result, &StatusError{
					http.StatusBadRequest, fmt.Sprintf("after: invalid duration %q; for example \"24h\"", phrase.Truncate(text)),
				}
			}
		}
		result.Index, err = o.members.ChangeMembers(ctx, op)
	default:
		return result, &StatusError{http.StatusNotFound, fmt.Sprintf("unknown membership operation %q", phrase.Truncate(operation))}
	}
	return result, err
}

// predictRemoval returns the reason why the leader would refuse to remove a member, judging by the
// nodes that respond to this one. The checks of the leader cannot serve a dry run: they bind disks,
// and transfer the leadership.
func predictRemoval(members []consensus.Member, nodes []monitor.NodeStatus, id string) error {
	at := slices.IndexFunc(members, func(m consensus.Member) bool { return m.ID == id })
	if at < 0 {
		return fmt.Errorf("there is no node %q in the cluster", phrase.Truncate(id))
	}

	responds := map[string]bool{}
	isWitness := map[string]bool{}
	for i := range nodes {
		responds[nodes[i].ID] = nodes[i].Role != monitor.RoleUnreachable
		isWitness[nodes[i].ID] = nodes[i].Witness
	}
	countOthers := func(matches func(consensus.Member) bool) (all, responding int) {
		for _, m := range members {
			if m.ID == id || !m.In || !matches(m) {
				continue
			}
			all++
			if responds[m.ID] {
				responding++
			}
		}
		return all, responding
	}

	voters, votes := countOthers(func(m consensus.Member) bool { return m.Voter })
	witnesses, _ := countOthers(func(m consensus.Member) bool { return isWitness[m.ID] })
	full, respondingFull := countOthers(func(m consensus.Member) bool { return !isWitness[m.ID] })
	mayLeaveOnlyWitnesses := witnesses > 0 && members[at].In && !isWitness[id]

	switch {
	case mayLeaveOnlyWitnesses && full == 0:
		return fmt.Errorf("node %s is the last full node, and witnesses answer no queries; add another full node first", id)
	case mayLeaveOnlyWitnesses && respondingFull == 0 && responds[id]:
		return fmt.Errorf("node %s is the last reachable full node, and witnesses answer no queries; start another full node first", id)
	case voters == 0:
		return fmt.Errorf("node %s is the only voter; make another node a voter first", id)
	case 2*votes <= voters:
		return fmt.Errorf("without the vote of node %s, a majority of the %d other voters is not reachable; "+
			"restart them, or remove failed nodes first", id, voters)
	case members[at].Voter && !responds[id] && 2*votes <= voters+1:
		return fmt.Errorf("the cluster has no quorum to remove node %s; restart a voter, or see `eider cluster recover`", id)
	}
	return nil
}
