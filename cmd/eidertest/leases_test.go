package eidertest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// addLeased adds a record with a lease through a node.
func addLeased(t *testing.T, node *eidertest.Node, lease, record string) {
	t.Helper()
	var got []string
	must(t, eidertest.Until("the record is added", func() bool {
		var err error
		got, err = node.Lines("BEGIN expires="+lease, "ADD: "+record, "COMMIT")
		must(t, err)
		return !strings.HasPrefix(got[len(got)-1], "UNAVAILABLE")
	}))
	if last := got[len(got)-1]; !strings.HasPrefix(last, "OK") && !strings.HasPrefix(last, "UNCHANGED") {
		t.Fatalf("node %s, %s: %q", node.ID, record, got)
	}
}

// waitLeases waits until a node has leases for that many RRsets.
func waitLeases(t *testing.T, node *eidertest.Node, want float64) {
	t.Helper()
	must(t, eidertest.Until("the expected number of leases", func() bool {
		got, err := node.Figure("eider_leases")
		return err == nil && got == want
	}))
}

func TestLeaseEndsInSignedZone(t *testing.T) {
	t.Parallel()
	skipIfSigned(t, "it enables DNSSEC itself")
	c := startCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	run(t, c, "key", "init-secret")
	run(t, c, "zone", "set", "zone.test", "dnssec=on")
	node, added := followerOf(t, c), time.Now()
	addLeased(t, node, "1h", "www.zone.test 300 A 192.0.2.81")
	addLeased(t, node, "2s", "www.zone.test 300 A 192.0.2.82")
	addLeased(t, node, "2s", "short.zone.test 300 A 192.0.2.83")
	waitData(t, node, "short.zone.test.", dns.TypeA)
	if elapsed := time.Since(added); elapsed < 2*time.Second {
		t.Errorf("a lease of 2s ended after %v", elapsed)
	}
	for _, node := range c.Nodes {
		waitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80", "192.0.2.81")
		waitLeases(t, node, 1)
	}
	run(t, c, "dnssec", "check", "zone.test")
	if out := run(t, c, "changes", "--zone", "zone.test"); !strings.Contains(out, "lease expired") {
		t.Errorf("the history lacks the author of the removal:\n%s", out)
	}
}

// A lease that ends while there is no quorum stays until there is one again. The witness may be the
// next leader.
func TestLeasesEndAfterOutage(t *testing.T) {
	t.Parallel()
	c, witness, full := newWitnessCluster(t)
	startWitnessCluster(t, c)
	addLeased(t, witness, "1h", "long.zone.test 60 A 192.0.2.1")
	full[1].Kill()
	addLeased(t, witness, "3s", "short.zone.test 60 A 192.0.2.1") // full[1] lacks it and cannot be elected
	full[0].Kill()
	must(t, full[1].Start())
	waitData(t, full[1], "long.zone.test.", dns.TypeA, "192.0.2.1")
	waitLeases(t, witness, 1)
	requireSameStores(t, c)
	waitData(t, full[1], "short.zone.test.", dns.TypeA)
}

// After an outage, clients have time to renew the leases that ended during it.
func TestLongLeasesGetGracePeriod(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	const lease, outage = 5 * time.Second, 20 * time.Second
	for name, stopped := range map[string]int{"no quorum": 2, "all nodes stopped": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, 3, nil)
			node := c.Nodes[2]
			addLeased(t, node, lease.String(), "renewed.zone.test 60 A 192.0.2.1")
			addLeased(t, node, lease.String(), "abandoned.zone.test 60 A 192.0.2.2")
			for _, node := range c.Nodes[:stopped] {
				node.Kill()
			}
			pause(t.Context(), outage)
			restarted := time.Now()
			for _, node := range c.Nodes[:stopped] {
				must(t, node.Start())
			}
			leaderIndex(t, c)
			addLeased(t, node, "1h", "renewed.zone.test 60 A 192.0.2.1")
			waitData(t, node, "abandoned.zone.test.", dns.TypeA)
			if elapsed := time.Since(restarted); elapsed < outage/2 {
				t.Errorf("the lease ended %v after an outage of %v", elapsed, outage)
			}
			if out := run(t, c, "changes", "--by", "lease expired"); strings.Contains(out, "renewed") {
				t.Errorf("a renewed record was removed:\n%s", out)
			}
		})
	}
}

// A node answers from its file before it has loaded the store. If it ignored the Update Lease option
// during that time, the record would be permanent.
func TestStartingNodeGrantsLeases(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	node := c.Nodes[0]
	run(t, c, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.1", "--allow", "update")
	const restarts = 5
	for i := range restarts {
		_, err := node.Stop()
		must(t, err)
		must(t, node.Start())
		m := leaseUpdate(fmt.Sprintf("host%d.zone.test.", i), "192.0.2.1", 3600)
		client := dns.Client{Net: "tcp", Timeout: eidertest.Patience}
		for deadline := time.Now().Add(eidertest.Patience); ; { // without a pause, to be the first client
			r, _, err := client.Exchange(m, node.Query)
			if err == nil && r.Rcode == dns.RcodeSuccess {
				break
			}
			if time.Now().After(deadline) {
				t.Fatalf("no lease was granted: %v, %v", r, err)
			}
		}
		if got, err := node.Figure("eider_leases"); err != nil || got != float64(i+1) {
			t.Fatalf("%v leases after restart %d (%v)", got, i+1, err)
		}
	}
}
