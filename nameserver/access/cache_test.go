package access

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

func TestUpdatedSnapshotEqualsNewOne(t *testing.T) {
	f := newFixture(t)
	cache := NewCache(f.Secret)
	random := rand.New(rand.NewPCG(testenv.Seed(1), 0))
	ctx := t.Context()
	name := func(prefix string) string { return fmt.Sprintf("%s%d.test.", prefix, random.IntN(5)) }
	isSameRule := func(a, b *Rule) bool { return assert.ObjectsAreEqual(a, b) }

	var earlier, copyOfEarlier *Snapshot
	for step := range 600 {
		// Many steps are refused, for example the removal of a key that has a rule.
		switch random.IntN(8) {
		case 0:
			_, _ = f.AddKey(ctx, testKey(name("k")))
		case 1:
			_, _ = f.RemoveKeyWithRules(ctx, record.MustName(name("k")))
		case 2, 3:
			r := Rule{Key: record.MustName(name("k")), Allow: []Operation{Query, Update, Query | Transfer}[random.IntN(3)]}
			_, _, _ = f.AddRule(ctx, r.WithZones(record.MustName(name("z")), record.MustName(name("Z"))))
		case 4:
			_, _ = f.RemoveRuleZone(ctx, 1+random.IntN(6), record.MustName(name("z")))
		case 5:
			_, _ = f.RemoveRule(ctx, 1+random.IntN(6))
		case 6:
			f.store.Apply(record.Change{Ops: []record.Op{createZoneOp(record.MustName(name("z")))}})
		case 7: // makes grants dormant
			f.store.Apply(record.Change{Ops: []record.Op{record.DeleteZoneOp(record.MustName(name("z")))}})
		}
		if random.IntN(3) == 0 { // the cache also skips states
			continue
		}

		updated := f.snapshot(cache)
		want := f.current()
		require.Equal(t, want.rules, updated.rules, "step %d", step)
		require.Equal(t, want.queryRules, updated.queryRules, "step %d", step)
		require.True(t, slices.EqualFunc(want.list, updated.list, isSameRule), "step %d", step)
		require.Equal(t, cloneOrMake(want.keys), cloneOrMake(updated.keys), "step %d", step)

		if earlier != nil {
			require.Equal(t, copyOfEarlier.rules, earlier.rules, "step %d has modified an earlier snapshot", step)
			require.Equal(t, cloneOrMake(copyOfEarlier.keys), cloneOrMake(earlier.keys), "step %d has modified an earlier snapshot", step)
		}
		earlier = updated
		copyOfEarlier = want
	}
}

// An import adds a key and a rule for each zone, so its time would otherwise grow with their square.
func TestChangeOfAccessAllocatesNothingForOtherEntries(t *testing.T) {
	allocationsWith := func(entries int) float64 {
		f := newFixture(t)
		cache := NewCache(f.Secret)
		added := 0
		addClient := func() {
			added++
			name := fmt.Sprintf("k%d.test.", added)
			f.addKeys(t, name)
			f.addRules(t, Rule{Zone: record.MustName(name), Key: record.MustName(name), Allow: Update, Own: true})
			f.snapshot(cache).QueryRestrictions(nil)
		}

		for range entries {
			addClient()
		}
		return testing.AllocsPerRun(10, addClient)
	}

	assert.Less(t, allocationsWith(500), 1.5*allocationsWith(50))
}

// fixtureWithClients returns a fixture in which each of some keys has a zone, and a rule with --own for it.
func fixtureWithClients(t *testing.T, clients int) *fixture {
	f := newFixture(t)
	for i := range clients {
		name := fmt.Sprintf("k%d.test.", i)
		f.addKeys(t, name)
		f.addRules(t, Rule{Zone: record.MustName(name), Key: record.MustName(name), Allow: Update, Own: true})
	}
	return f
}

func TestForksSeparateStatesWithTheSameCounter(t *testing.T) {
	cache := NewCache(NewSecret(""))
	var counters [][]byte
	for _, zone := range []record.Name{record.MustName("a.test."), record.MustName("b.test.")} {
		f := newFixture(t)
		f.addRules(t, Rule{Zone: zone, Prefixes: prefixList("192.0.2.0/24"), Allow: Query})

		s := f.snapshot(cache.Fork())

		assert.Equal(t, f.current().Rules(), s.Rules())
		assert.Equal(t, f.current().queryRules, s.queryRules)
		counters = append(counters, s.counter)
	}
	assert.Equal(t, counters[0], counters[1])
}

// Each change of a dry run has a fork, and a sync makes hundreds of them.
func TestForkDecodesNothingAgain(t *testing.T) {
	allocationsWith := func(clients int) float64 {
		f := fixtureWithClients(t, clients)
		cache := NewCache(f.Secret)
		return testing.AllocsPerRun(10, func() { f.snapshot(cache.Fork()) })
	}

	assert.Less(t, allocationsWith(300), 1.5*allocationsWith(30))
}

func TestRemovalOfALimitDecodesNoRulesOfOtherKeys(t *testing.T) {
	allocationsWith := func(clients int) float64 {
		f := fixtureWithClients(t, clients)
		removed := f.current().Rules()[:1]
		before := f.store.View()
		defer before.Close()
		_, err := f.RemoveRule(t.Context(), removed[0].ID)
		require.NoError(t, err)
		after := f.store.View()
		defer after.Close()

		return testing.AllocsPerRun(10, func() { LiftedLimits(before, after, removed) })
	}

	assert.Less(t, allocationsWith(300), 1.5*allocationsWith(30))
}

func TestRulesShareAZoneByNameOrForEveryZone(t *testing.T) {
	f := newFixture(t)
	a := record.MustName("a.test.")
	b := record.MustName("b.test.")
	rule := Rule{Prefixes: prefixList("192.0.2.0/24"), Allow: Update}
	f.addRules(t, rule.WithZones(b), rule.WithZones(a, b), rule.WithZones(EveryZone), rule.WithZones(record.MustName("c.test.")))

	for _, tt := range []struct {
		zones []record.Name
		want  []int
	}{
		{zones: []record.Name{record.MustName("A.test.")}, want: []int{2, 3}},
		{zones: []record.Name{a, b}, want: []int{1, 2, 3}},
		{zones: []record.Name{record.MustName("other.test.")}, want: []int{3}},
		{zones: []record.Name{EveryZone}, want: []int{1, 2, 3, 4}},
	} {
		var ids []int
		for _, r := range f.current().RulesSharingZone(new(rule.WithZones(tt.zones...))) {
			ids = append(ids, r.ID)
		}
		assert.Equal(t, tt.want, ids, "%v", tt.zones)
	}
}

func TestListedRulesShareNoMemory(t *testing.T) {
	f := newFixture(t)
	rule := Rule{Prefixes: prefixList("192.0.2.0/24"), Types: []record.Type{record.TypeA}, Allow: Update}
	f.addRules(t, rule.WithZones(record.MustName("a.test."), record.MustName("b.test.")))
	listed, err := f.Rules()
	require.NoError(t, err)
	want := fmt.Sprint(listed)

	clear(listed[0].Zones)
	clear(listed[0].Prefixes)
	clear(listed[0].Types)

	listed, err = f.Rules()
	require.NoError(t, err)
	assert.Equal(t, want, fmt.Sprint(listed))
}
