package apply_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// guard returns an op that sets a guard. keeps contains required RRsets, such as "www A|AAAA".
func guard(apex string, removals int, keeps ...string) record.Op {
	g := record.Guard{Removals: removals}
	for _, text := range keeps {
		at, types, _ := strings.Cut(text, " ")
		r := record.RequiredRRset{Text: text, Name: record.Root}
		if at != "@" {
			r.Name = name(at + ".")
		}

		for word := range strings.SplitSeq(types, "|") {
			t, _ := record.ParseType(word)
			r.Types = append(r.Types, t)
		}

		g.Keeps = append(g.Keeps, r)
	}

	return zoneSet(apex, record.ZoneGuard, string(g.Encode()))
}

func TestZonesKeepTheirRules(t *testing.T) {
	const apex = "example.org."
	add := func(lines ...string) []record.Op { return storetest.Add(t, lines...) }
	remove := func(lines ...string) []record.Op { return storetest.Remove(t, lines...) }
	load := func(lines ...string) []record.Op {
		apexLines := []string{"example.org. 3600 SOA ns1 admin 4000000 1 1 1 1", "example.org. 3600 NS ns1.example.org."}
		return wholeLoad(t, record.LoadID{7}, apex, append(apexLines, lines...)...)
	}

	force := []record.Op{record.OverrideAllOp()}
	const a, aaaa = "www.example.org. 300 IN A 192.0.2.10", "www.example.org. 300 IN AAAA 2001:db8::10"
	keepWWW := []record.Op{guard(apex, 0, "www A|AAAA")}
	limit := []record.Op{guard(apex, 30)} // of 11 RRsets

	kept := []string{
		a, aaaa, "ns1.example.org. 60 A 192.0.2.1", "mixed.example.org. 60 TXT x", "alias.example.org. 60 CNAME www.example.org.",
		"d.example.org. 60 DNAME a.", "a.b.c.ent.example.org. 60 A 192.0.2.20", "child.example.org. 60 NS ns.child.example.org.",
	}

	runOps(t, []opsRow{
		{rule: "one of two types is removed", before: keepWWW, ops: remove(a), status: record.OK},
		{rule: "both go", before: keepWWW, ops: remove(a, aaaa), status: record.Refused, cause: record.CauseGuard},
		{
			rule:   "the whole name is removed",
			before: keepWWW,
			ops:    []record.Op{record.RemoveNameOp("", name("www.example.org."))},
			status: record.Refused,
			cause:  record.CauseGuard,
		},
		{
			rule:   "both are removed and another one is added",
			before: keepWWW,
			ops:    slices.Concat(remove(a, aaaa), add("www.example.org. 60 A 192.0.2.99")),
			status: record.OK,
		},
		{
			rule:   "by an UPDATE",
			before: keepWWW,
			ops:    []record.Op{record.RemoveNameOp("", name("www.example.org.")).WithFlags(record.OpUpdate)},
			status: record.Refused,
			cause:  record.CauseGuard,
		},
		{rule: "a load without it", before: keepWWW, ops: load(), status: record.Refused, cause: record.CauseGuard},
		{rule: "a load with it", before: keepWWW, ops: load(a), status: record.OK, has: a},
		{
			rule:   "the zone is deleted",
			before: keepWWW,
			ops:    []record.Op{record.DeleteZoneOp(name(apex))},
			status: record.Refused,
			cause:  record.CauseGuard,
		},
		{rule: "a user overrides it", before: keepWWW, ops: slices.Concat(remove(a, aaaa), force), status: record.OK, hasNot: a},
		{rule: "a load overrides it", before: keepWWW, ops: slices.Concat(load(), force), status: record.OK, hasNot: a},
		{
			rule:   "a deletion overrides it",
			before: keepWWW,
			ops:    slices.Concat([]record.Op{record.DeleteZoneOp(name(apex))}, force),
			status: record.OK,
		},
		{
			rule:   "an RRset that was missing before does not affect others",
			before: slices.Concat(keepWWW, remove(a, aaaa), force),
			ops:    remove("d.example.org. 60 DNAME target.example.net."),
			status: record.OK,
		},
		{
			rule:   "a guard that is not met cannot be set",
			ops:    []record.Op{guard(apex, 0, "@ MX")},
			status: record.Refused,
			cause:  record.CauseGuard,
		},
		{
			rule:   "set together with the required record",
			ops:    slices.Concat([]record.Op{guard(apex, 0, "@ MX")}, add("example.org. 60 MX 5 mail.example.net.")),
			status: record.OK,
		},
		{rule: "an option op before the others", ops: slices.Concat(force, add("x.example.org. 60 A 192.0.2.1")), status: record.OK},
		{
			rule:   "an option op with a name",
			ops:    []record.Op{{Kind: record.OpOverride, Name: name(apex)}},
			status: record.Refused,
			cause:  record.CauseFormat,
		},

		{rule: "three of eleven", before: limit, ops: remove(a, aaaa, "mixed.example.org. 300 TXT \"kept as written\""), status: record.OK},
		{
			rule:   "four of eleven",
			before: limit,
			ops:    remove(a, aaaa, "mixed.example.org. 300 TXT \"kept as written\"", "alias.example.org. 300 CNAME www.example.org."),
			status: record.Refused,
			cause:  record.CauseGuard,
		},
		{rule: "a load with eight of eleven", before: limit, ops: load(kept[:7]...), status: record.OK},
		{rule: "a load with seven of eleven", before: limit, ops: load(kept[:6]...), status: record.Refused, cause: record.CauseGuard},
		{rule: "a load without these RRsets", before: limit, ops: load(), status: record.Refused, cause: record.CauseGuard},
		{
			rule:   "a load of as many other RRsets",
			before: limit,
			ops: load("a.example.org. 60 A 192.0.2.1", "b.example.org. 60 A 192.0.2.1",
				"c.example.org. 60 A 192.0.2.1", "d.example.org. 60 A 192.0.2.1", "e.example.org. 60 A 192.0.2.1",
				"f.example.org. 60 A 192.0.2.1", "g.example.org. 60 A 192.0.2.1", "h.example.org. 60 A 192.0.2.1",
				"i.example.org. 60 A 192.0.2.1", "j.example.org. 60 A 192.0.2.1"),
			status: record.Refused,
			cause:  record.CauseGuard,
		},
		{
			rule:   "recent removals cannot be set",
			ops:    []record.Op{zoneSet(apex, record.ZoneRemovals, "x")},
			status: record.Refused,
			cause:  record.CauseRule,
		},
	})
}

// guarded is a store with a test clock.
type guarded struct {
	*storetest.Store
	t   *testing.T
	now time.Duration
}

func (g *guarded) do(each bool, ops ...record.Op) record.Result {
	g.t.Helper()
	c := record.Change{By: "token dhcp", Ops: ops, Independent: each, Level: record.LatestLevel()}
	encoded, err := c.AppendBinary(nil)
	require.NoError(g.t, err)

	results := g.Store.Store.Apply([]store.Entry{
		{Index: g.Applied() + 1, Term: 1, Time: int64(1e18) + int64(g.now), Level: record.Level(encoded), Changes: [][]byte{encoded}},
	})
	return record.FormatReasons(results[0])[0]
}

func host(n int) string { return fmt.Sprintf("h%d.big.test. 60 A 192.0.2.1", n) }

// openGuarded returns a store with a zone of 1000 RRsets, of which less than 30 % may be removed.
func openGuarded(t *testing.T) *guarded {
	g := &guarded{Store: storetest.New(t), t: t}
	var zone strings.Builder
	zone.WriteString("big.test. 60 SOA a. b. 1 1 1 1 1\nbig.test. 60 NS a.\n")
	for n := range 999 {
		zone.WriteString(host(n) + "\n")
	}

	g.LoadText(zone.String())
	require.Equal(t, record.OK, g.do(false, guard("big.test.", 30)).Status)

	return g
}

// openAtRemovalLimit returns the store of openGuarded after the hosts 0 to 298 have been removed.
func openAtRemovalLimit(t *testing.T) *guarded {
	t.Helper()
	g := openGuarded(t)
	for n := range 299 {
		g.now += 5 * time.Second
		require.Equal(t, record.OK, g.do(false, storetest.Remove(t, host(n))...).Status, "removal %d", n)
	}
	return g
}

func TestRemovalsCountOverAnHour(t *testing.T) {
	g := openAtRemovalLimit(t)

	refused := g.do(false, storetest.Remove(t, host(299))...)
	want := `big.test. has the guard "removals<30%", set by "token dhcp", and would lose 300 of 1000 RRsets within an hour`
	assert.Equal(t, record.CauseGuard, refused.Cause)
	assert.Contains(t, refused.Reason, want)

	g.now += 30 * time.Minute
	assert.Equal(t, record.CauseGuard, g.do(false, storetest.Remove(t, host(300))...).Cause, "half an hour later")

	g.now += 30 * time.Minute
	assert.Equal(t, record.OK, g.do(false, storetest.Remove(t, host(300))...).Status, "an hour later")
}

func TestAdditionsOffsetRemovals(t *testing.T) {
	g := openAtRemovalLimit(t)

	for n := range 3 {
		for range 20 { // added and removed again
			g.do(false, storetest.Add(t, host(2000+n))...)
			require.Equal(t, record.OK, g.do(false, storetest.Remove(t, host(2000+n))...).Status)
		}
	}

	g.do(false, storetest.Add(t, host(298))...)
	assert.Equal(t, record.OK, g.do(false, storetest.Remove(t, host(299))...).Status,
		"after one was added again, no other can be removed instead")
}

// Guards are checked for each of several independent ops.
func TestGuardOfIndependentOps(t *testing.T) {
	g := openGuarded(t)
	var ops []record.Op
	for n := range 400 {
		ops = append(ops, storetest.Remove(t, host(n))...)
	}

	res := g.do(true, ops...)

	removed := 0
	for i := range ops {
		outcome := res.ForOp(i, &ops[i])
		if outcome.Status == record.OK {
			removed++
			continue
		}
		require.Equal(t, record.CauseGuard, outcome.Cause, "removal %d", i)
	}
	assert.Equal(t, 299, removed)

	forced := g.do(false, append(storetest.Remove(t, host(500)), record.OverrideAllOp())...)
	assert.Equal(t, record.OK, forced.Status)
}

// Guards protect against deletions: a failover removes addresses despite the guard of a zone, and
// does not reduce the number of records that users may remove.
func TestGuardsAllowFailover(t *testing.T) {
	const apex = "z.test."
	tests := []struct {
		rule  string
		guard record.Op
		level uint16
		want  record.Status
	}{
		{rule: "a limit on removals, as in earlier releases", guard: guard(apex, 30), level: 5, want: record.Refused},
		{rule: "removals", guard: guard(apex, 30), level: 6, want: record.OK},
		{rule: "a required record", guard: guard(apex, 0, "h0 A"), level: 6, want: record.OK},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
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
			assert.Equal(t, tt.want, applyChange(s, remake...).Status, "a server failed")

			s.Must(record.Observe("192.0.2.1", &down, nil))
			s.Must(remake...)
			res := s.Apply(record.Change{Ops: []record.Op{
				record.RemoveNameOp("", name("h0.z.test.")),
				record.RemoveNameOp("", name("h1.z.test.")),
				record.RemoveNameOp("", name("h2.z.test.")),
				record.RemoveNameOp("", name("h3.z.test.")),
			}})[0]
			assert.Equal(t, record.Refused, res.Status, "a user then removes half of the zone")
			assert.Equal(t, record.CauseGuard, res.Cause)
		})
	}
}
