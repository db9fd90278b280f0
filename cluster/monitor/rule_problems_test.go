package monitor

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestUnmatchableRuleIsAProblem(t *testing.T) {
	t.Parallel()
	node := NodeStatus{ID: "0", Role: "leader", Leader: "0", Voter: true}
	node.Conditions.UnmatchableRules = []UnmatchableRule{{ID: 7, Cause: "rule 7 cannot match"}}
	problems := Problems(ClusterStatus{Responder: "0", Nodes: []NodeStatus{node}}, time.Now())
	isReported := func(p Problem) bool {
		return p.Code == "rule_unmatchable" && strings.Contains(p.Next, "eider acl remove 7")
	}
	assert.True(t, slices.ContainsFunc(problems, isReported), "got %+v", problems)
}

func TestRuleThatMatchesAProxyIsOneProblem(t *testing.T) {
	nodes := make([]NodeStatus, 3)
	nodes[0].Conditions.ProxyRules = []int{7}
	nodes[2].Conditions.ProxyRules = []int{7}

	var l problemList
	l.addProxyRules(nodes)

	require.Len(t, l, 1)
	assert.Contains(t, l[0].Text, "rule 7")
	assert.Contains(t, l[0].Next, "http_proxy_from")
}
