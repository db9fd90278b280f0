package dnssec_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A zone that another server signs is transferred with its signatures after each change. This
// includes changes to the NS RRset, which replace its signature.
func TestSecondaryOfSignedZone(t *testing.T) {
	t.Parallel()
	tests := []struct {
		signer     *otherservers.Make
		config     string
		zoneConfig map[string]string // by apex
		ixfr       bool              // whether IXFR is expected
	}{
		{
			signer: otherservers.BIND,
			config: "dnssec-policy nsec3 { keys { csk lifetime unlimited algorithm ecdsap256sha256; }; " +
				"nsec3param iterations 0 optout no salt-length 0; };\n",
			zoneConfig: map[string]string{
				"nsec.test":  "dnssec-policy default; inline-signing yes; ",
				"nsec3.test": "dnssec-policy nsec3; inline-signing yes; ",
			},
			ixfr: true,
		},
		{
			signer: otherservers.Knot,
			config: "policy:\n  - id: nsec3\n    nsec3: on\n",
			zoneConfig: map[string]string{
				"nsec.test":  "    dnssec-signing: on\n",
				"nsec3.test": "    dnssec-signing: on\n    dnssec-policy: nsec3\n",
			},
			ixfr: true,
		},
		{
			signer:     otherservers.Knot,
			config:     "",
			zoneConfig: map[string]string{"whole.test": "    dnssec-signing: on\n    provide-ixfr: off\n"},
		},
	}

	for _, tt := range tests {
		zones := slices.Sorted(maps.Keys(tt.zoneConfig))

		t.Run(fmt.Sprintf("%s, IXFR %t", tt.signer.Name, tt.ixfr), func(t *testing.T) {
			t.Parallel()
			c := StartSecondaryCluster(t, zones...)
			primary := StartPrimaryWith(t, tt.signer, c, 3600, tt.config, tt.zoneConfig, zones...)
			for _, z := range zones {
				Run(t, c, "zone", "create", z, "primaries="+strings.Replace(primary.Addr, ":", "@", 1)+"%out")
			}

			requireSigned := func(zone string) {
				t.Helper()
				primary.WaitInSync(t, c, zone)
				require.True(t, primary.Signs(zone), "%s does not sign %s", tt.signer.Name, zone)
			}

			for _, z := range zones {
				requireSigned(z)
				for _, change := range []struct {
					apply func(*dns.Msg, []dns.RR)
					line  string
				}{
					{apply: (*dns.Msg).Insert, line: "a.%s. 60 A 192.0.2.1"},
					{apply: (*dns.Msg).Insert, line: "%s. 60 NS ns2.example.net."},
					{apply: (*dns.Msg).Insert, line: "b.%s. 60 A 192.0.2.2"},
					{apply: (*dns.Msg).Remove, line: "%s. 60 NS ns2.example.net."},
				} {
					primary.Update(t, z, func(m *dns.Msg) {
						rr, err := dns.NewRR(fmt.Sprintf(change.line, z))
						require.NoError(t, err)
						change.apply(m, []dns.RR{rr})
					})
					requireSigned(z)
				}
			}

			ixfr := 0
			refused := 0
			for _, n := range c.Nodes {
				ixfr += MetricValue(t, n, `eider_secondary_transfers_total{by="ixfr"}`)
				refused += MetricValue(t, n, `eider_secondary_transfers_total{by="fallback"}`)
			}
			assert.Equal(t, tt.ixfr, ixfr > 0, "%d incremental transfers", ixfr)
			assert.Zero(t, refused, "refused incremental transfers")
		})
	}
}

// During an upgrade, an externally signed secondary zone stays identical on all nodes, whichever
// release is the leader.
func TestLongSignedZoneDuringUpgrade(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	const zone = "nsec.test"

	old := ReleasedBinary(t)
	c := NewCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	c.Bin = old
	RunEider(t, c, "key", "init-secret", "-c", c.Config)
	require.NoError(t, c.StartAll())
	RunEider(t, c, "cluster", "wait", "--all", "-c", c.Config)
	RunEider(t, c, "key", "add", "-c", c.Config, "out", "--secret", UpdateSecret)
	RunEider(t, c, "acl", "add", "-c", c.Config, "--zone", zone, "--key", "out", "--allow", "transfer")
	primary := StartPrimaryWith(t, otherservers.BIND, c, 3600, "",
		map[string]string{zone: "dnssec-policy default; inline-signing yes; "}, zone)
	testenv.Until(t, "the primary has signed the zone", func() bool { return primary.Signs(zone) })
	RunEider(t, c, "zone", "create", "-c", c.Config, zone, "primaries="+strings.Replace(primary.Addr, ":", "@", 1)+"%out")

	addServer := func(name string) {
		primary.Update(t, zone, func(m *dns.Msg) {
			rr, err := dns.NewRR(zone + ". 60 NS " + name)
			require.NoError(t, err)
			m.Insert([]dns.RR{rr})
		})
	}

	for _, node := range c.Nodes {
		addServer("ns" + node.ID + ".example.net.")
		primary.WaitInSync(t, c, zone)
		_, err := node.Stop()
		require.NoError(t, err)
		node.Bin = Binary
		require.NoError(t, node.Start())
		RunEider(t, c, "cluster", "wait", "--all", "-c", c.Config, "-n", node.ID)
	}

	c.Bin = Binary
	addServer("last.example.net.")
	primary.WaitInSync(t, c, zone)
	RequireSameStores(t, c)
}
