package monitor

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestUnmatchableRuleIsAProblem(t *testing.T) {
	t.Parallel()
	node := NodeStatus{ID: "0", Role: "leader", Leader: "0", Voter: true}
	node.Conditions.UnmatchableRules = []UnmatchableRule{{ID: 7, Cause: "rule 7 cannot match"}}
	problems := Problems(ClusterStatus{Asked: "0", Nodes: []NodeStatus{node}}, time.Now())
	isReported := func(p Problem) bool {
		return p.Code == "rule_unmatchable" && strings.Contains(p.Next, "eider acl remove 7")
	}
	if !slices.ContainsFunc(problems, isReported) {
		t.Errorf("got %+v", problems)
	}
}
