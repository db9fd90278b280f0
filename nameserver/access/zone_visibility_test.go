package access

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
)

func TestCopiedDataReachesOnlyClientsOfItsZone(t *testing.T) {
	source := record.MustName("source.test.")
	copied := record.MustName("copy.test.")
	key := record.MustName("k.")
	office := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
	transfer := func(zone record.Name, view string) Rule {
		return Rule{Zone: zone, Key: key, Allow: Transfer, View: view}
	}
	own := func(zone record.Name) Rule { return Rule{Zone: zone, Key: key, Allow: Update, Own: true} }

	tests := map[string]struct {
		rules        []Rule
		common, view bool // the common records of the copy, and those of the view office, may have the data
	}{
		"no secondary":             {rules: nil, common: true, view: true},
		"other query client":       {rules: []Rule{{Zone: copied, Key: key, Allow: Query}}, common: false, view: true},
		"secondary of the copy":    {rules: []Rule{transfer(copied, "")}, common: false, view: true},
		"secondary of the view":    {rules: []Rule{transfer(copied, "office")}, common: false, view: false},
		"secondary in the network": {rules: []Rule{{Zone: copied, Prefixes: office, Allow: Transfer}}, common: true, view: true},
		"secondary that may query": {
			rules:  []Rule{transfer(copied, "office"), {Zone: source, Key: key, Allow: Query}},
			common: true,
			view:   true,
		},
		"secondary of both zones": {rules: []Rule{transfer(copied, ""), transfer(source, "")}, common: true, view: true},
		"secondary of all zones":  {rules: []Rule{transfer(EveryZone, "")}, common: true, view: true},
		"source only over TLS": {
			rules:  []Rule{transfer(copied, ""), {Zone: source, Key: key, Allow: Transfer, TLS: true}},
			common: false,
			view:   true,
		},
		"own records of the source": {rules: []Rule{transfer(EveryZone, ""), own(source)}, common: false, view: true},
		"own records of the copy":   {rules: []Rule{transfer(copied, ""), own(copied)}, common: true, view: true},
		"all zones below another name": {
			rules:  []Rule{{Zone: EveryZone, Key: key, Allow: Update | Transfer, Match: MatchSubtree, Name: copied}},
			common: false,
			view:   true,
		},
	}

	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.addKeys(t, "k.")
			f.addRules(t, tt.rules...)
			f.addRules(t, Rule{Zone: source, Prefixes: office, Allow: Query}, Rule{Zone: copied, Prefixes: office, Allow: Query})

			restrictions := f.current().QueryRestrictions(nil)

			assert.Equal(t, tt.common, restrictions.OpenToAllOf(copied.Key(), source.Key()), "for the common records")
			for _, zone := range []record.Name{copied, ""} {
				assert.Equal(t, tt.view, restrictions.OpenToAudience(record.Audience{View: "office", Zone: zone}, office, source.Key()),
					"for the view, in the zone %q", zone)
			}
		})
	}
}

func TestUnreadableQueryRuleOpensZoneToNoClient(t *testing.T) {
	zone := record.MustName("source.test.")
	s := newSnapshot([]*Rule{{Zone: zone, Allow: Query}}) // as from denyQueriesRule

	assert.False(t, s.QueryRestrictions(nil).OpenTo(nil, zone.Key()), "the zone is open to all clients")
}

func TestZoneIsClosedToClientsThatCannotReadAllOfIt(t *testing.T) {
	zone := record.MustName("a.test.")
	key := record.MustName("k.")
	office := &Rule{Zone: zone, Allow: Query, Prefixes: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}}
	tests := map[string]struct {
		client   Client
		rule     Rule
		isClosed bool
	}{
		"a key for queries":   {client: Client{Key: key}, rule: Rule{Key: key, Allow: Query}, isClosed: false},
		"a key for transfers": {client: Client{Key: key}, rule: Rule{Key: key, Allow: Transfer}, isClosed: false},
		"a key for updates":   {client: Client{Key: key}, rule: Rule{Key: key, Allow: Update}, isClosed: true},
		"a limited key":       {client: Client{Key: key}, rule: Rule{Key: key, Allow: Update | Transfer, Own: true}, isClosed: true},
		"a token with a rule": {client: Client{Token: "t"}, rule: Rule{Token: "t", Allow: Update}, isClosed: false},
		"another token":       {client: Client{Token: "u"}, rule: Rule{Token: "t", Allow: Update}, isClosed: true},
		"a limited token":     {client: Client{Token: "t"}, rule: Rule{Token: "t", Allow: Update, Own: true}, isClosed: true},
		"a narrow token": {
			client:   Client{Token: "t"},
			rule:     Rule{Token: "t", Allow: Update, Narrow: true, Match: MatchExact, Name: zone},
			isClosed: true,
		},
	}

	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			tt.rule.Zone = zone
			s := newSnapshot([]*Rule{office, &tt.rule})

			assert.Equal(t, tt.isClosed, s.IsNameClosedTo(tt.client, zone.Below("www"), zone), "the zone is closed")
		})
	}
}
