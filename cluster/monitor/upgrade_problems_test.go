package monitor

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster"
)

func TestClusterWithoutALevelNamesTheAbsentNode(t *testing.T) {
	problemsAt := func(role string, level uint16) (l problemList) {
		l.addMissingLevel([]NodeStatus{
			{ID: "a", Role: role, Level: cluster.FeatureLevel, ClusterLevel: level},
			{ID: "b", Role: "follower", Level: cluster.FeatureLevel},
			{ID: "c", Role: RoleUnreachable},
		})
		return l
	}

	if l := problemsAt("leader", 0); len(l) != 1 || l[0].Node != "c" || !strings.Contains(l[0].Next, "eider cluster remove c") {
		t.Errorf("the problems are %+v, want one that names node c", l)
	}
	if l := problemsAt("leader", cluster.FeatureLevel); len(l) > 0 {
		t.Errorf("a cluster with a level has the problems %+v", l)
	}
	if l := problemsAt("follower", 0); len(l) > 0 {
		t.Errorf("a cluster without a leader has the problems %+v", l)
	}
}
