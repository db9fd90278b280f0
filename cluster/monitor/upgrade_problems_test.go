package monitor

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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

	l := problemsAt("leader", 0)
	require.Len(t, l, 1)
	assert.Equal(t, "c", l[0].Node)
	assert.Contains(t, l[0].Next, "eider cluster remove c")

	assert.Empty(t, problemsAt("leader", cluster.FeatureLevel))
	assert.Empty(t, problemsAt("follower", 0))
}
