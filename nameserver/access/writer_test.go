package access

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

func TestOneOwnRuleLimitsAllRulesOfTheZone(t *testing.T) {
	f := newFixture(t)
	a := record.MustName("a.test.")
	b := record.MustName("b.test.")
	key := record.MustName("k.")
	if _, err := f.AddKey(t.Context(), testKey("k.")); err != nil {
		t.Fatal(err)
	}
	for _, r := range []Rule{
		{Zone: EveryZone, Key: key, Allow: Update},
		{Zone: a, Key: key, Allow: Transfer, Own: true, TLS: true, Prefixes: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}},
		{Zone: EveryZone, Token: "ci", Allow: Update, Own: true, Match: MatchSubtree, Name: b},
		{Zone: a, Group: "web", Allow: Update, Own: true},
	} {
		if _, _, err := f.AddRule(t.Context(), r); err != nil {
			t.Fatal(err)
		}
	}
	s := f.snapshot(NewCache(f.Secret))
	for _, tt := range []struct {
		client Client
		zone   record.Name
		want   record.OwnerID
	}{
		{Client{Key: key}, record.MustName("A.test."), "key:k"},
		{Client{Key: key}, b, ""},
		{Client{From: netip.MustParseAddr("192.0.2.1"), TLS: true}, a, ""},
		{Client{Token: "ci"}, b, "token:ci"},
		{Client{Token: "ci"}, a, ""},
		{Client{User: "ann", Groups: []string{"web"}}, a, "user:ann"},
		{Client{User: "ann"}, a, ""},
	} {
		if got := s.Writer(tt.client, tt.zone); got != (record.Writer{ID: tt.want, Limited: tt.want != ""}) {
			t.Errorf("%+v in %v: got %+v, want %q", tt.client, tt.zone, got, tt.want)
		}
	}
	if s.QueryRestrictions([]record.Name{a}).MayQuery(Client{Key: key, TLS: true, From: netip.MustParseAddr("192.0.2.1")}, a.Key()) {
		t.Error("a limited key can query a catalog zone")
	}
}

func TestOwnerIDsAreValidAndDistinct(t *testing.T) {
	seen := map[record.OwnerID]bool{}
	for _, name := range []string{"a b", "a%20b", "Zoë", strings.Repeat("a", 300), strings.Repeat("a", 301)} {
		id := Client{User: name}.OwnerID()
		if !id.Valid() || seen[id] {
			t.Errorf("%q has the invalid or duplicate ID %q", name, id)
		}
		seen[id] = true
	}
}
