package access

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

// The index finds the same rules as a comparison with each of them.
func TestIndexFindsAllRulesOfClient(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	name := func() string { return fmt.Sprintf("n%d.test", r.IntN(5)) }
	address := func() netip.Addr {
		return netip.MustParseAddr(fmt.Sprintf([]string{"10.%d.0.%d", "2001:db8:%d::%d", "::ffff:10.%d.0.%d"}[r.IntN(3)],
			r.IntN(3), r.IntN(3)))
	}
	var set ruleSet
	for id := range 200 {
		rule := []Rule{
			{},
			{},
			{Key: record.MustName(name() + ".")},
			{Token: name()},
			{Person: name()},
			{Group: name()},
			{Token: AnyToken, Match: MatchSelf},
		}[r.IntN(7)]
		rule.ID, rule.Zone, rule.Allow = id, record.MustName("test."), Update
		for range r.IntN(3) {
			a := address()
			rule.Prefixes = append(rule.Prefixes, netip.PrefixFrom(a, r.IntN(a.BitLen()+1)))
		}
		set.add(&rule)
		for range 20 {
			client := []Client{
				{},
				{Key: record.MustName(name() + ".")},
				{Token: name()},
				{Person: name(), Groups: []string{name(), name()}},
			}[r.IntN(4)]
			if r.IntN(10) > 0 {
				client.From = address()
			}
			allows := func(r *Rule) bool { return r.allowsClient(client, Update) }
			if got, want := set.matching(&client, allows), newRuleSet(set.rules, allows).rules; !slices.Equal(got, want) {
				t.Fatalf("%+v: found %d of %d rules", client, len(got), len(want))
			}
			if got, want := set.any(&client, allows), slices.ContainsFunc(set.rules, allows); got != want {
				t.Fatalf("%+v: a rule matches: %t, want %t", client, got, want)
			}
		}
	}
}

// A check visits only the rules of its client, and a query allocates nothing.
func TestCostIsIndependentOfOtherRules(t *testing.T) {
	zone := record.MustName("test.")
	var rules []*Rule
	var clients []Client
	for i := range record.MaxCredentials / 4 {
		name := fmt.Sprintf("n%d.", i)
		from := netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)})
		clients = []Client{{Key: record.MustName(name)}, {Token: name}, {Person: name}, {From: from}}
		rules = append(rules, &Rule{Zone: zone, Allow: Query, Key: clients[0].Key}, &Rule{Zone: zone, Allow: Update, Token: name},
			&Rule{Zone: zone, Allow: Update, Person: name},
			&Rule{Zone: zone, Allow: Query, Prefixes: []netip.Prefix{netip.PrefixFrom(from, 32)}})
	}
	s := newSnapshot(rules)
	for _, client := range clients {
		visited := 0
		s.anyRule(&client, zone, func(*Rule) bool { visited++; return false })
		if visited != 1 {
			t.Errorf("%+v: visited %d rules", client, visited)
		}
	}
	guards := s.Guards(nil)
	key := zone.Key()
	if n := testing.AllocsPerRun(10, func() { guards.MayQuery(clients[3], key) }); n > 0 || !guards.MayQuery(clients[3], key) {
		t.Errorf("a query is denied, or needs %v allocations", n)
	}
}

func TestNarrowRuleNeedsATokenAndASingleName(t *testing.T) {
	zone := record.MustName("a.test.")
	home := zone.Below("home")
	for name, tt := range map[string]struct {
		rule    Rule
		isValid bool
	}{
		"a token and a name":     {Rule{Token: "t", Match: MatchExact, Owner: home}, true},
		"the name of each token": {Rule{Token: AnyToken, Match: MatchSelf}, true},
		"a subtree":              {Rule{Token: "t", Match: MatchSubtree, Owner: home}, false},
		"the whole zone":         {Rule{Token: "t"}, false},
		"a user":                 {Rule{Person: "ann", Match: MatchExact, Owner: home}, false},
	} {
		tt.rule.Zone = zone
		tt.rule.Allow = Update
		tt.rule.Narrow = true
		if err := tt.rule.Check(); (err == nil) != tt.isValid {
			t.Errorf("%s: got the error %v; want a valid rule: %t", name, err, tt.isValid)
		}
	}
}

func BenchmarkMayQuery(b *testing.B) {
	for _, n := range []int{10, record.MaxCredentials} {
		zone := record.MustName("test.")
		var rules []*Rule
		var last Client
		for i := range n {
			last.From = netip.AddrFrom4([4]byte{10, byte(i >> 8), byte(i), 0})
			rules = append(rules, &Rule{Zone: zone, Allow: Query, Prefixes: []netip.Prefix{netip.PrefixFrom(last.From, 24)}})
		}
		guards := newSnapshot(rules).Guards(nil)
		key := zone.Key()
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				if !guards.MayQuery(last, key) {
					b.Fatal("the query is denied")
				}
			}
		})
	}
}
