package operator

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/zonefile"
)

// storeNode applies changes directly to a store.
type storeNode struct{ *storetest.Store }

func (n storeNode) Applied() uint64 { return n.Current().Index }

func (n storeNode) Propose(_ context.Context, changes []record.Change) ([]record.Result, error) {
	return n.Apply(changes...), nil
}

// withToken returns the context of a caller whose token is valid while the first slot is empty. Its
// node learns of a value in that slot only by proposing a change.
func (n storeNode) withToken(ctx context.Context) context.Context {
	known := n.Applied()
	return WithCaller(ctx, Caller{Credential: func() ([]record.Precondition, error) {
		view := n.View()
		defer view.Close()
		if view.Index() > known && view.Setting(record.SettingToken) != nil {
			return nil, ErrRevoked
		}
		return []record.Precondition{{Kind: record.PreSettingIs, Type: record.SettingToken}}, nil
	}})
}

// independentChanges returns changes whose independent ops have all kinds of outcomes.
func independentChanges(t *testing.T) []record.Change {
	op := func(kind record.OpKind, name string, rrType record.Type, text string) record.Op {
		rr, err := zonefile.ParseRR(name+" 60 IN "+rrType.String()+" "+text, zonefile.LineOptions{})
		require.NoError(t, err)
		return record.Op{Kind: kind, Name: rr.Name, Type: rr.Type, TTL: rr.TTL, Data: [][]byte{rr.Data}}
	}
	zone := func(name string, flags uint8) record.Op {
		soa := op(record.OpLoadAdd, name, record.TypeSOA, "ns.test. admin.test. 7 60 60 60 60")
		imported, _ := record.ImportZone(soa.Name, name, []record.Op{soa, op(record.OpLoadAdd, name, record.TypeNS, "ns.test.")})
		imported.Flags = flags
		return imported
	}
	return []record.Change{
		{ID: NewRequestID(), By: "file ", Independent: true, Ops: []record.Op{
			zone("a.test.", 0), zone("b.test.", 0), zone("a.test.", 0), zone("b.test.", record.OpIfAbsent),
		}},
		{ID: NewRequestID(), Independent: true, Ops: []record.Op{
			op(record.OpAdd, "www.a.test.", record.TypeA, "192.0.2.1"),
			op(record.OpAdd, "www.a.test.", record.TypeA, "192.0.2.1"),
			op(record.OpAdd, "www.a.test.", record.TypeCNAME, "b.test."),
			op(record.OpRemove, "www.b.test.", record.TypeA, "192.0.2.1"),
			op(record.OpAdd, "www.b.test.", record.TypeA, "192.0.2.2"),
			op(record.OpAdd, "www.c.test.", record.TypeA, "192.0.2.3"),
		}},
	}
}

// Independent ops have the same outcomes for a caller with a credential, also when repeated.
func TestIndependentOpsWithCredential(t *testing.T) {
	plain := storetest.New(t)
	node := storeNode{Store: storetest.New(t)}
	changes := independentChanges(t)
	for i := range changes {
		changes[i], _ = changes[i].AtLevel(record.LatestLevel())
	}
	want := plain.Apply(changes...)

	for range 2 {
		got, err := ProposeAsCaller(node.withToken(t.Context()), node, changes)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}

	gotView := node.View()
	wantView := plain.View()
	defer gotView.Close()
	defer wantView.Close()

	for wantZone := range wantView.Zones() {
		zone, _ := gotView.FindZone(wantZone.Apex)
		assert.Equal(t, slices.Collect(wantView.RRsets(wantZone.ID, "")), slices.Collect(gotView.RRsets(zone.ID, "")))
	}
}

func TestIndependentOpsWithRevokedCredential(t *testing.T) {
	node := storeNode{Store: storetest.New(t)}
	node.Must(record.Op{Kind: record.OpSetting, Type: record.SettingToken, Data: [][]byte{{1}}})

	results, err := ProposeAsCaller(node.withToken(t.Context()), node, independentChanges(t))

	assert.ErrorIs(t, err, ErrRevoked)
	assert.Equal(t, Failed, OutcomeOf(err))
	assert.Empty(t, results)
	view := node.View()
	defer view.Close()
	assert.Empty(t, slices.Collect(view.Zones()))
}

// Lines that arrive together share a serial, also for a caller with a credential.
func TestIndependentOpsWithCredentialShareASerial(t *testing.T) {
	node := storeNode{Store: storetest.New(t)}
	changes := independentChanges(t)
	second := changes[1].Ops[0]
	second.Data = [][]byte{{192, 0, 2, 9}}
	changes[1].Ops = []record.Op{changes[1].Ops[0], second}

	results, err := ProposeAsCaller(node.withToken(t.Context()), node, changes)

	require.NoError(t, err)
	assert.EqualValues(t, 8, results[1].Zones[0].Serial)
}

// The failure of a precondition of the caller remains a result.
func TestOwnPreconditionWithCredential(t *testing.T) {
	node := storeNode{Store: storetest.New(t)}
	before := node.Applied()

	results, err := ProposeAsCaller(node.withToken(t.Context()), node, []record.Change{{
		Pre: []record.Precondition{{Kind: record.PreSettingIs, Type: record.SettingViews, Data: [][]byte{{1}}}},
		Ops: []record.Op{{Kind: record.OpSetting, Type: record.SettingViews}},
	}})

	require.NoError(t, err)
	assert.Equal(t, record.CauseSetting, results[0].Cause)
	assert.Equal(t, before+1, node.Applied())
}
