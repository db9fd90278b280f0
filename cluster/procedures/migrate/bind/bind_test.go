package bind

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan/plantest"
)

const keys = `
key a { algorithm hmac-sha256; secret "c2VjcmV0"; };
key "b" { algorithm hmac-md5; secret "c2VjcmV0"; };
`

// planText returns the plan for a configuration as text.
func planText(t *testing.T, text string, o plan.Options) string {
	t.Helper()
	dir := plantest.Write(t, map[string]string{
		"named.conf":  text,
		"z":           "",
		"more/1.conf": "acl one { 192.0.2.1; };",
		"more/2.conf": `zone "two." { type master; file "z"; };`,
	})
	o.Networks = []netip.Prefix{netip.MustParsePrefix("198.51.100.0/24")}
	p, err := Read(filepath.Join(dir, "named.conf"), o)
	return plantest.Text(p, err, dir)
}

func zone(more string) string {
	return "options { allow-transfer { none; }; directory \"/var\"; };" + keys + `zone "z.test" { type master; file "z"; ` + more + " };"
}

// Remarks about NOTIFY.
const (
	unsignedNotify = "NOTIFY messages to name servers are not signed with the keys of `server` statements\n"
	notifySenders  = "NOTIFY from the address of a primary is accepted in any view, " +
		"unless it is signed with another key than that primary's\n"
)

func TestRead(t *testing.T) {
	for _, tt := range []struct{ rule, text, want string }{
		{"only comments", "# a\n// b\n/* c */", ""},
		{
			"include pattern, relative to the including file", `include "more/*.conf"; options { allow-transfer { one; }; };`,
			"two. z\n  --prefix 192.0.2.1/32 --allow transfer\n",
		},
		{
			"missing include", "\ninclude \"none.conf\";",
			`ERROR DIR/named.conf:2: cannot include "none.conf": open DIR/none.conf: no such file or directory`,
		},
		{
			"a missing semicolon at the end", "options { }; zone a",
			`ERROR DIR/named.conf:1:14: unexpected end of file: missing ";" after the "zone" statement`,
		},
		{"unterminated string", "key \"a {\n};", `ERROR DIR/named.conf:1:5: unterminated quoted string`},
		{
			"a string that spans lines", "managed-keys { . initial-key 257 3 8 \"AwEA\n\tAaz/\"; };\nlogging { };",
			"~1 `managed-keys` in the configuration is ignored\n~3 `logging` in the configuration is ignored\n",
		},
		{"a hidden version", "options { version none; };", "~1 `version` in options is ignored\n"},
		{
			"recursive-only false", `options { response-policy { zone "a"; } recursive-only false; };`,
			"!1 `response-policy` in options has no equivalent access rule; denied to all clients: query\n",
		},
		{"unterminated block", "options {\n", `ERROR DIR/named.conf:2:1: unexpected end of file: missing "}"`},
		{
			"a view after one that matches all clients", `view "in" { }; view "out" { };`,
			"view out []\n!1 no address selects view \"out\"; its records are imported, but no client sees them\n" +
				"!1 view \"in\" matches all clients and precedes view \"out\"; denied to all clients: update, transfer, notify, query\n",
		},

		{
			"the first match decides", zone("allow-transfer { !192.0.2.1; 192.0.2.0/30; };"),
			"z.test. z\n  --prefix 192.0.2.0/32 --prefix 192.0.2.2/31 --allow transfer\n",
		},
		{
			"a negated list overrides the same prefix before it",
			"acl office { 192.0.2.1; 192.0.2.8; }; acl blocked { 192.0.2.1; };" +
				zone("allow-transfer { office; !blocked; }; allow-update { 192.0.2.0/24; !blocked; };"),
			"z.test. z\n  --prefix 192.0.2.0/24 --allow update\n  --prefix 192.0.2.8/32 --allow transfer\n",
		},
		{
			"a key and an address together", zone("allow-transfer { !{ !10/8; any; }; key a; };"),
			"z.test. z\n  --key a. --prefix 10.0.0.0/8 --allow transfer\n",
		},
		{
			"a key that is only denied is not created", zone("allow-transfer { !key a; 10/8; };"),
			"z.test. z\n  --prefix 10.0.0.0/8 --allow transfer\n" +
				"~0 key a. grants no access and is not created; all zones refuse queries, transfers, updates and NOTIFY with it\n",
		},
		{
			"a key that is denied where unsigned requests are allowed, and used elsewhere",
			zone("allow-transfer { !key a; 10/8; }; allow-update { key a; };"),
			"z.test. z\n  --key a. --allow update\n  --prefix 10.0.0.0/8 --except-key a. --allow transfer\n",
		},
		{
			"localnets are the networks of this host", zone("allow-update { localnets; };"),
			"z.test. z\n  --prefix 198.51.100.0/24 --allow update\n" +
				"~4 \"localnets\" is imported as the networks of this host: [198.51.100.0/24]\n",
		},
		{"an empty list allows no client", "acl x { }; " + zone("allow-transfer { x; };"), "z.test. z\n"},
		{
			"an unknown element allows no client", zone("allow-transfer { geoip country DE; 10/8; };"),
			"z.test. z\n  --prefix 10.0.0.0/8 --allow transfer\n!4 \"geoip country DE\" is unsupported and allows no client\n",
		},
		{
			"a negated unknown element disables the rest of the list", zone("allow-transfer { 10/8; !geoip country DE; any; };"),
			"z.test. z\n  --prefix 10.0.0.0/8 --allow transfer\n" +
				"!4 \"! geoip country DE\" is unsupported, so the elements after it allow no client\n",
		},
		{"a zone closed to queries", zone("allow-query { none; };"), "z.test. z\n  --prefix 255.255.255.255/32 --allow query\n"},
		{"a zone open to queries has no rule", zone("allow-query { any; };"), "z.test. z\n"},
		{"transfers over TLS", zone("allow-transfer transport tls { key a; };"), "z.test. z\n  --key a. --tls --allow transfer\n"},

		{
			"NOTIFY targets", zone("also-notify port 5353 { 192.0.2.1; 192.0.2.2 port 54 key b; };"),
			"z.test. z notify=192.0.2.1@5353,192.0.2.2@54%b\n",
		},
		{"notify no", zone("notify no; also-notify { 192.0.2.1; };"), "z.test. z notify=off\n"},
		{
			"a secondary with a named list and a server key",
			"server 192.0.2.2 { keys b; };" + keys +
				`masters up { 192.0.2.1 key a; 192.0.2.2; }; options { allow-transfer { none; }; }; ` +
				`zone s { type slave; masters { up; }; };`,
			"s. . primaries=192.0.2.1%a,192.0.2.2%b\n~4 " + unsignedNotify + "~4 " + notifySenders,
		},
		{
			"catalog consumer",
			`options { allow-transfer { none; }; catalog-zones { zone "cat." default-masters { 192.0.2.9; }; }; }; ` +
				`zone cat { type secondary; primaries { 192.0.2.1; }; };`,
			"cat. . primaries=192.0.2.1 catalog=consumer template=192.0.2.9\n",
		},
		{
			"zones of other types", zone("") + "\nzone f { type forward; };\nzone . { type hint; file x; };",
			"z.test. z\n!5 zone f.: unsupported zone type \"forward\"\n~6 hint zones are skipped: only resolvers need them\n",
		},
		{"signed by named", zone("dnssec-policy default;"), "z.test. z dnssec=on\n"},
		{
			"key lifetimes",
			zone("dnssec-policy p;") + "\ndnssec-policy p { keys { ksk lifetime unlimited algorithm 8; zsk lifetime P9D algorithm 8; }; };",
			"z.test. z dnssec=on,ksk+zsk\n~5 key lifetimes are ignored: the cluster starts no rollover\n",
		},
		{
			"a zone with a template",
			`options { allow-transfer { none; }; }; template t { type primary; file "$name.db"; allow-query { none; }; }; ` +
				`zone a.test { template t; }; zone b.test { template t; file "b"; allow-query { any; }; }; zone c.test { template no; };`,
			"a.test. a.test.db\n  --prefix 255.255.255.255/32 --allow query\nb.test. b\n!1 zone c.test.: unknown template \"no\"\n",
		},
		{
			"duplicate statement", "options { };\nzone a { allow-query { none; };\n  allow-query { any; }; };",
			"ERROR DIR/named.conf:3:3: duplicate \"allow-query\", first defined in line 2",
		},
		{
			"a key for all servers in a network",
			"server 192.0.2.0/24 { keys b; }; server 192.0.2.1 { keys a; };" + keys +
				`options { allow-transfer { none; }; }; zone s { type slave; masters { 192.0.2.1; 192.0.2.2; }; };`,
			"s. . primaries=192.0.2.1%a,192.0.2.2%b\n~4 " + unsignedNotify + "~4 " + notifySenders,
		},
		{
			"a primary with a missing key is skipped",
			`options { allow-transfer { none; }; }; zone s { type slave; masters { 192.0.2.1 key gone; 192.0.2.2; }; };`,
			"s. . primaries=192.0.2.2\n!1 server 192.0.2.1 is skipped: its key \"gone\" is not imported\n",
		},
		{
			"a catalog with restricted member zones",
			`options { allow-query { 10/8; }; allow-transfer { none; }; catalog-zones { zone "cat."; }; }; ` +
				`zone cat { type secondary; primaries { 192.0.2.1; }; };`,
			"cat. . primaries=192.0.2.1\n  --prefix 10.0.0.0/8 --allow query\n" +
				"!1 member zones of catalog cat.: queries to them are restricted, but Eider would allow all clients\n",
		},
		{
			"a key denied through a named ACL", "acl ext { key a; };" + zone("allow-query { !ext; 10/8; };"),
			"z.test. z\n  --prefix 10.0.0.0/8 --allow query\n" +
				"~0 key a. grants no access and is not created; all zones refuse queries, transfers, updates and NOTIFY with it\n",
		},
		{
			"blackhole",
			`options { allow-transfer { 192.0.2.0/31; }; blackhole { 192.0.2.0; 128/1; 64/2; 32/3; ::/0; }; }; ` +
				`zone z { type master; file "z"; };`,
			"z. z\n  --prefix 0.0.0.0/3 --allow query\n",
		},
		{
			"a response policy for authoritative answers",
			`options { allow-transfer { none; }; }; ` +
				`view v { response-policy { zone "z"; } recursive-only no; zone z { type master; file "z"; }; };`,
			"z. z\n  --prefix 255.255.255.255/32 --allow query\n" +
				"!1 `response-policy` in view has no equivalent access rule; denied to all clients: query\n",
		},
		{
			"a filter of addresses closes no zone",
			`options { allow-transfer { none; }; }; plugin query "/lib/filter-aaaa.so" { }; zone z { type master; file "z"; };`,
			"z. z\n~1 the plugin filter-aaaa is ignored: all clients get both A and AAAA records\n",
		},
		{"duplicate options", "options { };\noptions { };", "ERROR DIR/named.conf:2: duplicate `options` statement"},
		{
			"a global dnssec-policy does not apply to secondaries",
			`options { allow-transfer { none; }; dnssec-policy default; }; zone s { type slave; masters { 192.0.2.1; }; }; ` +
				`zone t { type slave; masters { 192.0.2.1; }; inline-signing yes; }; zone p { type master; file "z"; };`,
			"s. . primaries=192.0.2.1\nt. . primaries=192.0.2.1 dnssec=on\np. z dnssec=on\n",
		},
		{"unsupported option", zone("check-names warn;"), "z.test. z\n~4 `check-names` in zone is ignored\n"},
		{
			"an unknown access option closes the zone", zone("allow-odd-thing 7; allow-update { key a; };"),
			"z.test. z\n  --prefix 255.255.255.255/32 --allow query\n" +
				"!4 `allow-odd-thing` in zone is unknown; denied to all clients: update, transfer, notify, query\n",
		},

		{
			"update-policy: names",
			zone("update-policy { grant a name h.z.test A; grant a wildcard *.z.test ANY; grant a self . TXT; " +
				"grant a selfsub . TXT; grant b zonesub TXT; };"),
			"z.test. z\n  --key a. --allow update --name exact:h.z.test. --type A\n" +
				"  --key a. --allow update --name wildcard:*.z.test.\n  --key a. --allow update --name self --type TXT\n" +
				"  --key b. --allow update --type TXT\n!4 \"grant a selfsub . TXT\": the owner a. is not in the zone z.test.\n",
		},
		{
			"update-policy: a grant without types excludes NS and SOA",
			zone("update-policy { deny b name x.z.test; grant a name z.test; };"),
			"z.test. z\n  --key a. --allow update --name exact:z.test. --type A --type AAAA --type AFSDB --type APL --type CAA --type " +
				"CERT --type CNAME --type CSYNC --type DHCID --type DNAME --type DS --type EUI48 --type EUI64 --type HINFO --type HIP " +
				"--type HTTPS --type IPSECKEY --type KX --type L32 --type L64 --type LOC --type LP --type MX --type NAPTR --type NID " +
				"--type OPENPGPKEY --type PTR --type RP --type RT --type SMIMEA --type SPF --type SRV --type SSHFP --type SVCB --type " +
				"TLSA --type TXT --type URI --type X25 --type ISDN --type PX --type GPOS --type AVC --type TALINK\n" +
				"~4 an update-policy rule without types is imported for the common types, not for all except NS and SOA\n",
		},
		{
			"update-policy: a grant that overlaps an earlier deny",
			zone("update-policy { deny a subdomain x.z.test TXT; grant a subdomain z.test TXT; grant b subdomain z.test TXT; };"),
			"z.test. z\n  --key b. --allow update --type TXT\n" +
				"!4 \"grant a subdomain z.test TXT\" is skipped: it overlaps an earlier `deny`, and access rules can only allow\n",
		},
		{
			"update-policy: a wildcard above the apex covers the whole zone",
			zone("update-policy { deny a wildcard * TXT; grant a zonesub TXT; grant b wildcard *.test TXT; };"),
			"z.test. z\n  --key b. --allow update --type TXT\n" +
				"!4 \"grant a zonesub TXT\" is skipped: it overlaps an earlier `deny`, and access rules can only allow\n",
		},
		{
			"update-policy: Kerberos, and the local key",
			zone("update-policy { grant X krb5-self . A; };") + `zone y { type master; file "z"; update-policy local; };`,
			"z.test. z\ny. z\n!4 \"grant X krb5-self . A\": named accepts no Kerberos clients without `tkey-gssapi-keytab`\n" +
				"!4 `update-policy local` uses a session key that named generates at each start\n",
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			got := planText(t, tt.text, plan.Options{})
			assert.Equal(t, tt.want, got, "got\n%s\nwant\n%s", got, tt.want)
		})
	}
}

// The clients of a view are those of its match-clients, minus the clients of earlier views.
func TestView(t *testing.T) {
	text := keys + `acl inner { 10/8; }; options { allow-transfer { key a; }; };
view chaos CH { zone "bind" CH { type master; file "z"; }; };
view in { match-clients { inner; }; zone "in." { type master; file "z"; allow-update { any; }; };
  zone "open." { type master; file "z"; allow-query { any; }; allow-transfer { 10.1/16; 192.0.2.1; }; }; };
view out { match-clients { !key b; 192.0.2.0/24; 10.1/16; }; zone "out." { type master; file "z"; }; zone "in." { in-view in; }; };
view rest { zone "rest." { type master; file "z"; }; };`

	tests := []struct{ view, want string }{
		{view: "in", want: `in. z
  --prefix 10.0.0.0/8 --allow update
  --key a. --prefix 10.0.0.0/8 --allow transfer
  --prefix 10.0.0.0/8 --allow query
open. z
  --prefix 10.1.0.0/16 --allow transfer
  --prefix 10.0.0.0/8 --allow query
`},
		{view: "out", want: `out. z
  --key a. --prefix 192.0.2.0/24 --allow transfer
  --prefix 192.0.2.0/24 --allow query
in. z
  --prefix 192.0.2.0/24 --allow update
  --key a. --prefix 192.0.2.0/24 --allow transfer
  --prefix 192.0.2.0/24 --allow query
~0 key b. grants no access and is not created; all zones refuse queries, transfers, updates and NOTIFY with it
~6 clients of view "in" are denied access to the later view "out"
`},
		{view: "none", want: `ERROR unknown view "none"; defined views: in, out, rest`},
	}

	for _, tt := range tests {
		t.Run(tt.view, func(t *testing.T) {
			assert.Equal(t, tt.want, planText(t, text, plan.Options{View: tt.view}))
		})
	}
}

func TestOnlyViewNeedsNoName(t *testing.T) {
	const conf = keys + `view _default { match-clients { 10/8; }; zone a { type master; file "z"; allow-transfer { none; }; }; };`

	assert.Equal(t, "a. z\n  --prefix 10.0.0.0/8 --allow query\n", planText(t, conf, plan.Options{}))
}

// All views are merged into one plan: default zones, their versions in views, and the clients of
// each view.
func TestViews(t *testing.T) {
	const options = "options { allow-transfer { none; }; recursion no; };\n"
	view := func(name, clients string, zones ...string) string {
		text := "view \"" + name + "\" { " + clients + " "
		for _, z := range zones {
			apex, more, _ := strings.Cut(z, " ")
			text += fmt.Sprintf("zone %s { type primary; file \"%s.%s\"; %s }; ", apex, apex, name, more)
		}
		return text + "};\n"
	}
	const office = "match-clients { 10/8; };"
	for _, tt := range []struct{ rule, text, want string }{
		{
			"one shared zone and one per view", options + view("office", office, "a", "b") + view("world", "", "a", "c"),
			`a. a.world
  @office a.office
c. c.world
  --prefix 0.0.0.0/5 --prefix 8.0.0.0/7 --prefix 11.0.0.0/8 --prefix 12.0.0.0/6 --prefix 16.0.0.0/4` +
				` --prefix 32.0.0.0/3 --prefix 64.0.0.0/2 --prefix 128.0.0.0/1 --prefix ::/0 --allow query --hidden
b. b.office
  --prefix 10.0.0.0/8 --allow query --hidden
view office [10.0.0.0/8]
`,
		},
		{
			"in-view shares a zone", options + view("office", office, "a") + "view world { zone a { in-view office; }; };",
			"a. a.office\nview office [10.0.0.0/8]\n",
		},
		{
			"clients with recursion see the zones of the default view",
			"options { allow-transfer { none; }; };" + view("office", office) + view("world", "", "a"),
			"a. a.world\nview office [10.0.0.0/8]\n~2 clients of view \"office\" may query the public zones that they had to resolve\n",
		},
		{
			"the first view wins, not the longest prefix",
			options + view("one", "match-clients { 10.1/16; };", "a") + view("two", "match-clients { 10.1.2/24; 10/8; };", "a") +
				view("three", "match-clients { !10.3/16; any; };", "a") + view("rest", "", "a"),
			`a. a.three
  @two a.two
  @one a.one
  @rest a.rest
view one [10.1.0.0/16]
view two [10.0.0.0/8]
view rest []
!5 no address selects view "rest"; its records are imported, but no client sees them
`,
		},
		{
			"an exception inside a network", options + view("office", "match-clients { !10.9/16; 10/8; };", "a") + view("world", "", "a"),
			`a. a.world
  @office a.office
view world [10.9.0.0/16]
view office [10.0.0.0/8]
~3 clients of view "world" inside networks of other views are assigned to the empty view world and get the default records
`,
		},
		{
			"allow-query per view",
			options + view("office", office, "a allow-query { 10.1/16; };") + view("guests", "match-clients { 11/8; };", "a"),
			`a. a.office
  @office a.office
  @guests a.guests
  --prefix 10.1.0.0/16 --prefix 11.0.0.0/8 --allow query
view office [10.0.0.0/8]
view guests [11.0.0.0/8]
`,
		},
		{
			"match-recursive-only", options + view("inner", "match-recursive-only yes;", "a") + view("world", "", "a"),
			`a. a.world
  @inner a.inner
view inner []
!2 no address selects view "inner"; its records are imported, but no client sees them
!2 ` + "`match-recursive-only` in view has no equivalent access rule; denied to all clients: update, transfer, notify, query\n" +
				"!2 view \"inner\" is selected by the RD flag, so its clients get the zones and records of later views\n",
		},
		{
			"a key selects a view",
			keys + options + view("office", "match-clients { key a; 10/8; };", "a") +
				view("world", "match-clients { !key a; any; };", "a allow-transfer { key b; };"),
			`a. a.world
  @office a.office
  --key b. --prefix 0.0.0.0/5 --prefix 8.0.0.0/7 --prefix 11.0.0.0/8 --prefix 12.0.0.0/6 --prefix 16.0.0.0/4` +
				` --prefix 32.0.0.0/3 --prefix 64.0.0.0/2 --prefix 128.0.0.0/1 --prefix ::/0 --allow transfer
view office [10.0.0.0/8] key=a.
`,
		},
		{
			"secondaries of each view",
			options + view("office", office, "a allow-transfer { 10.0.0.9; 192.0.2.9; }; also-notify { 10.0.0.9; };") +
				view("world", "", "a allow-transfer { 10.0.0.9; 192.0.2.9; }; also-notify { 192.0.2.9; };"),
			`a. a.world notify=192.0.2.9,10.0.0.9
  @office a.office
  --prefix 192.0.2.9/32 --allow transfer
  --prefix 10.0.0.9/32 --view office --allow transfer
view office [10.0.0.0/8]
`,
		},
		{
			"a zone that is secondary in one view",
			options + view("office", office, "a") + "view world { zone a { type secondary; primaries { 192.0.2.1; }; }; };",
			`a. . primaries=192.0.2.1
view office [10.0.0.0/8]
!2 secondary zones cannot differ by view: clients of view "office" get the data of view "world"
~3 ` + notifySenders,
		},
		{
			"invalid view name", options + view("Head Office", office, "a") + view("world", "", "a"),
			"a. a.world\n  @head-office a.Head Office\nview head-office [10.0.0.0/8]\n~2 view \"Head Office\" is renamed to head-office\n",
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			got := planText(t, tt.text, plan.Options{})
			assert.Equal(t, tt.want, got, "got\n%s\nwant\n%s", got, tt.want)
		})
	}
}

// A view may match clients by country if another view matches all remaining clients.
func TestViewsByCountry(t *testing.T) {
	text := func(clients string) string {
		return `options { allow-transfer { none; }; }; view de { match-clients { ` + clients +
			` }; zone a { type primary; file "de"; }; }; view world { zone a { type primary; file "world"; }; };`
	}

	const note = "~1 view \"de\" matches clients by country, so the cluster needs a GeoIP database\n"
	tests := []struct{ name, clients, want string }{
		{
			name:    "only locations",
			clients: `geoip country DE; geoip db "x" country "at"; geoip continent AF;`,
			want:    "a. world\n  @de de\nview de [] country=DE country=AT continent=AF\n" + note,
		},
		{
			name:    "an address and a country",
			clients: `10/8; geoip country DE;`,
			want:    "a. world\n  @de de\nview de [10.0.0.0/8] country=DE\n" + note,
		},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			assert.Equal(t, tt.want, planText(t, text(tt.clients), plan.Options{}))
		})
	}
}

func TestZoneOfOnlySomeCountriesIsClosed(t *testing.T) {
	const alone = `view de { match-clients { geoip country DE; }; zone a { type primary; file "de"; }; }; ` +
		`view world { zone b { type primary; file "world"; }; };`

	got := planText(t, alone, plan.Options{})

	assert.Contains(t, got, "!1 a zone that was visible only in some countries is denied to all clients\n")
	assert.Contains(t, got, "~1 clients of view \"de\" also see zones of the default view that their view did not have\n")
	assert.Contains(t, got, "a. de\n  --prefix 255.255.255.255/32 --allow query --hidden")
}

// An unsupported criterion, such as the AS number, denies all clients. With --ignore, the view
// keeps its records but has no clients.
func TestViewsByASNumber(t *testing.T) {
	const text = `options { allow-transfer { none; }; }; view de { match-clients { geoip asnum "AS64496"; }; ` +
		`zone a { type primary; file "de"; }; }; view world { zone a { type primary; file "world"; }; };`
	for _, tt := range []struct {
		ignore []string
		want   string
	}{
		{nil, `a. de
  @de de
  @world world
  --prefix 255.255.255.255/32 --allow query
view de []
view world []
!1 no address selects view "de"; its records are imported, but no client sees them
!1 no address selects view "world"; its records are imported, but no client sees them
!1 "geoip asnum AS64496" is unsupported and allows no client
`},
		{[]string{"geoip"}, `a. world
  @de de
view de []
!1 no address selects view "de"; its records are imported, but no client sees them
~1 "geoip asnum AS64496" matches no client because of --ignore
`},
	} {
		got := planText(t, text, plan.Options{Ignore: tt.ignore})
		assert.Equal(t, tt.want, got, "--ignore %v: got\n%s\nwant\n%s", tt.ignore, got, tt.want)
	}
}

// A missing semicolon is an error, as in named. Otherwise the second statement would be ignored.
func TestMissingSemicolon(t *testing.T) {
	for text, at := range map[string]string{
		"zone a { type primary; file \"z\"; }\nzone b { type primary; file \"z\"; };": "2:1: missing \";\" before \"zone\"",
		"include \"x\"\n  zone b { };":                                              "2:3: missing \";\" before \"zone\"",
		"zone a { type primary; file \"z\" allow-query { none; }; };":               "1:33: missing \";\" before \"allow-query\"",
		"zone a { type primary; allow-transfer { none; } allow-query { none; }; };": "1:49: missing \";\" before \"allow-query\"",
		"options { /* x\n */ recursion no blackhole { any; }; };":                   "2:18: missing \";\" before \"blackhole\"",
		"options { directory \"/x\"; }; acl a { 10/8; } { };":                       "1:46: missing \";\" before \"{\"",
		"view v { zone a { type primary; } zone b { type primary; }; };":            "1:35: missing \";\" before \"zone\"",
		"key a { algorithm hmac-sha256; secret \"c2VjcmV0\"; } options { };":        "1:53: missing \";\" before \"options\"",
	} {
		t.Run(at, func(t *testing.T) {
			assert.Equal(t, "ERROR DIR/named.conf:"+at, planText(t, text, plan.Options{}))
		})
	}
}

// Lists that would expand to billions of elements are rejected quickly.
func TestExponentialLists(t *testing.T) {
	text := zone("allow-transfer { l0; }; also-notify { p0; };")
	for i := range 40 {
		text += fmt.Sprintf("acl l%d { l%d; l%d; };\nprimaries p%d { p%d; p%d; };\n", i, i+1, i+1, i, i+1, i+1)
	}
	assert.Contains(t, planText(t, text, plan.Options{}), "more than 10000 elements")
}

// Zones created by `rndc addzone` are imported.
func TestAddedZones(t *testing.T) {
	dir := plantest.Write(t, map[string]string{
		"named.conf":   `options { directory "DIR"; allow-new-zones yes; allow-transfer { none; }; }; zone a { type master; file "a"; };`,
		"_default.nzf": `zone "b" { type master; file "b"; };`,
	})

	p, err := Read(filepath.Join(dir, "named.conf"), plan.Options{})

	assert.Equal(t, "b. b\na. a\n", plantest.Text(p, err, dir))
}

// No input causes a panic, excessive run time or an invalid plan.
func FuzzRead(f *testing.F) {
	f.Add(keys +
		`options { directory "/x"; allow-transfer { !{ !10/8; any; }; key a; }; }; ` +
		`zone "z" { type master; file "z"; update-policy { grant a self . A; }; };`)
	f.Add("acl a { a; }; primaries p { p; }; options { allow-query { a; }; also-notify { p; }; }; zone z { type slave; masters { p; }; };")
	f.Fuzz(func(t *testing.T, text string) {
		path := filepath.Join(t.TempDir(), "named.conf")
		// The text must not read files of this host.
		require.NoError(t, os.WriteFile(path, []byte(strings.ReplaceAll(text, "include", "")), 0o600))
		p, err := Read(path, plan.Options{})
		if err != nil {
			return
		}
		plantest.Check(t, p)
	})
}
