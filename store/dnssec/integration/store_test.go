package dnssec_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// leader signs and applies entries like the leader of a cluster.
type leader struct {
	t     testing.TB
	z     *dnssec.Zone
	s     *storetest.Store
	index uint64
}

// apply applies one entry and returns the results of its changes.
func (l *leader) apply(changes ...record.Change) []record.Result {
	l.t.Helper()
	l.index = max(l.index, l.s.Applied()) + 1
	entry := store.Entry{Index: l.index, Term: 1, Time: testTime}
	add := func(c record.Change) {
		b, err := c.AppendBinary(nil)
		require.NoError(l.t, err)
		entry.Changes = append(entry.Changes, b)
	}

	for _, c := range changes {
		add(c)
	}
	plan, err := l.s.PreviewEntry(entry.Changes, testTime)
	require.NoError(l.t, err)

	for i := range plan.Zones {
		z := &plan.Zones[i]
		touched := z.Touched
		if z.Whole {
			touched, _ = l.z.Due(z, nil, testTime, 1000)
		}
		ops, err := l.z.Sign(z, touched, testTime, 1000)
		require.NoError(l.t, err)

		checked := validator.Zone{Content: z, Apex: apex, Now: testTime}
		problems := checked.Check(&validator.Signing{Ops: ops, Touched: z.Touched, Whole: z.Whole, Most: 1000})
		require.Empty(l.t, problems, "problems in a correctly signed entry")

		add(record.Change{
			By:  record.SignedBy,
			Pre: []record.Precondition{{Kind: record.PreSerialIs, Name: z.Apex, Serial: z.Serial}},
			Ops: ops,
		})
	}

	results := l.s.Store.Apply([]store.Entry{entry})[0]
	for _, r := range results[len(changes):] {
		require.Equal(l.t, record.OK, r.Status, r.Reason)
	}
	return results[:len(changes)]
}

// mustApply applies ops as one change, which must be OK.
func (l *leader) mustApply(ops ...record.Op) {
	l.t.Helper()
	res := l.apply(record.Change{Ops: ops})[0]
	require.Equal(l.t, record.OK, res.Status, res.Reason)
}

// verify validates the whole zone as it is served.
func (l *leader) verify(when string) {
	l.t.Helper()
	v := l.s.View()
	defer v.Close()

	zone, ok := v.FindZone(apex)
	require.True(l.t, ok, "there is no zone")

	c := v.Content(zone.ID)
	_, problems := validator.Verify(c, apex, testTime, 5)
	require.Empty(l.t, problems, when)

	for owner := range v.InViews() { // all views share one denial chain
		sets, _ := v.InView(zone.ID, owner.Key(), "office", nil)
		for _, s := range sets {
			where := fmt.Sprintf("%s: %v %v", when, owner, s.Type)
			defaultSet := c.Get(owner.Key(), s.Type)
			require.NotNil(l.t, defaultSet, where)
			require.NotZero(l.t, s.Set.Count(), where)
			require.Equal(l.t, defaultSet.SigCount() > 0, s.Set.SigCount() > 0, where)
		}
	}

	due, _ := l.z.Due(c, nil, testTime, 5)
	require.Empty(l.t, due, when)
}

// The preview of the store suffices to sign any entry.
func TestSignsStorePreview(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		z := testZone(t)
		z.Denial = dnssec.Denial(rapid.IntRange(0, 2).Draw(rt, "denial"))
		s := storetest.New(t)
		s.LoadText(minimalZone)
		l := &leader{t: t, z: z, s: s}

		on := record.SetZoneSettingOp(apex, record.ZoneDNSSEC, []byte("on"))
		office := record.SetSettingOp(record.SettingView, []byte(`{"name":"office"}`))
		r := l.apply(record.Change{Ops: []record.Op{on}}, record.Change{Ops: []record.Op{office}})[0]
		require.Equal(t, record.OK, r.Status, r.Reason)
		l.verify("turned on")

		for range rapid.IntRange(1, 6).Draw(rt, "entries") {
			var changes []record.Change
			description := ""
			for range rapid.IntRange(1, 3).Draw(rt, "changes") {
				var c record.Change
				for range rapid.IntRange(1, 3).Draw(rt, "ops") {
					op := drawOp(rt)
					description += fmt.Sprintf("%v %v %v %x\n", op.Kind, op.Name, op.Type, op.Data)
					c.Ops = append(c.Ops, op)
				}

				changes = append(changes, c)
			}

			l.apply(changes...) // some are refused
			l.verify(description)
		}
	})
}

func drawOp(t *rapid.T) record.Op {
	if rapid.IntRange(0, 9).Draw(t, "observed") == 0 { // refused if the previous observation differs
		o := &record.Observation{State: record.Down, By: "ann"}
		if rapid.Bool().Draw(t, "up again") {
			return record.Observe("10.0.0.1", o, nil)
		}
		return record.Observe("10.0.0.1", nil, o)
	}

	name := apex
	for range rapid.IntRange(1, 3).Draw(t, "depth") {
		name = record.MustName(rapid.SampledFrom([]string{"a", "B", "*"}).Draw(t, "label") + "." + name.String())
	}

	op := record.Op{
		Name: name,
		TTL:  60,
		Type: rapid.SampledFrom([]record.Type{
			record.TypeA, record.TypeNS, record.TypeDS, record.TypeDNAME, record.TypeCNAME, record.TypePool,
		}).Draw(t, "type"),
	}

	op.Kind = rapid.SampledFrom([]record.OpKind{
		record.OpAdd, record.OpAdd, record.OpAdd, record.OpReplaceRRset, record.OpRemoveRRset, record.OpRemoveName, record.OpRemove,
	}).Draw(t, "kind")
	switch op.Type {
	case record.TypePool:
		if rapid.IntRange(0, 2).Draw(t, "remake") == 0 {
			return record.Remake(apex, name)
		}
		op.Data = [][]byte{[]byte(rapid.SampledFrom([]string{
			"10.0.0.1*9 10.0.0.2*1", "10.0.0.1*1 10.0.0.2*1 2001:db8::1*1 2001:db8::2*0", "10.0.0.1 10.0.0.2",
		}).Draw(t, "pool"))}

	case record.TypeA:
		op.Data = [][]byte{{10, 0, 0, byte(rapid.IntRange(1, 2).Draw(t, "address"))}}
	case record.TypeDS:
		op.Data = [][]byte{append([]byte{0, 1, 13, 2}, make([]byte, 32)...)}
	default:
		op.Data = [][]byte{[]byte(record.MustName("Ns.example.net."))}
	}

	if op.Kind == record.OpRemoveRRset || op.Kind == record.OpRemoveName {
		op.Data = nil
	}
	if op.Kind == record.OpRemoveName {
		op.Type = 0
	}
	if record.CheckViewType(op.Type) == nil && op.Type != 0 && rapid.IntRange(0, 3).Draw(t, "in a view") == 0 {
		v := record.InView{View: "office", Type: op.Type, TTL: 30}
		if len(op.Data) > 0 {
			v.RData = op.Data[0]
		}
		if op.Kind == record.OpRemoveRRset {
			op.Kind = record.OpRemove
		}
		op.Type = record.TypeView
		op.Data = [][]byte{v.RDataOf()}
	}

	return op
}

// A large load into a signed zone is signed while it is open, including the RRsets of views and
// weighted pools.
func TestSignsALoadInSteps(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(minimalZone)
	l := &leader{t: t, z: testZone(t), s: s}
	l.mustApply(record.SetZoneSettingOp(apex, record.ZoneDNSSEC, []byte("on")),
		record.SetSettingOp(record.SettingView, []byte(`{"name":"office"}`)))

	id := record.LoadID{1}
	ops := []record.Op{record.BeginLoadOp(id, apex)}
	for _, set := range storetest.RRsets(t,
		minimalZone+"www.example. 60 POOL 192.0.2.1*9 192.0.2.2*1\nwww.example.@office 60 POOL 10.0.0.1*9 10.0.0.2*1\n") {
		ops = append(ops, record.LoadAddOp(id, set.Name, set.Type, set.TTL, set.Data...))
	}
	l.mustApply(ops...)

	unsigned := s.View()
	defer unsigned.Close()
	loads := slices.Collect(unsigned.OpenLoads())
	require.Len(t, loads, 1)
	c := unsigned.Content(loads[0].ID)
	due, _ := l.z.Due(c, nil, testTime, 1000)
	signed, err := l.z.Sign(c, due, testTime, 1000)
	require.NoError(t, err)

	// The output of the signer is added to the load.
	ops = nil
	for _, op := range signed {
		if op.Kind == record.OpSign && op.Type != record.TypeView {
			op.Type = record.TypeRRSIG
		}
		op.Kind = record.OpLoadAdd
		op.Zone = ""
		op.Load = id
		ops = append(ops, op)
	}
	l.mustApply(ops...)

	v := s.View()
	defer v.Close()
	due, _ = l.z.Due(v.Content(loads[0].ID), nil, testTime, 1000)
	assert.Empty(t, due, "due after signing the load")

	l.mustApply(record.Op{Kind: record.OpLoadCommit, Load: id})
	l.verify("loaded")
}
