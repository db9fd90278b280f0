package admin

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A confirmed read is an entry in the log of every node, and a deleted zone is kept for weeks.
func TestWaitingForADeletedZoneWritesNothing(t *testing.T) {
	t.Parallel()
	checkUndoWithDeletedZone(t, 1, false)
}

func TestManualUndoRestoresTheZonesThatWereNotDeleted(t *testing.T) {
	t.Parallel()
	checkUndoWithDeletedZone(t, 1, true)
	checkUndoWithDeletedZone(t, maxCombinedUndoOps+1, true)
}

func checkUndoWithDeletedZone(t *testing.T, records int, isManual bool) {
	t.Helper()
	d := zonetest.NewProposer(t)
	reads := 0
	loadZone(t, d, "a.test", smallZone)
	loadZone(t, d, "b.test", smallZone)

	s, err := New(Options{
		Proposer: d, Reader: func() store.Reader { return d.View() },
		ReadIndex: func(context.Context) (uint64, error) { reads++; return 0, nil },
	})
	require.NoError(t, err)
	defer s.Close()

	apply := func(ops ...record.Op) {
		t.Helper()
		res, err := s.Do(t.Context(), operator.Caller{Who: "user ann"}, record.Change{Ops: ops})
		require.NoError(t, err)
		require.Equal(t, record.OK, res.Status)
	}

	expire := func(want int) {
		t.Helper()
		undone, err := s.UndoOverdueChanges(t.Context(), time.Now().AddDate(50, 0, 0))
		require.NoError(t, err)
		require.Len(t, undone, want)
	}

	add := func(name string) record.Op { return addressChange(name, "192.0.2.66").Ops[0] }
	ops := []record.Op{add("wrong.b.test.")}
	for i := range records {
		ops = append(ops, add(fmt.Sprintf("wrong%d.a.test.", i)))
	}
	apply(append(ops, record.Confirm(time.Minute))...)
	apply(record.Op{Kind: record.OpZoneDelete, Name: record.MustName("b.test.")})

	if isManual {
		view := d.View()
		defer view.Close()
		res, left, err := s.UndoUnconfirmedWithOmissions(t.Context(), operator.Caller{Who: "user ann"},
			history.UnconfirmedChanges(view)[0].ID)
		require.NoError(t, err)
		require.Equal(t, record.OK, res.Status)
		require.Equal(t, "the zone b.test.", strings.Join(left.NotUndone, ", "))
	} else {
		expire(0)
	}
	assert.NotContains(t, zoneContent(d, record.MustName("a.test.")), "wrong", "the other zone was not restored")

	reads = 0
	expire(0)
	assert.Zero(t, reads, "reads without anything to undo")

	apply(record.Op{Kind: record.OpZoneUndelete, Name: record.MustName("b.test.")})
	expire(1)
	view := d.View()
	defer view.Close()

	assert.Empty(t, history.PartlyUndoneChanges(view), "reported as not undone")
}
