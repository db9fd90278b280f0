package bind

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan/plantest"
)

const keytabOption = `tkey-gssapi-keytab "dns.keytab";`

// readWithKeytab reads a configuration whose directory has dns.keytab, for the realm Mixed.Test.
func readWithKeytab(t *testing.T, options, rest string, o plan.Options) (p *plan.Plan, text string) {
	t.Helper()
	dir := plantest.Write(t, map[string]string{
		"named.conf": `options { directory "DIR/var"; allow-transfer { none; }; ` + options + " };" + rest,
		"var/z":      "text",
	})
	table := keytab.New()
	err := table.AddEntry("DNS/ns1.z.test", "Mixed.Test", "password", time.Unix(1, 0), 2, etypeID.AES256_CTS_HMAC_SHA1_96)
	require.NoError(t, err)
	file, err := table.Marshal()
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "var/dns.keytab"), file, 0o600)
	}
	if err == nil {
		p, err = Read(filepath.Join(dir, "named.conf"), o)
	}
	require.NoError(t, err)
	plantest.Check(t, p)
	return p, plantest.Text(p, nil, dir)
}

func TestKerberosGrants(t *testing.T) {
	const (
		forward, reverse = "z.test", "2.0.192.in-addr.arpa"
		machines, hosts  = "'*$@R' --allow update ", "'host/*@R' --allow update "
		overlap          = "overlaps an earlier `deny`"
		unsupportedRHS   = "only supported for PTR records in a whole reverse zone"
	)

	tests := []struct{ zone, policy, rule, remark string }{
		{zone: forward, policy: "grant R ms-self * A AAAA", rule: machines + "--name self --type A --type AAAA"},
		{zone: forward, policy: "grant R. krb5-self . ANY", rule: hosts + "--name self"},
		{zone: forward, policy: "grant r ms-self . A", rule: "'*$@r' --allow update --name self --type A"},
		{zone: forward, policy: "grant * ms-self . A", remark: "invalid principal"},
		{zone: forward, policy: "grant X@R krb5-self . A", remark: "invalid principal"},
		{
			zone:   forward,
			policy: "grant R ms-selfsub . A",
			rule:   machines + "--name self --type A",
			remark: "names below the name of a machine",
		},
		{zone: reverse, policy: "grant R ms-self . PTR", remark: "grants nothing for reverse names"},
		{zone: reverse, policy: "grant R krb5-selfsub . ANY", remark: "grants nothing for reverse names"},
		{zone: "arpa", policy: "grant R krb5-self . ANY", remark: "grants nothing for reverse names"},
		{zone: forward, policy: "grant R ms-subdomain dyn.z.test A", rule: machines + "--name subtree:dyn.z.test. --type A"},
		{zone: reverse, policy: "grant R krb5-subdomain in-addr.arpa PTR", rule: hosts + "--type PTR"},
		{zone: reverse, policy: "grant R ms-subdomain-self-rhs . PTR", rule: machines + "--name self --type PTR"},
		{
			zone:   reverse,
			policy: "grant R krb5-subdomain-self-rhs " + reverse,
			rule:   hosts + "--name self --type PTR",
			remark: "SRV and other types",
		},
		{zone: reverse, policy: "grant R ms-subdomain-self-rhs 1." + reverse + " PTR", remark: unsupportedRHS},
		{zone: reverse, policy: "grant R ms-subdomain-self-rhs . SRV", remark: unsupportedRHS},
		{zone: forward, policy: "grant R ms-subdomain-self-rhs . PTR SRV", remark: unsupportedRHS},

		{zone: forward, policy: "grant dc1$@samdom.test wildcard * A", rule: "'DC1$@SAMDOM.TEST' --allow update --type A"},
		{zone: forward, policy: "grant dc1$@mixed.test zonesub A", rule: "'DC1$@Mixed.Test' --allow update --type A"},
		{zone: forward, policy: "grant Admin@R wildcard *.z.test A", rule: "Admin@R --allow update --name wildcard:*.z.test. --type A"},
		{zone: forward, policy: `grant DNS\047ipa.z.test@R zonesub A`, rule: "DNS/ipa.z.test@R --allow update --type A"},
		{zone: forward, policy: `grant "DNS\047ipa.z.test@R" zonesub A`, rule: "DNS/ipa.z.test@R --allow update --type A"},
		{zone: forward, policy: "grant *$@R zonesub A", remark: "literal character"},
		{zone: forward, policy: "grant pc$@R self . A", remark: "unsupported rule type"},

		{zone: forward, policy: "deny R ms-self . A; grant R ms-subdomain z.test A", remark: overlap},
		{zone: forward, policy: "deny R ms-self . TXT; grant R ms-self . A", rule: machines + "--name self --type A"},
		{
			zone:   forward,
			policy: "deny R ms-subdomain a.z.test; grant R ms-subdomain b.z.test A",
			rule:   machines + "--name subtree:b.z.test. --type A",
		},
		{zone: forward, policy: "deny * name www.z.test; grant R ms-self . A", remark: overlap},
		{zone: forward, policy: "deny *.test wildcard *; grant u@R.TEST zonesub A", remark: overlap},
		{zone: forward, policy: "deny pc$@r zonesub; grant R ms-self . A", remark: overlap},
		{zone: forward, policy: `deny "host\047pc@R" zonesub; grant R krb5-self . A`, remark: overlap},
		{zone: forward, policy: "deny U@r zonesub; grant u@R zonesub A", remark: overlap},
		{zone: forward, policy: "deny guest@R zonesub; grant R ms-self . A", rule: machines + "--name self --type A"},
		{zone: forward, policy: "deny key zonesub; grant R ms-self . A", rule: machines + "--name self --type A"},
		{zone: forward, policy: `deny "local:/socket" external . A; grant R ms-self . A`, remark: "the rest of `update-policy` is skipped"},
		{zone: reverse, policy: "deny * name 1." + reverse + " PTR; grant R ms-subdomain-self-rhs . PTR", remark: overlap},
	}

	for _, tt := range tests {
		t.Run(tt.policy, func(t *testing.T) {
			statement := "zone " + tt.zone + ` { type primary; file "z"; update-policy { ` + tt.policy + "; }; };"
			want := tt.zone + ". z\n"
			if tt.rule != "" {
				want += "  --principal " + tt.rule + "\n"
			}

			p, got := readWithKeytab(t, keytabOption, statement, plan.Options{})

			rules, remark, _ := strings.Cut(got, "!1 ")
			assert.Equal(t, want, rules)
			assert.Contains(t, remark, tt.remark)
			assert.Len(t, p.Remarks, min(len(tt.remark), 1))
		})
	}
}

func TestKeytab(t *testing.T) {
	const (
		policyZone = `zone z.test { type primary; file "z"; update-policy { grant R ms-self . A; }; };`
		rule       = "  --principal '*$@R' --allow update --name self --type A\n"
		views      = "view a { match-clients { 10/8; }; " + policyZone + " }; view b { " + policyZone + " };"
	)

	tests := []struct {
		name, options, rest, want string
		zonesOnly, hasKeytab      bool
	}{
		{name: "relative path", options: keytabOption, hasKeytab: true},
		{name: "views", options: keytabOption, rest: views, want: rule, hasKeytab: true},
		{name: "zones only", options: keytabOption, rest: policyZone, zonesOnly: true},
		{name: "missing", options: `tkey-gssapi-keytab "none";`, want: `!1 keytab "DIR/var/none" is skipped: open`},
		{name: "invalid", options: `tkey-gssapi-keytab "z";`, rest: policyZone, want: rule + "!1 keytab"},
		{name: "credential", options: `tkey-gssapi-credential "DNS/ns1";`, want: "!1 the keys of `tkey-gssapi-credential`"},
		{name: "no option", rest: policyZone, want: "z.test. z\n!1 \"grant R ms-self . A\": named accepts no Kerberos clients"},
		{
			name: "principal in an address match list", options: keytabOption + ` allow-query { !key "pc$@R"; any; };`, rest: policyZone,
			want: "z.test. z\n  --prefix 255.255.255.255/32 --allow query\n", hasKeytab: true,
		},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			p, got := readWithKeytab(t, tt.options, tt.rest, plan.Options{ZonesOnly: tt.zonesOnly})

			assert.Contains(t, got, tt.want)
			assert.Equal(t, tt.hasKeytab, p.Keytab != nil)
		})
	}
}
