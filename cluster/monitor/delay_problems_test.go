package monitor

import (
	"testing"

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
		if got != want {
			t.Errorf("%+v: %q, want %q", delays, got, want)
		}
	}
}

func TestLeaderReportsAStalledFollowerThatCannotReportItself(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		rule     string
		seconds  int
		follower NodeStatus
		want     int
	}{
		{"an older release", 30, NodeStatus{ID: "b", Lag: 4}, 1},
		{"a short stall", 29, NodeStatus{ID: "b", Lag: 4}, 0},
		{"the entries are not committed", 30, NodeStatus{ID: "b"}, 0},
		{"it measures its own progress", 30, NodeStatus{ID: "b", Lag: 4, Delays: cluster.Delays{BehindSeconds: 30}}, 0},
	} {
		var l problemList
		l.addStalledFollowers([]NodeStatus{StatusOf(cluster.Status{ID: "a", StalledSeconds: map[string]int{"b": tt.seconds}}), tt.follower})
		if len(l) != tt.want || (len(l) > 0 && l[0].Node != "b") {
			t.Errorf("%s: the problems are %q, want %d, about node b", tt.rule, Texts(l), tt.want)
		}
	}
}
