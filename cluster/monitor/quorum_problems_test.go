package monitor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus"
)

func TestLostQuorumIsFirstWhileNodesStillNameALeader(t *testing.T) {
	t.Parallel()
	up := func(id string) NodeStatus { return NodeStatus{ID: id, Leader: "0", Term: 2, Voter: true, Voters: 3} }
	silent := func(id string) NodeStatus { return NodeStatus{ID: id, Role: RoleUnreachable} }
	stopped := func(id string) NodeStatus {
		return NodeStatus{ID: id, Role: RoleUnreachable, Failure: consensus.FailureNotListening}
	}
	for _, tt := range []struct {
		rule, asked string
		nodes       []NodeStatus
		want        code
	}{
		{"a follower is left", "2", []NodeStatus{silent("0"), stopped("1"), up("2")}, codeNoQuorum},
		{"the leader is left", "0", []NodeStatus{up("0"), stopped("1"), stopped("2")}, codeNoQuorum},
		{"only the leader has stopped", "2", []NodeStatus{stopped("0"), up("1"), up("2")}, codeNodeUnreachable},
		{"the leader gets a status too late", "0", []NodeStatus{up("0"), silent("1"), stopped("2")}, codeNodeUnreachable},
	} {
		got := Problems(ClusterStatus{Responder: tt.asked, Nodes: tt.nodes}, time.Now())
		assert.Equal(t, tt.want.name, got[0].Code, "%s: the problems are %q, want %s first", tt.rule, Texts(got), tt.want.name)
	}
}

func TestLostLogOfTheOnlyVoterDoesNotBlameRunningNodes(t *testing.T) {
	t.Parallel()
	nodes := []NodeStatus{{ID: "0", Role: "joining"}, {ID: "1", Role: "follower", Term: 2, Voters: 1, NonVoters: 1}}
	got := Problems(ClusterStatus{Responder: "0", Nodes: nodes}, time.Now())[0]
	assert.Equal(t, codeNoQuorum.name, got.Code)
	assert.Regexp(t, "^all nodes are running", got.Next)
}

func TestJoiningNodeDoesNotCallRunningPeerUnreachable(t *testing.T) {
	nodes := []NodeStatus{{ID: "0", Role: "joining"}, {ID: "1", Role: RoleUnreachable, Failure: consensus.FailureHandshake}}

	got := Problems(ClusterStatus{Responder: "0", Nodes: nodes}, testTime)

	require.Len(t, got, 2)
	assert.Equal(t, codeNoLeader.name, got[0].Code)
	assert.Equal(t, codeNodeJoining.name, got[1].Code)
}
