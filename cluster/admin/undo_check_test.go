package admin

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/internal/zonetest"
	"github.com/eider-dns/eider/cluster/operator"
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
	s, err := New(Options{Proposer: d, Reader: func() operator.Reader { return d.View() }, DryRun: refusePools})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	const pool = "pool.a.test. 60 POOL 192.0.2.7"
	unconfirmed := append(storetest.Remove(t, pool), storetest.Add(t, "new.a.test. 60 A 192.0.2.66")[0], record.Confirm(time.Hour))
	for _, ops := range [][]record.Op{storetest.Add(t, pool), unconfirmed} {
		if res, err := s.Do(t.Context(), operator.Caller{Who: "ann"}, record.Change{Ops: ops}); err != nil || res.Status != record.OK {
			t.Fatalf("Do = %+v, %v; want OK", res, err)
		}
	}
	v := d.View()
	id := history.UnconfirmedChanges(v)[0].ID
	v.Close()
	res, err := s.UndoUnconfirmed(t.Context(), operator.Caller{Who: "ann"}, id)
	if err != nil || res.Status != record.OK || !strings.Contains(res.Reason, "pool.a.test POOL; the pool is not allowed") {
		t.Errorf("UndoUnconfirmed = %+v, %v; want OK with a note that the pool is not allowed", res, err)
	}
	if content := zoneContent(d, record.MustName("a.test")); strings.Contains(content, "pool.") || strings.Contains(content, "new.") {
		t.Errorf("after the undo:\n%s", content)
	}
}
