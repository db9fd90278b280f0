package powerdns

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan/plantest"
	"github.com/eider-dns/eider/nameserver/access"
)

const primaryFromFile = `type master; file "DIR/z";`

// readBINDBackend returns the plan for the zone z.test, which is transferred with the key k if it is secondary.
func readBINDBackend(t *testing.T, setting, zoneOptions string) *plan.Plan {
	t.Helper()
	dir := plantest.Write(t, map[string]string{
		"pdns.conf":  "launch=bind\nbind-config=DIR/named.conf\nbind-dnssec-db=DIR/db\n" + setting + "\n",
		"named.conf": `zone "z.test" { ` + zoneOptions + ` };`,
		"z":          "@ 60 SOA ns.test. h.test. 7 3600 900 604800 300\n@ 60 NS ns.test.\n",
	})
	createDatabase(t, dir+"/db", strings.ReplaceAll(tables, "domain_id", "domain")+
		"INSERT INTO domainmetadata (domain, kind, content) VALUES ('z.test', 'AXFR-MASTER-TSIG', 'k');")

	p, err := Read(dir+"/pdns.conf", plan.Options{})
	require.NoError(t, err)
	require.Len(t, p.Zones, 1)
	return p
}

func TestSecondaryOfTheBINDBackendKeepsItsKey(t *testing.T) {
	p := readBINDBackend(t, "", "type slave; masters { 192.0.2.1; 192.0.2.2; };")

	assert.Contains(t, p.Zones[0].Settings, "primaries=192.0.2.1%k,192.0.2.2%k")
}

func TestSOAEditAppliesToTheBINDBackend(t *testing.T) {
	p := readBINDBackend(t, "default-soa-edit=INCEPTION-EPOCH", primaryFromFile)

	assert.Regexp(t, `h\.test\. \d{10} 3600`, zoneTexts(t, p))
}

func TestOnlyNotifyWithOnePrefixIsReported(t *testing.T) {
	p := readBINDBackend(t, "only-notify=192.0.2.0/24", primaryFromFile)

	assert.Contains(t, fmt.Sprint(p.Remarks), "`only-notify` is ignored")
}

func TestBytesOfADatabaseNeedNotBeUTF8(t *testing.T) {
	path := t.TempDir() + "/db"
	createDatabase(t, path, tables+`INSERT INTO domains VALUES (1, 'z.test', 'NATIVE', '');
		INSERT INTO records (domain_id, name, type, content) VALUES (1, 'z.test', 'TXT', CAST(X'4DFC6C6C6572' AS TEXT));`)

	p, err := Read(path, plan.Options{})

	require.NoError(t, err)
	assert.Contains(t, zoneTexts(t, p), `"M\252ller"`)
}

// rulesFromEider returns the imported rules of z.test, given the response of the node for its own rules.
func rulesFromEider(t *testing.T, response string) []access.Rule {
	t.Helper()
	const base = "/api/v1/servers/localhost"
	answers := map[string]string{
		base + "/config":           `[{"name":"timeouts.propose","value":"5s"}]`,
		"/eider/v1/rules":          response,
		base + "/tsigkeys":         `[]`,
		base + "/zones":            `[{"name":"z.test.","url":"` + base + `/zones/z"}]`,
		base + "/zones/z":          `{"name":"z.test.","kind":"Slave","masters":["192.0.2.1"]}`,
		base + "/zones/z/metadata": `[]`,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = w.Write([]byte(answers[r.URL.Path])) // the client reports the error
	}))
	defer server.Close()

	p, err := Read(server.URL, plan.Options{})

	require.NoError(t, err)
	require.Len(t, p.Zones, 1)
	return p.Zones[0].Rules
}

func TestImportFromEiderKeepsRestrictionsOfQueries(t *testing.T) {
	office := access.Rule{Prefixes: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}, Allow: access.Query}
	tests := []struct {
		name, response string
		want           []access.Rule
	}{
		{name: "a public zone", response: `[]`},
		{name: "a private zone", response: `[{"zone":"z.test.","prefixes":["10.0.0.0/8"],"allow":["query"]}]`, want: []access.Rule{office}},
		{name: "unreadable rules", want: []access.Rule{plan.DenyQueries()}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			assert.Equal(t, tt.want, rulesFromEider(t, tt.response))
		})
	}
}

func TestSkippedRecordKeepsAZoneFromFollowing(t *testing.T) {
	tests := []struct{ name, content string }{
		{name: "LUA", content: `TXT "secret()"`},
		{name: "ALIAS", content: "other.test"},
		{name: "DNAME", content: "other.test"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			dir := plantest.Write(t, map[string]string{"pdns.conf": "launch=gsqlite3\ngsqlite3-database=DIR/db\nenable-lua-records=yes\n"})
			createDatabase(t, dir+"/db", tables+`INSERT INTO domains VALUES (1, 'z.test', 'NATIVE', '');
				INSERT INTO records (domain_id, name, type, content) VALUES (1, 'x.z.test', '`+tt.name+`', '`+tt.content+`');`)

			p, err := Read(dir+"/pdns.conf", plan.Options{})

			require.NoError(t, err)
			require.Len(t, p.Zones, 1)
			assert.Equal(t, tt.name+" records", p.Zones[0].Converted)
			assert.NotContains(t, zoneTexts(t, p), "x.z.test")
		})
	}
}

func TestMembersOfAConsumerAreReported(t *testing.T) {
	path := t.TempDir() + "/db"
	createDatabase(t, path, tables+`ALTER TABLE domains ADD catalog;
		INSERT INTO domains VALUES (1, 'z.test', 'SLAVE', '192.0.2.1', 'catalog.test');`)

	p, err := Read(path, plan.Options{})

	require.NoError(t, err)
	assert.Contains(t, fmt.Sprint(p.Remarks), "the members of catalog catalog.test become independent")
}

func TestIgnoredDNAMEOfAFileIsDisabled(t *testing.T) {
	dir := plantest.Write(t, map[string]string{
		"pdns.conf":  "launch=bind\nbind-config=DIR/named.conf\n",
		"named.conf": `zone "z.test" { ` + primaryFromFile + ` };`,
		"z":          "@ 60 SOA ns.test. h.test. 7 3600 900 604800 300\n@ 60 NS ns.test.\nd 60 DNAME other.test.\n",
	})

	p, err := Read(dir+"/pdns.conf", plan.Options{})

	require.NoError(t, err)
	require.Len(t, p.Zones, 1)
	assert.Len(t, p.Zones[0].Annotations, 1)
	assert.NotContains(t, zoneTexts(t, p), "DNAME")
}
