package plan

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// referenceAllows evaluates a list by definition: the first matching element decides, and a nested
// list matches the clients it allows. unknown decides whether an unknown element matches.
func referenceAllows(list []Match, from netip.Addr, key record.Name, unknown func(m *Match) bool) bool {
	for i := range list {
		m := &list[i]
		hit := m.Set == nil || m.Set.Contains(from)
		switch {
		case m.Unknown:
			hit = unknown(m)
		case m.List != nil:
			hit = referenceAllows(m.List, from, key, unknown)
		case m.Key != "" && m.Key != key:
			hit = false
		}
		if hit {
			return !m.Not
		}
	}
	return false
}

// The rules allow exactly the clients that the list allows. With ErrKeyDenied or unknown elements
// they may allow fewer, but never more.
func TestRulesAllowSameClientsAsList(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	keys := []record.Name{"", record.MustName("a."), record.MustName("b.")}
	hasUnknown := false
	var build func(depth int) []Match

	build = func(depth int) []Match {
		list := []Match{}
		for range random.IntN(4) {
			m := Match{Not: random.IntN(3) == 0}
			switch {
			case random.IntN(20) == 0:
				m.Unknown = true
				hasUnknown = true
			case depth < 2 && random.IntN(4) == 0:
				m.List = build(depth + 1)

			default:
				m.Key = keys[random.IntN(3)]
				if random.IntN(4) > 0 {
					m.Set = Addresses(netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(random.IntN(16))}),
						28+random.IntN(5)).Masked())
				}
			}

			list = append(list, m)
		}

		return list
	}

	exactLists := 0
	for range 3000 {
		hasUnknown = false
		list := build(0)
		rules, everyone, err := Rules(list, access.Transfer)
		isExact := err == nil && !hasUnknown
		if isExact {
			exactLists++
		}

		for i := range 17 {
			from := netip.AddrFrom4([4]byte{10, 0, 0, byte(i)})
			for _, key := range keys {
				want := referenceAllows(list, from, key, func(*Match) bool { return random.IntN(2) == 0 })
				got := slices.ContainsFunc(rules, func(r access.Rule) bool {
					matchesKey := r.Key == "" || r.Key == key
					return matchesKey &&
						(len(r.Prefixes) == 0 || slices.ContainsFunc(r.Prefixes, func(p netip.Prefix) bool { return p.Contains(from) }))
				})

				if got || everyone {
					require.True(t, want, "the rules allow %v with key %q, which the list %+v denies", from, key, list)
				}
				if isExact && want {
					require.True(t, got, "the rules deny %v with key %q, which the list %+v allows", from, key, list)
				}
			}
		}
	}

	assert.GreaterOrEqual(t, exactLists, 500)
}

// A query list that allows no client gives DenyQueries; one that allows all gives no rule.
func TestQueryRules(t *testing.T) {
	for _, tt := range []struct {
		rule string
		list []Match
		want []access.Rule
	}{
		{"empty list", nil, []access.Rule{DenyQueries()}},
		{"all denied", []Match{{Not: true}}, []access.Rule{DenyQueries()}},
		{"unknown element", []Match{{Unknown: true}}, []access.Rule{DenyQueries()}},
		{"negated unknown element", []Match{{Not: true, Unknown: true}, {}}, []access.Rule{DenyQueries()}},
		{"all allowed", []Match{{}}, nil},
		{
			"both lists", MatchBoth([]Match{{Set: Loopback}}, []Match{{Not: true, Set: Addresses(netip.MustParsePrefix("::1/128"))}, {}}),
			[]access.Rule{{Prefixes: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, Allow: access.Query}},
		},
	} {
		got, _, err := Rules(tt.list, access.Query)
		require.NoError(t, err, tt.rule)
		assert.Equal(t, tt.want, got, tt.rule)
	}
}

// Options that access rules cannot express deny access and cause a remark.
func TestRulesThatExcludeOnlyLoopbackAreRemoved(t *testing.T) {
	for _, tt := range []struct {
		name, excluded string
		inViews        []InView
		isPublic       bool
	}{
		{name: "a part of IPv4 loopback", excluded: "127.0.0.0/24", isPublic: true},
		{name: "IPv6 loopback", excluded: "::1/128", isPublic: true},
		{name: "records of another view", excluded: "127.0.0.0/24", inViews: []InView{{View: "office"}}, isPublic: true},
		{name: "private records for loopback", excluded: "127.0.0.0/24", inViews: []InView{{View: "host"}}},
		{name: "more than loopback", excluded: "126.0.0.0/7"},
		{name: "one other address", excluded: "192.0.2.1/32"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			transfer := access.Rule{Key: record.MustName("k."), Allow: access.Transfer}
			rules, _, err := Rules([]Match{{Not: true, Set: Addresses(netip.MustParsePrefix(tt.excluded))}, {}}, access.Query)
			require.NoError(t, err)
			rules = append(rules, transfer)
			p := Plan{Zones: []Zone{{Apex: record.MustName("a.test."), Rules: rules, InViews: tt.inViews}}}
			p.Views = []record.ClientView{
				{Name: "host", Prefixes: Loopback.Prefixes()},
				{Name: "office", Prefixes: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}},
			}

			p.OpenToLoopback()

			if tt.isPublic {
				rules = []access.Rule{transfer}
			}
			assert.Equal(t, rules, p.Zones[0].Rules)
			assert.Equal(t, tt.isPublic, len(p.Remarks) == 1, "there is a remark")
		})
	}
}

func TestCheckOption(t *testing.T) {
	table := OptionTable{"file": Supported, "journal": Unrestrictive("near"), "geoip": Restrictive(access.Query|access.Transfer, "instead")}
	for _, tt := range []struct{ word, rules, remark string }{
		{"file", "[update transfer]", ""},
		{"journal", "[update transfer]", "`journal` in zone is ignored"},
		{"geoip", "[update] [query]", "!`geoip` in zone has no equivalent access rule; denied to all clients: transfer, query"},
		{"allow-strange", "[query]", "!`allow-strange` in zone is unknown; denied to all clients: update, transfer, notify, query"},
		{
			"strange-timeout", "[update transfer]",
			"`strange-timeout` in zone is unknown and ignored; its name does not suggest access control",
		},
		{"known-to-the-user", "[update transfer]", "`known-to-the-user` in zone is ignored because of --ignore"},
	} {
		p := New("x", Options{Ignore: []string{"known-to-the-user"}})
		shared := []access.Rule{{Key: record.MustName("a."), Allow: access.Update | access.Transfer}}
		z := Zone{Apex: record.MustName("z."), Rules: shared, Closed: p.CheckOption(Location{}, table, tt.word, "zone")}
		require.NoError(t, p.Add(z))
		var rules, remarks []string
		for _, r := range p.Zones[0].Rules {
			rules = append(rules, fmt.Sprint(r.Allow.Names()))
		}
		for _, r := range p.Remarks {
			if r.Lost {
				r.What = "!" + r.What
			}
			remarks = append(remarks, r.What)
		}
		got := strings.Join(rules, " ")
		assert.Equal(t, tt.rules, got, tt.word)
		assert.Equal(t, tt.remark, strings.Join(remarks, "\n"), tt.word)
		assert.Equal(t, access.Update|access.Transfer, shared[0].Allow, "%s: rules shared with other zones were modified", tt.word)
	}
}

func TestParsePrefix(t *testing.T) {
	tests := []struct{ name, text, want string }{
		{name: "abbreviated", text: "10/8", want: "10.0.0.0/8"},
		{name: "with host bits", text: "192.168.7.1/16", want: "192.168.0.0/16"},
		{name: "an address", text: "::1", want: "::1/128"},
		{name: "IPv4 in IPv6", text: "::ffff:192.0.2.1", want: "192.0.2.1/32"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			prefix, isValid := ParsePrefix(tt.text)

			require.True(t, isValid)
			assert.Equal(t, tt.want, prefix.String())
		})
	}
}

func TestInvalidPrefixIsRejected(t *testing.T) {
	for _, text := range []string{"x/8", "1.2.3.4.5/8", "10/40"} {
		_, isValid := ParsePrefix(text)

		assert.False(t, isValid, text)
	}
}

func TestAbsolutePathsAreResolvedBelowTheRoot(t *testing.T) {
	dir := t.TempDir()
	f := Files{Root: dir}

	assert.Equal(t, dir+"/etc/named.conf", f.Path("/x", "/etc/named.conf"))
	assert.Equal(t, dir+"/etc/named.conf", f.Path("/x", dir+"/etc/named.conf"))
}

func TestRecursiveIncludeFails(t *testing.T) {
	var f Files
	reads := 0
	var include func(path string, content []byte, depth int) error

	include = func(_ string, _ []byte, depth int) error {
		reads++
		return f.Include(Location{File: "a", Line: 3}, ".", "files.go", depth, include)
	}

	err := include("", nil, 0)

	assert.EqualError(t, err, "a:3: includes are nested more than 16 deep")
	assert.Equal(t, MaxInclude+1, reads)
}
