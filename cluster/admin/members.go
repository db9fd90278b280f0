package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/route"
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

// Done is the result of a membership operation. Index is 0 if no log entry was needed.
type Done struct {
	Index uint64 `json:"index"`
	Epoch uint64 `json:"epoch,omitempty"` // after a recovery

	FormerServers []FormerServer `json:"former_servers,omitempty"` // name servers on the node that left or was removed
}

var errNoMembers = &StatusError{http.StatusNotFound, "this node is not part of a cluster"}

// MemberActs describes the operations of ActOnMembers.
const MemberActs = "change the cluster membership: join, remove, promote, demote, cleanup, upgrade (finish it), transfer, leave, recover"

// MemberQuery describes the parameters of ActOnMembers.
var MemberQuery = []route.Parameter{
	{"id", "node ID"},
	{"replaces", "with join: node to remove once this node is a voter"},
	{"vote", "with join: no, for a non-voter"},
	{"after", "with cleanup: minimum time without contact, for example 24h"},
	{"anyway", "with recover: 1, to ignore warnings"},
}

// StatusError is an error about an invalid request, with its HTTP status.
type StatusError struct {
	Status int
	Why    string
}

func (e *StatusError) Error() string { return e.Why }

// MemberList lists the members of a cluster.
type MemberList = cluster.Members

// Members returns the members known to this node.
func (s *Server) Members(ctx context.Context) (MemberList, error) {
	if s.members == nil {
		return MemberList{}, errNoMembers
	}
	return s.members.Members(ctx), nil
}

// ActOnMembers runs a membership operation as a caller: join, remove, promote, demote, cleanup,
// upgrade, transfer, leave or recover. MemberQuery describes the parameters.
func (s *Server) ActOnMembers(ctx context.Context, caller Caller, act string, q url.Values) (result Done, err error) {
	if s.members == nil {
		return result, errNoMembers
	}
	ctx = WithCaller(ctx, caller)
	id := q.Get("id")
	if act == "leave" || act == "remove" {
		status, leaving := s.Cluster(ctx), id
		if act == "leave" {
			leaving = status.Asked
		}
		formerHosts := status.HostsOf(leaving)
		defer func() {
			if view := s.reader(); view != nil {
				if err == nil {
					result.FormerServers = formerServers(view, formerHosts)
				}
				view.Close()
			}
		}()
	}
	switch act {
	case "leave":
		result.Index, err = s.members.Leave(ctx)
	case "recover":
		result.Epoch, err = s.members.Recover(ctx, q.Get("anyway") == "1")
	case "transfer":
		err = s.members.TransferLeadership(ctx, id)
	case "join", "remove", "promote", "demote", "cleanup", "upgrade":
		op := cluster.MemberOp{Kind: cluster.MemberKind(act), ID: id, By: q.Get("replaces"), Vote: q.Get("vote") != "no"}
		if text := q.Get("after"); text != "" {
			if op.For, err = time.ParseDuration(text); err != nil {
				return result, &StatusError{http.StatusBadRequest, fmt.Sprintf("after: invalid duration %q; for example \"24h\"", truncate(text))}
			}
		}
		result.Index, err = s.members.ChangeMembers(ctx, op)
	default:
		return result, &StatusError{http.StatusNotFound, fmt.Sprintf("unknown membership operation %q", truncate(act))}
	}
	return result, err
}

// Members returns the members of the cluster.
func (c *Client) Members(ctx context.Context) (cluster.Members, error) {
	return v1Members.call(ctx, c, nil, noBody{})
}

// ChangeMembers runs a membership operation (cluster.Node.ChangeMembers).
func (c *Client) ChangeMembers(ctx context.Context, op cluster.MemberOp) (Done, error) {
	q := url.Values{"id": {op.ID}, "replaces": {op.By}}
	if !op.Vote {
		q.Set("vote", "no")
	}
	if op.Kind == cluster.MemberCleanup {
		q.Set("after", op.For.String())
	}
	return c.changeMembers(ctx, string(op.Kind), q)
}

// TransferLeadership makes a node the leader. If id is empty, the most up-to-date node is chosen.
func (c *Client) TransferLeadership(ctx context.Context, id string) error {
	_, err := c.changeMembers(ctx, "transfer", url.Values{"id": {id}})
	return err
}

// Leave removes the node from the cluster and stops it.
func (c *Client) Leave(ctx context.Context) (Done, error) {
	return c.changeMembers(ctx, "leave", url.Values{})
}

// Disks returns the state of the disks of all reachable nodes.
func (c *Client) Disks(ctx context.Context) ([]cluster.Disk, error) {
	return v1Disks.call(ctx, c, nil, noBody{})
}

// Recover makes the node the only voter of its cluster and starts a new epoch.
func (c *Client) Recover(ctx context.Context, ignoreWarnings bool) (Done, error) {
	q := url.Values{}
	if ignoreWarnings {
		q.Set("anyway", "1")
	}
	return c.changeMembers(ctx, "recover", q)
}

func (c *Client) changeMembers(ctx context.Context, act string, q url.Values) (Done, error) {
	q.Set("act", act)
	return v1Act.call(ctx, c, q, noBody{})
}

// MemberWarnings returns warnings about the number of voters.
func MemberWarnings(nodes []NodeStatus) (out []string) {
	voters, unreachable := 0, 0
	for _, n := range nodes {
		switch {
		case n.Role == RoleUnreachable, n.Term == 0: // Raft is not running on this node
			unreachable++ // it may be a voter
		case n.Voter:
			voters++
		}
	}
	if unreachable == 0 && voters > 0 && voters%2 == 0 {
		out = append(out, fmt.Sprintf("%d voters tolerate no more failures than %d; promote or add a node, or demote one", voters, voters-1))
	}
	return out
}
