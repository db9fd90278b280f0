package access

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

func TestHostOfPrincipal(t *testing.T) {
	for principal, want := range map[Principal]string{
		"PC1$@EXAMPLE.COM": "pc1.example.com.", "host/PC1.example.org@EXAMPLE.COM": "pc1.example.org.",
		"pc1@EXAMPLE.COM": "", "$@EXAMPLE.COM": "", "a.b$@EXAMPLE.COM": "", "_msdcs$@EXAMPLE.COM": "", "*$@EXAMPLE.COM": "",
		"HTTP/pc1.example.com@EXAMPLE.COM": "", "host/pc1@EXAMPLE.COM": "", "host/a.example.com/b@EXAMPLE.COM": "",
		"host/1.2.0.192.in-addr.arpa@EXAMPLE.COM": "", "MÜLLER$@EXAMPLE.COM": "",
	} {
		if got := principal.Host(); (got == "") != (want == "") || (got != "" && got.String() != want) {
			t.Errorf("%s: got %q, want %q", principal, got, want)
		}
	}
}

func TestKerberosRulesMatchOnlyTheirPrincipals(t *testing.T) {
	zone := record.MustName("a.test.")
	from := netip.MustParseAddr("192.0.2.1")
	clients := []Client{
		{Principal: "PC1$@A.TEST"},
		{Principal: "host/pc1.a.test@A.TEST"},
		{Principal: "alice@A.TEST"},
		{Principal: "PC1$@B.TEST"},
		{Key: record.MustName("pc1.a.test.")},
		{Token: "pc1.a.test"},
		{},
	}
	for text, want := range map[string]string{
		`"realm":"A.TEST"`: "yyy----", `"realm":"a.test"`: "-------", `"realm":"A.TEST","owner":"self"`: "yy-----",
		`"principal":"pc1$@A.TEST"`: "y------", `"principal":"Alice@A.TEST"`: "-------", `"principal":"*$@A.TEST"`: "y------",
		`"principal":"host/*@A.TEST"`: "-y-----", `"realm":"A.TEST","prefixes":["10.0.0.0/8"]`: "-------",
	} {
		value := []byte(`{"zone":"a.test","allow":["update"],` + text + "}")
		rules := []*Rule{decodeEffectiveRule(0, value)}
		if rules[0] == nil || ruleLevel(value) != record.KerberosLevel {
			t.Fatalf("%s is invalid, or needs no feature level", text)
		}
		for i := range maxUnindexedRules + 1 { // without and with an index
			got := ""
			for _, client := range clients {
				client.From = from
				got += map[bool]string{true: "y", false: "-"}[newSnapshot(rules).Allows(client, Update, zone, "\x03pc1"+zone, record.TypeA)]
			}
			if got != want {
				t.Errorf("%s among %d rules: got %s, want %s", text, len(rules), got, want)
			}
			rules = append(rules, &Rule{ID: i + 2, Zone: zone, Allow: Update, Realm: fmt.Sprint("OTHER", i)})
		}
	}
}

func TestInvalidKerberosRules(t *testing.T) {
	for text, want := range map[string]string{
		`"principal":"alice"`: "NAME@REALM", `"principal":"DC*@A"`: "only patterns", `"principal":"alice@A","owner":"self"`: "neither",
		`"realm":"a@B"`: "invalid realm", `"realm":"A","key":"k"`: "only have one",
		`"realm":"A","allow":["transfer"]`:          "only allow updates",
		`"realm":"A","own":true,"replace_ptr":true`: "--replace-ptr", `"realm":"A","owner":"self","replace_ptr":true`: "--replace-ptr",
	} {
		err := json.Unmarshal([]byte(`{"zone":"a.test","allow":["update"],`+text+"}"), new(Rule))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestListedTypesIncludeThePTRRecordOfAMachine(t *testing.T) {
	zone := record.MustName("2.0.192.in-addr.arpa.")
	s := newSnapshot([]*Rule{{Zone: zone, Realm: "A.TEST", Allow: Update, Match: MatchSelf}})
	for _, tt := range []struct {
		rule      string
		principal Principal
		name      record.Name
		want      []record.Type
	}{
		{"a machine", "PC1$@A.TEST", zone.Below("1"), []record.Type{record.TypePTR}},
		{"a name that is not that of an address", "PC1$@A.TEST", zone, nil},
		{"a user", "alice@A.TEST", zone.Below("1"), nil},
		{"another realm", "PC1$@B.TEST", zone.Below("1"), nil},
	} {
		if got := s.ListedTypes(Client{Principal: tt.principal}, zone, tt.name); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.rule, got, tt.want)
		}
	}
}
