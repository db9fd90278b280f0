package dnssec_test

import (
	"fmt"
	"strings"
	"testing"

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
		if err != nil {
			l.t.Fatal(err)
		}
		entry.Changes = append(entry.Changes, b)
	}
	for _, c := range changes {
		add(c)
	}
	plan, err := l.s.PreviewEntry(entry.Changes, testTime)
	if err != nil {
		l.t.Fatal(err)
	}
	for i := range plan.Zones {
		z := &plan.Zones[i]
		touched := z.Touched
		if z.Whole {
			touched, _ = l.z.Due(z, nil, testTime, 1000)
		}
		ops, err := l.z.Sign(z, touched, testTime, 1000)
		if err != nil {
			l.t.Fatal(err)
		}
		checked := validator.Zone{Content: z, Apex: apex, Now: testTime}
		if problems := checked.Check(&validator.Signing{Ops: ops, Touched: z.Touched, Whole: z.Whole, Most: 1000}); len(problems) > 0 {
			l.t.Fatalf("problems in a correctly signed entry: %v\ntouched: %v", problems, z.Touched)
		}
		add(record.Change{
			By:  record.SignedBy,
			Pre: []record.Precondition{{Kind: record.PreSerialIs, Owner: z.Apex, Serial: z.Serial}},
			Ops: ops,
		})
	}
	results := l.s.Store.Apply([]store.Entry{entry})[0]
	for _, r := range results[len(changes):] {
		if r.Status != record.OK {
			l.t.Fatalf("a signing change was %v: %s", r.Status, r.Reason)
		}
	}
	return results[:len(changes)]
}

// verify validates the whole zone as it is served.
func (l *leader) verify(when string) {
	l.t.Helper()
	v := l.s.View()
	defer v.Close()
	zone, ok := v.FindZone(apex)
	if !ok {
		l.t.Fatal("there is no zone")
	}
	c := v.Content(zone.ID)
	if _, problems := validator.Verify(c, apex, testTime, 5); len(problems) > 0 {
		l.t.Fatalf("%s: want a valid zone, got the problems %s\n%s", when, strings.Join(problems, "\n"), storetest.Dump(v, "example."))
	}
	for owner := range v.InViews() { // all views share one denial chain
		sets, _ := v.InView(zone.ID, owner.Key(), "office", nil)
		for _, s := range sets {
			defaultSet := c.Get(owner.Key(), s.Type)
			if defaultSet == nil || s.Set.Count() == 0 || (s.Set.SigCount() > 0) != (defaultSet.SigCount() > 0) {
				l.t.Fatalf("%s: %v %v in the view differs from the default in existence or signing", when, owner, s.Type)
			}
		}
	}
	if due, _ := l.z.Due(c, nil, testTime, 5); len(due) > 0 {
		l.t.Fatalf("%s: due: %v", when, due)
	}
}

// The preview of the store suffices to sign any entry.
func TestSignsStorePreview(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		z := testZone(t)
		z.Denial = dnssec.Denial(rapid.IntRange(0, 2).Draw(rt, "denial"))
		s := storetest.New(t)
		s.LoadText(minimalZone)
		l := &leader{t: t, z: z, s: s}
		on := record.Op{Kind: record.OpZoneSetting, Owner: apex, Type: record.ZoneDNSSEC, Data: [][]byte{[]byte("on")}}
		office := record.Op{Kind: record.OpSetting, Type: record.SettingView, Data: [][]byte{[]byte(`{"name":"office"}`)}}
		if r := l.apply(record.Change{Ops: []record.Op{on}}, record.Change{Ops: []record.Op{office}})[0]; r.Status != record.OK {
			t.Fatalf("enabling signing failed: %s", r.Reason)
		}
		l.verify("turned on")
		for range rapid.IntRange(1, 6).Draw(rt, "entries") {
			var changes []record.Change
			description := ""
			for range rapid.IntRange(1, 3).Draw(rt, "changes") {
				var c record.Change
				for range rapid.IntRange(1, 3).Draw(rt, "ops") {
					op := drawOp(rt)
					description += fmt.Sprintf("%v %v %v %x\n", op.Kind, op.Owner, op.Type, op.Data)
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
		Owner: name,
		TTL:   60,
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
		op.Type, op.Data = record.TypeView, [][]byte{v.RDataOf()}
	}
	return op
}

// A large load into a signed zone is signed while it is open, including the RRsets of views and
// weighted pools.
func TestSignsALoadInSteps(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(minimalZone)
	l := &leader{t: t, z: testZone(t), s: s}
	must := func(ops ...record.Op) {
		t.Helper()
		if r := l.apply(record.Change{Ops: ops})[0]; r.Status != record.OK {
			t.Fatalf("the change failed: %s", r.Reason)
		}
	}
	must(record.Op{Kind: record.OpZoneSetting, Owner: apex, Type: record.ZoneDNSSEC, Data: [][]byte{[]byte("on")}},
		record.Op{Kind: record.OpSetting, Type: record.SettingView, Data: [][]byte{[]byte(`{"name":"office"}`)}})
	id := record.LoadID{1}
	ops := []record.Op{{Kind: record.OpLoadBegin, Owner: apex, Load: id}}
	for _, set := range storetest.RRsets(t,
		minimalZone+"www.example. 60 POOL 192.0.2.1*9 192.0.2.2*1\nwww.example.@office 60 POOL 10.0.0.1*9 10.0.0.2*1\n") {
		ops = append(ops, record.Op{Kind: record.OpLoadAdd, Owner: set.Owner, Type: set.Type, TTL: set.TTL, Data: set.Data, Load: id})
	}
	must(ops...)
	v := s.View()
	for open := range v.OpenLoads() {
		c := v.Content(open.ID)
		due, _ := l.z.Due(c, nil, testTime, 1000)
		signed, err := l.z.Sign(c, due, testTime, 1000)
		if err != nil {
			t.Fatal(err)
		}
		ops = ops[:0]
		for _, op := range signed {
			if op.Kind == record.OpSign && op.Type != record.TypeView {
				op.Type = record.TypeRRSIG
			}
			op.Kind = record.OpLoadAdd
			op.Zone = ""
			op.Load = id
			ops = append(ops, op)
		}
	}
	v.Close()
	must(ops...)
	v = s.View()
	for open := range v.OpenLoads() {
		if due, _ := l.z.Due(v.Content(open.ID), nil, testTime, 1000); len(due) > 0 {
			t.Errorf("due after signing the load: %v", due)
		}
	}
	v.Close()
	must(record.Op{Kind: record.OpLoadCommit, Load: id})
	l.verify("loaded")
}
