package eidertest_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest/others"
)

// powerDNSBaseConfig is common to all cases.
const powerDNSBaseConfig = `local-address=127.0.0.1
local-port=PORT
socket-dir=DIR
disable-syslog=yes
security-poll-suffix=
cache-ttl=0
query-cache-ttl=0
negquery-cache-ttl=0
zone-cache-refresh-interval=0
`

// sqliteZone is a zone in a PowerDNS database. meta has pairs of kind and value. Each record is an
// SQL tuple of name prefix, type and content.
type sqliteZone struct {
	apex, kind string
	meta       [][2]string
	records    []string
}

// createPDNSDatabase returns a function that fills DIR/db with the zones and the keys k1 and k2.
func createPDNSDatabase(zones ...sqliteZone) func(t *testing.T, dir string) {
	return func(t *testing.T, dir string) {
		t.Helper()
		schema, err := os.ReadFile("/usr/share/doc/pdns-backend-sqlite3/schema.sqlite3.sql")
		if err != nil {
			t.Skipf("%v (Debian: pdns-backend-sqlite3)", err)
		}
		sql := "BEGIN;\n"
		for _, key := range []string{"k1", "k2"} {
			sql += fmt.Sprintf("INSERT INTO tsigkeys (name, algorithm, secret) VALUES ('%s', 'hmac-sha256', '%s');\n", key, updateSecret)
		}
		for i, z := range zones {
			sql += fmt.Sprintf("INSERT INTO domains (id, name, type) VALUES (%d, '%s', '%s');\n", i+1, z.apex, z.kind)
			for _, m := range z.meta {
				sql += fmt.Sprintf("INSERT INTO domainmetadata (domain_id, kind, content) VALUES (%d, '%s', '%s');\n", i+1, m[0], m[1])
			}
			for _, rr := range append([]string{
				"'', 'SOA', 'ns1.APEX h.APEX 7 3600 900 1209600 300'", "'', 'NS', 'ns1.APEX'", "'ns1.', 'A', '192.0.2.1'",
			}, z.records...) {
				sql += fmt.Sprintf("INSERT INTO records (domain_id, name, type, content, ttl, prio, auth) SELECT %d, "+
					"column1 || '%s', column2, column3, 300, 10, 1 FROM (VALUES (%s));\n",
					i+1, z.apex, strings.ReplaceAll(rr, "APEX", z.apex))
			}
		}
		out, err := runProgram(t, nil, string(schema)+sql+"COMMIT;\n", requireProgram(t, "sqlite3", "Debian: sqlite3"), "-batch", dir+"/db")
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
}

// withPdnsutil returns a function that calls before and then runs pdnsutil commands.
func withPdnsutil(before func(*testing.T, string), commands ...string) func(t *testing.T, dir string) {
	return func(t *testing.T, dir string) {
		t.Helper()
		before(t, dir)
		for _, c := range commands {
			out, err := runProgram(t, nil, "", requireProgram(t, "pdnsutil", "Debian: pdns-server"),
				append([]string{"--config-dir=" + dir}, strings.Fields(strings.ReplaceAll(c, "DIR", dir))...)...)
			if err != nil {
				t.Fatalf("pdnsutil %s: %v\n%s", c, err, out)
			}
		}
	}
}

var powerDNSImportCases = []multiZoneImportCase{
	{
		name: "PowerDNS: SQLite with permissions in metadata", Make: others.PowerDNS,
		files: map[string]string{
			"pdns.conf": powerDNSBaseConfig +
				"launch=gsqlite3\ngsqlite3-database=DIR/db\ndnsupdate=yes\nallow-dnsupdate-from=\n" +
				"allow-axfr-ips=127.0.0.2, !127.0.1.1/32, \\\n  127.0.1.0/30 # two lines\n",
		},
		prepare: createPDNSDatabase(
			sqliteZone{apex: "plain.meta.test", kind: "NATIVE"},
			sqliteZone{
				apex: "axfr.meta.test",
				kind: "MASTER",
				meta: [][2]string{{"ALLOW-AXFR-FROM", "127.9.9.9"}, {"TSIG-ALLOW-AXFR", "k1"}},
			},
			sqliteZone{
				apex: "update.meta.test",
				kind: "MASTER",
				meta: [][2]string{{"ALLOW-DNSUPDATE-FROM", "127.0.0.0/24"}, {"TSIG-ALLOW-DNSUPDATE", "k1"}},
			},
			sqliteZone{apex: "from.meta.test", kind: "NATIVE", meta: [][2]string{{"ALLOW-DNSUPDATE-FROM", "127.0.0.2"}}},
			sqliteZone{apex: "key.meta.test", kind: "NATIVE", meta: [][2]string{{"TSIG-ALLOW-DNSUPDATE", "k1"}}},
		),
		zones: []importedZone{
			{apex: "plain.meta.test"},
			{apex: "axfr.meta.test"},
			{apex: "update.meta.test"},
			{apex: "from.meta.test"},
			{apex: "key.meta.test"},
		},
	},
	{
		name: "PowerDNS: SQLite with loosely formatted records", Make: others.PowerDNS,
		files: map[string]string{
			"pdns.conf":            powerDNSBaseConfig + "include-dir=DIR/pdns.d\nlaunch=\n",
			"pdns.d/gsqlite3.conf": "launch+=gsqlite3\ngsqlite3-database=DIR/db\ngsqlite3-dnssec=yes\ndefault-soa-edit=INCREMENT-WEEKS\n",
		},
		prepare: createPDNSDatabase(
			sqliteZone{apex: "text.data.test", kind: "NATIVE", records: []string{
				"'', 'TXT', 'v=spf1 mx -all'",
				"'_dmarc.', 'TXT', 'v=DMARC1; p=reject ; pct=100 # all'",
				"'k1._domainkey.', 'TXT', 'v=DKIM1; k=rsa; p=' || replace(hex(zeroblob(200)), '00', 'AbC')",
				"'two.', 'TXT', '\"a\" \"b;c\"'",
				"'back.', 'TXT', 'a\\;b \\065'",
				"'', 'MX', 'mail.APEX'",
				"'s.', 'SRV', '5 80 ns1.APEX'",
				"'*.w.', 'CNAME', 'elsewhere.test'",
				"'caa.', 'CAA', '0 issue \"letsencrypt.org; x=y\"'",
			}},
			sqliteZone{
				apex: "broken.data.test",
				kind: "NATIVE",
				records: []string{
					"'old.', 'URL', 'http://elsewhere.test'", "'bad.', 'A', '999.0.0.1'", "'made.', 'ALIAS', 'elsewhere.test'",
				},
			},
		),
		zones: []importedZone{
			{apex: "text.data.test"},
			{apex: "broken.data.test", recordsDiffer: true, wantRemark: "invalid record of bad.broken.data.test"},
		},
	},
	{
		name: "PowerDNS: BIND backend, Debian layout", Make: others.PowerDNS,
		files: map[string]string{
			"pdns.conf": powerDNSBaseConfig +
				"launch=bind\nbind-config=DIR/named.conf\ndefault-ttl=1234\ndnsupdate=yes\nallow-axfr-ips=127.0.0.0/8,\ndisable-axfr=no\n",
			"named.conf": "options { directory \"DIR\"; allow-transfer { none; }; };\n" +
				"zone \"native.bind.test\" { type native; file \"no-ttl\"; };\n" +
				"zone \"primary.bind.test\" IN { type master; file \"DIR/no-ttl\"; allow-query { none; }; };\n" +
				"zone \"lacks.bind.test\" { type native; file \"no-address\"; };\n",
			// The name server has no address, which is only a warning.
			"no-address": "@ 77 SOA ns1 hostmaster 7 3600 900 1209600 300\n@ 77 NS ns1\nwww 77 A 192.0.2.1\n",
			"no-ttl":     "@ SOA ns1 hostmaster 7 3600 900 1209600 300\n@ 77 NS ns1\nns1 A 192.0.2.1\n",
		},
		zones: []importedZone{{apex: "native.bind.test"}, {apex: "primary.bind.test"}, {apex: "lacks.bind.test"}},
	},
	{
		name: "PowerDNS: BIND backend with a DNSSEC database", Make: others.PowerDNS,
		files: map[string]string{
			"pdns.conf": powerDNSBaseConfig +
				"launch=bind\nbind-config=DIR/named.conf\nbind-dnssec-db=DIR/bind.db\nallow-axfr-ips=127.0.1.0/24\n",
			"named.conf": "options { directory \"DIR\"; };\nzone \"signed.beside.test\" { type master; file \"z\"; };\n" +
				"zone \"keyed.beside.test\" { type master; file \"z\"; };\n",
			"z": "$TTL 300\n@ SOA ns1 hostmaster 7 3600 900 1209600 300\n@ NS ns1\nns1 A 192.0.2.1\n",
		},
		prepare: withPdnsutil(func(*testing.T, string) {}, "create-bind-db DIR/bind.db",
			"secure-zone signed.beside.test", "import-tsig-key k1 hmac-sha256 "+updateSecret,
			"activate-tsig-key keyed.beside.test k1 master", "set-meta keyed.beside.test ALLOW-AXFR-FROM 127.0.0.2"),
		zones: []importedZone{{apex: "signed.beside.test", signed: true}, {apex: "keyed.beside.test"}},
	},
	{
		name: "PowerDNS: transfers and updates disabled", Make: others.PowerDNS,
		files: map[string]string{
			"pdns.conf": powerDNSBaseConfig +
				"launch=gsqlite3:one\ngsqlite3-one-database=DIR/db\ndisable-axfr\ndnsupdate=no\nallow-axfr-ips=0.0.0.0/0\n",
		},
		prepare: createPDNSDatabase(sqliteZone{
			apex: "off.test",
			kind: "MASTER",
			meta: [][2]string{{"TSIG-ALLOW-AXFR", "k1"}, {"TSIG-ALLOW-DNSUPDATE", "k1"}, {"ALLOW-DNSUPDATE-FROM", "127.0.0.1"}},
		}),
		zones: []importedZone{{apex: "off.test"}},
	},
	{
		name: "PowerDNS: HTTP API with signed zones and a broken zone", Make: others.PowerDNS,
		files: map[string]string{
			"pdns.conf": powerDNSBaseConfig +
				"launch=gsqlite3\ngsqlite3-database=DIR/db\ngsqlite3-dnssec=yes\nallow-axfr-ips=127.0.0.1\n" +
				"dnsupdate=yes\nwebserver=yes\nwebserver-port=WEB\napi=yes\napi-key=the-key#1\n",
			"key": "the-key#1\n",
		},
		prepare: withPdnsutil(createPDNSDatabase(
			sqliteZone{apex: "signed.api.test", kind: "NATIVE", records: []string{"'www.', 'A', '192.0.2.2'"}},
			sqliteZone{apex: "nsec3.api.test", kind: "MASTER"},
			sqliteZone{apex: "plain.api.test", kind: "NATIVE", meta: [][2]string{{"TSIG-ALLOW-DNSUPDATE", "k2"}}},
			sqliteZone{apex: "broken.api.test", kind: "NATIVE", records: []string{"'bad.', 'TXT', '\"open'"}},
		), "secure-zone signed.api.test", "add-zone-key nsec3.api.test ksk active ecdsa256",
			"add-zone-key nsec3.api.test zsk active ecdsa256", "set-nsec3 nsec3.api.test"),
		args: []string{"http://127.0.0.1:WEB", "--api-key-file", "DIR/key"},
		zones: []importedZone{
			{apex: "signed.api.test", signed: true},
			{apex: "nsec3.api.test", signed: true},
			{apex: "plain.api.test"},
			{apex: "broken.api.test", skipped: true},
		},
	},
}
