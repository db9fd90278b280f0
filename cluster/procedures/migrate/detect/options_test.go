package detect

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan/plantest"
	"github.com/eider-dns/eider/nameserver/access"
)

// Options that do not restrict access close no zone.
func TestHarmlessOptions(t *testing.T) {
	const zone = "$TTL 60\n@ SOA ns.example. h.example. 1 2 3 4 5\n@ NS ns.example.\n"
	bind := func(options string) string {
		return "options { directory \"DIR\"; allow-transfer { 192.0.2.1; }; " + options +
			" };\nzone \"z.test\" { type primary; file \"zone\"; };\n"
	}

	knot := func(options, ofZone string) string {
		return options +
			"\nacl:\n  - id: a\n    address: 192.0.2.1\n    action: transfer\nzone:\n  - domain: z.test\n    file: DIR/zone\n    acl: a\n" +
			ofZone
	}

	nsd := func(options string) string {
		return "server:\n  zonesdir: DIR\n" + options + "\nzone:\n  name: z.test\n  zonefile: zone\n  provide-xfr: 192.0.2.1 NOKEY\n"
	}
	powerdns := func(options string) string {
		return "launch=bind\nbind-config=DIR/named.conf\nallow-axfr-ips=192.0.2.1\n" + options + "\n"
	}

	tests := []struct{ release, file, text string }{
		{release: "BIND 9.20", file: "named.conf", text: bind("tcp-reuse-timeout 50; resolver-use-dns64 yes;")},
		{
			release: "BIND 9.21", file: "named.conf",
			text: bind("notify-cfg CDS { notify yes; }; request-ixfr-max-diffs 5; request-zoneversion yes; " +
				"min-delegation-ttl 60; max-delegation-ttl 3600;"),
		},
		{release: "a later BIND", file: "named.conf", text: bind("moon-phase full;")},
		{
			release: "Knot 3.5", file: "knot.conf",
			text: knot("clear: zone\nmod-dnserr:\n  - id: report\n    report-channel: channel.example",
				"    module: [mod-alias, mod-dnserr/report]\n"),
		},
		{release: "Knot with mod-ecs", file: "knot.conf", text: knot("", "    module: mod-ecs\n")},
		{release: "a later Knot", file: "knot.conf", text: knot("server:\n    moon-phase: full", "    moon-phase: full\n")},
		{release: "NSD 4.15", file: "nsd.conf", text: nsd("  tcp-listen-queue: 256\n  reload-config: yes\n  allow-proxy: 192.0.2.7 NOKEY")},
		{release: "a later NSD", file: "nsd.conf", text: nsd("  moon-phase: full")},
		{
			release: "PowerDNS 5.1", file: "pdns.conf",
			text: powerdns("logging-structured=yes\nprotobuf-servers=192.0.2.7:4242\nenable-lua-record-updates=yes\n" +
				"soa-edit-spread=yes\ngss-max-contexts=5\nwebserver-cross-origin-request-header=x"),
		},
		{release: "a later PowerDNS", file: "pdns.conf", text: powerdns("moon-phase=full")},
	}

	for _, tt := range tests {
		t.Run(tt.release, func(t *testing.T) {
			files := map[string]string{"zone": zone, "named.conf": bind("")}
			files[tt.file] = tt.text
			dir := plantest.Write(t, files)

			p, err := Read(filepath.Join(dir, tt.file), "", plan.Options{})
			require.NoError(t, err)
			require.Len(t, p.Zones, 1)

			z := p.Zones[0]
			assert.Zero(t, z.Closed)
			require.Len(t, z.Rules, 1)
			assert.Equal(t, access.Transfer, z.Rules[0].Allow)
			assert.Equal(t, "192.0.2.1/32", z.Rules[0].Prefixes[0].String())
			assert.NotContains(t, plantest.Text(p, nil, dir), "\n!", "a remark about something that is not imported")
		})
	}
}

func TestOptionsForTheOrderOfRecordsAreReported(t *testing.T) {
	const zone = `zone "z.test" { type secondary; file "z"; masters { 192.0.2.1; }; };`
	for _, tt := range []struct {
		file, text string
		want       bool
	}{
		{"named.conf", "options { rrset-order { order cyclic; }; };" + zone, true},
		{"named.conf", "view v { rrset-order { order fixed; }; " + zone + " };", true},
		{"knot.conf", "server:\n  answer-rotation: on\n", true},
		{"knot.conf", "server:\n  answer-rotation: off\n", false},
		{"nsd.conf", "server:\n  round-robin: yes\n", true},
		{"nsd.conf", "server:\n  round-robin: no\n", false},
		{"pdns.conf", "launch=bind\nbind-config=DIR/zones\nno-shuffle=off\n", true},
	} {
		dir := plantest.Write(t, map[string]string{tt.file: tt.text, "zones": zone})
		p, err := Read(filepath.Join(dir, tt.file), "", plan.Options{})
		require.NoError(t, err)
		assert.Equal(t, tt.want, slices.ContainsFunc(p.Remarks, func(r plan.Remark) bool { return r.Instead == plan.Order }), tt.text)
	}
}
