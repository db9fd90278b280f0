package access

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

func TestHostOfPrincipal(t *testing.T) {
	assert.Equal(t, "pc1.example.com.", Principal("PC1$@EXAMPLE.COM").Host().String())
	assert.Equal(t, "pc1.example.org.", Principal("host/PC1.example.org@EXAMPLE.COM").Host().String())
}

func TestPrincipalsWithoutHost(t *testing.T) {
	for _, principal := range []Principal{
		"pc1@EXAMPLE.COM", "$@EXAMPLE.COM", "a.b$@EXAMPLE.COM", "_msdcs$@EXAMPLE.COM", "*$@EXAMPLE.COM",
		"HTTP/pc1.example.com@EXAMPLE.COM", "host/pc1@EXAMPLE.COM", "host/a.example.com/b@EXAMPLE.COM",
		"host/1.2.0.192.in-addr.arpa@EXAMPLE.COM", "MÜLLER$@EXAMPLE.COM",
	} {
		assert.Empty(t, principal.Host(), "%s", principal)
	}
}

func TestKerberosRulesMatchOnlyTheirPrincipals(t *testing.T) {
	zone := record.MustName("a.test.")
	from := netip.MustParseAddr("192.0.2.1")
	clients := map[string]Client{
		"machine":     {Principal: "PC1$@A.TEST"},
		"host":        {Principal: "host/pc1.a.test@A.TEST"},
		"user":        {Principal: "alice@A.TEST"},
		"other realm": {Principal: "PC1$@B.TEST"},
		"key":         {Key: record.MustName("pc1.a.test.")},
		"token":       {Token: "pc1.a.test"},
		"anonymous":   {},
	}

	allowedByRule := map[string][]string{
		`"realm":"A.TEST"`:                           {"machine", "host", "user"},
		`"realm":"a.test"`:                           nil,
		`"realm":"A.TEST","owner":"self"`:            {"machine", "host"},
		`"principal":"pc1$@A.TEST"`:                  {"machine"},
		`"principal":"Alice@A.TEST"`:                 nil,
		`"principal":"*$@A.TEST"`:                    {"machine"},
		`"principal":"host/*@A.TEST"`:                {"host"},
		`"realm":"A.TEST","prefixes":["10.0.0.0/8"]`: nil,
	}

	for text, want := range allowedByRule {
		t.Run(text, func(t *testing.T) {
			value := []byte(`{"zone":"a.test","allow":["update"],` + text + "}")
			rules := []*Rule{decodeEffectiveRule(0, value)}
			require.NotNil(t, rules[0])

			for i := range maxUnindexedRules + 1 { // without and with an index
				var allowed []string
				for name, client := range clients {
					client.From = from
					if newSnapshot(rules).Allows(client, Update, zone, zone.Below("pc1"), record.TypeA) {
						allowed = append(allowed, name)
					}
				}
				assert.ElementsMatch(t, want, allowed, "with %d rules", len(rules))

				rules = append(rules, &Rule{ID: i + 2, Zone: zone, Allow: Update, Realm: fmt.Sprint("OTHER", i)})
			}
		})
	}
}

func TestInvalidKerberosRules(t *testing.T) {
	for text, want := range map[string]string{
		`"principal":"alice"`:                           "NAME@REALM",
		`"principal":"DC*@A"`:                           "only patterns",
		`"principal":"alice@A","owner":"self"`:          "neither",
		`"realm":"a@B"`:                                 "invalid realm",
		`"realm":"A","key":"k"`:                         "only have one",
		`"realm":"A","allow":["transfer"]`:              "only allow updates",
		`"realm":"A","own":true,"replace_ptr":true`:     "--replace-ptr",
		`"realm":"A","owner":"self","replace_ptr":true`: "--replace-ptr",
	} {
		err := json.Unmarshal([]byte(`{"zone":"a.test","allow":["update"],`+text+"}"), new(Rule))
		assert.ErrorContains(t, err, want, text)
	}
}

func TestListedTypesIncludeThePTRRecordOfAMachine(t *testing.T) {
	zone := record.MustName("2.0.192.in-addr.arpa.")
	s := newSnapshot([]*Rule{{Zone: zone, Realm: "A.TEST", Allow: Update, Match: MatchSelf}})
	tests := []struct {
		rule      string
		principal Principal
		name      record.Name
		want      []record.Type
	}{
		{rule: "a machine", principal: "PC1$@A.TEST", name: zone.Below("1"), want: []record.Type{record.TypePTR}},
		{rule: "a name that is not that of an address", principal: "PC1$@A.TEST", name: zone, want: nil},
		{rule: "a user", principal: "alice@A.TEST", name: zone.Below("1"), want: nil},
		{rule: "another realm", principal: "PC1$@B.TEST", name: zone.Below("1"), want: nil},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			assert.Equal(t, tt.want, s.ListedTypes(Client{Principal: tt.principal}, zone, tt.name))
		})
	}
}
