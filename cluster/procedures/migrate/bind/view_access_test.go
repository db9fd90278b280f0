package bind

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan/plantest"
	"github.com/eider-dns/eider/store/record"
)

func TestRecursionDoesNotOpenARestrictedZone(t *testing.T) {
	text := planText(t, `
		view guest { match-clients { 192.0.2.0/24; }; };
		view corp { match-clients { 10.0.0.0/8; }; zone "z.test" { type master; file "z"; allow-query { 10.0.0.1; }; }; };`, plan.Options{})

	assert.Regexp(t, `--prefix 10\.0\.0\.1\S* --allow query`, text)
	assert.NotRegexp(t, `192\.0\.2\.0/24.*--allow query`, text)
}

func TestKeyOfOneViewGainsNoRuleOfItsNamesake(t *testing.T) {
	const view = `view %s { match-clients { %s; }; key k { algorithm hmac-sha256; secret "%s"; };
		zone "%[1]s.test" { type master; file "z"; allow-transfer { key k; }; }; };`
	first := fmt.Sprintf(view, "a", "10.0.0.0/8", strings.Repeat("A", 44))
	second := fmt.Sprintf(view, "b", "192.0.2.0/24", strings.Repeat("B", 44))

	text := planText(t, first+second, plan.Options{})

	assert.Equal(t, 1, strings.Count(text, "--key k."), text)
}

func TestAddedZonesOfAViewAreFound(t *testing.T) {
	for view, file := range map[string]string{
		"office": "office.nzf",
		"Office": fmt.Sprintf("%.8x.nzf", sha256.Sum256([]byte("Office"))),
	} {
		t.Run(view, func(t *testing.T) {
			dir := plantest.Write(t, map[string]string{
				"named.conf": `options { directory "DIR"; allow-new-zones yes; }; view ` + view + ` { };`,
				file:         `zone "added.test" { type master; file "z"; };`,
				"z":          "",
			})

			p, err := Read(filepath.Join(dir, "named.conf"), plan.Options{})

			require.NoError(t, err)
			require.Len(t, p.Zones, 1)
			assert.Equal(t, "added.test.", p.Zones[0].Apex.String())
		})
	}
}

func TestMembersOfALocalCatalogAreReported(t *testing.T) {
	const conf = `options { catalog-zones { zone "catalog.test"; }; }; zone "catalog.test" { type master; file "z"; };`

	text := planText(t, conf, plan.Options{})

	assert.Contains(t, text, "the members of catalog catalog.test.")
}

func TestKeysOfASmallerViewAreReported(t *testing.T) {
	const conf = `
		view office { match-clients { 10.0.0.0/8; }; zone "z.test" { type master; file "inner"; dnssec-policy default; }; };
		view public { zone "z.test" { type master; file "z"; dnssec-policy %s; }; };`

	for publicPolicy, want := range map[string]string{"none": "zone z.test.: it is signed", "default": `with the keys of view "public"`} {
		t.Run(publicPolicy, func(t *testing.T) {
			text := planText(t, fmt.Sprintf(conf, publicPolicy), plan.Options{})

			assert.Contains(t, text, want)
		})
	}
}

func TestViewByDestinationClosesLaterViews(t *testing.T) {
	const conf = `
		view public { match-destinations { 192.0.2.1; }; zone "z.test" { type master; file "z"; }; };
		view office { zone "inner.test" { type master; file "z"; }; };`

	text := planText(t, conf, plan.Options{})

	assert.Contains(t, text, "inner.test. z\n  --prefix 255.255.255.255/32 --allow query --hidden\n")
}

func TestViewByDestinationLeavesAnEqualViewOpen(t *testing.T) {
	const conf = `
		view first { match-destinations { 192.0.2.1; }; %s zone "z.test" { type master; file "z"; }; };
		view second { zone "z.test" { type master; file "%s"; }; };`
	tests := []struct {
		name, option, file string
		isClosed           bool
	}{
		{name: "equal zones", file: "z"},
		{name: "other secondaries", option: "allow-transfer { 10/8; };", file: "z"},
		{name: "another file", file: "inner", isClosed: true},
		{name: "another access list", option: "allow-query { 10/8; };", file: "z", isClosed: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			text := planText(t, fmt.Sprintf(conf, tt.option, tt.file), plan.Options{})

			assert.Equal(t, tt.isClosed, strings.Contains(text, "/32 --allow query\n"), text)
		})
	}
}

func TestKeySelectsTheDefaultRecordsFromAnAddressInAView(t *testing.T) {
	const conf = keys + `options { allow-transfer { 10.0.0.7; }; };
		view office { match-clients { !key a; 10/8; }; zone "z.test" { type master; file "inner"; }; };
		view public { match-clients { key a; any; }; zone "z.test" { type master; file "z"; }; };`

	text := planText(t, conf, plan.Options{})

	assert.Contains(t, text, "  --key a. --prefix 10.0.0.7/32 --allow transfer\n")
	assert.Contains(t, text, "  --prefix 10.0.0.7/32 --except-key a. --view office --allow transfer\n")
}

func TestKeyOfAnotherViewGetsNoInsideZone(t *testing.T) {
	const inside = `zone "z.test" { type master; file "inner"; allow-transfer { 10.0.0.7; }; };`
	for name, conf := range map[string]string{
		"match-clients denies it": keys + `view office { match-clients { !key a; 10/8; }; ` + inside + ` }; view public { };`,
		"only that view defines it": `view public { match-clients { key a; }; ` + keys + ` };
			view office { match-clients { 10/8; }; ` + inside + ` };`,
	} {
		t.Run(name, func(t *testing.T) {
			assert.Regexp(t, `--prefix 10\.0\.0\.7/32 --except-key a\..* --allow transfer`, planText(t, conf, plan.Options{}))
		})
	}
}

func TestRecursionDoesNotOpenTheZoneOfAnOffice(t *testing.T) {
	text := planText(t, `
		view guest { match-clients { 192.0.2.0/24; }; recursion yes; };
		view corp { match-clients { 10.0.0.0/8; }; zone "z.test" { type master; file "z"; }; };`, plan.Options{})

	assert.Contains(t, text, "z.test. z\n  --prefix 10.0.0.0/8 --allow query --hidden\n")
}

func TestNameServersGetNotifyIfAnyViewNotifiesThem(t *testing.T) {
	const conf = `options { allow-transfer { none; }; };
		view office { match-clients { 10/8; }; zone "z.test" { type master; file "inner"; %s }; };
		view public { zone "z.test" { type master; file "z"; %s }; };`
	const explicit = "notify explicit; also-notify { 192.0.2.7; };"
	tests := []struct{ name, office, public, want string }{
		{name: "only the office notifies", public: "notify no;"},
		{name: "only the public view notifies", office: "notify no;"},
		{name: "no view notifies", office: "notify no;", public: "notify no;", want: " notify=off"},
		{name: "a list and name servers", public: explicit, want: " notify=192.0.2.7"},
		{name: "only a list", office: explicit, public: "notify no;", want: " notify=only:192.0.2.7"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			assert.Contains(t, planText(t, fmt.Sprintf(conf, tt.office, tt.public), plan.Options{}), "z.test. z"+tt.want+"\n")
		})
	}
}

func TestPrivateDefaultRecordsStayHiddenFromOtherViews(t *testing.T) {
	text := planText(t, `view office { match-clients { 10/8; }; zone "z.test" { type master; file "z"; }; };
		view dmz { match-clients { 192.0.2/24; }; zone "z.test" { type slave; masters { 192.0.2.1; }; }; };`, plan.Options{})

	assert.Contains(t, text, "  --prefix 10.0.0.0/8 --allow query\n")
	assert.Equal(t, 1, strings.Count(text, "--allow query"), text)
}

func TestViewsThatShareAFileKeepTheirNotifyTargets(t *testing.T) {
	const conf = `
		view office { match-clients { 10/8; }; zone "z.test" { type master; file "z"; also-notify { 10.0.0.7; }; }; };
		view public { zone "z.test" { type master; file "z"; also-notify { 192.0.2.7; }; }; };`

	assert.Contains(t, planText(t, conf, plan.Options{}), "notify=192.0.2.7,10.0.0.7\n")
}

func TestViewByDestinationClosesOnlyTheZonesThatDiffer(t *testing.T) {
	const conf = `options { allow-transfer { any; }; allow-update { any; }; };
		view public { match-destinations { 192.0.2.1; }; zone "z.test" { type master; file "z"; }; };
		view office { zone "z.test" { type primary; file "z"; }; zone "inner.test" { type master; file "z"; }; };`

	text := planText(t, conf, plan.Options{})

	assert.Contains(t, text, "inner.test. z\n  --prefix 255.255.255.255/32 --allow query --hidden\n")
	for _, operation := range []string{"query", "transfer", "update"} {
		assert.Equal(t, 1, strings.Count(text, "--allow "+operation), text)
	}
}

func TestMembersOfALocalCatalogBecomeSecondaryZones(t *testing.T) {
	tests := []struct {
		name, property string
		want           map[string][]string
	}{
		{name: "a plain catalog", want: map[string][]string{"member.test.": {"primaries=192.0.2.1"}}},
		{name: "a broken catalog", property: "m.zones PTR second.test.\n", want: map[string][]string{}},
		{name: "a restricted member", property: "allow-query.ext.m.zones APL 1:10.0.0.0/8\n", want: map[string][]string{}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			dir := plantest.Write(t, map[string]string{
				"named.conf": `options { catalog-zones { zone "c.test" default-primaries { 192.0.2.1; } in-memory yes; }; };
					zone "c.test" { type primary; file "DIR/c"; };`,
				"c": "$TTL 60\n@ SOA . . 1 2 3 4 5\n@ NS invalid.\nversion TXT 2\nm.zones PTR member.test.\n" + tt.property,
			})

			p, err := Read(filepath.Join(dir, "named.conf"), plan.Options{})

			require.NoError(t, err)
			members := map[string][]string{}
			for _, z := range p.Zones[1:] {
				members[z.Apex.String()] = z.Settings
			}
			assert.Equal(t, tt.want, members)
		})
	}
}

func TestMembersOfALocalCatalogStayInTheirView(t *testing.T) {
	for name, tt := range map[string]struct {
		inOffice, inPublic string
		wantClients        []string // of the secondary zone
	}{
		"a reference to the catalog": {inPublic: `zone "c.test" { in-view office; };`, wantClients: []string{"[10.0.0.0/8]"}},
		"a forward zone":             {inOffice: `zone "member.test" { type forward; };`},
		"a zone of another view":     {inPublic: `zone "member.test" { type forward; };`},
	} {
		t.Run(name, func(t *testing.T) {
			dir := plantest.Write(t, map[string]string{
				"named.conf": `options { catalog-zones { zone "c.test" default-primaries { 192.0.2.1; }; }; };
					view office { match-clients { 10/8; }; zone "c.test" { type primary; file "DIR/c"; }; ` + tt.inOffice + ` };
					view public { ` + tt.inPublic + ` };`,
				"c": "$TTL 60\n@ SOA . . 1 2 3 4 5\n@ NS invalid.\nversion TXT 2\nm.zones PTR member.test.\n",
			})

			p, err := Read(filepath.Join(dir, "named.conf"), plan.Options{})

			require.NoError(t, err)
			var clients []string
			for _, z := range p.Zones[1:] {
				require.Len(t, z.Rules, 1)
				clients = append(clients, fmt.Sprint(z.Rules[0].Prefixes))
			}
			assert.Equal(t, tt.wantClients, clients)
		})
	}
}

func TestKeyTransfersItsViewBehindAViewByDestination(t *testing.T) {
	const conf = `options { allow-transfer { any; }; };
		key k { algorithm hmac-sha256; secret "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="; };
		view first { match-destinations { 192.0.2.1; }; zone "z.test" { type primary; file "z"; }; };
		view signed { match-clients { key k; }; zone "z.test" { type primary; file "inner"; }; };
		view public { zone "z.test" { type primary; file "z"; }; };`

	assert.Regexp(t, `--key k\. .*--view signed`, planText(t, conf, plan.Options{}))
}

func TestSecondaryZoneThatViewsSelectBySourceIsSkipped(t *testing.T) {
	const conf = `primaries inner source 10.0.0.1 { 192.0.2.1; }; primaries outer { 192.0.2.1; };
		options { transfer-source 192.0.2.53; };
		view office { match-clients { 10/8; }; %s zone "z.test" { type secondary; primaries { %s; }; %s }; };
		view public { zone "z.test" { type secondary; primaries { outer; }; }; };`
	tests := []struct {
		name, inView, primaries, inZone string
		ignore                          []string
		isSkipped                       bool
	}{
		{name: "an inherited source", primaries: "outer"},
		{name: "an equal source", primaries: "outer", inZone: "transfer-source 192.0.2.53;"},
		{name: "another primary", primaries: "10.0.0.2", inZone: "transfer-source 10.0.0.1;"},
		{name: "an ignored source", primaries: "inner", ignore: []string{"transfer-source"}},
		{name: "in the zone", primaries: "outer", inZone: "transfer-source 10.0.0.1;", isSkipped: true},
		{name: "in the view", primaries: "outer", inView: "transfer-source 10.0.0.1;", isSkipped: true},
		{name: "for IPv6", primaries: "outer", inView: "transfer-source-v6 fd00::1;", isSkipped: true},
		{name: "for a server", primaries: "outer", inView: "server 192.0.2.1 { transfer-source 10.0.0.1; };", isSkipped: true},
		{name: "in the list of primaries", primaries: "inner", isSkipped: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			text := planText(t, fmt.Sprintf(conf, tt.inView, tt.primaries, tt.inZone), plan.Options{Ignore: tt.ignore})

			assert.Equal(t, tt.isSkipped, strings.Contains(text, "from different source addresses"), text)
			assert.Equal(t, !tt.isSkipped, strings.Contains(text, "primaries=192.0.2.1"), text)
		})
	}
}

func TestOtherViewsInheritOnlyUpdatesOfTXTRecords(t *testing.T) {
	const conf = keys + `
		view guest { match-clients { 10/8; }; zone "z.test" { type master; file "%s"; }; };
		view office { zone "z.test" { type master; file "z"; %s }; };`
	tests := []struct {
		name, guestFile, rule string
		isKept                bool
	}{
		{name: "all types", guestFile: "guest", rule: "allow-update { key a; };"},
		{name: "addresses", guestFile: "guest", rule: "update-policy { grant a zonesub A TXT; };"},
		{name: "a challenge", guestFile: "guest", rule: "update-policy { grant a name _acme-challenge.z.test. TXT; };", isKept: true},
		{name: "one version", guestFile: "z", rule: "allow-update { key a; };", isKept: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			text := planText(t, fmt.Sprintf(conf, tt.guestFile, tt.rule), plan.Options{})

			assert.Equal(t, tt.isKept, regexp.MustCompile(`(?m)^  --key a\. .*--allow update`).MatchString(text), text)
			assert.Equal(t, !tt.isKept, strings.Contains(text, "since other views would see them"), text)
		})
	}
}

func TestKeysOfOneViewLeaveTheRulesOfOthersIntact(t *testing.T) {
	var definitions, selectors string
	for i := range 20 {
		definitions += fmt.Sprintf(`key k%d { algorithm hmac-sha256; secret "c2VjcmV0"; };`, i)
		selectors += fmt.Sprintf("key k%d; ", i)
	}

	text := planText(t, `view office { match-clients { `+selectors+` 10/8; }; `+definitions+` };
		view public { zone "z.test" { type master; file "z"; allow-transfer { 192.0.2.7; }; }; };`, plan.Options{})

	assert.Regexp(t, `--prefix 192\.0\.2\.7/32 (--except-key \S+ ){20}--allow transfer`, text)
	assert.NotContains(t, text, "255.255.255.255/32 --allow query")
}

func TestLastOfTheMostViewsKeepsItsClients(t *testing.T) {
	var conf string
	for i := 1; i <= record.MaxViews; i++ {
		conf += fmt.Sprintf("view v%d { match-clients { 10.%[1]d/16; }; };", i)
	}

	text := planText(t, conf+"view public { };", plan.Options{})

	assert.Contains(t, text, "view v32 [10.32.0.0/16]\n")
}

func TestNestedListIsEvaluatedOrReported(t *testing.T) {
	for depth, want := range map[int]string{maxLists: "--prefix 10.0.0.7/32 --allow transfer", maxLists + 1: "allows no client"} {
		t.Run(fmt.Sprint(depth), func(t *testing.T) {
			list := strings.Repeat("{ ", depth) + "10/8; " + strings.Repeat("}; ", depth)

			text := planText(t, `view office { match-clients { `+list+` };
				zone "z.test" { type master; file "z"; allow-transfer { 10.0.0.7; }; }; }; view public { };`, plan.Options{})

			assert.Contains(t, text, want)
		})
	}
}

func TestKeyInsideAViewIsExceptedOnlyIfItSelectsAView(t *testing.T) {
	const conf = `acl signers { key A; };
		view office { match-clients { %s 10/8; }; ` + keys + ` };
		view public { zone "z.test" { type master; file "z"; allow-transfer { 192.0.2.7; }; }; };`
	tests := []struct{ name, clients, want string }{
		{name: "no key selects"},
		{name: "a key", clients: "key a;", want: "--except-key a. "},
		{name: "a key in a named list", clients: "signers;", want: "--except-key a. "},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			text := planText(t, fmt.Sprintf(conf, tt.clients), plan.Options{})

			assert.Contains(t, text, "  --prefix 192.0.2.7/32 "+tt.want+"--allow transfer\n")
		})
	}
}

func TestLargestViewNeedsPrefixesOnlyIfAZoneDiffers(t *testing.T) {
	var networks string
	for i := range record.MaxViewPrefixes + 1 {
		networks += fmt.Sprintf("10.%d/16; ", 3*i)
	}
	conf := `view corp { match-clients { ` + networks + ` }; zone "z.test" { type master; file "z"; }; };
		view guest { match-clients { 192.0.2.0/24; }; recursion yes; zone "%s" { type master; file "guest"; }; };`

	t.Run("separate zones", func(t *testing.T) {
		text := planText(t, fmt.Sprintf(conf, "guest.test"), plan.Options{})

		assert.Contains(t, text, "z.test. z\n  --prefix 10.0.0.0/16 ")
		assert.Contains(t, text, "view guest [192.0.2.0/24]\n")
		assert.Equal(t, 1, strings.Count(text, "--prefix 192.0.2.0/24"), "guests may query only their own zone")
	})

	t.Run("two versions of a zone", func(t *testing.T) {
		assert.Contains(t, planText(t, fmt.Sprintf(conf, "z.test"), plan.Options{}), `view "corp" needs 65 prefixes`)
	})
}
