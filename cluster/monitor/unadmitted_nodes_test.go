package monitor

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus"
)

func TestLostQuorumNamesTheUnadmittedNodeAndTheNodeToStart(t *testing.T) {
	nodes := []NodeStatus{
		{ID: "0", Role: "candidate", Term: 2, Voter: true, Voters: 3},
		{ID: "1", Role: RoleUnreachable, Failure: consensus.FailureNotListening},
		{ID: "2", Role: RoleUnreachable, Failure: consensus.FailureHandshake, NeedsAdmission: true},
	}

	problems := Problems(ClusterStatus{Responder: "0", Nodes: nodes}, testTime)

	require.Len(t, problems, 3)
	assert.Contains(t, problems[0].Cause, "node 2 is running, but cannot vote")
	assert.Contains(t, problems[0].Next, "start node 1,")
	assert.Equal(t, codeNodeJoining.name, problems[2].Code)
	assert.NotContains(t, problems[2].Next, "CA")
}
