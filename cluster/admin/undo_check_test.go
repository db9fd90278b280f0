package admin

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestUndoLeavesPoolAloneThatIsNoLongerAllowed(t *testing.T) {
	d := zonetest.NewProposer(t)
	loadZone(t, d, "a.test", smallZone)
	refusePools := func(ctx context.Context, _ func() *store.View, apply operator.Proposer, list []record.Change) ([]record.Result, error) {
		if slices.ContainsFunc(list[0].Ops, func(op record.Op) bool { return op.Type == record.TypePool }) {
			return []record.Result{{Status: record.Refused, Cause: record.CauseRule, Reason: "the pool is not allowed"}}, nil
		}
		return apply.Propose(ctx, list)
	}

	s, err := New(Options{Proposer: d, Reader: func() store.Reader { return d.View() }, DryRun: refusePools})
	require.NoError(t, err)
	defer s.Close()

	const pool = "pool.a.test. 60 POOL 192.0.2.7"
	unconfirmed := append(storetest.Remove(t, pool), storetest.Add(t, "new.a.test. 60 A 192.0.2.66")[0], record.Confirm(time.Hour))
	for _, ops := range [][]record.Op{storetest.Add(t, pool), unconfirmed} {
		res, err := s.Do(t.Context(), operator.Caller{Who: "ann"}, record.Change{Ops: ops})
		require.NoError(t, err)
		require.Equal(t, record.OK, res.Status)
	}

	v := d.View()
	id := history.UnconfirmedChanges(v)[0].ID
	v.Close()

	res, err := s.UndoUnconfirmed(t.Context(), operator.Caller{Who: "ann"}, id)

	require.NoError(t, err)
	assert.Equal(t, record.OK, res.Status)
	assert.Contains(t, res.Reason, "pool.a.test POOL; the pool is not allowed")

	content := zoneContent(d, record.MustName("a.test"))
	assert.NotContains(t, content, "pool.")
	assert.NotContains(t, content, "new.")
}
