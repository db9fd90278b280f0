package accesscmd

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/monitor/audit"
)

// listedRules are as `eider acl list` prints them.
var listedRules = []string{
	`--zone '*' --key ns2. --allow transfer`,
	`--zone a\044b.test.,c.test. --prefix 10.0.0.0/8 --prefix ::1/128 --except-key k. --tls --allow transfer`,
	`--zone a.test. --group 'DNS admins' --allow update --name subtree:a.test. --type A --type TXT`,
	`--zone a.test. --principal 'DC1$@EXAMPLE.COM' --allow update --own --shared --expires 8d`,
	`--zone a.test. --token acme --allow update --narrow=false --name exact:www.a.test.`,
	`--zone a.test. --group $'it\047s #1' --allow update`,
}

func TestListedRulesParseAsTheyArePrinted(t *testing.T) {
	for _, text := range listedRules {
		rule, err := newRuleParser()(text + audit.DormantMark + "a.test.")

		require.NoError(t, err, text)
		assert.Equal(t, text, audit.RuleText(&rule))
	}
}

func TestRuleTextThatCouldAllowMoreIsRefused(t *testing.T) {
	for _, tt := range []struct{ options, reason string }{
		{options: "--type", reason: "--type needs a value"},
		{options: "--type ,", reason: "--type needs a value"},
		{options: "--name '' --own", reason: "--name needs a value"},
		{options: "--key other", reason: "--key is given twice"},
		{options: "--own=maybe", reason: "use true or false"},
		{options: "--type A TXT", reason: `unknown option "TXT"`},
		{options: "--name 'www", reason: "within quotes"},
		{options: "--prefix 203.0.113.0/2", reason: "would be the network 192.0.0.0/2"},
		{options: "--prefix ::ffff:203.0.113.0/98", reason: "would be the network 192.0.0.0/2"},
	} {
		_, err := newRuleParser()("--zone a.test --key k --allow update " + tt.options)

		assert.ErrorContains(t, err, tt.reason, tt.options)
	}
}

func FuzzRuleText(f *testing.F) {
	for _, text := range listedRules {
		f.Add(text)
	}

	parse := newRuleParser()
	f.Fuzz(func(t *testing.T, text string) {
		if rule, err := parse(text); err == nil {
			assert.NoError(t, rule.Check())
		}
	})
}
