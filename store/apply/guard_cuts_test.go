package apply_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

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
		return []record.Op{record.CreateZoneOp(name(at+".z.test."), 0, apexData(apex, 1))}
	}

	content := func(zone string, more ...string) []string {
		return append([]string{zone + " 60 SOA ns1. h. 9 1 1 1 1", zone + " 60 NS ns.example.net."}, more...)
	}
	load := func(zone string, more ...string) []record.Op {
		return wholeLoad(t, record.LoadID{7}, zone, content(zone, more...)...)
	}

	imported, _ := record.ImportZone(name("eu.z.test."), "test", add(content("eu.z.test.")...))
	eu := func(kind record.OpKind) []record.Op { return []record.Op{{Kind: kind, Name: name("eu.z.test.")}} }
	inView := func(at, view string, typ record.Type) []record.Op {
		r := record.InView{View: view, Type: typ, TTL: 60}
		if typ != record.Nothing {
			r.RData = []byte(name("example.net."))
		}
		return []record.Op{record.AddOp("", name(at+".z.test."), record.TypeView, 0, r.RDataOf())}
	}

	const ns, dname, ptr = record.TypeNS, record.TypeDNAME, record.TypePTR
	force := []record.Op{record.OverrideAllOp()}
	const shop = "shop.eu.z.test. 60 A 192.0.2.2"

	tests := []struct {
		rule, guard   string
		before, ops   []record.Op // before is forced
		each, refused bool
	}{
		{rule: "a delegation above", guard: "shop.eu A", ops: delegate("eu"), refused: true},
		{rule: "a delegation at the name", guard: "shop.eu A", ops: delegate("shop.eu"), refused: true},
		{rule: "as an independent op", guard: "shop.eu A", ops: delegate("eu"), each: true, refused: true},
		{rule: "a delegation that makes it glue", guard: "shop.eu A", ops: add("eu.z.test. 60 NS shop.eu.z.test."), refused: true},
		{rule: "a load with a delegation", guard: "shop.eu A", ops: load(apex, shop, "eu.z.test. 60 NS ns.example.net."), refused: true},
		{rule: "a child zone above", guard: "shop.eu A", ops: create("eu"), refused: true},
		{rule: "a child zone at the name", guard: "shop.eu A", ops: create("shop.eu"), refused: true},
		{rule: "a loaded child zone", guard: "shop.eu A", ops: load("eu.z.test.", shop), refused: true},
		{rule: "an imported child zone", guard: "shop.eu A", ops: []record.Op{imported}, each: true, refused: true},
		{
			rule:    "an undeleted child zone",
			guard:   "shop.eu A",
			before:  slices.Concat(create("eu"), eu(record.OpZoneDelete)),
			ops:     eu(record.OpZoneUndelete),
			each:    false,
			refused: true,
		},
		{rule: "a cut above a guarded delegation", guard: "kid.us NS", ops: delegate("us"), refused: true},
		{rule: "a cut above guarded glue", guard: "ns.kid.us A", ops: create("us"), refused: true},
		{rule: "a delegation in a view", guard: "shop.eu A", ops: inView("shop.eu", "v", ns), refused: true},
		{rule: "as an independent op in a view", guard: "shop.eu A", ops: inView("eu", "v", ns), each: true, refused: true},
		{
			rule:    "next to other records of the view",
			guard:   "shop.eu A",
			before:  inView("eu", "v", ptr),
			ops:     inView("eu", "v", ns),
			refused: true,
		},
		{
			rule:    "a DNAME record in a view",
			guard:   "shop.eu A",
			before:  inView("shop.eu", "v", record.Nothing),
			ops:     inView("eu", "v", dname),
			refused: true,
		},
		{
			rule:    "a delegation in a second view",
			guard:   "shop.eu A",
			before:  inView("eu", "v", ns),
			ops:     inView("eu", "w", ns),
			refused: true,
		},
		{rule: "a delegation that only a view had", guard: "shop.eu A", before: inView("eu", "v", ns), ops: delegate("eu"), refused: true},
		{rule: "it is already delegated in that view", guard: "shop.eu A", before: inView("eu", "v", ns), ops: inView("eu", "w", ptr)},
		{rule: "a view has other servers for a guarded delegation", guard: "kid.us NS", ops: inView("kid.us", "v", ns)},
		{rule: "a user overrides it", guard: "shop.eu A", ops: slices.Concat(create("eu"), delegate("eu"), force)},
		{rule: "cuts below and beside the name", guard: "shop.eu A", ops: slices.Concat(create("x.shop.eu"), delegate("x.eu"))},
		{rule: "a load without a cut", guard: "shop.eu A", ops: load(apex, shop)},
		{rule: "a zone at a guarded delegation", guard: "kid.us NS", ops: create("kid.us")},
		{rule: "a zone at guarded glue", guard: "ns.kid.us A", ops: slices.Concat(delegate("kid.us"), create("kid.us"))},
		{
			rule:   "it is already delegated",
			guard:  "shop.eu A",
			before: delegate("shop.eu"),
			ops:    slices.Concat(delegate("eu"), create("eu")),
		},
		{
			rule:   "it is already in a child zone",
			guard:  "shop.eu A",
			before: create("eu"),
			ops:    slices.Concat(delegate("eu"), load("eu.z.test.")),
		},
		{
			rule:   "that zone is created again",
			guard:  "shop.eu A",
			before: create("eu"),
			ops:    slices.Concat(eu(record.OpZoneDelete), create("eu")),
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			for _, level := range []uint16{record.HiddenGuardLevel - 1, record.HiddenGuardLevel} {
				s := storetest.NewAt(t, level)
				s.Must(clientViews("v", "w")...)
				s.LoadText(text)
				s.Must(guard(apex, 0, tt.guard))
				for _, op := range tt.before {
					s.Must(op, record.OverrideAllOp())
				}

				before := digest(s.Store)
				res := s.Apply(record.Change{Ops: tt.ops, Independent: tt.each})[0]
				if tt.each {
					res = res.ForOp(0, &tt.ops[0])
				}

				if !tt.refused || level < record.HiddenGuardLevel {
					assert.Equal(t, record.OK, res.Status, "level %d", level)
					continue
				}
				assert.Equal(t, record.CauseGuard, res.Cause)
				assert.Equal(t, before, digest(s.Store))
			}
		})
	}
}

func TestEmptyPreviewHasTheLatestLevel(t *testing.T) {
	_, _, at := apply.NewEmptyPreview().State()
	assert.Equal(t, record.LatestLevel(), at.Level)
}
