package eidertest_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// With auto_join, a new node needs only a cluster certificate to join. A node that left cannot
// rejoin with its old data directory.
func TestAutoJoin(t *testing.T) {
	t.Parallel()
	conf := map[string]any{"tls": clusterTLSConfig["tls"], "auto_join": true}
	c := newCluster(t, 1, conf)
	first := c.Nodes[0]
	runEider(t, c, "certificate", "init", "-c", c.Config)
	must(t, first.Start())
	waitLeader(t, first)
	runEider(t, c, "zone", "create", "zone.test", socket(first))
	wantLine(t, first, "ADD: www.zone.test A 192.0.2.80", "OK")

	second, err := c.Add("1", nil)
	must(t, err)
	must(t, second.Top(conf))
	runEider(t, c, "certificate", "node", "1", "-c", filepath.Join(c.Dir, "node1.json"))
	must(t, second.Start("--join", first.Raft))
	waitVoters(t, first, "0 1")
	waitData(t, second, "www.zone.test.", dns.TypeA, "192.0.2.80")

	runEider(t, c, "cluster", "leave", socket(second))
	if !second.Wait(eidertest.Patience) {
		t.Fatal("the node keeps running after leaving the cluster")
	}
	must(t, second.Start("--join", first.Raft))
	if !second.Wait(eidertest.Patience) || !strings.Contains(second.Log(), "permanently removed") {
		t.Errorf("a removed node was admitted again:\n%s", tail(second.Log(), 2000))
	}
	waitVoters(t, first, "0")
}
