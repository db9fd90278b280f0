package admin

import (
	"context"
	"testing"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestDryRunStopsWhenItsCallerLeaves(t *testing.T) {
	d := zonetest.NewProposer(t)
	loadZone(t, d, "a.test", smallZone)
	s, err := New(Options{Proposer: d, Reader: func() store.Reader { return d.View() }})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()

	view := d.View()
	defer view.Close()
	preview, err := s.Preview(view, operator.Caller{Who: "ann"})
	if err != nil {
		t.Fatal(err)
	}
	sandbox := &Sandbox{before: view, preview: preview}

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	changes := []record.Change{{Ops: storetest.Add(t, "new.a.test. 60 A 192.0.2.66")}}
	if _, err := sandbox.Propose(ctx, changes); err != nil {
		t.Fatal(err)
	}

	cancel()
	if results, err := sandbox.Propose(ctx, changes); len(results) > 0 || operator.OutcomeOf(err) != operator.NotDone {
		t.Errorf("Propose = %v, %v; want not done", results, err)
	}
	if effect, err := sandbox.effect(ctx); operator.OutcomeOf(err) != operator.NotDone {
		t.Errorf("effect = %v, %v; want not done", effect, err)
	}
}
