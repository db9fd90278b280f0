package dnssec_test

import (
	"strings"
	"testing"

	"github.com/miekg/dns"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// `dnssec=off` stops signing but keeps the policy options, and `dnssec=on` uses them again.
func TestPolicySurvivesDNSSECOff(t *testing.T) {
	t.Parallel()
	c := StartSigningCluster(t, 1, "on,ksk+zsk,propagation=2s")
	waitPolicy := func(want string) {
		t.Helper()
		testenv.Until(t, "dnssec "+want, func() bool {
			for line := range strings.Lines(Run(t, c, "zone", "show", "example.org")) {
				if f := strings.Fields(strings.TrimPrefix(line, "*")); len(f) == 2 && f[0] == "dnssec" {
					return f[1] == want
				}
			}
			return false
		})
	}

	Run(t, c, "zone", "set", "example.org", "dnssec=off")
	waitPolicy("off,ksk+zsk,propagation=2s")
	Run(t, c, "zone", "set", "example.org", "dnssec=on")
	waitPolicy("on,ksk+zsk,propagation=2s")

	// The options also survive force.
	Run(t, c, "zone", "set", "example.org", "dnssec=off,force")
	waitPolicy("off")
	Run(t, c, "zone", "set", "example.org", "dnssec=on")
	waitPolicy("on,ksk+zsk,propagation=2s")
	testenv.Until(t, "the zone has two keys", func() bool { return len(c.Nodes[0].Data("example.org.", dns.TypeDNSKEY)) == 2 })
	VerifyZone(t, c, "signed again")

	// New options replace the old ones.
	Run(t, c, "zone", "set", "example.org", "dnssec=on,ed25519")
	waitPolicy("on,ed25519")
}
