package monitor

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestMNAMENeedsAttentionOnlyWithAddressOfFormerNode(t *testing.T) {
	var problems problemList

	problems.addOutdatedMNAMEs(&NodeStatus{OutdatedMNAMEs: []OutdatedMNAME{{Zone: "a.test."}, {Zone: "b.test.", Left: true}}})

	require.Len(t, problems, 2)
	assert.True(t, problems[0].IsHint)
	assert.False(t, problems[1].IsHint)
}
