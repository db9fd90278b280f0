package admin

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// competingWriter changes the zone just before a load of it ends.
type competingWriter struct {
	*zonetest.Proposer
	remaining int // number of changes left
}

func (w *competingWriter) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	if changes[0].Ops[0].Kind == record.OpLoadCommit && w.remaining > 0 {
		w.remaining--
		op := record.Op{
			Kind: record.OpAdd,
			Name: record.MustName(fmt.Sprintf("rival%d.a.test.", w.remaining)),
			Type: record.TypeA,
			TTL:  60,
			Data: [][]byte{{192, 0, 2, 1}},
		}
		if _, err := w.Proposer.Propose(ctx, []record.Change{{Ops: []record.Op{op}}}); err != nil {
			return nil, err
		}
	}
	return w.Proposer.Propose(ctx, changes)
}

// tooManySignatures is the result after which a change is applied as a load.
var tooManySignatures = record.Result{Status: record.Refused, Cause: record.CauseSignatures}

// A change applied as a load is refused if the zone has changed in the meantime. With another ID,
// it is applied to the new version.
func TestApplyAsLoadDetectsConcurrentChanges(t *testing.T) {
	w := &competingWriter{Proposer: zonetest.NewProposer(t), remaining: 1}
	loadZone(t, w.Proposer, "a.test", smallZone)
	s, err := New(Options{Proposer: w, Reader: func() store.Reader { return w.View() }})
	require.NoError(t, err)
	defer s.Close()

	apex := record.MustName("a.test.")
	addAsLoad := func(attempt byte) (result record.Result, hasLostRace bool) {
		change := record.Change{ID: record.RequestID{1, attempt}, Ops: storetest.Add(t, "mine.a.test. 60 A 192.0.2.1")}
		result, err := s.DoWhole(t.Context(), operator.Caller{}, change, tooManySignatures)
		require.NoError(t, err)
		return result, LostRace(&change, result)
	}

	first, hasLostRace := addAsLoad(0)
	assert.Equal(t, record.Refused, first.Status)
	assert.True(t, hasLostRace)
	assert.NotContains(t, zoneContent(w.Proposer, apex), "mine.a.test.")
	assert.Contains(t, zoneContent(w.Proposer, apex), "rival0.a.test.")

	second, hasLostRace := addAsLoad(1)
	assert.Equal(t, record.OK, second.Status)
	assert.False(t, hasLostRace)
	assert.Contains(t, zoneContent(w.Proposer, apex), "mine.a.test.")
	assert.Contains(t, zoneContent(w.Proposer, apex), "rival0.a.test.")
}

// A change applied as a load can finish an unconfirmed change at the same time. It contains its
// author once, even if it is proposed again.
func TestApplyAsLoadKeepsConfirmation(t *testing.T) {
	d := zonetest.NewProposer(t)
	loadZone(t, d, "a.test", smallZone)
	s, err := New(Options{Proposer: d, Reader: func() store.Reader { return d.View() }})
	require.NoError(t, err)
	defer s.Close()

	add := storetest.Add(t, "mine.a.test. 60 A 192.0.2.1")[0]
	changes := []record.Change{{By: "x", Ops: []record.Op{add, record.Confirm(time.Hour)}}}

	for range 2 {
		res, err := s.As(operator.Caller{Who: "user ann"}).Propose(t.Context(), changes)
		require.NoError(t, err)
		require.Equal(t, record.OK, res[0].Status)
		require.Equal(t, "x", changes[0].By)
	}

	v := d.View()
	open := history.UnconfirmedChanges(v)
	plan, err := (&history.Restorer{View: v, SettingName: zoneconfig.SettingKey}).UndoUnconfirmed(&open[0])
	undo := plan.Change
	v.Close()
	require.NoError(t, err)

	res, err := s.DoWhole(t.Context(), operator.Caller{}, undo, tooManySignatures)
	require.NoError(t, err)
	require.Equal(t, record.OK, res.Status)

	v = d.View()
	defer v.Close()
	z, _ := v.FindZone(record.MustName("a.test."))
	assert.Empty(t, history.UnconfirmedChanges(v))
	assert.Nil(t, v.Get(z.ID, add.Name.Key(), record.TypeA))
}

// zoneContent returns the records, comments and disabled records of a zone without its serial.
func zoneContent(p *zonetest.Proposer, apex record.Name) string {
	v := p.View()
	defer v.Close()
	z, _ := v.FindZone(apex)
	var b strings.Builder
	for set := range v.RRsets(z.ID, "") {
		if set.Type == record.TypeSOA {
			set.Data[0] = record.WithSerial(set.Data[0], 0)
		}
		fmt.Fprintf(&b, "%v %v %d %x\n", set.Name, set.Type, set.TTL, set.Data)
	}
	for n := range v.Annotations(apex, "") {
		for i := range n.Annotation.Comments {
			n.Annotation.Comments[i].Time = 0
		}
		fmt.Fprintf(&b, "%v %v is noted %+v\n", n.Name, n.Type, n.Annotation)
	}
	return b.String()
}

// randomAddressOps returns ops on the addresses, comments and disabled records of a few names in a.test.
func randomAddressOps(t *testing.T, r *rand.Rand, comment string) (ops []record.Op) {
	apex := record.MustName("a.test.")
	kinds := []record.OpKind{
		record.OpAdd,
		record.OpRemove,
		record.OpReplaceRRset,
		record.OpRemoveRRset,
		record.OpRemoveName,
		record.OpAnnotate,
	}

	for range 1 + r.IntN(8) {
		owner := record.MustName([]string{"x.a.test.", "X.a.test.", "y.x.a.test.", "www.a.test."}[r.IntN(4)])
		op := record.Op{
			Kind: kinds[r.IntN(len(kinds))], Zone: apex, Name: owner, Type: record.TypeA, TTL: 60,
			Data: [][]byte{{192, 0, 2, byte(r.IntN(3))}},
		}

		if r.IntN(2) == 0 {
			op.Flags = record.OpAnnotated
		}

		switch op.Kind {
		case record.OpRemoveRRset:
			op.Data = nil
		case record.OpRemoveName:
			op.Type = 0
			op.Data = nil
			op.Flags = 0
		case record.OpAnnotate:
			var err error
			op, err = record.AnnotateOp(apex, owner, op.Type, op.TTL, []record.Comment{{Text: comment}}, op.Data)
			require.NoError(t, err)
		}

		ops = append(ops, op)
	}
	return ops
}

// A change applied as a load has the same result as a normal one, including comments and disabled
// records.
func TestApplyAsLoadEqualsDo(t *testing.T) {
	apex := record.MustName("a.test.")
	for seed := range uint64(12) {
		r := rand.New(rand.NewPCG(seed, 4))
		direct := zonetest.NewProposer(t)
		loaded := zonetest.NewProposer(t)
		for _, d := range []*zonetest.Proposer{direct, loaded} {
			loadZone(t, d, "a.test", smallZone)
		}
		s, err := New(Options{Proposer: loaded, Reader: func() store.Reader { return loaded.View() }})
		require.NoError(t, err)
		defer s.Close()

		for i := range 12 {
			ops := randomAddressOps(t, r, fmt.Sprint(i))

			_, err := direct.Propose(t.Context(), []record.Change{{Ops: ops}})
			require.NoError(t, err)
			res, err := s.DoWhole(t.Context(), operator.Caller{}, record.Change{Ops: ops}, tooManySignatures)
			if err == nil && res.Cause == record.CauseSignatures { // it changes no records and needs no signatures
				_, err = loaded.Propose(t.Context(), []record.Change{{Ops: ops}})
			}
			require.NoError(t, err, "seed %d", seed)

			require.Equal(t, zoneContent(direct, apex), zoneContent(loaded, apex), "seed %d", seed)
		}
	}
}

func TestApplyAsLoadKeepsWarnings(t *testing.T) {
	d := zonetest.NewProposer(t)
	loadZone(t, d, "a.test", smallZone)
	s, err := New(Options{Proposer: d, Reader: func() store.Reader { return d.View() }})
	require.NoError(t, err)
	defer s.Close()

	add := record.AddOp("", record.MustName("pool.a.test."), record.TypePool, 3600, []byte("192.0.2.5"))
	slowPool := record.Change{Ops: []record.Op{add}}

	res, err := s.DoWhole(t.Context(), operator.Caller{}, slowPool, tooManySignatures)

	require.NoError(t, err)
	assert.Equal(t, record.OK, res.Status)
	assert.Contains(t, res.Reason, "pool.a.test")
}
