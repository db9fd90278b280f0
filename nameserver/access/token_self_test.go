package access

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
)

func TestRuleForAnyToken(t *testing.T) {
	tests := []struct {
		rule, ruleZone, zone, name string
		client                     Client
		applies, mayChange         bool
	}{
		{
			rule:      "its own name",
			ruleZone:  "dyn.test.",
			zone:      "dyn.test.",
			name:      "a.dyn.test.",
			client:    Client{Token: "a.dyn.test"},
			applies:   true,
			mayChange: true,
		},
		{
			rule:      "in any case, with a final dot",
			ruleZone:  "dyn.test.",
			zone:      "dyn.test.",
			name:      "a.dyn.test.",
			client:    Client{Token: "A.Dyn.test."},
			applies:   true,
			mayChange: true,
		},
		{
			rule:     "no other name",
			ruleZone: "dyn.test.",
			zone:     "dyn.test.",
			name:     "b.dyn.test.",
			client:   Client{Token: "a.dyn.test"},
			applies:  true,
		},
		{
			rule:     "no name below",
			ruleZone: "dyn.test.",
			zone:     "dyn.test.",
			name:     "b.a.dyn.test.",
			client:   Client{Token: "a.dyn.test"},
			applies:  true,
		},
		{rule: "names are not relative", ruleZone: "dyn.test.", zone: "dyn.test.", name: "a.dyn.test.", client: Client{Token: "a"}},
		{
			rule:     "a token of another zone",
			ruleZone: "dyn.test.",
			zone:     "dyn.test.",
			name:     "a.dyn.test.",
			client:   Client{Token: "a.other.test"},
		},
		{rule: "an invalid name", ruleZone: "dyn.test.", zone: "dyn.test.", name: "a.dyn.test.", client: Client{Token: "a..dyn.test"}},
		{rule: "no user", ruleZone: "dyn.test.", zone: "dyn.test.", name: "a.dyn.test.", client: Client{User: "a.dyn.test"}},
		{
			rule:     "no key",
			ruleZone: "dyn.test.",
			zone:     "dyn.test.",
			name:     "a.dyn.test.",
			client:   Client{Key: record.MustName("a.dyn.test.")},
		},
		{rule: "no anonymous client", ruleZone: "dyn.test.", zone: "dyn.test.", name: "a.dyn.test.", client: Client{}},
		{
			rule:      "every zone",
			ruleZone:  "*.",
			zone:      "dyn.test.",
			name:      "a.dyn.test.",
			client:    Client{Token: "a.dyn.test"},
			applies:   true,
			mayChange: true,
		},
		{
			rule:     "only those that contain the name",
			ruleZone: "*.",
			zone:     "other.test.",
			name:     "a.other.test.",
			client:   Client{Token: "a.dyn.test"},
		},
		{rule: "a single label is no host name", ruleZone: "*.", zone: "internal.", name: "internal.", client: Client{Token: "internal"}},
		{rule: "nor is the root", ruleZone: "*.", zone: ".", name: ".", client: Client{Token: "."}},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := newSnapshot([]*Rule{{Zone: record.MustName(tt.ruleZone), Token: AnyToken, Match: MatchSelf, Allow: Update, Own: true}})
			zone := record.MustName(tt.zone)

			assert.Equal(t, tt.applies, s.Allows(tt.client, Update, zone, "", 0), "sees the zone")
			assert.Equal(t, tt.applies, s.Writer(tt.client, zone).Limited, "is limited to its own records")
			assert.Equal(t, tt.mayChange, s.Allows(tt.client, Update, zone, record.MustName(tt.name), record.TypeA), "may change the name")
		})
	}
}
