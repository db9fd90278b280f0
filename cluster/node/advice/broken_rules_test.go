package advice

import (
	"context"
	"net/netip"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestRuleIsBrokenWithoutItsViewOrCredential(t *testing.T) {
	network := []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}
	key := &tsig.Key{Name: record.MustName("dhcp."), Algorithm: tsig.SHA256, MinMAC: 32, Secret: make([]byte, 32)}
	tests := []struct {
		name     string
		rule     access.Rule
		losesKey bool
		cause    string // empty: the rule works
	}{
		{name: "an existing view", rule: access.Rule{Prefixes: network, View: "office"}},
		{name: "a missing view", rule: access.Rule{Prefixes: network, View: "gone"}, cause: "rule 1 names the view gone"},
		{name: "an existing key", rule: access.Rule{Key: key.Name}},
		{name: "a missing key", rule: access.Rule{Key: key.Name}, losesKey: true, cause: "the key dhcp."},
		{name: "a missing token", rule: access.Rule{Token: "ci"}, cause: "the token ci"},
		{name: "all tokens", rule: access.Rule{Token: access.AnyToken, Match: access.MatchSelf}},
		{name: "a missing user", rule: access.Rule{User: "ann"}, cause: "the user ann"},
		{name: "a user of an identity provider", rule: access.Rule{User: tokens.SSOPrefix + "ann"}},
		{name: "a realm without a keytab", rule: access.Rule{Realm: "EXAMPLE.ORG"}, cause: "the realm EXAMPLE.ORG"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := storetest.New(t)
			s.Must(record.SetSettingOp(record.SettingView, []byte(`{"name":"office"}`)))
			path := filepath.Join(t.TempDir(), "secret.key")
			require.NoError(t, access.Init(path))
			editor := &access.Editor{
				Secret: access.NewSecret(path), View: func() access.View { return s.View() },
				Propose: func(_ context.Context, changes []record.Change) ([]record.Result, error) {
					return s.Apply(changes...), nil
				},
			}
			_, err := editor.AddKey(t.Context(), key)
			require.NoError(t, err)

			tt.rule.Zone = record.MustName("example.org.")
			tt.rule.Allow = access.Update
			_, _, err = editor.AddRule(t.Context(), tt.rule)
			require.NoError(t, err)
			if tt.losesKey { // no command removes a key that has a rule
				s.Must(record.DeleteSettingOp(record.SettingKeys))
			}
			view := s.View()
			defer view.Close()

			broken := BrokenRules(State{View: view, Access: access.NewCache(editor.Secret), Secret: editor.Secret})

			if tt.cause == "" {
				assert.Empty(t, broken)
				return
			}
			require.Len(t, broken, 1)
			assert.Contains(t, broken[0].Cause, tt.cause)
		})
	}
}
