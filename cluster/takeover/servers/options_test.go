package servers

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/takeover/internal/hint"
	"github.com/eider-dns/eider/cluster/takeover/plan"
	"github.com/eider-dns/eider/cluster/takeover/plan/plantest"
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
	for _, tt := range []struct{ release, file, text string }{
		{"BIND 9.20", "named.conf", bind("tcp-reuse-timeout 50; resolver-use-dns64 yes;")},
		{
			"BIND 9.21", "named.conf",
			bind("notify-cfg CDS { notify yes; }; request-ixfr-max-diffs 5; request-zoneversion yes; " +
				"min-delegation-ttl 60; max-delegation-ttl 3600;"),
		},
		{"a later BIND", "named.conf", bind("moon-phase full;")},
		{
			"Knot 3.5", "knot.conf",
			knot("clear: zone\nmod-dnserr:\n  - id: report\n    report-channel: channel.example",
				"    module: [mod-alias, mod-dnserr/report]\n"),
		},
		{"a later Knot", "knot.conf", knot("server:\n    moon-phase: full", "    moon-phase: full\n")},
		{"NSD 4.15", "nsd.conf", nsd("  tcp-listen-queue: 256\n  reload-config: yes\n  allow-proxy: 192.0.2.7 NOKEY")},
		{"a later NSD", "nsd.conf", nsd("  moon-phase: full")},
		{
			"PowerDNS 5.1", "pdns.conf",
			powerdns("logging-structured=yes\nprotobuf-servers=192.0.2.7:4242\nenable-lua-record-updates=yes\n" +
				"soa-edit-spread=yes\ngss-max-contexts=5\nwebserver-cross-origin-request-header=x"),
		},
		{"a later PowerDNS", "pdns.conf", powerdns("moon-phase=full")},
	} {
		t.Run(tt.release, func(t *testing.T) {
			files := map[string]string{"zone": zone, "named.conf": bind("")}
			files[tt.file] = tt.text
			dir := plantest.Write(t, files)
			p, err := Read(filepath.Join(dir, tt.file), "", plan.Options{})
			if err != nil || len(p.Zones) != 1 {
				t.Fatalf("Read = %+v, %v; want one zone", p, err)
			}
			z := p.Zones[0]
			if z.Closed != 0 || len(z.Rules) != 1 || z.Rules[0].Allow != access.Transfer ||
				z.Rules[0].Prefixes[0].String() != "192.0.2.1/32" {
				t.Errorf("closed to %v, rules %+v", z.Closed.Names(), z.Rules)
			}
			if text := plantest.Text(p, nil, dir); strings.Contains(text, "\n!") {
				t.Errorf("want a plan without remarks, got:\n%s", text)
			}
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
		if err != nil {
			t.Fatal(err)
		}
		if slices.ContainsFunc(p.Remarks, func(r plan.Remark) bool { return r.Instead == hint.Order }) != tt.want {
			t.Errorf("%s: remarks %+v", tt.text, p.Remarks)
		}
	}
}
