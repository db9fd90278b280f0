package api

import (
	"errors"
	"net/http"
	"time"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/monitor"
)

type memberList = admin.MemberList

// clusterBody contains the data of `eider cluster status`.
type clusterBody struct {
	monitor.ClusterStatus
	Needs    []string          `json:"needs"`              // problems that require action
	Problems []monitor.Problem `json:"problems,omitempty"` // the same, each with its code, severity and next step
}

func newClusterBody(st monitor.ClusterStatus) clusterBody {
	problems := monitor.Problems(st, time.Now())
	return clusterBody{st, monitor.Texts(problems), problems}
}

// getCluster responds with the status of all nodes, as seen by this one.
func getCluster(c *endpoint.Call) error {
	st := c.Admin.Cluster(c.R.Context())
	if c.IsRestricted() {
		return c.WriteJSON(http.StatusOK, restrictedStatus(st))
	}
	return c.WriteJSON(http.StatusOK, newClusterBody(st))
}

// restrictedStatus returns the part of the status that callers with the role "rules" may see: the nodes,
// the leader and the replication lag, but no numbers of zones or queries.
func restrictedStatus(st monitor.ClusterStatus) clusterBody {
	out := clusterBody{monitor.ClusterStatus{Responder: st.Responder, Nodes: make([]monitor.NodeStatus, 0, len(st.Nodes))}, []string{}, nil}
	for i := range st.Nodes {
		n := &st.Nodes[i]
		out.Nodes = append(out.Nodes, monitor.NodeStatus{
			ID:        n.ID,
			Role:      n.Role,
			Leader:    n.Leader,
			Voter:     n.Voter,
			Witness:   n.Witness,
			Term:      n.Term,
			Applied:   n.Applied,
			Lag:       n.Lag,
			Staleness: n.Staleness,
			Stale:     n.Stale,
			Web:       n.Web,
		})
	}
	return out
}

// getMembers responds with the members of the cluster and the nodes that want to join.
func getMembers(c *endpoint.Call) error {
	members, err := c.Admin.Members(c.R.Context())
	if err != nil {
		return membershipError(err)
	}
	return c.WriteJSON(http.StatusOK, members)
}

// postMembers adds, changes or removes a member.
func postMembers(c *endpoint.Call) error {
	ctx, cancel := c.WriteContext()
	defer cancel()
	result, err := c.Admin.ActOnMembers(ctx, c.Caller, c.R.PathValue("act"), c.R.URL.Query())
	if err != nil {
		return membershipError(err)
	}
	return c.WriteJSON(http.StatusOK, result)
}

// membershipError returns the HTTP error for a failed membership change.
func membershipError(err error) error {
	if memberErr, ok := errors.AsType[*admin.StatusError](err); ok {
		return endpoint.Errorf(memberErr.Status, "%v", err)
	}
	return endpoint.ChangeError(err)
}
