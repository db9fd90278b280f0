package update

import (
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

func TestLimitedKeySkipsTheNamesThatItMayNotWrite(t *testing.T) {
	const shop, added = "shop.apps.~ 60 IN A 10.0.0.1", "+shop.apps 60 A 10.0.0.1"
	const wpad = "wpad.apps.~ 60 IN A 10.0.0.2"
	tests := []struct {
		name, updates string
		isUnlimited   bool
		transfers     bool
		code          int
		changes       string
		conflict      string // the name that is reported
	}{
		{name: "a protected name", updates: wpad + "|" + shop, changes: added, conflict: "wpad.apps"},
		{name: "a name outside the rule", updates: shop + "|new.~ 60 IN A 10.0.0.2", transfers: true, changes: added, conflict: "new"},
		{name: "the same without transfers", updates: shop + "|new.~ 60 IN A 10.0.0.2", code: dns.RcodeRefused},
		{name: "the removal of such a name", updates: "www.~ 0 ANY ANY|" + shop, transfers: true, changes: added, conflict: "www"},
		{
			name: "another type skips its whole name", updates: "b.apps.~ 60 IN A 10.0.0.2|b.apps.~ 60 IN TXT x|" + shop,
			transfers: true, changes: added, conflict: "b.apps",
		},
		{
			name: "a narrowed removal before it", updates: "old.apps.~ 0 ANY ANY|" + wpad + "|" + shop,
			changes: added, conflict: "wpad.apps",
		},
		{name: "only a protected name", updates: wpad, code: dns.RcodeRefused, conflict: "wpad.apps"},
		{name: "only a protected name, with transfers", updates: wpad, transfers: true, conflict: "wpad.apps"},
		{name: "no name within the rule", updates: "new.~ 60 IN A 10.0.0.2", transfers: true, code: dns.RcodeRefused},
		{name: "a key without a limit", updates: shop + "|new.~ 60 IN A 10.0.0.2", isUnlimited: true, code: dns.RcodeRefused},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			rule := keyRule("good.")
			rule.Own = !tt.isUnlimited
			rule.Match = access.MatchSubtree
			rule.Name = record.MustName("apps.example.org.")
			rule.Types = []record.Type{record.TypeA, record.TypeAAAA}
			if tt.transfers {
				rule.Allow |= access.Transfer
			}
			s := newTestServer(t, rule)

			code, changes := s.update(t, "good.", "", tt.updates)

			assert.Equal(t, tt.code, code)
			assert.ElementsMatch(t, lines(tt.changes), changes)
			assert.ElementsMatch(t, lines(tt.conflict), s.deniedNames())
		})
	}
}

// deniedNames returns the relative names of the stored conflicts that are due to the rules.
func (s *testServer) deniedNames() (names []string) {
	view := s.store.View()
	defer view.Close()

	for c := range view.Conflicts(time.Unix(0, 0)) {
		if c.Kind == record.ConflictDenied {
			names = append(names, strings.TrimSuffix(c.Name.String(), ".example.org."))
		}
	}
	return names
}
