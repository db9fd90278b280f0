package protocol_test

import (
	"os"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A name exists even if its ALIAS has no address. Secondaries must not synthesize a response from
// the wildcard, in signed and unsigned zones.
func TestNameWithoutAddressAtSecondaries(t *testing.T) {
	t.Parallel()
	RequireServers(t, otherservers.NSD, otherservers.Knot, otherservers.BIND, otherservers.PowerDNS)
	c := NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(secondaryZone+"* A 192.0.2.9\n"), 0o644))
	require.NoError(t, c.Nodes[0].Start("-z", ZoneFile(c)))
	WaitData(t, c.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")
	Run(t, c, "key", "init-secret")

	servers := map[string]string{"eider": c.Nodes[0].Query}
	for _, s := range startFourSecondaries(t, c) {
		servers[s.name] = s.query
	}

	steps := []struct {
		change []string
		want   int // number of addresses of the name
	}{
		{change: []string{"record", "set", "lb.zone.test", "60", "ALIAS", "none.child.zone.test"}, want: 0},
		{change: []string{"zone", "set", "zone.test", "dnssec=on"}, want: 0},
		{change: []string{"zone", "set", "zone.test", "dnssec=nsec3"}, want: 0},
		{change: []string{"record", "set", "lb.zone.test", "60", "ALIAS", "www.zone.test"}, want: 1},
		{change: []string{"record", "remove", "lb.zone.test", "ALIAS"}, want: 1},
	}

	for _, step := range steps {
		Run(t, c, step.change...)
		for name, addr := range servers {
			testenv.Until(t, name+" has the change "+step.change[2], func() bool {
				if serialOf(addr) != serialOf(c.Nodes[0].Query) {
					return false
				}

				m := new(dns.Msg)
				m.SetQuestion("lb.zone.test.", dns.TypeA)
				m.SetEdns0(1232, true)
				client := dns.Client{Timeout: time.Second}
				r, _, err := client.Exchange(m, addr)
				if err != nil || r.Rcode != dns.RcodeSuccess {
					return false
				}

				n := 0
				for _, rr := range r.Answer {
					if _, is := rr.(*dns.A); is {
						n++
					}
				}
				return n == step.want
			})
		}
	}
}
