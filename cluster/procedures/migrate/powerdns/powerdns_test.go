package powerdns

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan/plantest"
	"github.com/eider-dns/eider/store/record"
)

// tables creates the columns that the reader uses. bind-dnssec-db has names instead of IDs.
const tables = `CREATE TABLE domains (id, name, type, master);
CREATE TABLE records (id INTEGER PRIMARY KEY, domain_id, name, type, content, ttl, prio, disabled);
CREATE TABLE domainmetadata (id INTEGER PRIMARY KEY, domain_id, kind, content);
CREATE TABLE comments (id INTEGER PRIMARY KEY, domain_id, name, type, modified_at, account, comment);
CREATE TABLE cryptokeys (domain_id, flags, active, content);
CREATE TABLE tsigkeys (name, algorithm, secret);
INSERT INTO tsigkeys VALUES ('k', 'hmac-sha256', 'c2VjcmV0');
`

func createDatabase(t *testing.T, path, sql string) {
	t.Helper()
	if _, err := exec.LookPath(sqlite); err != nil {
		t.Skip("sqlite3 is not installed (Debian: sqlite3)")
	}
	cmd := exec.Command(sqlite, "-batch", path)
	cmd.Stdin = strings.NewReader(sql)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "sqlite3 failed: %v: %s", err, out)
}

// zoneTexts returns the content of all zones in a plan.
func zoneTexts(t *testing.T, p *plan.Plan) string {
	t.Helper()
	var all strings.Builder
	for _, z := range p.Zones {
		if z.Text != nil {
			b, err := z.Text(t.Context())
			require.NoError(t, err)
			all.Write(b)
		}
	}
	return all.String()
}

func TestDatabase(t *testing.T) {
	dir := t.TempDir()
	createDatabase(t, dir+"/db", tables+`
INSERT INTO domains VALUES (1000000, 'a.test', 'MASTER', NULL), (2, 'b.test', 'SLAVE', '192.0.2.1, 192.0.2.2:5353'),
 (3, 'c.test', 'NATIVE', NULL);
INSERT INTO records (domain_id, name, type, content, ttl, prio, disabled)
 VALUES (1000000, 'a.test', 'SOA', 'ns.a.test h.a.test 7', 60, 0, 0), (3, 'c.test', 'SOA', 'ns h 1 2 3 4 5', 60, 0, 0),
 (1000000, 'a.test', 'MX', 'mail.a.test', 60, 5, 0), (1000000, 'x.a.test', 'A', '192.0.2.1', 60, 0, 1),
 (1000000, 'y.a.test', 'ALIAS', 'z', 60, 0, 0),
 (1000000, 'a.test', 'NS', 'ns.a.test', 60, 0, 0),
 (1000000, 'ns.a.test', 'LUA', 'A "ifportup(53, {''192.0.2.7'', ''192.0.2.8''})"', 60, 0, 0),
 (1000000, 'lua.a.test', 'LUA', 'A "ifportup(443, {''192.0.2.1'', ''192.0.2.2''})"', 60, 0, 0),
 (1000000, 'any.a.test', 'LUA', 'A "pickwrandom({{1, ''192.0.2.5''}, {9, ''192.0.2.6''}})"', 60, 0, 0),
 (1000000, 'lua.a.test', 'LUA', 'AAAA "ifportup(443, {''2001:db8::1''})"', 60, 0, 0),
 (1000000, 'any.a.test', 'LUA', 'AAAA "pickrandom({''2001:db8::5''})"', 60, 0, 0),
 (1000000, 'who.a.test', 'LUA', 'TXT "bestwho:toString()"', 60, 0, 0), (1000000, 'ent.a.test', NULL, NULL, NULL, NULL, 0);
INSERT INTO domainmetadata (domain_id, kind, content)
 VALUES (1000000, 'TSIG-ALLOW-AXFR', 'k'), (1000000, 'ALLOW-AXFR-FROM', '192.0.2.0/24'), (1000000, 'ALLOW-AXFR-FROM', 'AUTO-NS'),
 (1000000, 'ALSO-NOTIFY', '192.0.2.9:5300'), (1000000, 'TSIG-ALLOW-DNSUPDATE', 'k'),
 (1000000, 'ALLOW-DNSUPDATE-FROM', '10.0.0.0/8'), (2, 'AXFR-MASTER-TSIG', 'k'), (1000000, 'SOA-EDIT-API', 'EPOCH');
INSERT INTO comments (domain_id, name, type, modified_at, account, comment)
 VALUES (1000000, 'X.a.test', 'A', 1700000000, 'ann', 'CHG-7'), (9, 'gone.test', 'A', 1, '', 'x');
INSERT INTO domains VALUES (4, 'signed.test', 'NATIVE', NULL);
INSERT INTO records (domain_id, name, type, content) VALUES (4, 'signed.test', 'SOA', 'ns h 1 2 3 4 5');
INSERT INTO domainmetadata (domain_id, kind, content) VALUES (4, 'presigned', '1');
INSERT INTO cryptokeys VALUES (3, 257, 1, 'Private-key-format: v1.2
Algorithm: 15 (ED25519)
PrivateKey: ODIyNjAzODQ2MjgwODAxMjI2NDUxOTAyMDQxNDIyNjI=
');`)

	conf := filepath.Join(plantest.Write(t, map[string]string{
		"pdns.conf": "launch=gsqlite3:one\ngsqlite3-one-database=" + dir +
			"/db\ngsqlite3-one-dnssec=yes\ndnsupdate # on\nslave=yes\nlocal-port=5300\nenable-lua-records=shared\nexpand-alias\n",
	}), "pdns.conf")

	p, err := Read(conf, plan.Options{})
	require.NoError(t, err)

	t.Run("settings, rules and remarks", func(t *testing.T) {
		want := `b.test. . primaries=192.0.2.1%k,192.0.2.2@5353%k
  --prefix 127.0.0.0/8 --prefix ::1/128 --allow transfer
c.test. . dnssec=on
  --prefix 127.0.0.0/8 --prefix ::1/128 --allow transfer
  --prefix 127.0.0.0/8 --prefix ::1/128 --allow update
a.test. . notify=192.0.2.9@5300%k serial=unixtime
  note x.a.test. A "CHG-7" by "ann" at 1700000000 disabled 60 192.0.2.1
  --prefix 127.0.0.0/8 --prefix 192.0.2.0/24 --prefix ::1/128 --allow transfer
  --key k. --allow transfer
  --key k. --prefix 10.0.0.0/8 --prefix 127.0.0.0/8 --prefix ::1/128 --allow update
~6 ` + "`local-port` in pdns.conf is ignored" + `
!0 LUA record of who.a.test for TXT in zone a.test: only PowerDNS can run its code
~0 LUA record of ns.a.test in zone a.test: a name server needs fixed addresses, so all are imported as static records
!0 PowerDNS forwards updates of secondary zones to the primary; Eider refuses them
!0 zone signed.test.: the zone is presigned, and PowerDNS does not store the NSEC records that its signatures cover
!0 zone a.test: ALLOW-AXFR-FROM: unsupported address "AUTO-NS"
`
		assert.Equal(t, want, plantest.Text(p, err, dir))
	})

	t.Run("records", func(t *testing.T) {
		got := zoneTexts(t, p)
		want := "$ORIGIN .\nc.test.\t60\tIN\tSOA\tns. h. 1 2 3 4 5\n$ORIGIN .\n" +
			"a.test.\t60\tIN\tSOA\tns.a.test. h.a.test. 7 10800 3600 604800 3600\na.test.\t60\tIN\tMX\t5 mail.a.test.\n" +
			"y.a.test.\t60\tIN\tALIAS\tz.\na.test.\t60\tIN\tNS\tns.a.test.\n" +
			"any.a.test. 60 IN POOL 192.0.2.5*1 192.0.2.6*9 2001:db8::5*1\n" +
			"lua.a.test. 60 IN POOL 192.0.2.1 192.0.2.2 2001:db8::1 check=tcp:443\n" +
			"ns.a.test. 60 IN A 192.0.2.7\nns.a.test. 60 IN A 192.0.2.8\n"
		assert.Equal(t, want, got)
	})

	t.Run("signing keys", func(t *testing.T) {
		keys, err := p.Zones[1].Keys(nil)

		require.NoError(t, err)
		require.Len(t, keys, 1, "the keys of c.test")
		assert.EqualValues(t, 3613, keys[0].Tag())
	})
}

// The BIND backend reads zones from named.conf, ignores its access lists, and reads metadata from a
// database.
func TestBINDBackend(t *testing.T) {
	dir := plantest.Write(t, map[string]string{
		"pdns.conf": "launch=bind\nbind-config=DIR/named.conf\nbind-dnssec-db=DIR/db\n" +
			"allow-axfr-ips=192.0.2.1\ninclude-dir=DIR/pdns.d\n",
		"pdns.d/a.conf": "also-notify+=192.0.2.2\n",
		"named.conf": `options { directory "DIR"; allow-transfer { any; }; }; ` +
			`zone a { type master; file "a"; }; zone b { type slave; masters { 192.0.2.3; }; };`,
	})
	createDatabase(t, dir+"/db", strings.ReplaceAll(tables, "domain_id", "domain")+
		"INSERT INTO domainmetadata (domain, kind, content) VALUES ('a', 'TSIG-ALLOW-AXFR', 'k');")
	p, err := Read(dir+"/pdns.conf", plan.Options{})
	want := "a. a notify=192.0.2.2%k\n  --prefix 192.0.2.1/32 --allow transfer\n  --key k. --allow transfer\n" +
		"b. . primaries=192.0.2.3 notify=192.0.2.2\n  --prefix 192.0.2.1/32 --allow transfer\n"
	got := plantest.Text(p, err, dir)
	assert.Equal(t, want, got, "got\n%s\nwant\n%s", got, want)
}

// Settings and zone metadata determine the access rules.
func TestAccessRules(t *testing.T) {
	for _, tt := range []struct{ rule, conf, meta, want string }{
		{
			"the default is loopback", "dnsupdate=yes\n", "",
			"  --prefix 127.0.0.0/8 --prefix ::1/128 --allow transfer\n  --prefix 127.0.0.0/8 --prefix ::1/128 --allow update\n",
		},
		{
			"empty lists deny all clients, even with a key", "dnsupdate\nallow-axfr-ips=\nallow-dnsupdate-from=\n",
			"('1', 'TSIG-ALLOW-DNSUPDATE', 'k')", "",
		},
		{
			"disable-axfr is on for any value except no and off", "disable-axfr=\nallow-axfr-ips=0.0.0.0/0\n",
			"('1', 'TSIG-ALLOW-AXFR', 'k')", "",
		},
		{
			"dnsupdate-require-tsig without a key", "dnsupdate=yes\ndnsupdate-require-tsig=true\nallow-axfr-ips=\n", "",
			"~0 updates remain denied: `dnsupdate-require-tsig` is on, and zones have no `TSIG-ALLOW-DNSUPDATE`\n",
		},
		{
			"the most specific prefix decides", "allow-axfr-ips=10.1.0.0/16, !10.0.0.0/8, 10.0.0.0/7 \\\n  ,192.0.2.1 # on two lines\n",
			"", "  --prefix 10.1.0.0/16 --prefix 11.0.0.0/8 --prefix 192.0.2.1/32 --allow transfer\n",
		},
		{
			"an unknown setting about access closes all zones",
			"allow-moon=full\nstars-from=no#ne\nignore-unknown-settings=sun\nsun=1\n", "",
			"  --prefix 255.255.255.255/32 --allow query\n" +
				"!2 `allow-moon` in pdns.conf is unknown; denied to all clients: update, transfer, notify, query\n" +
				"!3 `stars-from` in pdns.conf is unknown; denied to all clients: update, transfer, notify, query\n",
		},
		{
			"update policy script", "dnsupdate=yes\nallow-axfr-ips=\nlua-dnsupdate-policy-script=x\n", "",
			"!4 `lua-dnsupdate-policy-script` in pdns.conf has no equivalent access rule; denied to all clients: update\n",
		},
		{
			"unknown metadata about access closes the zone", "", "('1', 'ALLOW-MOON', 'full'), ('1', 'X-other', 'y')",
			"  --prefix 255.255.255.255/32 --allow query\n" +
				"!0 `ALLOW-MOON` in zone metadata is unknown; denied to all clients: update, transfer, notify, query\n",
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			dir := plantest.Write(t, map[string]string{"pdns.conf": "launch=gsqlite3\n" + tt.conf + "gsqlite3-database=DIR/db\n"})
			sql := tables +
				"INSERT INTO domains VALUES (1, 'a', 'NATIVE', NULL);\n" +
				"INSERT INTO records (domain_id, name, type, content) VALUES (1, 'a', 'SOA', 'ns h 1 2 3 4 5');\n"
			if tt.meta != "" {
				sql += "INSERT INTO domainmetadata (domain_id, kind, content) VALUES " + tt.meta + ";\n"
			}
			createDatabase(t, dir+"/db", sql)
			p, err := Read(dir+"/pdns.conf", plan.Options{})
			got := plantest.Text(p, err, dir)
			assert.Equal(t, "a. .\n"+tt.want, got, "got\n%s\nwant\na. .\n%s", got, tt.want)
		})
	}
}

// SOA-EDIT changes the served serial. The expected values were observed with PowerDNS 4.7.3.
func TestEditedSerial(t *testing.T) {
	now := time.Unix(1797901696, 0).UTC() // 22 December 2026
	for _, tt := range []struct {
		rule         string
		serial, want uint32
	}{
		{"INCREMENT-WEEKS", 7, 2979},
		{"INCEPTION-EPOCH", 7, 1797465600},
		{"INCEPTION-EPOCH", 1798000000, 1798000000},
		{"EPOCH", 7, 1797901696},
		{"NONE", 7, 7},
		{"", 7, 7},
		{"INCEPTION-INCREMENT", 7, 2026121701},
		{"INCEPTION-INCREMENT", 2026121700, 2026121702},
		{"inception-increment", 2026121701, 2026121702},
		{"INCEPTION-INCREMENT", 2026121703, 2026121704},
		{"INCEPTION-INCREMENT", 2026122101, 2026122101},
	} {
		assert.Equal(t, tt.want, editedSerial(tt.serial, tt.rule, now), "%s of %d", tt.rule, tt.serial)
	}
}

// Backends without a reader are read through the API. The API key is not sent to redirect targets.
func TestAPI(t *testing.T) {
	const base = "/api/v1/servers/localhost"
	answers := map[string]string{
		base + "/config":      `[{"name":"primary","value":"yes"}]`,
		base + "/tsigkeys":    `[{"id":"k.","name":"k"}]`,
		base + "/tsigkeys/k.": `{"id":"k.","name":"k","algorithm":"hmac-sha256","key":"c2VjcmV0"}`,
		base + "/zones": `[{"name":"bad.test.","url":"/api/v1/servers/localhost/zones/bad.test."},` +
			`{"name":"a.test.","url":"/api/v1/servers/localhost/zones/a.test."}]`,
		base + "/zones/bad.test.": "broken",
		base + "/zones/a.test.": `{"name":"a.test.","kind":"Master","rrsets":[{"name":"a.test.","type":"SOA","ttl":60,` +
			`"records":[{"content":"ns. h. 1 2 3 4 5","disabled":false}]},{"name":"m.a.test.","type":"MX","ttl":60,"records":[` +
			`{"content":"5 m.","disabled":true}],"comments":[{"content":"x","account":"","modified_at":7}]}]}`,
		base + "/zones/a.test./metadata": `[{"kind":"TSIG-ALLOW-AXFR","metadata":["k."]}]`,
	}

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text, ok := answers[r.URL.Path]
		switch {
		case r.Header.Get("X-API-Key") != "secret":
			w.WriteHeader(http.StatusUnauthorized)
		case !ok:
			http.NotFound(w, r)
		case text == "broken":
			http.Error(w, "", http.StatusInternalServerError)
		case text == "elsewhere":
			http.Redirect(w, r, "/other", http.StatusFound)
		default:
			w.Write([]byte(text)) //nolint:errcheck // the client reports the error
		}
	}))
	defer server.Close()

	t.Run("pdns.conf leads to the API", func(t *testing.T) {
		_, port, _ := strings.Cut(strings.TrimPrefix(server.URL, "http://"), ":")
		dir := plantest.Write(t, map[string]string{"pdns.conf": "launch=gmysql\napi=yes\napi-key=secret\nwebserver-port=" + port + "\n"})

		p, err := Read(dir+"/pdns.conf", plan.Options{})

		got := plantest.Text(p, err, dir)
		want := "a.test. .\n  note m.a.test. MX \"x\" by \"\" at 7 disabled 60 5 m.\n" +
			"  --prefix 127.0.0.0/8 --prefix ::1/128 --allow transfer\n  --key k. --allow transfer\n~2 `api` in pdns.conf is ignored\n" +
			"!0 zone bad.test.: invalid API response for /api/v1/servers/localhost/zones/bad.test.: 500 Internal Server Error\n"
		assert.Equal(t, want, got)
	})

	t.Run("a rejected key is not shown", func(t *testing.T) {
		_, err := Read(server.URL, plan.Options{APIKey: "wrong"})

		require.ErrorContains(t, err, "--api-key-file")
		assert.NotContains(t, err.Error(), "wrong")
	})

	t.Run("a redirect is refused", func(t *testing.T) {
		answers[base+"/zones"] = "elsewhere"

		_, err := Read(server.URL, plan.Options{APIKey: "secret"})

		assert.ErrorContains(t, err, "redirect refused")
	})
}

// Zone variants of PowerDNS 5 become views. The responses follow its documentation, since Debian's
// version has no views.
func TestVariants(t *testing.T) {
	const base = "/api/v1/servers/localhost"
	answers := map[string]string{
		base + "/config":      `[{"name":"views","value":"yes"},{"name":"allow-axfr-ips","value":"10.0.0.0/7"}]`,
		base + "/tsigkeys":    `[]`,
		base + "/views":       `{"views":["inner","empty","lab"]}`,
		base + "/views/inner": `{"zones":["a.test..inner","only.test..x"]}`,
		base + "/views/empty": `{"zones":["b.test."]}`,
		base + "/views/lab":   `{"zones":["a.test..lab"]}`,
		base + "/networks": `{"networks":[{"network":"10.0.0.0/8","view":"inner"},` +
			`{"network":"10.9.0.0/16","view":"lab"},{"network":"10.9.9.0/24","view":"empty"}]}`,
		base + "/zones/metadata": `[]`,
	}

	var zones []string
	for _, name := range []string{"a.test.", "a.test..inner", "a.test..lab", "b.test.", "only.test..x", "b.test..unused"} {
		zones = append(zones, fmt.Sprintf(`{"name":%q,"url":"%s/zones/%s"}`, name, base, name))
		apex, _ := record.SplitVariant(name)
		answers[base+"/zones/"+name] = fmt.Sprintf(`{"name":%q,"kind":"Native","rrsets":[`+
			`{"name":%q,"type":"SOA","ttl":60,"records":[{"content":"ns. h. 1 2 3 4 5"}]}]}`,
			name, apex)
		answers[base+"/zones/"+name+"/metadata"] = `[]`
	}

	answers[base+"/zones"] = "[" + strings.Join(zones, ",") + "]"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if text, ok := answers[r.URL.Path]; ok {
			w.Write([]byte(text)) //nolint:errcheck // the client reports the error
			return
		}
		http.NotFound(w, r)
	}))
	defer server.Close()

	dir := t.TempDir()
	p, err := Read(server.URL, plan.Options{})

	const want = `a.test. .
  @inner .
  @lab .
  --prefix 10.9.9.0/24 --prefix 11.0.0.0/8 --allow transfer
  --prefix 10.0.0.0/13 --prefix 10.8.0.0/16 --prefix 10.10.0.0/15 --prefix 10.12.0.0/14 --prefix 10.16.0.0/12` +
		` --prefix 10.32.0.0/11 --prefix 10.64.0.0/10 --prefix 10.128.0.0/9 --view inner --allow transfer
  --prefix 10.9.0.0/21 --prefix 10.9.8.0/24 --prefix 10.9.10.0/23 --prefix 10.9.12.0/22 --prefix 10.9.16.0/20` +
		` --prefix 10.9.32.0/19 --prefix 10.9.64.0/18 --prefix 10.9.128.0/17 --view lab --allow transfer
b.test. .
  --prefix 10.0.0.0/7 --allow transfer
only.test. .
  --prefix 10.0.0.0/13 --prefix 10.8.0.0/16 --prefix 10.10.0.0/15 --prefix 10.12.0.0/14 --prefix 10.16.0.0/12` +
		` --prefix 10.32.0.0/11 --prefix 10.64.0.0/10 --prefix 10.128.0.0/9 --allow transfer
  --prefix 10.0.0.0/13 --prefix 10.8.0.0/16 --prefix 10.10.0.0/15 --prefix 10.12.0.0/14 --prefix 10.16.0.0/12` +
		` --prefix 10.32.0.0/11 --prefix 10.64.0.0/10 --prefix 10.128.0.0/9 --allow query --hidden
view everybody [10.9.9.0/24]
view inner [10.0.0.0/8]
view lab [10.9.0.0/16]
!0 zone b.test..unused: the variant is not in any view
~0 views are selected by the source address, not by EDNS Client Subnet, which clients can forge
~0 clients of view "everybody" inside networks of other views are assigned to the empty view everybody and get the default records
`
	assert.Equal(t, want, plantest.Text(p, err, dir))
}

// No configuration causes a panic. The backends are not read, so no database or server is
// contacted.
func FuzzConfig(f *testing.F) {
	f.Add("local-port=53 # a\nslave\nallow-axfr-ips+=10/8\n")
	f.Fuzz(func(t *testing.T, text string) {
		path := filepath.Join(t.TempDir(), "pdns.conf")
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		r := &reader{plan: plan.New("PowerDNS", plan.Options{}), settings: map[string]setting{}}
		if r.readConfig(path, []byte(text), 1) == nil {
			r.checkSettings(false)
			plantest.Check(t, r.plan)
		}
	})
}

// Records that a setting disables in PowerDNS are not imported.
func TestDisabledRecordTypes(t *testing.T) {
	dir := t.TempDir()
	createDatabase(t, dir+"/db", tables+`
INSERT INTO domains VALUES (1, 'a.test', 'NATIVE', NULL);
INSERT INTO records (domain_id, name, type, content, ttl, prio, disabled) VALUES (1, 'a.test', 'SOA', 'ns.a.test h.a.test 7', 60, 0, 0),
 (1, 'y.a.test', 'ALIAS', 'z.test', 60, 0, 0), (1, 'l.a.test', 'LUA', 'A "ifportup(443, {''192.0.2.1''})"', 60, 0, 0);`)
	for settings, want := range map[string]string{
		"":                                 "",
		"expand-alias=yes\n":               "ALIAS",
		"outgoing-axfr-expand-alias=yes\n": "ALIAS",
		"enable-lua-records=yes\n":         "POOL",
	} {
		conf := filepath.Join(plantest.Write(t, map[string]string{
			"pdns.conf": "launch=gsqlite3\ngsqlite3-database=" + dir + "/db\n" + settings,
		}), "pdns.conf")
		p, err := Read(conf, plan.Options{})
		require.NoError(t, err)
		got := zoneTexts(t, p)
		for _, kind := range []string{"ALIAS", "POOL"} {
			assert.Equal(t, kind == want, strings.Contains(got, kind), "with %q", settings)
		}
	}
}
