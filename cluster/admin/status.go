package admin

import (
	"context"
	"math"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/nameserver/alias"
)

// maxListed is the maximum number of failed secondary zones, pools or ALIAS targets in a status.
// Their failures often have a common cause.
const maxListed = 5

// Status returns the status of this node.
func (s *statusReporter) Status() monitor.NodeStatus { return s.statusWithin(maxListed) }

// CompleteStatus is like Status, but the lists that the Server adds have all zones with one problem.
func (s *statusReporter) CompleteStatus(code string) (monitor.NodeStatus, error) {
	st := s.statusWithin(math.MaxInt)
	err := s.collector.Complete(&st, code)
	return st, err
}

// statusWithin returns the status of this node, with up to limit failures of each component.
func (s *statusReporter) statusWithin(limit int) monitor.NodeStatus {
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
		st.PullErrors, st.NotPulled = s.transfers.Failing(limit)
	}
	if keys, ok := s.transfers.(keyComparer); ok {
		st.KeyDifferences, st.OtherKeys = keys.KeyDifferences(limit)
	}

	if s.checks != nil {
		if since, paused := s.checks.Paused(); paused {
			st.ChecksPaused = since.UTC()
		}
		if details, ok := s.checks.(poolDetails); ok {
			st.Outdated, st.OutdatedNames = details.Outdated(limit)
			st.UnhealthyPools, st.UnhealthyPoolCount = details.UnhealthyPools(limit)
		}
	}

	if s.aliases != nil {
		st.AliasErrors, st.AliasesFailed = s.aliases.Missing(limit)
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
		return monitor.ClusterStatus{Asked: local.ID, Nodes: []monitor.NodeStatus{local}}
	}
	out := monitor.ClusterStatus{Asked: local.ID, Nodes: s.nodes(ctx)}
	newest := out.Applied()
	for i := range out.Nodes {
		n := &out.Nodes[i]
		n.Release = cluster.ReleaseName(n.Version, n.Level)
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
