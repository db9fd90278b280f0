package bind

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/takeover/plan"
	"github.com/eider-dns/eider/cluster/takeover/plan/plantest"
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

	for publicPolicy, want := range map[string]string{"none": "all clients get it unsigned", "default": `with the keys of view "public"`} {
		t.Run(publicPolicy, func(t *testing.T) {
			text := planText(t, fmt.Sprintf(conf, publicPolicy), plan.Options{})

			assert.Contains(t, text, want)
		})
	}
}

func TestClientsThatReachALaterViewAreReported(t *testing.T) {
	const conf = `
		view public { match-destinations { 192.0.2.1; }; zone "z.test" { type master; file "z"; }; };
		view office { zone "inner.test" { type master; file "z"; }; };`

	text := planText(t, conf, plan.Options{})

	assert.Contains(t, text, "its clients get the zones and records of later views")
}
