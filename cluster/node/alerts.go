package node

import (
	"context"
	"path/filepath"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/monitor/alerts"
	"github.com/eider-dns/eider/store/settinglist"
)

// newAlerts returns the component that reports problems to webhooks.
func (n *Node) newAlerts() *alerts.Service {
	return alerts.New(alerts.Options{
		ClusterName: n.settings.Config.Cluster,
		Node:        n.settings.Node.ID,
		Cluster: settinglist.Cluster{
			View: func() settinglist.View { return n.store.View() }, Propose: n.proposer.Propose, CatchUp: n.barrier.catchUpForEdit,
		},
		Secret:    n.secret,
		Role:      n.raft.alertRole,
		Term:      func() uint64 { return n.raft.get().Status().Term },
		Health:    n.alertHealth,
		StateFile: filepath.Join(n.settings.Node.DataDir, alerts.FileName),
		CheckDir:  n.inspection.DataDir.Check,
		Jobs:      n.settings.Jobs,
		Log:       n.log,
	})
}

func (n *Node) alertHealth(ctx context.Context) alerts.Health {
	return alerts.HealthOf(n.admin.Cluster(ctx), conditionsJob, func(id string, codes []string) (monitor.NodeStatus, error) {
		return n.reporter.requestCompleteStatus(ctx, id, codes)
	})
}

func (r *deferredRaft) alertRole() alerts.Role {
	c := r.get()
	switch {
	case c == nil || !r.isServing():
		return alerts.Starting
	case c.IsLeader():
		return alerts.Leader
	case !c.HasLeader():
		return alerts.Leaderless
	}
	return alerts.Follower
}
