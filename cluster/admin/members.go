package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/internal/parameters"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	zonetext "github.com/eider-dns/eider/zonefile/text"
)

// Membership manages the members of the cluster, as *cluster.Node does.
type Membership interface {
	Members(ctx context.Context) cluster.Members
	ChangeMembers(ctx context.Context, op cluster.MemberOp) (uint64, error)
	TransferLeadership(ctx context.Context, id string) error
	Leave(ctx context.Context) (uint64, error)
	Disks(ctx context.Context) []cluster.Disk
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
type MemberList = cluster.Members

// Members returns the members known to this node.
func (s *memberOps) Members(ctx context.Context) (MemberList, error) {
	if s.members == nil {
		return MemberList{}, errNoMembers
	}
	return s.members.Members(ctx), nil
}

// ActOnMembers runs a membership operation as a caller: join, remove, promote, demote, cleanup,
// upgrade, moved, transfer, leave or recover. MemberQuery describes the parameters.
func (s *memberOps) ActOnMembers(
	ctx context.Context, caller operator.Caller, operation string, q url.Values,
) (result client.MemberResult, err error) {
	if s.members == nil {
		return result, errNoMembers
	}
	ctx = cluster.WithMemberAuthor(operator.WithCaller(ctx, caller), caller.Who, caller.Reason)
	id := q.Get("id")
	if operation == "leave" || operation == "remove" {
		status := s.status.Cluster(ctx)
		leaving := id
		if operation == "leave" {
			leaving = status.Asked
		}
		formerHosts := status.HostsOf(leaving)
		defer func() {
			if view := s.reader(); view != nil {
				if err == nil {
					result.FormerServers, result.MoreFormerServers = monitor.CountFormerServers(view, formerHosts)
				}
				view.Close()
			}
		}()
	}
	switch operation {
	case "leave":
		result.Index, err = s.members.Leave(ctx)
	case "recover":
		result.Epoch, err = s.members.Recover(ctx, parameters.IsTrue(q.Get("anyway")))
	case "transfer":
		err = s.members.TransferLeadership(ctx, id)
	case "moved":
		op := cluster.MemberOp{Kind: cluster.MemberMoved, ID: id}
		if op.Addr, err = netip.ParseAddr(q.Get("address")); err != nil {
			return result, &StatusError{
				http.StatusBadRequest, fmt.Sprintf("address: invalid IP address %q", operator.Truncate(q.Get("address"))),
			}
		}
		result.Index, err = s.members.ChangeMembers(ctx, op)
	case "join", "remove", "promote", "demote", "cleanup", "upgrade":
		votes := !parameters.IsFalse(q.Get("vote"))
		op := cluster.MemberOp{Kind: cluster.MemberKind(operation), ID: id, By: q.Get("replaces"), Vote: votes}
		if text := q.Get("after"); text != "" {
			if op.For, err = zonetext.ParseDuration(text); err != nil {
				return result, &StatusError{
					http.StatusBadRequest, fmt.Sprintf("after: invalid duration %q; for example \"24h\"", operator.Truncate(text)),
				}
			}
		}
		result.Index, err = s.members.ChangeMembers(ctx, op)
	default:
		return result, &StatusError{http.StatusNotFound, fmt.Sprintf("unknown membership operation %q", operator.Truncate(operation))}
	}
	return result, err
}
