package update

import (
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestProtectedNamesNeedARuleOfTheirOwn(t *testing.T) {
	const wpad, added = "wpad.~ 60 IN A 10.0.0.30", "+wpad 60 A 10.0.0.30"
	all := keyRule("good.")
	forName := func(rule access.Rule, match access.Match, types ...record.Type) access.Rule {
		rule.Match = match
		rule.Name = record.MustName("wpad.example.org.")
		rule.Types = types
		return rule
	}
	exact := forName(all, access.MatchExact)

	tests := []struct {
		name, updates string
		rules         []access.Rule
		changes       string // empty: refused
	}{
		{name: "wpad", updates: wpad, rules: []access.Rule{all}},
		{name: "isatap", updates: "isatap.~ 60 IN A 10.0.0.30", rules: []access.Rule{all}},
		{name: "in any case", updates: "WpAd.~ 60 IN A 10.0.0.30", rules: []access.Rule{all}},
		{name: "in a subdomain", updates: "wpad.lab.~ 60 IN CNAME pc.~", rules: []access.Rule{all, exact}},
		{name: "a delegation", updates: "wpad.~ 60 IN NS pc.~", rules: []access.Rule{all}},
		{name: "with another name", updates: "new.~ 60 IN TXT x|" + wpad, rules: []access.Rule{all}},
		{name: "in a view", updates: wpad, rules: []access.Rule{inView(all, "office")}},
		{name: "a rule for the subtree", updates: wpad, rules: []access.Rule{forName(all, access.MatchSubtree)}},
		{name: "a rule for another type", updates: wpad, rules: []access.Rule{all, forName(all, access.MatchExact, record.TypeTXT)}},
		{name: "a rule for another key", updates: wpad, rules: []access.Rule{all, forName(keyRule("other."), access.MatchExact)}},
		{name: "a DHCP client named *", updates: "*.~ 60 IN A 10.0.0.30|*.~ 60 IN DHCID AAABAvgO", rules: []access.Rule{all}},

		{name: "another wildcard", updates: "*.lab.~ 60 IN TXT x", rules: []access.Rule{all}, changes: `+*.lab 60 TXT "x"`},
		{name: "a rule for the name", updates: wpad, rules: []access.Rule{all, exact}, changes: added},
		{name: "one for a view", updates: wpad, rules: []access.Rule{inView(exact, "office")}, changes: "+wpad@office 60 A 10.0.0.30"},
		{name: "a longer label", updates: "wpad2.~ 60 IN TXT x", rules: []access.Rule{all}, changes: `+wpad2 60 TXT "x"`},
		{name: "a later label", updates: "a.wpad.~ 60 IN TXT x", rules: []access.Rule{all}, changes: `+a.wpad 60 TXT "x"`},
		{name: "deletion of a name", updates: "isatap.old.~ 0 ANY ANY", rules: []access.Rule{all}, changes: "-isatap.old 60 A 10.0.0.9"},
		{name: "of a record", updates: "isatap.old.~ 0 NONE A 10.0.0.9", rules: []access.Rule{all}, changes: "-isatap.old 60 A 10.0.0.9"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := newViewServer(t, tt.rules...)
			s.store.Must(storetest.Add(t, "isatap.old.example.org. 60 A 10.0.0.9")...)

			code, changes := s.update(t, "good.", "", tt.updates)

			assert.Equal(t, tt.changes == "", code == dns.RcodeRefused)
			assert.ElementsMatch(t, lines(tt.changes), changes)
		})
	}
}
