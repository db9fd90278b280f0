package monitor

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster"
)

func TestLastingDelaysNameTheNode(t *testing.T) {
	t.Parallel()
	for delays, want := range map[cluster.Delays]string{
		{BehindSeconds: 29, StuckSeconds: 29, CommitSeconds: 19}: "",

		{BehindSeconds: 90, StuckSeconds: 29}: "node_catching_up at a",
		{BehindSeconds: 30, StuckSeconds: 30}: "node_stuck at a",
		{CommitSeconds: 20}:                   "leader_stuck at a",
		{CannotForward: true}:                 "forwarding_failed at a",
		{SlowSyncMS: 900}:                     "disk_slow at a",
	} {
		var l problemList
		st := StatusOf(cluster.Status{ID: "a", Delays: delays})
		l.addNode(&st)
		got := ""
		for _, p := range l {
			got += p.Code + " at " + p.Node
		}
		assert.Equal(t, want, got, "%+v", delays)
	}
}

func TestLeaderReportsAStalledFollowerThatCannotReportItself(t *testing.T) {
	t.Parallel()
	tests := []struct {
		rule     string
		seconds  int
		follower NodeStatus
		want     int
	}{
		{rule: "an older release", seconds: 30, follower: NodeStatus{ID: "b", Lag: 4}, want: 1},
		{rule: "a short stall", seconds: 29, follower: NodeStatus{ID: "b", Lag: 4}, want: 0},
		{rule: "the entries are not committed", seconds: 30, follower: NodeStatus{ID: "b"}, want: 0},
		{
			rule:     "it measures its own progress",
			seconds:  30,
			follower: NodeStatus{ID: "b", Lag: 4, Delays: cluster.Delays{BehindSeconds: 30}},
			want:     0,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			var l problemList
			leader := StatusOf(cluster.Status{ID: "a", StalledSeconds: map[string]int{"b": tt.seconds}})

			l.addStalledFollowers([]NodeStatus{leader, tt.follower})

			require.Len(t, l, tt.want)
			if len(l) > 0 {
				assert.Equal(t, "b", l[0].Node)
			}
		})
	}
}
