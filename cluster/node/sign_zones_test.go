package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/monitor"
)

func TestClockOfMost(t *testing.T) {
	now := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	node := func(id string, off, reckons time.Duration) monitor.NodeStatus {
		return monitor.NodeStatus{ID: id, Role: "follower", Clock: now.Add(off), ClusterClock: now.Add(reckons)}
	}
	away := monitor.NodeStatus{ID: "c", Role: monitor.RoleUnreachable}
	fresh := monitor.NodeStatus{ID: "a", Role: "leader", Clock: now}

	tests := []struct {
		rule  string
		nodes []monitor.NodeStatus // as seen by node a
		want  time.Duration
		ok    bool
	}{
		{
			rule:  "the median of three clocks is correct",
			nodes: []monitor.NodeStatus{fresh, node("b", time.Hour, 0), node("c", time.Hour+time.Second, 0)},
			want:  time.Hour,
			ok:    true,
		},
		{
			rule:  "one wrong clock of three is ignored",
			nodes: []monitor.NodeStatus{fresh, node("b", time.Hour, 0), node("c", 0, 0)},
			want:  0,
			ok:    true,
		},
		{rule: "a single node trusts its clock", nodes: []monitor.NodeStatus{fresh}, want: 0, ok: true},
		{
			rule:  "two clocks that differ have no median",
			nodes: []monitor.NodeStatus{fresh, node("b", time.Hour, time.Hour)},
			want:  0,
			ok:    true,
		},
		{
			rule:  "a restarted node uses the estimate of another one while the third is unreachable",
			nodes: []monitor.NodeStatus{fresh, node("b", time.Hour, time.Minute), away},
			want:  time.Minute,
			ok:    true,
		},
		{
			rule:  "a node with an estimate keeps it while the third is unreachable",
			nodes: []monitor.NodeStatus{node("a", 0, time.Hour), node("b", time.Hour, time.Hour), away},
			want:  0,
		},
		{
			rule:  "two of three clocks were set",
			nodes: []monitor.NodeStatus{node("a", 0, time.Hour), node("b", 0, time.Hour), away},
			want:  0,
			ok:    true,
		},
		{
			rule:  "two restarted nodes have no estimate",
			nodes: []monitor.NodeStatus{fresh, {ID: "b", Role: "follower", Clock: now.Add(time.Hour)}, away},
			want:  0,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			got, ok := medianClockOffset(tt.nodes, "a", now)

			assert.Equal(t, tt.ok, ok)
			if ok {
				assert.Equal(t, tt.want, got)
			}
		})
	}
}
