package apply_test

import (
	"slices"
	"testing"

	"github.com/eider-dns/eider/store/apply"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestGuardedRecordsCannotBeHidden(t *testing.T) {
	const apex = "z.test."
	const text = "$ORIGIN z.test.\n$TTL 60\n@ SOA ns1 h 1 60 60 60 60\n@ NS ns1\nns1 A 192.0.2.1\nshop.eu A 192.0.2.2\n" +
		"kid.us NS ns.kid.us\nns.kid.us A 192.0.2.3\n"
	add := func(lines ...string) []record.Op { return storetest.Add(t, lines...) }
	delegate := func(at string) []record.Op { return add(at + ".z.test. 60 NS ns.example.net.") }
	create := func(at string) []record.Op {
		return []record.Op{{Kind: record.OpZoneCreate, Owner: name(at + ".z.test."), Data: apexData(apex, 1)}}
	}
	content := func(zone string, more ...string) []record.Op {
		return add(append([]string{zone + " 60 SOA ns1. h. 9 1 1 1 1", zone + " 60 NS ns.example.net."}, more...)...)
	}
	load := func(zone string, more ...string) []record.Op {
		id := record.LoadID{7}
		ops := []record.Op{{Kind: record.OpLoadBegin, Owner: name(zone), Load: id}}
		for _, op := range content(zone, more...) {
			op.Kind = record.OpLoadAdd
			op.Load = id
			ops = append(ops, op)
		}
		return append(ops, record.Op{Kind: record.OpLoadCommit, Owner: name(zone), Load: id})
	}
	imported, _ := record.ImportZone(name("eu.z.test."), "test", content("eu.z.test."))
	eu := func(kind record.OpKind) []record.Op { return []record.Op{{Kind: kind, Owner: name("eu.z.test.")}} }
	inView := func(at, view string, typ record.Type) []record.Op {
		r := record.InView{View: view, Type: typ, TTL: 60}
		if typ != record.Nothing {
			r.RData = []byte(name("example.net."))
		}
		return []record.Op{{Kind: record.OpAdd, Owner: name(at + ".z.test."), Type: record.TypeView, Data: [][]byte{r.RDataOf()}}}
	}
	const ns, dname, ptr = record.TypeNS, record.TypeDNAME, record.TypePTR
	force := []record.Op{record.OverrideAllOp()}
	const shop = "shop.eu.z.test. 60 A 192.0.2.2"
	for _, tt := range []struct {
		rule, guard   string
		before, ops   []record.Op // before is forced
		each, refused bool
	}{
		{"a delegation above", "shop.eu A", nil, delegate("eu"), false, true},
		{"a delegation at the name", "shop.eu A", nil, delegate("shop.eu"), false, true},
		{"as an independent op", "shop.eu A", nil, delegate("eu"), true, true},
		{"a delegation that makes it glue", "shop.eu A", nil, add("eu.z.test. 60 NS shop.eu.z.test."), false, true},
		{"a load with a delegation", "shop.eu A", nil, load(apex, shop, "eu.z.test. 60 NS ns.example.net."), false, true},
		{"a child zone above", "shop.eu A", nil, create("eu"), false, true},
		{"a child zone at the name", "shop.eu A", nil, create("shop.eu"), false, true},
		{"a loaded child zone", "shop.eu A", nil, load("eu.z.test.", shop), false, true},
		{"an imported child zone", "shop.eu A", nil, []record.Op{imported}, true, true},
		{
			"an undeleted child zone", "shop.eu A", slices.Concat(create("eu"), eu(record.OpZoneDelete)), eu(record.OpZoneUndelete),
			false, true,
		},
		{"a cut above a guarded delegation", "kid.us NS", nil, delegate("us"), false, true},
		{"a cut above guarded glue", "ns.kid.us A", nil, create("us"), false, true},
		{"a delegation in a view", "shop.eu A", nil, inView("shop.eu", "v", ns), false, true},
		{"as an independent op in a view", "shop.eu A", nil, inView("eu", "v", ns), true, true},
		{"next to other records of the view", "shop.eu A", inView("eu", "v", ptr), inView("eu", "v", ns), false, true},
		{"a DNAME record in a view", "shop.eu A", inView("shop.eu", "v", record.Nothing), inView("eu", "v", dname), false, true},
		{"a delegation in a second view", "shop.eu A", inView("eu", "v", ns), inView("eu", "w", ns), false, true},
		{"a delegation that only a view had", "shop.eu A", inView("eu", "v", ns), delegate("eu"), false, true},
		{"it is already delegated in that view", "shop.eu A", inView("eu", "v", ns), inView("eu", "w", ptr), false, false},
		{"a view has other servers for a guarded delegation", "kid.us NS", nil, inView("kid.us", "v", ns), false, false},
		{"a user overrides it", "shop.eu A", nil, slices.Concat(create("eu"), delegate("eu"), force), false, false},
		{"cuts below and beside the name", "shop.eu A", nil, slices.Concat(create("x.shop.eu"), delegate("x.eu")), false, false},
		{"a load without a cut", "shop.eu A", nil, load(apex, shop), false, false},
		{"a zone at a guarded delegation", "kid.us NS", nil, create("kid.us"), false, false},
		{"a zone at guarded glue", "ns.kid.us A", nil, slices.Concat(delegate("kid.us"), create("kid.us")), false, false},
		{"it is already delegated", "shop.eu A", delegate("shop.eu"), slices.Concat(delegate("eu"), create("eu")), false, false},
		{"it is already in a child zone", "shop.eu A", create("eu"), slices.Concat(delegate("eu"), load("eu.z.test.")), false, false},
		{"that zone is created again", "shop.eu A", create("eu"), slices.Concat(eu(record.OpZoneDelete), create("eu")), false, false},
	} {
		for _, level := range []uint16{record.HiddenGuardLevel - 1, record.HiddenGuardLevel} {
			s := storetest.NewAt(t, level)
			for i, view := range []string{`{"name":"v"}`, `{"name":"w"}`} {
				s.Must(record.Op{Kind: record.OpSetting, Type: record.SettingView + record.Setting(i), Data: [][]byte{[]byte(view)}})
			}
			s.LoadText(text)
			s.Must(guard(apex, 0, tt.guard))
			for _, op := range tt.before {
				s.Must(op, record.OverrideAllOp())
			}
			before := digest(s.Store)
			res := s.Apply(record.Change{Ops: tt.ops, Each: tt.each})[0]
			if tt.each {
				res = res.ForOp(0, &tt.ops[0])
			}
			if !tt.refused || level < record.HiddenGuardLevel {
				if res.Status != record.OK {
					t.Errorf("%s, level %d: got %+v", tt.rule, level, res)
				}
			} else if res.Cause != record.CauseGuard || digest(s.Store) != before {
				t.Errorf("%s: got %+v, want a refusal without an effect", tt.rule, res)
			}
		}
	}
}

func TestEmptyPreviewHasTheLatestLevel(t *testing.T) {
	if _, _, at := apply.NewEmptyPreview().State(); at.Level != record.LatestLevel() {
		t.Errorf("got level %d", at.Level)
	}
}
