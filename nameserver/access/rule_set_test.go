package access

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

func randomName(r *rand.Rand) string { return fmt.Sprintf("n%d.test", r.IntN(5)) }

func randomAddress(r *rand.Rand) netip.Addr {
	formats := []string{"10.%d.0.%d", "2001:db8:%d::%d", "::ffff:10.%d.0.%d"}
	return netip.MustParseAddr(fmt.Sprintf(formats[r.IntN(3)], r.IntN(3), r.IntN(3)))
}

func randomRule(r *rand.Rand, id int) *Rule {
	rule := []Rule{
		{},
		{},
		{Key: record.MustName(randomName(r) + ".")},
		{Token: randomName(r)},
		{User: randomName(r)},
		{Group: randomName(r)},
		{Token: AnyToken, Match: MatchSelf},
	}[r.IntN(7)]

	rule.ID = id
	rule.Zone = record.MustName("test.")
	rule.Allow = Update
	for range r.IntN(3) {
		a := randomAddress(r)
		rule.Prefixes = append(rule.Prefixes, netip.PrefixFrom(a, r.IntN(a.BitLen()+1)))
	}
	return &rule
}

func randomClient(r *rand.Rand) Client {
	client := []Client{
		{},
		{Key: record.MustName(randomName(r) + ".")},
		{Token: randomName(r)},
		{User: randomName(r), Groups: []string{randomName(r), randomName(r)}},
	}[r.IntN(4)]

	if r.IntN(10) > 0 {
		client.From = randomAddress(r)
	}
	return client
}

// The index finds the same rules as a comparison with each of them.
func TestIndexFindsAllRulesOfClient(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	var set ruleSet

	for id := range 200 {
		set.add(randomRule(r, id))

		for range 20 {
			client := randomClient(r)
			allows := func(r *Rule) bool { return r.allowsClient(client, Update) }

			require.Equal(t, newRuleSet(set.rules, allows).rules, set.matching(&client, allows))
			require.Equal(t, slices.ContainsFunc(set.rules, allows), set.any(&client, allows))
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
		clients = []Client{{Key: record.MustName(name)}, {Token: name}, {User: name}, {From: from}}
		rules = append(rules, &Rule{Zone: zone, Allow: Query, Key: clients[0].Key}, &Rule{Zone: zone, Allow: Update, Token: name},
			&Rule{Zone: zone, Allow: Update, User: name},
			&Rule{Zone: zone, Allow: Query, Prefixes: []netip.Prefix{netip.PrefixFrom(from, 32)}})
	}

	s := newSnapshot(rules)
	for _, client := range clients {
		visited := 0
		s.anyRule(&client, zone, func(*Rule) bool { visited++; return false })
		assert.Equal(t, 1, visited, "%+v", client)
	}

	restrictions := s.QueryRestrictions(nil)
	key := zone.Key()
	assert.Zero(t, testing.AllocsPerRun(10, func() { restrictions.MayQuery(clients[3], key) }))
	assert.True(t, restrictions.MayQuery(clients[3], key))
}

func TestNarrowRuleNeedsATokenAndASingleName(t *testing.T) {
	zone := record.MustName("a.test.")
	home := zone.Below("home")
	tests := map[string]struct {
		rule    Rule
		isValid bool
	}{
		"a token and a name":     {rule: Rule{Token: "t", Match: MatchExact, Name: home}, isValid: true},
		"the name of each token": {rule: Rule{Token: AnyToken, Match: MatchSelf}, isValid: true},
		"a subtree":              {rule: Rule{Token: "t", Match: MatchSubtree, Name: home}, isValid: false},
		"the whole zone":         {rule: Rule{Token: "t"}, isValid: false},
		"a user":                 {rule: Rule{User: "ann", Match: MatchExact, Name: home}, isValid: false},
	}

	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			tt.rule.Zone = zone
			tt.rule.Allow = Update
			tt.rule.Narrow = true

			assert.Equal(t, tt.isValid, tt.rule.Check() == nil)
		})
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

		restrictions := newSnapshot(rules).QueryRestrictions(nil)
		key := zone.Key()
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				if !restrictions.MayQuery(last, key) {
					b.Fatal("the query is denied")
				}
			}
		})
	}
}
