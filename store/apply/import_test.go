package apply_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// imported returns a zone with two name servers and a number of hosts.
func imported(t *testing.T, apex string, hosts int) record.Op {
	t.Helper()
	lines := []string{
		apex + " 60 SOA ns." + apex + " admin." + apex + " 7 1 1 1 1",
		apex + " 60 NS ns." + apex,
		apex + " 60 NS ns2." + apex,
	}
	for i := range hosts {
		lines = append(lines, fmt.Sprintf("Host%d.%s 60 A 192.0.2.%d", i, apex, i))
	}
	op, ok := record.ImportZone(name(apex), "of a test", storetest.Add(t, lines...))
	if !ok {
		t.Fatalf("%s cannot be imported", apex)
	}
	return op
}

// A refused zone does not affect the others. The result contains the zone and the reason.
func TestImportRefusesAlone(t *testing.T) {
	s := storetest.New(t)
	there := imported(t, "there.test.", 1)
	gone := imported(t, "gone.test.", 1)
	s.Apply(record.Change{Each: true, Ops: []record.Op{there, gone}})
	s.Must(record.Op{Kind: record.OpZoneDelete, Owner: gone.Owner})
	ifAbsent := there
	ifAbsent.Flags = record.OpIfAbsent
	bare := imported(t, "bare.test.", 1)
	bare.Data = append(bare.Data[:1:1], bare.Data[2:]...) // without its SOA
	ops := []record.Op{
		imported(t, "a.test.", 2), there, imported(t, "b.test.", 2), gone, ifAbsent, bare,
		storetest.Add(t, "x.there.test. 60 A 192.0.2.1")[0],
		imported(t, "below.b.test.", 2), imported(t, "a.test.", 1),
	}
	c := record.Change{ID: record.RequestID{1}, Each: true, By: "who: ", Ops: ops}
	res := s.Apply(c)[0]
	for i, want := range []record.OpOutcome{
		{Status: record.OK},
		{Status: record.Refused, Cause: record.CauseExists},
		{Status: record.OK},
		{Status: record.Refused, Cause: record.CauseExists},
		{Status: record.Unchanged},
		{Status: record.Refused, Cause: record.CauseRule},
		{Status: record.Refused, Cause: record.CauseFormat},
		{Status: record.OK},
		{Status: record.Refused, Cause: record.CauseExists},
	} {
		got := res.ForOp(i, &ops[i])
		if got.Status != want.Status || got.Cause != want.Cause || (got.Status != record.OK && got.Reason == "") {
			t.Errorf("op %d has the result %+v when sent again, before %+v", i, got, want)
		}
	}
	again := s.Apply(c)[0]
	for i := range ops {
		if got, want := again.ForOp(i, &ops[i]), res.ForOp(i, &ops[i]); got.Status != want.Status || got.Reason != want.Reason {
			t.Errorf("op %d is answered %+v when sent again, before %+v", i, got, want)
		}
	}
	v := s.View()
	defer v.Close()
	n := 0
	for z := range v.Zones() {
		n++
		for d := range v.History(z.Apex) {
			if z.Apex == name("a.test.") && (!d.Start || d.By != "who: of a test") {
				t.Errorf("the history of %v begins with %+v", z.Apex, d)
			}
		}
	}
	if n != 4 {
		t.Errorf("%d zones, want 4", n)
	}
}

// For any input, an import creates a complete zone or nothing, and does not affect the others.
func TestDamagedImports(t *testing.T) {
	s := storetest.New(t)
	r := rand.New(rand.NewPCG(1, 2))
	for i := range 400 {
		bad := imported(t, fmt.Sprintf("bad%d.test.", i), 5)
		at := 1 + r.IntN(len(bad.Data)-1)
		bad.Data[at] = bytes.Clone(bad.Data[at])
		switch r.IntN(5) {
		case 0:
			bad.Data[at] = bad.Data[at][:r.IntN(len(bad.Data[at]))]
		case 1:
			bad.Data[at] = bad.Data[1+r.IntN(len(bad.Data)-1)]
		default:
			bad.Data[at][r.IntN(len(bad.Data[at]))] ^= 1 << r.IntN(8)
		}
		good := imported(t, fmt.Sprintf("good%d.test.", i), 2)
		ops := []record.Op{bad, good}
		res := s.Apply(record.Change{Each: true, Ops: ops})[0]
		if got := res.ForOp(1, &ops[1]); got.Status != record.OK {
			t.Fatalf("next to a damaged one: %+v", got)
		}
	}
	v := s.View()
	defer v.Close()
	if err := checkIndex(v); err != nil {
		t.Error(err)
	}
	for z := range v.Zones() {
		if v.Get(z.ID, z.Apex.Key(), record.TypeSOA) == nil || v.Get(z.ID, z.Apex.Key(), record.TypeNS) == nil {
			t.Errorf("%v has no SOA or no NS", z.Apex)
		}
	}
}
