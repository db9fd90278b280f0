package access

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
)

func TestRuleForAnyToken(t *testing.T) {
	for _, tt := range []struct {
		rule, of, zone, name string
		client               Client
		applies, mayChange   bool
	}{
		{"its own name", "dyn.test.", "dyn.test.", "a.dyn.test.", Client{Token: "a.dyn.test"}, true, true},
		{"in any case, with a final dot", "dyn.test.", "dyn.test.", "a.dyn.test.", Client{Token: "A.Dyn.test."}, true, true},
		{"no other name", "dyn.test.", "dyn.test.", "b.dyn.test.", Client{Token: "a.dyn.test"}, true, false},
		{"no name below", "dyn.test.", "dyn.test.", "b.a.dyn.test.", Client{Token: "a.dyn.test"}, true, false},
		{"names are not relative", "dyn.test.", "dyn.test.", "a.dyn.test.", Client{Token: "a"}, false, false},
		{"a token of another zone", "dyn.test.", "dyn.test.", "a.dyn.test.", Client{Token: "a.other.test"}, false, false},
		{"an invalid name", "dyn.test.", "dyn.test.", "a.dyn.test.", Client{Token: "a..dyn.test"}, false, false},
		{"no user", "dyn.test.", "dyn.test.", "a.dyn.test.", Client{Person: "a.dyn.test"}, false, false},
		{"no key", "dyn.test.", "dyn.test.", "a.dyn.test.", Client{Key: record.MustName("a.dyn.test.")}, false, false},
		{"no anonymous client", "dyn.test.", "dyn.test.", "a.dyn.test.", Client{}, false, false},
		{"every zone", "*.", "dyn.test.", "a.dyn.test.", Client{Token: "a.dyn.test"}, true, true},
		{"only those that contain the name", "*.", "other.test.", "a.other.test.", Client{Token: "a.dyn.test"}, false, false},
		{"a single label is no host name", "*.", "internal.", "internal.", Client{Token: "internal"}, false, false},
		{"nor is the root", "*.", ".", ".", Client{Token: "."}, false, false},
	} {
		s := newSnapshot([]*Rule{{Zone: record.MustName(tt.of), Token: AnyToken, Match: MatchSelf, Allow: Update, Own: true}})
		zone := record.MustName(tt.zone)
		sees := s.Allows(tt.client, Update, zone, "", 0)
		isLimited := s.Writer(tt.client, zone).Limited
		mayChange := s.Allows(tt.client, Update, zone, record.MustName(tt.name), record.TypeA)
		if sees != tt.applies || isLimited != tt.applies || mayChange != tt.mayChange {
			t.Errorf("%s: sees the zone: %t, is limited: %t, may change the name: %t", tt.rule, sees, isLimited, mayChange)
		}
	}
}
