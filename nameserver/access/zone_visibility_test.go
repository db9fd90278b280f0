package access

import (
	"net/netip"
	"testing"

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
	for name, tt := range map[string]struct {
		rules        []Rule
		common, view bool // the common records of the copy, and those of the view office, may have the data
	}{
		"no secondary":              {nil, true, true},
		"other query client":        {[]Rule{{Zone: copied, Key: key, Allow: Query}}, false, true},
		"secondary of the copy":     {[]Rule{transfer(copied, "")}, false, true},
		"secondary of the view":     {[]Rule{transfer(copied, "office")}, false, false},
		"secondary in the network":  {[]Rule{{Zone: copied, Prefixes: office, Allow: Transfer}}, true, true},
		"secondary that may query":  {[]Rule{transfer(copied, "office"), {Zone: source, Key: key, Allow: Query}}, true, true},
		"secondary of both zones":   {[]Rule{transfer(copied, ""), transfer(source, "")}, true, true},
		"secondary of all zones":    {[]Rule{transfer(EveryZone, "")}, true, true},
		"source only over TLS":      {[]Rule{transfer(copied, ""), {Zone: source, Key: key, Allow: Transfer, TLS: true}}, false, true},
		"own records of the source": {[]Rule{transfer(EveryZone, ""), own(source)}, false, true},
		"own records of the copy":   {[]Rule{transfer(copied, ""), own(copied)}, true, true},
		"all zones below another name": {
			[]Rule{{Zone: EveryZone, Key: key, Allow: Update | Transfer, Match: MatchSubtree, Owner: copied}}, false, true,
		},
	} {
		f := newFixture(t)
		if _, err := f.AddKey(t.Context(), testKey("k.")); err != nil {
			t.Fatal(err)
		}
		for _, r := range append(tt.rules, Rule{Zone: source, Prefixes: office, Allow: Query},
			Rule{Zone: copied, Prefixes: office, Allow: Query}) {
			if _, _, err := f.AddRule(t.Context(), r); err != nil {
				t.Fatalf("%v: cannot add the rule: %v", name, err)
			}
		}
		g := f.snapshot(NewCache(f.Secret)).Guards(nil)
		if got := g.OpenToAllOf(copied.Key(), source.Key()); got != tt.common {
			t.Errorf("%s: got %v for the common records", name, got)
		}
		for _, zone := range []record.Name{copied, ""} {
			if got := g.OpenToAudience(record.Audience{View: "office", Zone: zone}, office, source.Key()); got != tt.view {
				t.Errorf("%s: got %v for the view in zone %q", name, got, zone)
			}
		}
	}
}

func TestUnreadableQueryRuleOpensZoneToNoClient(t *testing.T) {
	zone := record.MustName("source.test.")
	s := newSnapshot([]*Rule{{Zone: zone, Allow: Query}}) // as from denyQueriesRule
	if s.Guards(nil).OpenTo(nil, zone.Key()) {
		t.Error("the zone is open to all clients")
	}
}

func TestZoneIsClosedToClientsThatCannotReadAllOfIt(t *testing.T) {
	zone := record.MustName("a.test.")
	key := record.MustName("k.")
	office := &Rule{Zone: zone, Allow: Query, Prefixes: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}}
	for name, tt := range map[string]struct {
		client   Client
		rule     Rule
		isClosed bool
	}{
		"a key for queries":   {Client{Key: key}, Rule{Key: key, Allow: Query}, false},
		"a key for transfers": {Client{Key: key}, Rule{Key: key, Allow: Transfer}, false},
		"a key for updates":   {Client{Key: key}, Rule{Key: key, Allow: Update}, true},
		"a limited key":       {Client{Key: key}, Rule{Key: key, Allow: Update | Transfer, Own: true}, true},
		"a token with a rule": {Client{Token: "t"}, Rule{Token: "t", Allow: Update}, false},
		"another token":       {Client{Token: "u"}, Rule{Token: "t", Allow: Update}, true},
		"a limited token":     {Client{Token: "t"}, Rule{Token: "t", Allow: Update, Own: true}, true},
		"a narrow token":      {Client{Token: "t"}, Rule{Token: "t", Allow: Update, Narrow: true, Match: MatchExact, Owner: zone}, true},
	} {
		tt.rule.Zone = zone
		s := newSnapshot([]*Rule{office, &tt.rule})
		if got := s.IsNameClosedTo(tt.client, zone.Below("www"), zone); got != tt.isClosed {
			t.Errorf("%s: the zone is closed: %t, want %t", name, got, tt.isClosed)
		}
	}
}
