package node

import (
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
)

func TestClockOfMost(t *testing.T) {
	now := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	node := func(id string, off, reckons time.Duration) monitor.NodeStatus {
		return monitor.NodeStatus{ID: id, Role: "follower", Clock: now.Add(off), ClusterClock: now.Add(reckons)}
	}
	away := monitor.NodeStatus{ID: "c", Role: monitor.RoleUnreachable}
	fresh := monitor.NodeStatus{ID: "a", Role: "leader", Clock: now}
	for _, tt := range []struct {
		rule  string
		nodes []monitor.NodeStatus // as seen by node a
		want  time.Duration
		ok    bool
	}{
		{
			"the median of three clocks is correct",
			[]monitor.NodeStatus{fresh, node("b", time.Hour, 0), node("c", time.Hour+time.Second, 0)},
			time.Hour, true,
		},
		{"one wrong clock of three is ignored", []monitor.NodeStatus{fresh, node("b", time.Hour, 0), node("c", 0, 0)}, 0, true},
		{"a single node trusts its clock", []monitor.NodeStatus{fresh}, 0, true},
		{"two clocks that differ have no median", []monitor.NodeStatus{fresh, node("b", time.Hour, time.Hour)}, 0, true},
		{
			"a restarted node uses the estimate of another one while the third is unreachable",
			[]monitor.NodeStatus{fresh, node("b", time.Hour, time.Minute), away},
			time.Minute, true,
		},
		{
			"a node with an estimate keeps it while the third is unreachable",
			[]monitor.NodeStatus{node("a", 0, time.Hour), node("b", time.Hour, time.Hour), away},
			0, false,
		},
		{"two of three clocks were set", []monitor.NodeStatus{node("a", 0, time.Hour), node("b", 0, time.Hour), away}, 0, true},
		{
			"two restarted nodes have no estimate",
			[]monitor.NodeStatus{fresh, {ID: "b", Role: "follower", Clock: now.Add(time.Hour)}, away},
			0, false,
		},
	} {
		if got, ok := medianClockOffset(tt.nodes, "a", now); ok != tt.ok || (ok && got != tt.want) {
			t.Errorf("%s: %v, %t, want %v, %t", tt.rule, got, ok, tt.want, tt.ok)
		}
	}
}
