package admin

import (
	"context"
	"math"

	"github.com/eider-dns/eider/cluster/autorecords/alias"
	"github.com/eider-dns/eider/cluster/monitor"
)

// Status returns the status of this node.
func (s *statusReporter) Status() monitor.NodeStatus { return monitor.Shorten(s.collect()) }

// CompleteStatus is like Status, but its lists have no limit. If code is that of a finding about
// records, it also examines the zones that the leader's scan has not reached.
func (s *statusReporter) CompleteStatus(code string) (monitor.NodeStatus, error) {
	st := s.collect()
	err := s.collector.Complete(&st, code)
	return st, err
}

// collect returns the status of this node, with all failures of each component.
func (s *statusReporter) collect() monitor.NodeStatus {
	var st monitor.NodeStatus
	if s.localStatus != nil {
		st = s.localStatus()
	}

	st.Version = s.version
	st.Release = s.version
	st.Web = s.accounts.WebURL()
	if st.Commit > st.Applied {
		st.Lag = st.Commit - st.Applied
	}

	if s.transfers != nil {
		st.RefreshErrors, st.NotRefreshed = s.transfers.Failing(math.MaxInt)
	}
	if keys, ok := s.transfers.(keyComparer); ok {
		st.KeyDifferences, st.OtherKeys = keys.KeyDifferences(math.MaxInt)
	}

	if s.checks != nil {
		if since, paused := s.checks.Paused(); paused {
			st.ChecksPaused = since.UTC()
		}
		st.Outdated, st.OutdatedNames = s.checks.Outdated(math.MaxInt)
		st.UnhealthyPools, st.UnhealthyPoolCount = s.checks.UnhealthyPools(math.MaxInt)
	}

	if s.aliases != nil {
		st.AliasErrors, st.AliasesFailed = s.aliases.Missing(math.MaxInt)
	}
	if s.secondaries != nil {
		tally := s.secondaries.Tally()
		st.Behind = tally.Late
		st.Unaudited = tally.Unaudited
	}

	s.collector.Fill(&st)
	return st
}

// isLeader reports whether this node is the leader, or runs without a cluster.
func (s *statusReporter) isLeader() bool {
	if s.leading != nil {
		return s.leading()
	}
	return s.localStatus == nil || s.localStatus().Role == "leader"
}

// Cluster requests the status of all nodes. If a node does not respond, it returns when ctx is
// done.
func (s *statusReporter) Cluster(ctx context.Context) monitor.ClusterStatus {
	local := s.Status()
	if s.nodes == nil {
		return monitor.ClusterStatus{Responder: local.ID, Nodes: []monitor.NodeStatus{local}}
	}
	out := monitor.ClusterStatus{Responder: local.ID, Nodes: s.nodes(ctx)}
	newest := out.Applied()
	for i := range out.Nodes {
		n := &out.Nodes[i]
		n.Release = n.Version
		n.Lag = newest - min(n.Applied, newest)
		if n.Role == monitor.RoleUnreachable {
			n.Lag = 0
		}
	}
	out.Warnings = monitor.MemberWarnings(out.Nodes)
	return out
}

// Aliases resolves the targets of ALIAS records, as *alias.Follower does.
type Aliases interface {
	Missing(few int) (first []alias.UnresolvedTarget, all int)
}
