package clustercmd

import (
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/monitor"
)

func TestOverviewSumsUpNodesAndShowsEachCauseOnce(t *testing.T) {
	now := time.Date(2026, 3, 4, 5, 6, 0, 0, time.Local)
	st := statusReport{
		monitor.ClusterStatus{Responder: "b", Nodes: []monitor.NodeStatus{
			{ID: "a", Role: "leader", Leader: "a", Voter: true, Zones: 3, QueriesPerSecond: 10, LastBackup: now.Add(-72 * time.Hour)},
			{ID: "b", Leader: "a", Lag: 1, Zones: 2, QueriesPerSecond: 5, LastBackup: now, QueryAddrs: []string{":53"}},
			{ID: "c", Role: monitor.RoleUnreachable, PublicAddrs: []string{"192.0.2.3:53"}},
			{ID: "d", Role: "follower", Leader: "a", Voter: true, Witness: true, Zones: 3},
		}},
		[]monitor.Problem{
			{Severity: monitor.Critical, Code: "disk_full", Cause: "no space", Next: "free some", Group: "disk"},
			{Severity: monitor.Warning, Code: "backup_failed", Group: "disk"},
			{Severity: monitor.Warning, Code: "node_unreachable", Cause: "it is down", Next: "start it"},
		},
	}
	st.Nodes[1].Alerts = monitor.AlertStatus{Targets: 2, Heartbeats: 1}
	want := `nodes        3 of 4 up, leader a
zones        2
queries      15 per second
last backup  2026-03-04 05:06 ` + now.Format("MST") + `, at node b
alerts       2 webhooks, 1 heartbeat

NODE  STATUS            ZONES  QPS  ADDRESS
a     leader            3      10   -
b     1 change behind   2      5    :53
c     not responding    -      -    192.0.2.3:53
d     follower,witness  3      0    -

CRITICAL disk_full: no space
  next: free some
WARNING node_unreachable: it is down
  next: start it
` + "`eider cluster health` also lists 1 related problem"
	if got := st.overview(cli.NewContext(&cli.App{}, nil, nil), 80); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
