package api_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// waitLeases waits until a node has leases for that many RRsets.
func waitLeases(t *testing.T, node *eidertest.Node, want float64) {
	t.Helper()
	testenv.Until(t, "the expected number of leases", func() bool {
		got, err := node.Figure("eider_leases")
		return err == nil && got == want
	})
}

func TestLeaseEndsInSignedZone(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it enables DNSSEC itself")
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	Run(t, c, "zone", "set", "zone.test", "dnssec=on")
	node := FollowerOf(t, c)
	added := time.Now()
	AddLeased(t, node, "1h", "www.zone.test 300 A 192.0.2.81")
	AddLeased(t, node, "2s", "www.zone.test 300 A 192.0.2.82")
	AddLeased(t, node, "2s", "short.zone.test 300 A 192.0.2.83")
	WaitData(t, node, "short.zone.test.", dns.TypeA)
	elapsed := time.Since(added)
	assert.GreaterOrEqual(t, elapsed, 2*time.Second, "a lease of 2s ended after %v", elapsed)
	for _, node := range c.Nodes {
		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80", "192.0.2.81")
		waitLeases(t, node, 1)
	}
	Run(t, c, "dnssec", "check", "zone.test")
	out := Run(t, c, "changes", "--zone", "zone.test")
	assert.Contains(t, out, "lease expired", "the history lacks the author of the removal")
}

// A lease that ends while there is no quorum stays until there is one again. The witness may be the
// next leader.
func TestLeasesEndAfterOutage(t *testing.T) {
	t.Parallel()
	c, witness, full := NewWitnessCluster(t)
	StartWitnessCluster(t, c)
	AddLeased(t, witness, "1h", "long.zone.test 60 A 192.0.2.1")
	full[1].Kill()
	AddLeased(t, witness, "3s", "short.zone.test 60 A 192.0.2.1") // full[1] lacks it and cannot be elected
	full[0].Kill()
	require.NoError(t, full[1].Start())
	WaitData(t, full[1], "long.zone.test.", dns.TypeA, "192.0.2.1")
	waitLeases(t, witness, 1)
	RequireSameStores(t, c)
	WaitData(t, full[1], "short.zone.test.", dns.TypeA)
}

// After an outage, clients have time to renew the leases that ended during it.
func TestLongLeasesGetGracePeriod(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	const lease, outage = 5 * time.Second, 20 * time.Second

	for name, stopped := range map[string]int{"no quorum": 2, "all nodes stopped": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := StartCluster(t, 3, nil)
			node := c.Nodes[2]
			AddLeased(t, node, lease.String(), "renewed.zone.test 60 A 192.0.2.1")
			AddLeased(t, node, lease.String(), "abandoned.zone.test 60 A 192.0.2.2")

			for _, node := range c.Nodes[:stopped] {
				node.Kill()
			}
			Pause(t.Context(), outage)
			restarted := time.Now()
			for _, node := range c.Nodes[:stopped] {
				require.NoError(t, node.Start())
			}
			LeaderIndex(t, c)

			AddLeased(t, node, "1h", "renewed.zone.test 60 A 192.0.2.1")
			WaitData(t, node, "abandoned.zone.test.", dns.TypeA)
			assert.GreaterOrEqual(t, time.Since(restarted), outage/2, "the lease ended too soon after the outage")
			assert.NotContains(t, Run(t, c, "changes", "--by", "lease expired"), "renewed", "a renewed record was removed")
		})
	}
}

// A node answers from its file before it has loaded the store. If it ignored the Update Lease option
// during that time, the record would be permanent.
func TestStartingNodeGrantsLeases(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	Run(t, c, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.1", "--allow", "update")
	const restarts = 5
	for i := range restarts {
		_, err := node.Stop()
		require.NoError(t, err)
		require.NoError(t, node.Start())
		m := leaseUpdate(fmt.Sprintf("host%d.zone.test.", i), "192.0.2.1", 3600)
		client := dns.Client{Net: "tcp", Timeout: eidertest.Patience}
		for deadline := time.Now().Add(eidertest.Patience); ; { // without a pause, to be the first client
			r, _, err := client.Exchange(m, node.Query)
			if err == nil && r.Rcode == dns.RcodeSuccess {
				break
			}
			require.False(t, time.Now().After(deadline), "no lease was granted: %v, %v", r, err)
		}
		got, err := node.Figure("eider_leases")
		require.NoError(t, err)
		require.Equal(t, float64(i+1), got)
	}
}
