package migration_test

import (
	"strings"

	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

// genericZone is a zone file that works for any origin.
const genericZone = `$TTL 300
@ SOA ns1 hostmaster 2024010107 3600 900 1209600 60
  NS ns1
  MX 10 www
ns1 A 192.0.2.1
www A 192.0.2.2
    TXT "one" "two words"
host.dyn A 192.0.2.3
*.wild TXT "any thing"
`

// bindLoopbackOptions let several instances of named run on one host.
const bindLoopbackOptions = `
  directory "DIR"; pid-file none; session-keyfile none; lock-file none;
  listen-on port PORT { 127.0.0.1; }; listen-on-v6 { none; };
  dnssec-validation no; empty-zones-enable no; recursion no;
`

func bindKeyStatements(names ...string) (text string) {
	for _, name := range names {
		text += "key \"" + name + "\" { algorithm hmac-sha256; secret \"SECRET\"; };\n"
	}
	return text + "controls { };\n"
}

// bindImportCases are typical named.conf files.
var bindImportCases = []importCase{
	{
		name: "Debian layout", make: otherservers.BIND, zones: []string{"debian.test"}, owners: []string{"www"},
		files: map[string]string{
			"named.conf": `// This is the primary configuration file for the BIND DNS server named.
include "DIR/named.conf.options";
include "DIR/named.conf.local";
include "DIR/named.conf.default-zones";
controls { };
`,
			"named.conf.options": "options {" + bindLoopbackOptions + `
  // forwarders { 0.0.0.0; };
  auth-nxdomain no; # conform to RFC1035
  allow-transfer { none; };
};
`,
			"named.conf.local": `zone "debian.test" { type master; file "DIR/db.debian"; };
`,
			"named.conf.default-zones": `zone "localhost" { type master; file "DIR/db.debian"; };
zone "127.in-addr.arpa" { type master; file "DIR/db.debian"; };
`,
			"db.debian": genericZone,
		},
	},
	{
		name: "nested ACLs and blackhole", make: otherservers.BIND, zones: []string{"lists.test", "open.lists.test", "nobody.lists.test"},
		keys: []string{"list-a", "list-b"}, owners: []string{"www"},
		files: map[string]string{
			"z1": genericZone,
			"z2": genericZone,
			"z3": genericZone,
			"named.conf": bindKeyStatements("list-a", "list-b") + `
acl bad { 127.0.0.2; };
acl office { !bad; 127.0.0.0/24; !{ !127.0.1.0/24; any; }; };
acl "partners" { key list-a; { !localhost; key list-b; }; };
options {` + bindLoopbackOptions + `
  blackhole { 127.9.9.9; 192.0.2.66; }; // more than loopback, to which the import opens public zones
  allow-query { office; partners; };
  allow-transfer { !{ !office; any; }; key list-a; };
  allow-update { partners; };
};
zone lists.test { type primary; file "z1"; };
zone open.lists.test IN { type primary; file "z2"; allow-query { any; }; allow-transfer { localnets; }; allow-update { none; }; };
zone "nobody.lists.test" { type primary; file "z3"; allow-query { none; }; };
`,
		},
	},
	{
		name: "the inner view", make: otherservers.BIND, zones: []string{"corp.views.test"},
		keys: []string{"view-in", "view-out"}, owners: []string{"www"},
		flags: []string{"--view", "inside"},
		files: map[string]string{"z1": genericZone, "z2": genericZone, "z3": genericZone, "named.conf": bindViewsConf},
	},
	{
		name: "the outer view", make: otherservers.BIND, zones: []string{"public.views.test"},
		keys: []string{"view-in2", "view-out"}, owners: []string{"www"},
		flags: []string{"--view", "outside"},
		files: map[string]string{
			"z1":         genericZone,
			"z2":         genericZone,
			"z3":         genericZone,
			"named.conf": strings.NewReplacer("view-in", "view-in2").Replace(bindViewsConf),
		},
	},
	{
		name: "update-policy of all kinds", make: otherservers.BIND, zones: []string{"policy.test"},
		keys:   []string{"pol-a", "pol-b", "pol-c", "self.dyn.policy.test"},
		owners: []string{"www", "host.dyn", "x.host.dyn", "self.dyn", "x.self.dyn", "_acme-challenge.www"},
		files: map[string]string{
			"z1": genericZone,
			"z2": genericZone,
			"z3": genericZone,
			"named.conf": bindKeyStatements("pol-a", "pol-b", "pol-c", "self.dyn.policy.test") + `
options {` + bindLoopbackOptions + ` allow-transfer { none; }; };
zone policy.test { type primary; file "z1"; update-policy {
  deny pol-b name www.policy.test A;
  grant pol-a subdomain dyn.policy.test;
  grant pol-b wildcard *.policy.test TXT;
  grant pol-b name www.policy.test ANY;
  grant pol-c zonesub A NS;
  grant *.dyn.policy.test selfsub . A TXT;
  grant X@REALM krb5-self . A;
}; };
`,
		}, stricterReason: "an earlier deny overlaps a grant",
	},
	{
		name: "zones override options", make: otherservers.BIND, zones: []string{"a.inherit.test", "b.inherit.test"},
		keys: []string{"inh-a"}, owners: []string{"www"},
		files: map[string]string{"z1": genericZone, "z2": genericZone, "z3": genericZone, "named.conf": bindKeyStatements("inh-a") + `
options {` + bindLoopbackOptions + `
  allow-query { 127.0.0.0/24; }; allow-transfer { key inh-a; }; allow-update { 127.0.0.2; 127.0.1.1; };
  also-notify { 127.0.0.99 port 5399 key inh-a; }; notify explicit; check-names master ignore; max-journal-size 1m;
};
zone a.inherit.test { type primary; file "z1"; };
zone b.inherit.test { type primary; file "z2"; allow-query { !127.0.0.2; 127/8; }; allow-transfer { none; }; allow-update { key inh-a; }; };
`},
	},
	{
		name: "negated keys", make: otherservers.BIND, zones: []string{"denied.test"}, keys: []string{"den-a"}, owners: []string{"www"},
		files: map[string]string{"z1": genericZone, "z2": genericZone, "z3": genericZone, "named.conf": bindKeyStatements("den-a") + `
options {` + bindLoopbackOptions + ` allow-transfer { !key den-a; 127.0.0.0/24; }; allow-query { !key den-a; any; }; };
zone denied.test { type primary; file "z1"; };
`},
	},
	{
		name: "signed zones", make: otherservers.BIND, zones: []string{"one.signed.test", "two.signed.test"},
		owners: []string{"www"}, signed: true,
		files: map[string]string{"z1": genericZone, "z2": genericZone, "named.conf": bindKeyStatements() + `
dnssec-policy strong { keys { ksk lifetime unlimited algorithm ecdsap256sha256; zsk lifetime 30d algorithm ecdsap256sha256; };
  nsec3param iterations 0 optout no salt-length 0; };
options {` + bindLoopbackOptions + ` allow-transfer { 127.0.0.1; }; notify no; };
zone one.signed.test { type primary; file "z1"; dnssec-policy default; inline-signing yes; };
zone two.signed.test { type primary; file "z2"; dnssec-policy strong; allow-update { 127.0.0.1; }; };
`}, wantOutput: []string{", signed with 1 existing key", ", signed with 2 existing keys"},
	},
	{
		name: "resolver options and server lists", make: otherservers.BIND, zones: []string{"mixed.test"},
		keys: []string{"mix-a"}, owners: []string{"www"},
		files: map[string]string{"z1": genericZone, "z2": genericZone, "named.conf": bindKeyStatements("mix-a") + `
masters hidden { 127.0.0.99 port 5399; };
primaries "all" port 5398 { hidden; 127.0.0.98 key mix-a; };
server 127.0.0.0/8 { keys { mix-a; }; };
logging { category default { null; }; };
options {` + bindLoopbackOptions + `
  allow-recursion { 127.0.0.1; }; forwarders { }; max-cache-size 10m; querylog no;
  response-policy { zone "rpz.mixed.test" policy given; } recursive-only yes;
  catalog-zones { zone "catalog.mixed.test" default-primaries { 127.0.0.99 port 5399; } in-memory yes; };
  allow-transfer { none; };
};
zone mixed.test { type primary; file "z1"; notify explicit; also-notify { all; }; allow-transfer { key mix-a; }; };
zone rpz.mixed.test { type primary; file "z2"; allow-query { none; }; };
zone catalog.mixed.test { type secondary; file "catalog"; primaries { all; }; };
zone pulled.mixed.test { type slave; file "pulled"; masters { hidden; }; allow-notify { 127.0.0.97; }; };
zone forward.mixed.test { type forward; forwarders { 127.0.0.99; }; };
zone "." { type hint; file "/usr/share/dns/root.hints"; };
`},
		wantOutput: []string{
			"zone forward.mixed.test.: unsupported zone type \"forward\"",
			"catalog.mixed.test. secondary primaries=127.0.0.99@5399%mix-a,127.0.0.98@5398%mix-a",
			"notify=only:127.0.0.99@5399%mix-a,127.0.0.98@5398%mix-a",
		},
	},
	{
		name: "Red Hat layout", make: otherservers.BIND, zones: []string{"redhat.test"}, owners: []string{"www"},
		stricterReason: "without allow-transfer, BIND 9.18 sends zones to everyone",
		files: map[string]string{"redhat.test.db": genericZone, "named.localhost": genericZone, "named.rfc1912.zones": `
zone "localhost.localdomain" IN { type master; file "named.localhost"; allow-update { none; }; };
zone "redhat.test" IN { type master; file "redhat.test.db"; };
`, "named.conf": `//
// named.conf
//
controls { };
options {` + bindLoopbackOptions + `
	dump-file 	"DIR/data/cache_dump.db";
	statistics-file "DIR/data/named_stats.txt";
	secroots-file	"DIR/data/named.secroots";
	recursing-file	"DIR/data/named.recursing";
	allow-query     { localhost; };
	/*
	 - If you are building an AUTHORITATIVE DNS server, do NOT enable recursion.
	*/
	managed-keys-directory "DIR";
};
logging {
        channel default_debug { file "named.run"; severity dynamic; };
};
include "DIR/named.rfc1912.zones";
`},
	},
	{
		name: "a zone in two views", make: otherservers.BIND, zones: []string{"both.test", "alone.both.test"}, keys: []string{"both-a"},
		owners: []string{"www"}, flags: []string{"--view", "second"}, stricterReason: "clients of the first view",
		files: map[string]string{"z1": genericZone, "z2": genericZone, "named.conf": bindKeyStatements("both-a") + `
options {` + bindLoopbackOptions + ` allow-transfer { 127.0.0.0/8; }; };
view first { match-clients { 127.0.0.2; key both-a; };
  zone both.test { type primary; file "z1"; allow-query { !127.9.9.9; any; }; allow-update { 127.0.0.0/24; }; }; };
view second { match-clients { 127/8; }; allow-transfer { 127.0.1.1; }; zone both.test { in-view first; };
  zone alone.both.test { type primary; file "z2"; }; };
`},
	},
	{
		name: "statements without an equivalent access rule", make: otherservers.BIND,
		zones: []string{"odd.test", "fine.odd.test"}, owners: []string{"www"},
		files: map[string]string{"z1": genericZone, "z2": genericZone, "z3": genericZone, "named.conf": bindKeyStatements() + `
options {` + bindLoopbackOptions + ` allow-transfer { 127.0.0.1; }; rate-limit { responses-per-second 1000; }; };
zone odd.test { type primary; file "z1"; allow-query-on { 127.0.0.9; }; };
zone fine.odd.test { type primary; file "z2"; allow-query-on { any; }; };
`}, wantOutput: []string{"`allow-query-on` in zone has no equivalent access rule; denied to all clients: update, query"},
	},
}

// bindViewsConf has two views, each selected by a key.
const bindViewsConf = `
key "view-in" { algorithm hmac-sha256; secret "SECRET"; };
key "view-out" { algorithm hmac-sha256; secret "SECRET"; };
controls { };
acl office { 127.0.0.0/24; 10.0.0.0/8; }; // more than loopback, to which the import opens public zones
options {` + bindLoopbackOptions + ` allow-transfer { 127.0.0.1; 127.0.1.1; key view-in; }; };
view "inside" {
  match-clients { !key view-out; key view-in; office; };
  zone "corp.views.test" { type primary; file "z1"; allow-update { any; }; };
};
view "outside" {
  match-clients { any; };
  zone "public.views.test" { type primary; file "z2"; allow-update { key view-out; }; };
};
`
