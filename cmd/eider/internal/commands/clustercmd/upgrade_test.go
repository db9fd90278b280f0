package clustercmd

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/monitor"
)

func TestOnlyANewerMemberMakesNodesOutdated(t *testing.T) {
	node := func(id string, level, clusterLevel uint16) monitor.NodeStatus {
		return monitor.NodeStatus{ID: id, Level: level, ClusterLevel: clusterLevel}
	}
	down := monitor.NodeStatus{ID: "down", Role: monitor.RoleUnreachable}

	for _, tt := range []struct {
		rule  string
		nodes []monitor.NodeStatus
		want  string
	}{
		{"one release", []monitor.NodeStatus{node("a", 10, 10), node("b", 10, 10), down}, ""},
		{"two releases", []monitor.NodeStatus{node("a", 10, 10), node("b", 11, 10), node("c", 10, 10), down}, "a c"},
		{"a starting node after the upgrade", []monitor.NodeStatus{node("a", 11, 11), node("b", 0, 0)}, ""},
		{"a new cluster", []monitor.NodeStatus{node("a", 11, 0), node("b", 11, 0)}, ""},
	} {
		if got := strings.Join(nodesToUpgrade(tt.nodes), " "); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.rule, got, tt.want)
		}
	}
}
