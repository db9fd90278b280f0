package monitor

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus"
)

func TestNodeThatKeepsTheLevelDownIsCritical(t *testing.T) {
	const oldLevel = consensus.MinLevel - 1
	leaderAt := func(level uint16) NodeStatus {
		return NodeStatus{ID: "a", Role: "leader", Level: consensus.FeatureLevel, ClusterLevel: level}
	}
	releasedLeader := NodeStatus{ID: "a", Role: "leader", Level: consensus.MinLevel, ClusterLevel: oldLevel}
	down := NodeStatus{ID: "b", Role: RoleUnreachable}

	for _, tt := range []struct {
		rule        string
		first, next NodeStatus
		wantAdvice  string // "": no problem
	}{
		{rule: "a member is down", first: leaderAt(oldLevel), next: down, wantAdvice: "eider cluster remove b"},
		{rule: "the cluster has no level", first: leaderAt(0), next: down, wantAdvice: "eider cluster remove b"},
		{
			rule: "a member runs an old release", first: leaderAt(oldLevel),
			next: NodeStatus{ID: "b", Role: "follower", Level: oldLevel}, wantAdvice: "install the new release",
		},
		{rule: "no node is upgraded yet", first: releasedLeader, next: down},
		{rule: "the level has risen", first: leaderAt(consensus.MinLevel), next: down},
		{
			rule:  "only a leader is sure of the level",
			first: NodeStatus{ID: "a", Role: "follower", Level: consensus.FeatureLevel}, next: down,
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			var l problemList
			l.addMissingLevel([]NodeStatus{tt.first, tt.next})

			if tt.wantAdvice == "" {
				assert.Empty(t, l)
				return
			}
			require.Len(t, l, 1)
			assert.Equal(t, Critical, l[0].Severity)
			assert.Equal(t, "b", l[0].Node)
			assert.Contains(t, l[0].Next, tt.wantAdvice)
		})
	}
}
