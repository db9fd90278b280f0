package bind

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"

	"github.com/eider-dns/eider/cluster/takeover/plan"
	"github.com/eider-dns/eider/cluster/takeover/plan/plantest"
	"github.com/eider-dns/eider/store/record"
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
	if err := table.AddEntry("DNS/ns1.z.test", "Mixed.Test", "password", time.Unix(1, 0), 2, etypeID.AES256_CTS_HMAC_SHA1_96); err != nil {
		t.Fatal(err)
	}
	file, err := table.Marshal()
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "var/dns.keytab"), file, 0o600)
	}
	if err == nil {
		p, err = Read(filepath.Join(dir, "named.conf"), o)
	}
	if err != nil {
		t.Fatal(err)
	}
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
	for _, tt := range []struct{ zone, policy, rule, remark string }{
		{forward, "grant R ms-self * A AAAA", machines + "--owner self --type A --type AAAA", ""},
		{forward, "grant R. krb5-self . ANY", hosts + "--owner self", ""},
		{forward, "grant r ms-self . A", "'*$@r' --allow update --owner self --type A", ""},
		{forward, "grant * ms-self . A", "", "invalid principal"},
		{forward, "grant X@R krb5-self . A", "", "invalid principal"},
		{forward, "grant R ms-selfsub . A", machines + "--owner self --type A", "names below the name of a machine"},
		{reverse, "grant R ms-self . PTR", "", "grants nothing for reverse names"},
		{reverse, "grant R krb5-selfsub . ANY", "", "grants nothing for reverse names"},
		{"arpa", "grant R krb5-self . ANY", "", "grants nothing for reverse names"},
		{forward, "grant R ms-subdomain dyn.z.test A", machines + "--owner subtree:dyn.z.test. --type A", ""},
		{reverse, "grant R krb5-subdomain in-addr.arpa PTR", hosts + "--type PTR", ""},
		{reverse, "grant R ms-subdomain-self-rhs . PTR", machines + "--owner self --type PTR", ""},
		{reverse, "grant R krb5-subdomain-self-rhs " + reverse, hosts + "--owner self --type PTR", "SRV and other types"},
		{reverse, "grant R ms-subdomain-self-rhs 1." + reverse + " PTR", "", unsupportedRHS},
		{reverse, "grant R ms-subdomain-self-rhs . SRV", "", unsupportedRHS},
		{forward, "grant R ms-subdomain-self-rhs . PTR SRV", "", unsupportedRHS},

		{forward, "grant dc1$@samdom.test wildcard * A", "'DC1$@SAMDOM.TEST' --allow update --type A", ""},
		{forward, "grant dc1$@mixed.test zonesub A", "'DC1$@Mixed.Test' --allow update --type A", ""},
		{forward, "grant Admin@R wildcard *.z.test A", "Admin@R --allow update --owner wildcard:*.z.test. --type A", ""},
		{forward, `grant DNS\047ipa.z.test@R zonesub A`, "DNS/ipa.z.test@R --allow update --type A", ""},
		{forward, `grant "DNS\047ipa.z.test@R" zonesub A`, "DNS/ipa.z.test@R --allow update --type A", ""},
		{forward, "grant *$@R zonesub A", "", "literal character"},
		{forward, "grant pc$@R self . A", "", "unsupported rule type"},

		{forward, "deny R ms-self . A; grant R ms-subdomain z.test A", "", overlap},
		{forward, "deny R ms-self . TXT; grant R ms-self . A", machines + "--owner self --type A", ""},
		{forward, "deny R ms-subdomain a.z.test; grant R ms-subdomain b.z.test A", machines + "--owner subtree:b.z.test. --type A", ""},
		{forward, "deny * name www.z.test; grant R ms-self . A", "", overlap},
		{forward, "deny *.test wildcard *; grant u@R.TEST zonesub A", "", overlap},
		{forward, "deny pc$@r zonesub; grant R ms-self . A", "", overlap},
		{forward, `deny "host\047pc@R" zonesub; grant R krb5-self . A`, "", overlap},
		{forward, "deny U@r zonesub; grant u@R zonesub A", "", overlap},
		{forward, "deny guest@R zonesub; grant R ms-self . A", machines + "--owner self --type A", ""},
		{forward, "deny key zonesub; grant R ms-self . A", machines + "--owner self --type A", ""},
		{forward, `deny "local:/socket" external . A; grant R ms-self . A`, "", "the rest of `update-policy` is skipped"},
		{reverse, "deny * name 1." + reverse + " PTR; grant R ms-subdomain-self-rhs . PTR", "", overlap},
	} {
		t.Run(tt.policy, func(t *testing.T) {
			statement := "zone " + tt.zone + ` { type primary; file "z"; update-policy { ` + tt.policy + "; }; };"
			p, got := readWithKeytab(t, keytabOption, statement, plan.Options{})
			want := tt.zone + ". z\n"
			if tt.rule != "" {
				want += "  --principal " + tt.rule + "\n"
			}
			rules, remark, _ := strings.Cut(got, "!1 ")
			if rules != want || !strings.Contains(remark, tt.remark) || len(p.Remarks) != min(len(tt.remark), 1) {
				t.Errorf("got\n%s\nwant\n%s%s", got, want, tt.remark)
			}
		})
	}
}

func TestKeytab(t *testing.T) {
	const (
		policyZone = `zone z.test { type primary; file "z"; update-policy { grant R ms-self . A; }; };`
		rule       = "  --principal '*$@R' --allow update --owner self --type A\n"
		views      = "view a { match-clients { 10/8; }; " + policyZone + " }; view b { " + policyZone + " };"
	)
	for _, tt := range []struct {
		name, options, rest, want string
		zonesOnly, hasKeytab      bool
		level                     uint16
	}{
		{name: "relative path", options: keytabOption, hasKeytab: true, level: record.KerberosLevel},
		{name: "views", options: keytabOption, rest: views, want: rule, hasKeytab: true, level: record.KerberosLevel},
		{name: "zones only", options: keytabOption, rest: policyZone, zonesOnly: true},
		{name: "missing", options: `tkey-gssapi-keytab "none";`, want: `!1 keytab "DIR/var/none" is skipped: open`},
		{name: "invalid", options: `tkey-gssapi-keytab "z";`, rest: policyZone, want: rule + "!1 keytab", level: record.KerberosLevel},
		{name: "credential", options: `tkey-gssapi-credential "DNS/ns1";`, want: "!1 the keys of `tkey-gssapi-credential`"},
		{name: "no option", rest: policyZone, want: "z.test. z\n!1 \"grant R ms-self . A\": named accepts no Kerberos clients"},
		{
			name: "principal in an address match list", options: keytabOption + ` allow-query { !key "pc$@R"; any; };`, rest: policyZone,
			want: "z.test. z\n  --prefix 255.255.255.255/32 --allow query\n", hasKeytab: true, level: record.KerberosLevel,
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p, got := readWithKeytab(t, tt.options, tt.rest, plan.Options{ZonesOnly: tt.zonesOnly})
			if !strings.Contains(got, tt.want) || (p.Keytab != nil) != tt.hasKeytab || p.Level != tt.level {
				t.Errorf("keytab %v, level %d, plan\n%s\nwant\n%s", p.Keytab != nil, p.Level, got, tt.want)
			}
		})
	}
}
