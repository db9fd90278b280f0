package operator

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// guardedCluster refuses changes without an override, and collects the IDs of the others.
type guardedCluster struct{ applied map[record.RequestID]bool }

func (g guardedCluster) Propose(_ context.Context, changes []record.Change) ([]record.Result, error) {
	if !changes[0].Marked(record.OpOverride) {
		return []record.Result{{Status: record.Refused, Cause: record.CauseGuard}}, nil
	}
	g.applied[changes[0].ID] = true
	return []record.Result{{Status: record.OK}}, nil
}

func TestRepeatedForcedChangeKeepsItsID(t *testing.T) {
	cluster := guardedCluster{applied: map[record.RequestID]bool{}}
	forced := ChangeOptions{Force: true}.WrapProposer(cluster)
	change := record.Change{ID: NewRequestID(), Ops: []record.Op{record.TouchOp(record.MustName("example.org."))}}

	for range 2 {
		_, err := forced.Propose(t.Context(), []record.Change{change})
		require.NoError(t, err)
	}

	assert.Equal(t, map[record.RequestID]bool{NextRequestID(change.ID): true}, cluster.applied)
}
