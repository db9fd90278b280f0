package bind

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan/plantest"
)

// The zones of dlz and dyndb are reported as missing, and the other zones stay open.
func TestZoneSourcesCloseNoZone(t *testing.T) {
	const zone = `zone "z.test" { type primary; file "z"; };`
	for _, source := range []string{
		`dlz "AD DNS Zone" { database "dlopen /usr/lib/samba/bind9/dlz_bind9_18.so"; };`,
		`dyndb "ipa" "/usr/lib64/bind/ldap.so" { uri "ldapi://%2fvar%2frun%2fslapd.socket"; base "cn=dns,dc=test"; auth_method "sasl"; };`,
	} {
		keyword := strings.Fields(source)[0]
		for place, conf := range map[string]string{"at the top": source + zone, "in a view": `view "v" { ` + source + zone + " };"} {
			t.Run(keyword+" "+place, func(t *testing.T) {
				p, text := readWithKeytab(t, "", conf, plan.Options{})

				require.Len(t, p.Zones, 1)
				assert.Zero(t, p.Zones[0].Closed)
				assert.Empty(t, p.Zones[0].Rules)
				assert.Equal(t, 1, strings.Count(text, "!1 the zones that `"+keyword+"`"), text)
			})
		}
	}
}

// A copy of a server's files needs no working directory, and ours does not replace it.
func TestCopyWithoutWorkingDirectory(t *testing.T) {
	if _, err := plan.LookPath(compileProgram); err != nil {
		t.Skipf("%v (Debian: bind9-utils)", err)
	}
	const records = "$TTL 60\n@ SOA ns.example. h.example. 1 2 3 4 5\n@ NS ns.example.\n"
	root := plantest.Write(t, map[string]string{
		"etc/named.conf": `zone "a.test" { type primary; file "/etc/a"; }; zone "b.test" { type primary; file "/etc/b"; };`,
		"etc/a":          records + "www A 192.0.2.1\nother.example. A 192.0.2.2\n",
		"etc/b":          records + "$INCLUDE more\n",
		"more":           "www A 192.0.2.3\n",
	})
	t.Chdir(root)
	p, err := Read(filepath.Join(root, "etc/named.conf"), plan.Options{Files: plan.Files{Root: root}})
	require.NoError(t, err)
	require.Len(t, p.Zones, 2)
	content, err := p.Zones[0].Text(t.Context())
	require.NoError(t, err)
	assert.Contains(t, string(content), "192.0.2.1")
	text, err := p.Zones[1].Text(t.Context())
	assert.Error(t, err, "a file of the current directory was included: %s", text)
}

// The included files of a copy are those in the copy, also if this host has files with the same paths.
func TestIncludesStayInTheCopy(t *testing.T) {
	if _, err := plan.LookPath(compileProgram); err != nil {
		t.Skipf("%v (Debian: bind9-utils)", err)
	}
	host := plantest.Write(t, map[string]string{"both": "www A 192.0.2.66\n", "missing": "www A 192.0.2.66\n"})
	for _, tt := range []struct{ rule, line, want string }{
		{"absolute", "$INCLUDE " + host + "/both", "www.a.test. 60 IN A 192.0.2.1"},
		{"quoted, with an origin", `$include "/etc/two words" sub ; comment`, "www.sub.a.test. 60 IN A 192.0.2.2"},
		{"below a relative one", "$INCLUDE nested\n$INCLUDE nested sub", "www.sub.a.test. 60 IN A 192.0.2.1"},
		{"only on the host", "$INCLUDE " + host + "/missing", "no such file"},
		{"errors name the original", "$INCLUDE nested\nwww A wrong", "/etc/a:5"},
	} {
		root := plantest.Write(t, map[string]string{
			"etc/named.conf": `options { directory "/var"; }; zone "a.test" { type primary; file "/etc/a"; };`,
			"etc/a":          "$TTL 60\n@ SOA ns.example. h.example. 1 2 3 4 5\n@ NS ns.example.\n" + tt.line + "\n",
			"etc/two words":  "www A 192.0.2.2\n",
			"var/nested":     "$INCLUDE " + host + "/both\n",
			host + "/both":   "www A 192.0.2.1\n",
		})
		p, err := Read(filepath.Join(root, "etc/named.conf"), plan.Options{Files: plan.Files{Root: root}})
		require.NoError(t, err)
		require.Len(t, p.Zones, 1)
		text, err := p.Zones[0].Text(t.Context())
		got := strings.Join(strings.Fields(string(text)), " ")
		if err != nil {
			got = err.Error()
		}
		assert.Contains(t, got, tt.want, tt.rule)
		assert.NotContains(t, got, "192.0.2.66", tt.rule)
	}
}

func TestSourceOptionsNameTheKey(t *testing.T) {
	for _, rest := range []string{
		`zone "y.test" { type secondary; primaries { 192.0.2.7; }; transfer-source 192.0.2.53; };`,
		`server 192.0.2.7 { notify-source 192.0.2.53; };`,
		`primaries p source 192.0.2.53 { 192.0.2.7; };
		zone "x.test" { type secondary; primaries { p; }; }; zone "y.test" { type secondary; primaries { p; }; };`,
	} {
		p, text := readWithKeytab(t, "", rest+`zone "z.test" { type primary; file "z"; };`, plan.Options{})
		hints := 0
		for _, remark := range p.Remarks {
			if remark.Instead == plan.SourceAddrs {
				hints++
			}
		}
		assert.Equal(t, 1, hints, "%s: want exactly one hint, got:\n%s", rest, text)
	}
}
