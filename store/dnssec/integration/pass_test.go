package dnssec_test

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

// passStep takes one step of a pass, and returns its operations.
func passStep(t testing.TB, p *dnssec.Pass, z *dnssec.Zone, c content, limit int) (ops []record.Op, done bool) {
	t.Helper()
	due, done := p.Step(z, freeze(c), testTime, limit)
	if len(due) == 0 {
		return nil, done
	}
	ops, err := z.SignDue(freeze(c), nil, due, testTime, 10_000)
	if err != nil {
		t.Fatal(err)
	}
	return ops, done
}

// signInOnePass returns the number of signatures and steps of a pass.
func signInOnePass(t testing.TB, z *dnssec.Zone, c content, limit int) (signatures, steps int) {
	t.Helper()
	var p dnssec.Pass
	for done := false; !done; steps++ {
		var ops []record.Op
		ops, done = passStep(t, &p, z, c, limit)
		for _, op := range ops {
			if op.Kind == record.OpSign {
				signatures += len(op.Data)
			}
		}
		c.apply(t, ops)
	}
	return signatures, steps
}

// Only the SOA and the last NSEC3 of the previous step are signed again.
func TestPassSignsEachRRsetOnce(t *testing.T) {
	for _, denial := range []dnssec.Denial{dnssec.NSEC, dnssec.NSEC3, dnssec.OptOut} {
		z := testZone(t)
		z.Denial = denial
		z.Published = nil
		c := zoneOf(t, minimalZone)
		for i := range 300 { // with empty non-terminals
			owner := record.MustName(fmt.Sprintf("h%d.g%d.example.", i, i/3))
			c.put(owner, record.RRset{Type: record.TypeA, TTL: 60, Data: [][]byte{{10, 0, 0, 1}}})
		}
		created, steps := signInOnePass(t, z, c, 50)
		needed := 0
		for set := range c.sets {
			needed += len(set.Sigs)
		}
		if created > needed+3*steps {
			t.Errorf("denial %d: %d signatures in %d steps, but the zone has %d", denial, created, steps, needed)
		}
		if due, _ := z.Due(c, nil, testTime, 5); len(due) > 0 {
			t.Errorf("denial %d: due after a pass: %v", denial, due)
		}
	}
}

// Changes arrive between the steps, and a new leader starts its own pass.
func TestInterruptedPassesEqualFullSigning(t *testing.T) {
	params := testZone(t)
	params.Published = nil
	rapid.Check(t, func(rt *rapid.T) {
		z := *params
		z.Denial = dnssec.Denial(rapid.IntRange(0, 2).Draw(rt, "denial"))
		c := zoneOf(t, minimalZone)
		edit(rt, c, rapid.IntRange(0, 20).Draw(rt, "size"))
		var p dnssec.Pass
		for range rapid.IntRange(0, 16).Draw(rt, "events") {
			switch rapid.IntRange(0, 7).Draw(rt, "event") {
			case 0:
				p = dnssec.Pass{}
			case 1, 2:
				ops, err := z.Sign(c, edit(rt, c, 2), testTime, 1000)
				if err != nil {
					rt.Fatal(err)
				}
				c.apply(t, ops)
			default:
				ops, _ := passStep(t, &p, &z, c, 2)
				c.apply(t, ops)
			}
		}
		signInOnePass(t, &z, c, 2)
		if signatures, _ := signInOnePass(t, &z, c, 2); signatures > 0 {
			rt.Fatalf("the second pass created %d signatures", signatures)
		}
		fromScratch := unsignedCopy(t, &z, c)
		signAllDue(t, &z, fromScratch, testTime)
		if !equal(c, fromScratch) {
			rt.Fatalf("in passes:\n%s\nfrom scratch:\n%s", c.text(t, apex), fromScratch.text(t, apex))
		}
	})
}

// The validator would refuse a step that signs a name and leaves its NSEC3 missing.
func TestPassRepairsAServedChainWithItsName(t *testing.T) {
	z := testZone(t)
	z.Denial = dnssec.NSEC3
	c := zoneOf(t, minimalZone)
	signAllDue(t, z, c, testTime)
	c.put(record.MustName("a.b.example."), record.RRset{Type: record.TypeA, TTL: 60, Data: [][]byte{{10, 0, 0, 1}}})
	ops, _ := passStep(t, new(dnssec.Pass), z, c, 1)
	checked := validator.Zone{Content: c, Apex: apex, Now: testTime}
	if problems := checked.Check(&validator.Signing{Ops: ops, Most: 1000}); len(ops) == 0 || len(problems) > 0 {
		t.Errorf("%d ops with the problems %v", len(ops), problems)
	}
}

// Each step has to pass validation, although the rest of the zone is still damaged.
func TestPassRepairsAnyDamage(t *testing.T) {
	params := testZone(t)
	rapid.Check(t, func(rt *rapid.T) {
		z := *params
		z.Denial = dnssec.Denial(rapid.IntRange(0, 2).Draw(rt, "denial"))
		c := zoneOf(t, minimalZone)
		edit(rt, c, rapid.IntRange(0, 20).Draw(rt, "size"))
		signAllDue(t, &z, c, testTime)
		for _, changed := range edit(rt, c, rapid.IntRange(0, 6).Draw(rt, "unsigned changes")) {
			owner, _ := record.NameFromKey(changed.Key)
			set := c.rrset(owner, changed.Type)
			set.Sigs = nil
			c.put(owner, set)
		}
		for _, set := range slices.Collect(c.sets) {
			switch damage := rapid.IntRange(0, 15).Draw(rt, "damage"); {
			case damage == 15 && (set.Type == record.TypeNSEC || set.Type == record.TypeNSEC3):
				set.Data = nil
			case damage == 14, set.Type == record.TypeSOA: // edit has changed the serial
				set.Sigs = nil
			}
			c.put(set.Name, set)
		}
		limit := rapid.IntRange(1, 8).Draw(rt, "limit")
		var p dnssec.Pass
		for done := false; !done; {
			var ops []record.Op
			ops, done = passStep(t, &p, &z, c, limit)
			checked := validator.Zone{Content: freeze(c), Apex: apex, Now: testTime}
			if problems := checked.Check(&validator.Signing{Ops: ops, Most: 1000}); len(problems) > 0 {
				rt.Fatalf("a step is refused: %v\n%s", problems, c.text(t, apex))
			}
			c.apply(t, ops)
		}
		fromScratch := unsignedCopy(t, &z, c)
		signAllDue(t, &z, fromScratch, testTime)
		if !equal(c, fromScratch) {
			rt.Fatalf("repaired:\n%s\nfrom scratch:\n%s", c.text(t, apex), fromScratch.text(t, apex))
		}
	})
}

func TestPassKeepsNSEC3OfNameThatReturns(t *testing.T) {
	z := testZone(t)
	z.Denial = dnssec.NSEC3
	c := zoneOf(t, minimalZone)
	owner := record.MustName("a.b.example.")
	set := record.RRset{Type: record.TypeA, TTL: 60, Data: [][]byte{{10, 0, 0, 1}}}
	c.put(owner, set)
	signAllDue(t, z, c, testTime)
	complete := c.clone()
	c.put(owner, record.RRset{Type: record.TypeA})
	due, _ := new(dnssec.Pass).Step(z, freeze(c), testTime, 100)
	if len(due) != 2 {
		t.Fatalf("due: %v, want the NSEC3 records of the name and of its empty non-terminal", due)
	}
	ops, err := z.SignDue(freeze(complete), nil, due, testTime, 100)
	if err != nil || slices.ContainsFunc(ops, func(op record.Op) bool { return op.Type == record.TypeNSEC3 }) {
		t.Errorf("the chain was changed: %v %v", ops, err)
	}
}
