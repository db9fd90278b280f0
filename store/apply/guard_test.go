package apply_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// guard returns an op that sets a guard. keeps contains required RRsets, such as "www A|AAAA".
func guard(apex string, removals int, keeps ...string) record.Op {
	g := record.Guard{Removals: removals}
	for _, text := range keeps {
		at, types, _ := strings.Cut(text, " ")
		k := record.RequiredRRset{Text: text, Name: record.Root}
		if at != "@" {
			k.Name = name(at + ".")
		}
		for _, word := range strings.Split(types, "|") {
			t, _ := record.ParseType(word)
			k.Types = append(k.Types, t)
		}
		g.Keeps = append(g.Keeps, k)
	}
	return zoneSet(apex, record.ZoneGuard, string(g.Encode()))
}

func TestZonesKeepTheirRules(t *testing.T) {
	const apex = "example.org."
	add := func(lines ...string) []record.Op { return storetest.Add(t, lines...) }
	remove := func(lines ...string) []record.Op { return storetest.Remove(t, lines...) }
	join := func(lists ...[]record.Op) (out []record.Op) {
		for _, l := range lists {
			out = append(out, l...)
		}
		return out
	}
	load := func(lines ...string) []record.Op {
		id := record.LoadID{7}
		ops := []record.Op{{Kind: record.OpLoadBegin, Owner: name(apex), Load: id}}
		for _, line := range append([]string{"example.org. 3600 SOA ns1 admin 4000000 1 1 1 1", "example.org. 3600 NS ns1.example.org."},
			lines...) {
			op := storetest.Op(t, record.OpLoadAdd, line)
			op.Load = id
			ops = append(ops, op)
		}
		return append(ops, record.Op{Kind: record.OpLoadCommit, Owner: name(apex), Load: id})
	}
	over := []record.Op{record.OverrideAllOp()}
	const a, aaaa = "www.example.org. 300 IN A 192.0.2.10", "www.example.org. 300 IN AAAA 2001:db8::10"
	www := []record.Op{guard(apex, 0, "www A|AAAA")}
	most := []record.Op{guard(apex, 30)} // of 11 RRsets
	kept := []string{
		a, aaaa, "ns1.example.org. 60 A 192.0.2.1", "mixed.example.org. 60 TXT x", "alias.example.org. 60 CNAME www.example.org.",
		"d.example.org. 60 DNAME a.", "a.b.c.ent.example.org. 60 A 192.0.2.20", "child.example.org. 60 NS ns.child.example.org.",
	}
	runOps(t, []opsRow{
		{rule: "one of two types is removed", before: www, ops: remove(a), status: record.OK},
		{rule: "both go", before: www, ops: remove(a, aaaa), status: record.Refused, cause: record.CauseGuard},
		{
			rule: "the whole name is removed", before: www, ops: []record.Op{{Kind: record.OpRemoveName, Owner: name("www.example.org.")}},
			status: record.Refused, cause: record.CauseGuard,
		},
		{
			rule: "both are removed and another one is added", before: www,
			ops: join(remove(a, aaaa), add("www.example.org. 60 A 192.0.2.99")), status: record.OK,
		},
		{
			rule: "by an UPDATE", before: www,
			ops:    []record.Op{{Kind: record.OpRemoveName, Flags: record.OpUpdate, Owner: name("www.example.org.")}},
			status: record.Refused, cause: record.CauseGuard,
		},
		{rule: "a load without it", before: www, ops: load(), status: record.Refused, cause: record.CauseGuard},
		{rule: "a load with it", before: www, ops: load(a), status: record.OK, has: a},
		{
			rule: "the zone is deleted", before: www, ops: []record.Op{{Kind: record.OpZoneDelete, Owner: name(apex)}},
			status: record.Refused, cause: record.CauseGuard,
		},
		{rule: "a user overrides it", before: www, ops: join(remove(a, aaaa), over), status: record.OK, hasNot: a},
		{rule: "a load overrides it", before: www, ops: join(load(), over), status: record.OK, hasNot: a},
		{
			rule: "a deletion overrides it", before: www,
			ops: join([]record.Op{{Kind: record.OpZoneDelete, Owner: name(apex)}}, over), status: record.OK,
		},
		{
			rule: "an RRset that was missing before does not affect others", before: join(www, remove(a, aaaa), over),
			ops: remove("d.example.org. 60 DNAME target.example.net."), status: record.OK,
		},
		{
			rule: "a guard that is not met cannot be set", ops: []record.Op{guard(apex, 0, "@ MX")},
			status: record.Refused, cause: record.CauseGuard,
		},
		{
			rule: "set together with the required record",
			ops:  join([]record.Op{guard(apex, 0, "@ MX")}, add("example.org. 60 MX 5 mail.example.net.")), status: record.OK,
		},
		{rule: "an option op before the others", ops: join(over, add("x.example.org. 60 A 192.0.2.1")), status: record.OK},
		{
			rule: "an option op with a name", ops: []record.Op{{Kind: record.OpOverride, Owner: name(apex)}},
			status: record.Refused, cause: record.CauseFormat,
		},

		{rule: "three of eleven", before: most, ops: remove(a, aaaa, "mixed.example.org. 300 TXT \"kept as written\""), status: record.OK},
		{
			rule: "four of eleven", before: most,
			ops:    remove(a, aaaa, "mixed.example.org. 300 TXT \"kept as written\"", "alias.example.org. 300 CNAME www.example.org."),
			status: record.Refused, cause: record.CauseGuard,
		},
		{rule: "a load with eight of eleven", before: most, ops: load(kept[:7]...), status: record.OK},
		{rule: "a load with seven of eleven", before: most, ops: load(kept[:6]...), status: record.Refused, cause: record.CauseGuard},
		{rule: "a load without these RRsets", before: most, ops: load(), status: record.Refused, cause: record.CauseGuard},
		{
			rule: "a load of as many other RRsets", before: most,
			ops: load("a.example.org. 60 A 192.0.2.1", "b.example.org. 60 A 192.0.2.1",
				"c.example.org. 60 A 192.0.2.1", "d.example.org. 60 A 192.0.2.1", "e.example.org. 60 A 192.0.2.1",
				"f.example.org. 60 A 192.0.2.1", "g.example.org. 60 A 192.0.2.1", "h.example.org. 60 A 192.0.2.1",
				"i.example.org. 60 A 192.0.2.1", "j.example.org. 60 A 192.0.2.1"),
			status: record.Refused, cause: record.CauseGuard,
		},
		{
			rule: "recent removals cannot be set", ops: []record.Op{zoneSet(apex, record.ZoneRemovals, "x")},
			status: record.Refused, cause: record.CauseRule,
		},
	})
}

// guarded is a store with a test clock.
type guarded struct {
	*storetest.Store
	t   *testing.T
	now time.Duration
}

func (s *guarded) do(each bool, ops ...record.Op) record.Result {
	s.t.Helper()
	c := record.Change{By: "token dhcp", Ops: ops, Each: each, Level: record.LatestLevel()}
	encoded, err := c.AppendBinary(nil)
	if err != nil {
		s.t.Fatal(err)
	}
	results := s.Store.Store.Apply([]store.Entry{
		{Index: s.Applied() + 1, Term: 1, Time: int64(1e18) + int64(s.now), Level: record.Level(encoded), Changes: [][]byte{encoded}},
	})
	return record.FormatReasons(results[0])[0]
}

func host(n int) string { return fmt.Sprintf("h%d.big.test. 60 A 192.0.2.1", n) }

// openGuarded returns a store with a zone of 1000 RRsets, of which less than 30 % may be removed.
func openGuarded(t *testing.T) *guarded {
	s := &guarded{Store: storetest.New(t), t: t}
	var zone strings.Builder
	zone.WriteString("big.test. 60 SOA a. b. 1 1 1 1 1\nbig.test. 60 NS a.\n")
	for n := range 999 {
		zone.WriteString(host(n) + "\n")
	}
	s.LoadText(zone.String())
	if res := s.do(false, guard("big.test.", 30)); res.Status != record.OK {
		t.Fatalf("setting the guard returned %+v, want OK", res)
	}
	return s
}

func TestRemovalsCountOverAnHour(t *testing.T) {
	s := openGuarded(t)
	for n := range 299 {
		s.now += 5 * time.Second
		if res := s.do(false, storetest.Remove(t, host(n))...); res.Status != record.OK {
			t.Fatalf("removal %d: %v", n, res)
		}
	}
	refused := s.do(false, storetest.Remove(t, host(299))...)
	want := `big.test. has the guard "removals<30%", set by "token dhcp", and would lose 300 of 1000 RRsets within an hour`
	if refused.Cause != record.CauseGuard || !strings.Contains(refused.Reason, want) {
		t.Errorf("got %v, want %s", refused, want)
	}
	for n := range 3 {
		for range 20 { // added and removed again
			s.do(false, storetest.Add(t, host(2000+n))...)
			if res := s.do(false, storetest.Remove(t, host(2000+n))...); res.Status != record.OK {
				t.Fatalf("the change returned %+v, want OK", res)
			}
		}
	}
	s.do(false, storetest.Add(t, host(298))...)
	if s.do(false, storetest.Remove(t, host(299))...).Status != record.OK {
		t.Error("after one was added again, no other can be removed instead")
	}
	s.now += 30 * time.Minute
	if res := s.do(false, storetest.Remove(t, host(300))...); res.Cause != record.CauseGuard {
		t.Errorf("half an hour later: %v", res)
	}
	s.now += 30 * time.Minute
	if res := s.do(false, storetest.Remove(t, host(300))...); res.Status != record.OK {
		t.Errorf("an hour later: %v", res)
	}
}

// Guards are checked for each of several independent ops.
func TestGuardOfIndependentOps(t *testing.T) {
	s := openGuarded(t)
	var ops []record.Op
	for n := range 400 {
		ops = append(ops, storetest.Remove(t, host(n))...)
	}
	res := s.do(true, ops...)
	done := 0
	for i := range ops {
		switch one := res.ForOp(i, &ops[i]); {
		case one.Status == record.OK:
			done++
		case one.Cause != record.CauseGuard:
			t.Fatalf("removal %d: %v", i, one)
		}
	}
	if done != 299 {
		t.Errorf("%d went, want 299", done)
	}
	if res := s.do(false, append(storetest.Remove(t, host(500)), record.OverrideAllOp())...); res.Status != record.OK {
		t.Errorf("overridden: %v", res)
	}
}

// Guards protect against deletions: a failover removes addresses despite the guard of a zone, and
// does not reduce the number of records that users may remove.
func TestGuardsAllowFailover(t *testing.T) {
	const apex = "z.test."
	for _, tt := range []struct {
		rule  string
		guard record.Op
		level uint16
		want  record.Status
	}{
		{"a limit on removals, as in earlier releases", guard(apex, 30), 5, record.Refused},
		{"removals", guard(apex, 30), 6, record.OK},
		{"a required record", guard(apex, 0, "h0 A"), 6, record.OK},
	} {
		s := storetest.NewAt(t, tt.level)
		text := "$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n"
		var remake []record.Op
		for i := range 8 {
			text += fmt.Sprintf("h%d POOL 192.0.2.1 else nothing\n", i)
			remake = append(remake, record.Remake(name(apex), name(fmt.Sprintf("h%d.z.test.", i))))
		}
		s.LoadText(text)
		s.Must(tt.guard)
		down := record.Observation{State: record.Down, By: "check"}
		s.Must(record.Observe("192.0.2.1", nil, &down))
		if res := s.Apply(record.Change{Ops: remake})[0]; res.Status != tt.want {
			t.Errorf("%s: a server failed: got %v %s, want %v", tt.rule, res.Status, res.Reason, tt.want)
		}
		s.Must(record.Observe("192.0.2.1", &down, nil))
		s.Must(remake...)
		res := s.Apply(record.Change{Ops: []record.Op{
			{Kind: record.OpRemoveName, Owner: name("h0.z.test.")},
			{Kind: record.OpRemoveName, Owner: name("h1.z.test.")},
			{Kind: record.OpRemoveName, Owner: name("h2.z.test.")},
			{Kind: record.OpRemoveName, Owner: name("h3.z.test.")},
		}})[0]
		if res.Status != record.Refused || res.Cause != record.CauseGuard {
			t.Errorf("%s: a user then removes half of the zone: got %v %s", tt.rule, res.Status, res.Reason)
		}
	}
}
