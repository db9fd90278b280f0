package eidertest_test

import (
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// `dnssec=off` stops signing but keeps the policy options, and `dnssec=on` uses them again.
func TestPolicySurvivesDNSSECOff(t *testing.T) {
	t.Parallel()
	skipIfShort(t)
	c := startSigningCluster(t, 1, "on,ksk+zsk,propagation=2s")
	waitPolicy := func(want string) {
		t.Helper()
		must(t, eidertest.Until("dnssec "+want, func() bool {
			for line := range strings.Lines(run(t, c, "zone", "show", "example.org")) {
				if f := strings.Fields(strings.TrimPrefix(line, "*")); len(f) == 2 && f[0] == "dnssec" {
					return f[1] == want
				}
			}
			return false
		}))
	}
	run(t, c, "zone", "set", "example.org", "dnssec=off")
	waitPolicy("off,ksk+zsk,propagation=2s")
	run(t, c, "zone", "set", "example.org", "dnssec=on")
	waitPolicy("on,ksk+zsk,propagation=2s")
	run(t, c, "zone", "set", "example.org", "dnssec=off,force")
	waitPolicy("off")
	run(t, c, "zone", "set", "example.org", "dnssec=on")
	waitPolicy("on,ksk+zsk,propagation=2s")
	must(t, eidertest.Until("the zone has two keys", func() bool { return len(c.Nodes[0].Data("example.org.", dns.TypeDNSKEY)) == 2 }))
	verifyZone(t, c, "signed again")
	run(t, c, "zone", "set", "example.org", "dnssec=on,ed25519")
	waitPolicy("on,ed25519")
}
