package admin

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/internal/zonetest"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/store/record"
)

// competingWriter changes the zone just before a load of it ends.
type competingWriter struct {
	*zonetest.Proposer
	remaining int // number of changes left
}

func (r *competingWriter) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	if changes[0].Ops[0].Kind == record.OpLoadCommit && r.remaining > 0 {
		r.remaining--
		op := record.Op{
			Kind:  record.OpAdd,
			Owner: record.MustName(fmt.Sprintf("rival%d.a.test.", r.remaining)),
			Type:  record.TypeA,
			TTL:   60,
			Data:  [][]byte{{192, 0, 2, 1}},
		}
		if _, err := r.Proposer.Propose(ctx, []record.Change{{Ops: []record.Op{op}}}); err != nil {
			return nil, err
		}
	}
	return r.Proposer.Propose(ctx, changes)
}

// A change applied as a load is refused if the zone has changed in the meantime. With another ID,
// it is applied to the new version.
func TestApplyAsLoadDetectsConcurrentChanges(t *testing.T) {
	r := &competingWriter{Proposer: zonetest.NewProposer(t), remaining: 1}
	loadZone(t, r.Proposer, "a.test", smallZone)
	s, err := New(Options{Proposer: r, Reader: func() operator.Reader { return r.View() }})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	mine := record.MustName("mine.a.test.")
	theirs := record.MustName("rival0.a.test.")
	for try, overtaken := range []bool{true, false} {
		c := record.Change{
			ID:  record.RequestID{1, byte(try)},
			Ops: []record.Op{{Kind: record.OpAdd, Owner: mine, Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 1}}}},
		}
		res, err := s.DoWhole(t.Context(), operator.Caller{}, c, record.Result{Status: record.Refused, Cause: record.CauseSignatures})
		if err != nil || LostRace(&c, res) != overtaken || overtaken != (res.Status == record.Refused) {
			t.Fatalf("attempt %d: %+v, %v", try, res, err)
		}
		v := r.View()
		defer v.Close()
		z, _ := v.FindZone(record.MustName("a.test."))
		if applied := v.Get(z.ID, mine.Key(), record.TypeA) != nil; applied == overtaken || v.Get(z.ID, theirs.Key(), record.TypeA) == nil {
			t.Errorf("attempt %d: the change is applied: %v, or the concurrent change is lost", try, applied)
		}
	}
}

// A change applied as a load can finish an unconfirmed change at the same time. It contains its
// author once, even if it is proposed again.
func TestApplyAsLoadKeepsConfirmation(t *testing.T) {
	d := zonetest.NewProposer(t)
	loadZone(t, d, "a.test", smallZone)
	s, err := New(Options{Proposer: d, Reader: func() operator.Reader { return d.View() }})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	add := record.Op{
		Kind: record.OpAdd, Owner: record.MustName("mine.a.test."), Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 1}},
	}
	changes := []record.Change{{By: "x", Ops: []record.Op{add, record.Confirm(time.Hour)}}}
	for range 2 {
		res, err := s.As(operator.Caller{Who: "user ann"}).Propose(t.Context(), changes)
		if err != nil || res[0].Status != record.OK || changes[0].By != "x" {
			t.Fatalf("%+v, %v; the author is %q", res, err, changes[0].By)
		}
	}
	v := d.View()
	open := history.UnconfirmedChanges(v)
	plan, err := (&history.Restorer{View: v, SettingName: zoneconfig.SettingKey}).UndoUnconfirmed(&open[0])
	undo := plan.Change
	v.Close()
	if err != nil {
		t.Fatal(err)
	}
	res, err := s.DoWhole(t.Context(), operator.Caller{}, undo, record.Result{Status: record.Refused, Cause: record.CauseSignatures})
	if err != nil || res.Status != record.OK {
		t.Fatalf("DoWhole = %+v, %v; want OK", res, err)
	}
	v = d.View()
	defer v.Close()
	z, _ := v.FindZone(record.MustName("a.test."))
	if remaining := history.UnconfirmedChanges(v); len(remaining) > 0 || v.Get(z.ID, add.Owner.Key(), record.TypeA) != nil {
		t.Errorf("still unconfirmed: %+v, or the record exists", remaining)
	}
}

// zoneContent returns the records, comments and disabled records of a zone without its serial.
func zoneContent(d *zonetest.Proposer, apex record.Name) string {
	v := d.View()
	defer v.Close()
	z, _ := v.FindZone(apex)
	var b strings.Builder
	for set := range v.RRsets(z.ID, "") {
		if set.Type == record.TypeSOA {
			set.Data[0] = record.WithSerial(set.Data[0], 0)
		}
		fmt.Fprintf(&b, "%v %v %d %x\n", set.Owner, set.Type, set.TTL, set.Data)
	}
	for n := range v.Notes(apex, "") {
		for i := range n.Note.Comments {
			n.Note.Comments[i].Time = 0
		}
		fmt.Fprintf(&b, "%v %v is noted %+v\n", n.Owner, n.Type, n.Note)
	}
	return b.String()
}

// A change applied as a load has the same result as a normal one, including comments and disabled
// records.
func TestApplyAsLoadEqualsDo(t *testing.T) {
	apex := record.MustName("a.test.")
	kinds := []record.OpKind{record.OpAdd, record.OpRemove, record.OpReplaceRRset, record.OpRemoveRRset, record.OpRemoveName, record.OpNote}
	for seed := range uint64(12) {
		r := rand.New(rand.NewPCG(seed, 4))
		direct := zonetest.NewProposer(t)
		loaded := zonetest.NewProposer(t)
		for _, d := range []*zonetest.Proposer{direct, loaded} {
			loadZone(t, d, "a.test", smallZone)
		}
		s, err := New(Options{Proposer: loaded, Reader: func() operator.Reader { return loaded.View() }})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		for i := range 12 {
			var ops []record.Op
			for range 1 + r.IntN(8) {
				owner := record.MustName([]string{"x.a.test.", "X.a.test.", "y.x.a.test.", "www.a.test."}[r.IntN(4)])
				op := record.Op{
					Kind: kinds[r.IntN(len(kinds))], Zone: apex, Owner: owner, Type: record.TypeA, TTL: 60,
					Data: [][]byte{{192, 0, 2, byte(r.IntN(3))}},
				}
				if r.IntN(2) == 0 {
					op.Flags = record.OpNoted
				}
				switch op.Kind {
				case record.OpRemoveRRset:
					op.Data = nil
				case record.OpRemoveName:
					op.Type = 0
					op.Data = nil
					op.Flags = 0
				case record.OpNote:
					if op, err = record.NoteOp(apex, owner, op.Type, op.TTL, []record.Comment{{Text: fmt.Sprint(i)}}, op.Data); err != nil {
						t.Fatal(err)
					}
				}
				ops = append(ops, op)
			}
			if _, err := direct.Propose(t.Context(), []record.Change{{Ops: ops}}); err != nil {
				t.Fatal(err)
			}
			res, err := s.DoWhole(t.Context(), operator.Caller{}, record.Change{Ops: ops},
				record.Result{Status: record.Refused, Cause: record.CauseSignatures})
			if err == nil && res.Cause == record.CauseSignatures { // it changes no records and needs no signatures
				_, err = loaded.Propose(t.Context(), []record.Change{{Ops: ops}})
			}
			if got, want := zoneContent(loaded, apex), zoneContent(direct, apex); err != nil || got != want {
				t.Fatalf("seed %d: %+v results in\n%swant\n%s%v", seed, ops, got, want, err)
			}
		}
	}
}

func TestApplyAsLoadKeepsWarnings(t *testing.T) {
	d := zonetest.NewProposer(t)
	loadZone(t, d, "a.test", smallZone)
	s, err := New(Options{Proposer: d, Reader: func() operator.Reader { return d.View() }})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()

	add := record.AddOp("", record.MustName("pool.a.test."), record.TypePool, 3600, []byte("192.0.2.5"))
	slowPool := record.Change{Ops: []record.Op{add}}
	res, err := s.DoWhole(t.Context(), operator.Caller{}, slowPool, record.Result{Status: record.Refused, Cause: record.CauseSignatures})
	if err != nil || res.Status != record.OK || !strings.Contains(res.Reason, "pool.a.test") {
		t.Errorf("DoWhole = %+v, %v; want OK with a warning about the TTL", res, err)
	}
}
