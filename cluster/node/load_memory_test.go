package node

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
	"github.com/eider-dns/eider/store/record"
)

func nodeWithMemory(id string, limitMiB, usedMiB uint64) monitor.NodeStatus {
	return monitor.NodeStatus{ID: id, Voter: true, Memory: nodestatus.Memory{Limit: limitMiB << 20, Used: usedMiB << 20}}
}

func TestOnlyTheLimitOfAVoterRefusesALoad(t *testing.T) {
	const growth = 100 << 20
	nonVoter := nodeWithMemory("b", 100, 0)
	nonVoter.Voter = false
	nodes := func(list ...monitor.NodeStatus) []monitor.NodeStatus { return list }

	tests := []struct {
		rule            string
		before, nodes   []monitor.NodeStatus
		live, garbage   uint64 // of this node, in MiB
		want            string
		collectsGarbage bool
	}{
		{rule: "no limits", nodes: nodes(nodeWithMemory("a", 0, 0), nodeWithMemory("b", 0, 0)), live: 9000},
		{rule: "enough room", nodes: nodes(nodeWithMemory("a", 1000, 100), nodeWithMemory("b", 1000, 100)), live: 100},
		{rule: "a non-voter", nodes: nodes(nodeWithMemory("a", 1000, 100), nonVoter), live: 100},
		{rule: "garbage does not count", nodes: nodes(nodeWithMemory("a", 400, 700)), live: 100, garbage: 200, collectsGarbage: true},
		{
			rule: "the lowest limit", nodes: nodes(nodeWithMemory("a", 250, 0), nodeWithMemory("b", 200, 0)), live: 100,
			want: "node b has a memory limit of 200 MiB, and would need at least 283 MiB", collectsGarbage: true,
		},
		{
			rule: "another voter uses more", nodes: nodes(nodeWithMemory("a", 0, 0), nodeWithMemory("b", 500, 300)), live: 100,
			want: "node b has a memory limit of 500 MiB", collectsGarbage: true,
		},
		{
			rule: "a slow voter keeps its limit", before: nodes(nodeWithMemory("b", 200, 0)), live: 100,
			nodes: nodes(monitor.NodeStatus{ID: "b", Role: monitor.RoleUnreachable}), want: "node b has", collectsGarbage: true,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			hasCollected := false
			check := loadMemoryCheck{
				ownID: "a", voters: limitedAmong(tt.before, nil),
				members: func(context.Context) []monitor.NodeStatus { return tt.nodes },
				ownUse: func(isExact bool) uint64 {
					if isExact {
						hasCollected = true
						return tt.live << 20
					}
					return (tt.live + tt.garbage) << 20
				},
			}

			harm, isHarmful := check.findHarm(t.Context(), growth, []record.Name{corp})
			assert.Equal(t, tt.want != "", isHarmful)
			assert.Contains(t, harm.Effect, tt.want)
			assert.Equal(t, tt.collectsGarbage, hasCollected)
		})
	}
}
