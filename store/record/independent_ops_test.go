package record

import (
	"reflect"
	"strings"
	"testing"
)

func TestResultForOp(t *testing.T) {
	org := ZoneSerial{MustName("example.org"), 5}
	com := ZoneSerial{MustName("sub.example.org"), 7}
	res := Result{Status: OK, Index: 9, Zones: []ZoneSerial{com, org}, Reason: "odd"}
	outcomes := []OpOutcome{
		{Status: OK},
		{Status: Unchanged},
		{Status: Unchanged},
		{Status: OK},
		{Status: Refused, Cause: CauseRule, Reason: "no"},
		{Status: OK, Reason: "well"},
	}
	for i, e := range outcomes {
		res.AddOutcome(i, e)
	}
	if len(res.Each) != 3 || res.Each[0].Count != 2 {
		t.Errorf("outcomes: %+v", res.Each)
	}
	b, _ := res.AppendBinary(nil)
	if got, err := DecodeResult(b); err != nil || !reflect.DeepEqual(got, res) {
		t.Errorf("got %+v, %v", got, err)
	}
	op := func(owner string, typ Type) *Op { return &Op{Kind: OpAdd, Owner: MustName(owner), Type: typ} }
	for i, want := range []Result{
		{Status: OK, Index: 9, Zones: []ZoneSerial{org}, Reason: "odd"},
		{Status: Unchanged, Index: 9, Zones: []ZoneSerial{com}},
		{Status: Unchanged, Index: 9, Zones: []ZoneSerial{org}},
		{Status: OK, Index: 9, Zones: []ZoneSerial{com}, Reason: "odd"},
		{Status: Refused, Cause: CauseRule, Index: 9, Reason: "no"},
		{Status: OK, Index: 9, Zones: []ZoneSerial{org}, Reason: "well"},
	} {
		target := []*Op{
			op("www.example.org", TypeA), op("www.sub.example.org", TypeA), op("sub.example.org", TypeDS),
			op("sub.example.org", TypeA), op("x", TypeA), op("Example.org", TypeNS),
		}[i]
		if got := res.ForOp(i, target); !reflect.DeepEqual(got, want) {
			t.Errorf("op %d: got %+v, want %+v", i, got, want)
		}
	}
	refused := Result{Status: Refused, Cause: CauseSigning, Reason: "not yet"}
	if got := refused.ForOp(3, op("x", TypeA)); !reflect.DeepEqual(got, refused) {
		t.Errorf("got %+v for a refused change", got)
	}
}

// The size of a result stays within MaxResultSize and Slots.
func TestResultSizeIsBounded(t *testing.T) {
	c := Change{By: "x", Each: true}
	res := Result{Status: OK}
	for i := range MaxEach {
		c.Ops = append(c.Ops, Op{Kind: OpRemoveName, Owner: Root})
		res.AddOutcome(i, OpOutcome{Status: Refused, Cause: CauseRule, Reason: strings.Repeat(string(rune('a'+i%2)), MaxReason)})
	}
	encoded, err := c.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	b, _ := res.AppendBinary(nil)
	if limit := MaxResultSize(encoded); len(b) > limit || limit > 2*len(b) {
		t.Errorf("%d bytes, want at most %d", len(b), limit)
	}
	if n := int(res.Slots()); n < MaxEach || n > MaxEach*11/10 {
		t.Errorf("%d refusals with the longest reasons use %d slots", MaxEach, n)
	}
	if n := Outcomes(encoded); n != MaxEach {
		t.Errorf("%d outcomes of %d ops", n, MaxEach)
	}
	plain, _ := (&Change{By: "x", Ops: c.Ops}).AppendBinary(nil)
	if limit, n := MaxResultSize(plain), Outcomes(plain); limit > 6000 || n != 1 {
		t.Errorf("a plain change has a result of up to %d bytes and %d outcomes", limit, n)
	}
}
