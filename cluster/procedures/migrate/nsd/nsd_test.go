package nsd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan/plantest"
)

const preamble = "server:\n zonesdir: DIR\n zonelistfile: DIR/zone.list\nkey:\n name: k\n algorithm: hmac-sha256\n secret: \"c2VjcmV0\"\n"

const defaultNotify = "without `notify`, NSD sends no NOTIFY; Eider notifies the name servers\n"

func TestRead(t *testing.T) {
	for _, tt := range []struct{ rule, text, want string }{
		{
			"nested patterns and a file name pattern",
			"pattern: name: a provide-xfr: 10.0.0.0/8 k\npattern: name: b include-pattern: a zonefile: \"%1/%z/%s.zone\"\n" +
				"zone: name: example.org include-pattern: b notify: 192.0.2.1@5353 k notify: 192.0.2.2 NOKEY",
			"example.org. example.org.zone notify=only:192.0.2.1@5353%k,192.0.2.2\n  --key k. --prefix 10.0.0.0/8 --allow transfer\n",
		},
		{
			"BLOCKED takes precedence at any position",
			"zone:\n name: z\n zonefile: z\n provide-xfr: 192.0.2.0/30 NOKEY\n provide-xfr: 192.0.2.1 BLOCKED",
			"z. z\n  --prefix 192.0.2.0/32 --prefix 192.0.2.2/31 --allow transfer\n~8 " + defaultNotify,
		},
		{
			"ranges and masks",
			"zone:\n name: z\n zonefile: z\n provide-xfr: 192.0.2.2-192.0.2.3 NOKEY\n provide-xfr: 10.0.0.0&255.0.0.0 NOKEY",
			"z. z\n  --prefix 10.0.0.0/8 --prefix 192.0.2.2/31 --allow transfer\n~8 " + defaultNotify,
		},
		{
			"a range that NSD interprets differently", "zone:\n name: z\n zonefile: z\n provide-xfr: 192.0.2.254-192.0.3.0 NOKEY",
			"z. z\n  --prefix 192.0.2.254/31 --prefix 192.0.3.0/32 --allow transfer\n" +
				"~11 `192.0.2.254-192.0.3.0` is imported as the whole range; " +
				"some versions of NSD compare addresses differently and deny part of it\n~8 " + defaultNotify,
		},
		{
			"source port or client certificate",
			"zone:\n name: z\n zonefile: z\n provide-xfr: 10.0.0.0/8@53 NOKEY\n provide-xfr: 10.0.0.0/8 k cert\n" +
				" provide-xfr: 10.0.0.0/8 NOKEY cert",
			"z. z\n!11 `provide-xfr` is limited to source port 53, which access rules cannot express\n" +
				"!12 `provide-xfr` requires the certificate of \"cert\", which access rules cannot express\n" +
				"!13 `provide-xfr` requires the certificate of \"cert\", which access rules cannot express\n",
		},
		{
			"all queries blocked", "zone:\n name: z\n zonefile: z\n allow-query: 0.0.0.0/0 BLOCKED\n allow-query: ::0/0 BLOCKED",
			"z. z\n  --prefix 255.255.255.255/32 --allow query\n",
		},
		{
			"an invalid blocked address", "zone:\n name: z\n zonefile: z\n allow-query: 10.0.0.0/8 NOKEY\n allow-query: eth0 BLOCKED",
			"z. z\n  --prefix 255.255.255.255/32 --allow query\n!12 invalid address \"eth0\", so `allow-query` allows no client\n",
		},
		{
			"tls-auth-xfr-only", "server:\n tls-auth-xfr-only: yes\nzone:\n name: z\n zonefile: z\n provide-xfr: 10.0.0.0/8 NOKEY",
			"z. z\n!9 `tls-auth-xfr-only` in server has no equivalent access rule; denied to all clients: transfer\n",
		},
		{
			"an unknown access attribute closes the zone", "zone:\n name: z\n zonefile: z\n allow-geo: DE\n provide-xfr: 10.0.0.0/8 NOKEY",
			"z. z\n  --prefix 255.255.255.255/32 --allow query\n" +
				"!11 `allow-geo` in zone is unknown; denied to all clients: update, transfer, notify, query\n",
		},
		{
			"missing space after a colon", "zone:\n name: z\n zonefile: z allow-query:10.0.0.0/8 NOKEY",
			"ERROR DIR/nsd.conf:10: unexpected \"allow-query:10.0.0.0/8\" after \"zonefile:\"; " +
				"an attribute name must end with a colon and a space",
		},
		{
			"a catalog with restricted member zones",
			"pattern:\n name: p\n allow-query: 10.0.0.0/8 NOKEY\nzone:\n name: c\n" +
				" request-xfr: 192.0.2.1 NOKEY\n catalog: consumer\n catalog-member-pattern: p",
			"c. . primaries=192.0.2.1\n!10 member zones of catalog c.: queries to them are restricted, but Eider would allow all clients\n",
		},
		{
			"a secondary with a TLS primary",
			"tls-auth:\n name: t\n auth-domain-name: ns1.example.net\nzone:\n name: z\n zonefile: z\n" +
				" request-xfr: AXFR 192.0.2.1@5353 k\n request-xfr: 2001:db8:: NOKEY t",
			"z. . primaries=192.0.2.1@5353%k,tls://2001:db8::#ns1.example.net\n",
		},
		{
			"unknown key", "zone:\n name: z\n zonefile: z\n provide-xfr: ::/0 other",
			"z. z\n!11 key \"other\" is not imported, nor are the settings that use it\n",
		},
		{
			"zones added by nsd-control", "pattern:\n name: p\n zonefile: \"%s\"\ninclude: \"more/*.conf\"",
			"inc. inc\nadded.test. added.test\n",
		},
		{"a value before any attribute", "", "ERROR DIR/nsd.conf:1: unexpected \"x\"; expected a section such as \"server:\" or \"zone:\""},
		{
			"an attribute outside any section", "",
			"ERROR DIR/nsd.conf:1: \"zonefile:\" is outside any section, such as \"server:\" or \"zone:\"",
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			text := preamble + tt.text
			if strings.Contains(tt.want, "\"x\"") {
				text = "x"
			} else if strings.Contains(tt.want, "outside any section") {
				text = "zonefile: z"
			}
			files := map[string]string{"nsd.conf": text, "more/a.conf": "zone:\n name: inc\n zonefile: inc\n"}
			if strings.Contains(tt.want, "added") {
				files["zone.list"] = "# NSD zone list\n# name pattern\nadd added.test p\ndel gone.test p\n"
			}
			dir := plantest.Write(t, files)
			p, err := Read(filepath.Join(dir, "nsd.conf"), plan.Options{})
			got := plantest.Text(p, err, dir)
			assert.Equal(t, tt.want, got, "got\n%s\nwant\n%s", got, tt.want)
		})
	}
}

// The default zonesdir depends on the operating system.
func TestDefaultDirectories(t *testing.T) {
	for conf, want := range map[string]string{
		"/etc/nsd/nsd.conf":           "/etc/nsd/z",
		"/var/nsd/etc/nsd.conf":       "/var/nsd/zones/z",
		"/usr/local/etc/nsd/nsd.conf": "/usr/local/etc/nsd/z",
	} {
		t.Run(conf, func(t *testing.T) {
			dir := plantest.Write(t, map[string]string{conf: "zone: name: z zonefile: z"})

			p, err := Read(dir+conf, plan.Options{Files: plan.Files{Root: dir}})

			require.NoError(t, err)
			require.Len(t, p.Zones, 1)
			assert.Equal(t, dir+want, p.Zones[0].File)
		})
	}
}

// Patterns that would expand to billions of attributes are rejected quickly.
func TestExponentialPatterns(t *testing.T) {
	text := preamble + "zone: name: z include-pattern: p0\n"
	for i := range 40 {
		text += fmt.Sprintf("pattern: name: p%d include-pattern: p%d include-pattern: p%d\n", i, i+1, i+1)
	}
	dir := plantest.Write(t, map[string]string{"nsd.conf": text})
	p, err := Read(filepath.Join(dir, "nsd.conf"), plan.Options{})
	assert.Contains(t, plantest.Text(p, err, dir), "more than 10000 attributes")
}

// No input causes a panic or an invalid plan.
func FuzzRead(f *testing.F) {
	f.Add("key: name: k algorithm: hmac-sha256 secret: c2VjcmV0\n" +
		"zone: name: z zonefile: \"%s\" provide-xfr: 10.0.0.0&255.0.0.0 k notify: ::1@5 k")
	f.Add("pattern: name: p include-pattern: p zone: name: z include-pattern: p request-xfr: AXFR 192.0.2.1 NOKEY t")
	f.Fuzz(func(t *testing.T, text string) {
		path := filepath.Join(t.TempDir(), "nsd.conf")
		text = strings.ReplaceAll(text, "include:", "")
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		if p, err := Read(path, plan.Options{Files: plan.Files{Root: filepath.Dir(path)}}); err == nil {
			plantest.Check(t, p)
		}
	})
}
