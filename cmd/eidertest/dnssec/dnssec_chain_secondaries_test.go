package dnssec_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

// serialAtServer returns a server's serial for a zone, or 0 if it does not answer.
func serialAtServer(addr, zone string) uint32 {
	r, err := dns.Exchange(new(dns.Msg).SetQuestion(zone+".", dns.TypeSOA), addr)
	if err != nil || len(r.Answer) != 1 {
		return 0
	}
	soa, ok := r.Answer[0].(*dns.SOA)
	if !ok {
		return 0
	}
	return soa.Serial
}

// Secondaries follow a zone that switches between NSEC and NSEC3, and serve it after a restart.
func TestSecondariesFollowNSECChainChanges(t *testing.T) {
	t.Parallel()
	products := []*otherservers.Make{otherservers.NSD, otherservers.Knot, otherservers.BIND, otherservers.PowerDNS}
	RequireServers(t, products...)
	c := StartSigningCluster(t, 1, "on,propagation=1s")
	node := c.Nodes[0]

	var many strings.Builder
	many.WriteString("$ORIGIN many.test.\n$TTL 300\n@ SOA ns1 admin 1 3600 1 86400 60\n@ NS ns1\nns1 A 192.0.2.1\n")
	for i := range 500 {
		fmt.Fprintf(&many, "h%d A 192.0.2.2\nh%[1]d AAAA 2001:db8::1\nh%[1]d TXT \"%0100[1]d\"\n", i)
	}

	file := filepath.Join(t.TempDir(), "many")
	require.NoError(t, os.WriteFile(file, []byte(many.String()), 0o600))
	Run(t, c, "zone", "load", "many.test="+file)

	zones := []string{"example.org", "many.test"}
	var servers []*otherservers.Server
	var notify []string

	for _, m := range products {
		s := otherservers.Setup{Dir: t.TempDir()}
		for _, z := range zones {
			s.Zones = append(s.Zones, otherservers.Zone{Apex: z, File: filepath.Join(s.Dir, z+".zone"), Primaries: []string{node.Query}})
		}
		if m == otherservers.PowerDNS {
			s.Options = "secondary=yes\nallow-notify-from=127.0.0.1\n"
		}
		server := m.StartForTest(t, s)
		servers = append(servers, server)
		notify = append(notify, strings.Replace(server.Addr, ":", "@", 1))
	}

	for _, z := range zones {
		Run(t, c, "acl", "add", "--zone", z, "--prefix", "127.0.0.1", "--allow", "transfer")
		Run(t, c, "zone", "set", z, "notify="+strings.Join(notify, ","))
	}

	Run(t, c, "zone", "set", "many.test", "dnssec=on,propagation=1s")

	waitInSync := func(stage string) {
		t.Helper()
		for _, z := range zones {
			for _, s := range servers {
				err := eidertest.Until(fmt.Sprintf("%s: %s has %s", stage, s.Name, z), func() bool {
					return serialAtServer(s.Addr, z) == serialAtServer(node.Query, z)
				})
				require.NoError(t, err, "serial %d, want %d", serialAtServer(s.Addr, z), serialAtServer(node.Query, z))
			}
		}
	}

	waitInSync("initially")

	// The secondaries follow each new chain, and a change after it.
	for i, chain := range []string{"nsec3", "nsec", "nsec3-optout"} {
		for _, z := range zones {
			Run(t, c, "zone", "set", z, "dnssec=on,"+chain+",propagation=1s")
		}
		waitInSync(chain)
		for _, z := range zones {
			Run(t, c, "record", "add", fmt.Sprintf("x%d.%s", i, z), "60", "A", "192.0.2.1")
		}
		waitInSync(chain + " and a change")
	}

	for _, s := range servers {
		s.Stop()
		require.NoError(t, s.Restart())
		require.NoError(t, s.Await())
	}

	waitInSync("after a restart")
}
