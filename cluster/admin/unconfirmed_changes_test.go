package admin

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/internal/zonetest"
	"github.com/eider-dns/eider/cluster/operator"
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
		Proposer: d, Reader: func() operator.Reader { return d.View() },
		ReadIndex: func(context.Context) (uint64, error) { reads++; return 0, nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	apply := func(ops ...record.Op) {
		t.Helper()
		if res, err := s.Do(t.Context(), operator.Caller{Who: "user ann"}, record.Change{Ops: ops}); err != nil || res.Status != record.OK {
			t.Fatalf("Do = %+v, %v; want OK", res, err)
		}
	}
	expire := func(want int) {
		t.Helper()
		if undone, err := s.UndoOverdueChanges(t.Context(), time.Now().AddDate(50, 0, 0)); err != nil || len(undone) != want {
			t.Fatalf("undone: %q, want %d; %v", undone, want, err)
		}
	}
	add := func(name string) record.Op { return addressChange(name, "192.0.2.66").Ops[0] }
	ops := []record.Op{add("wrong.b.test.")}
	for i := range records {
		ops = append(ops, add(fmt.Sprintf("wrong%d.a.test.", i)))
	}
	apply(append(ops, record.Confirm(time.Minute))...)
	apply(record.Op{Kind: record.OpZoneDelete, Owner: record.MustName("b.test.")})
	if isManual {
		view := d.View()
		defer view.Close()
		res, left, err := s.UndoUnconfirmedWithOmissions(t.Context(), operator.Caller{Who: "user ann"}, history.UnconfirmedChanges(view)[0].ID)
		if err != nil || res.Status != record.OK || strings.Join(left.NotUndone, ", ") != "the zone b.test." {
			t.Fatalf("%+v, %v; left alone: %q", res, err, left.NotUndone)
		}
	} else {
		expire(0)
	}
	if content := zoneContent(d, record.MustName("a.test.")); strings.Contains(content, "wrong") {
		t.Errorf("the other zone was not restored:\n%s", content)
	}
	reads = 0
	expire(0)
	if reads > 0 {
		t.Errorf("%d confirmed reads without anything to undo", reads)
	}
	apply(record.Op{Kind: record.OpZoneUndelete, Owner: record.MustName("b.test.")})
	expire(1)
	view := d.View()
	defer view.Close()
	if partly := history.PartlyUndoneChanges(view); len(partly) > 0 {
		t.Errorf("reported as not undone: %s", partly[0].Remains)
	}
}
