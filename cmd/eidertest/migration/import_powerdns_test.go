package migration_test

import (
	"strings"
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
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

// withPdnsutil returns a function that calls before and then runs pdnsutil commands.
func withPdnsutil(before func(*testing.T, string), commands ...string) func(t *testing.T, dir string) {
	return func(t *testing.T, dir string) {
		t.Helper()
		before(t, dir)
		for _, c := range commands {
			out, err := RunProgram(t, nil, "", RequireProgram(t, "pdnsutil", "Debian: pdns-server"),
				append([]string{"--config-dir=" + dir}, strings.Fields(strings.ReplaceAll(c, "DIR", dir))...)...)
			if err != nil {
				t.Fatalf("pdnsutil %s: %v\n%s", c, err, out)
			}
		}
	}
}

var powerDNSImportCases = []multiZoneImportCase{
	{
		name: "PowerDNS: SQLite with permissions in metadata", Make: otherservers.PowerDNS,
		files: map[string]string{
			"pdns.conf": powerDNSBaseConfig +
				"launch=gsqlite3\ngsqlite3-database=DIR/db\ndnsupdate=yes\nallow-dnsupdate-from=\n" +
				"allow-axfr-ips=127.0.0.2, !127.0.1.1/32, \\\n  127.0.1.0/30 # two lines\n",
		},
		prepare: CreatePDNSDatabase(
			SqliteZone{Apex: "plain.meta.test", Kind: "NATIVE"},
			SqliteZone{
				Apex: "axfr.meta.test",
				Kind: "MASTER",
				Meta: [][2]string{{"ALLOW-AXFR-FROM", "127.9.9.9"}, {"TSIG-ALLOW-AXFR", "k1"}},
			},
			SqliteZone{
				Apex: "update.meta.test",
				Kind: "MASTER",
				Meta: [][2]string{{"ALLOW-DNSUPDATE-FROM", "127.0.0.0/24"}, {"TSIG-ALLOW-DNSUPDATE", "k1"}},
			},
			SqliteZone{Apex: "from.meta.test", Kind: "NATIVE", Meta: [][2]string{{"ALLOW-DNSUPDATE-FROM", "127.0.0.2"}}},
			SqliteZone{Apex: "key.meta.test", Kind: "NATIVE", Meta: [][2]string{{"TSIG-ALLOW-DNSUPDATE", "k1"}}},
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
		name: "PowerDNS: SQLite with loosely formatted records", Make: otherservers.PowerDNS,
		files: map[string]string{
			"pdns.conf":            powerDNSBaseConfig + "include-dir=DIR/pdns.d\nlaunch=\n",
			"pdns.d/gsqlite3.conf": "launch+=gsqlite3\ngsqlite3-database=DIR/db\ngsqlite3-dnssec=yes\ndefault-soa-edit=INCREMENT-WEEKS\n",
		},
		prepare: CreatePDNSDatabase(
			SqliteZone{Apex: "text.data.test", Kind: "NATIVE", Records: []string{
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
			SqliteZone{
				Apex: "broken.data.test",
				Kind: "NATIVE",
				Records: []string{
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
		name: "PowerDNS: BIND backend, Debian layout", Make: otherservers.PowerDNS,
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
		name: "PowerDNS: BIND backend with a DNSSEC database", Make: otherservers.PowerDNS,
		files: map[string]string{
			"pdns.conf": powerDNSBaseConfig +
				"launch=bind\nbind-config=DIR/named.conf\nbind-dnssec-db=DIR/bind.db\nallow-axfr-ips=127.0.1.0/24\n",
			"named.conf": "options { directory \"DIR\"; };\nzone \"signed.beside.test\" { type master; file \"z\"; };\n" +
				"zone \"keyed.beside.test\" { type master; file \"z\"; };\n",
			"z": "$TTL 300\n@ SOA ns1 hostmaster 7 3600 900 1209600 300\n@ NS ns1\nns1 A 192.0.2.1\n",
		},
		prepare: withPdnsutil(func(*testing.T, string) {}, "create-bind-db DIR/bind.db",
			"secure-zone signed.beside.test", "import-tsig-key k1 hmac-sha256 "+UpdateSecret,
			"activate-tsig-key keyed.beside.test k1 master", "set-meta keyed.beside.test ALLOW-AXFR-FROM 127.0.0.2"),
		zones: []importedZone{{apex: "signed.beside.test", signed: true}, {apex: "keyed.beside.test"}},
	},
	{
		name: "PowerDNS: transfers and updates disabled", Make: otherservers.PowerDNS,
		files: map[string]string{
			"pdns.conf": powerDNSBaseConfig +
				"launch=gsqlite3:one\ngsqlite3-one-database=DIR/db\ndisable-axfr\ndnsupdate=no\nallow-axfr-ips=0.0.0.0/0\n",
		},
		prepare: CreatePDNSDatabase(SqliteZone{
			Apex: "off.test",
			Kind: "MASTER",
			Meta: [][2]string{{"TSIG-ALLOW-AXFR", "k1"}, {"TSIG-ALLOW-DNSUPDATE", "k1"}, {"ALLOW-DNSUPDATE-FROM", "127.0.0.1"}},
		}),
		zones: []importedZone{{apex: "off.test"}},
	},
	{
		name: "PowerDNS: HTTP API with signed zones and a broken zone", Make: otherservers.PowerDNS,
		files: map[string]string{
			"pdns.conf": powerDNSBaseConfig +
				"launch=gsqlite3\ngsqlite3-database=DIR/db\ngsqlite3-dnssec=yes\nallow-axfr-ips=127.0.0.1\n" +
				"dnsupdate=yes\nwebserver=yes\nwebserver-port=WEB\napi=yes\napi-key=the-key#1\n",
			"key": "the-key#1\n",
		},
		prepare: withPdnsutil(CreatePDNSDatabase(
			SqliteZone{Apex: "signed.api.test", Kind: "NATIVE", Records: []string{"'www.', 'A', '192.0.2.2'"}},
			SqliteZone{Apex: "nsec3.api.test", Kind: "MASTER"},
			SqliteZone{Apex: "plain.api.test", Kind: "NATIVE", Meta: [][2]string{{"TSIG-ALLOW-DNSUPDATE", "k2"}}},
			SqliteZone{Apex: "broken.api.test", Kind: "NATIVE", Records: []string{"'bad.', 'TXT', '\"open'"}},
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
