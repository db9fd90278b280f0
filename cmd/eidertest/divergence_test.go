package eidertest_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// makeStoreDiverge applies an entry to a store that differs from the cluster's entry at the same
// index.
func makeStoreDiverge(t *testing.T, path string) {
	t.Helper()
	s, err := store.Open(path, store.Options{})
	must(t, err)
	defer s.Close()
	must(t, s.Load(context.Background()))
	b, err := (&record.Change{Ops: []record.Op{{
		Kind: record.OpAdd, Owner: record.MustName("planted.zone.test."), Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 66}},
	}}}).AppendBinary(nil)
	must(t, err)
	durable := s.Durable()
	res := s.Apply([]store.Entry{{Index: durable.Index + 1, Term: durable.Term, Cluster: s.Cluster(), Changes: [][]byte{b}}})[0][0]
	if res.Status != record.OK {
		t.Fatalf("%+v", res)
	}
	must(t, s.Fold(store.LogPosition{}))
}

// A node whose state diverges reports it in the cluster status, its metrics and its log. Emptying
// its data directory repairs it.
func TestDivergedNodeIsReported(t *testing.T) {
	t.Parallel()
	skipIfSigned(t, "it applies an unsigned entry")
	c := startCluster(t, 3, nil)
	follower := (leaderIndex(t, c) + 1) % 3
	node, other := c.Nodes[follower], c.Nodes[(follower+1)%3]
	wantLine(t, node, "ADD: one.zone.test A 192.0.2.1", "OK")
	_, err := node.Stop()
	must(t, err)
	makeStoreDiverge(t, filepath.Join(node.DataDir, "store.db"))
	wantLine(t, other, "ADD: two.zone.test A 192.0.2.2", "OK")
	wantLine(t, other, "ADD: three.zone.test A 192.0.2.3", "OK")
	must(t, node.Start())
	waitData(t, node, "three.zone.test.", dns.TypeA, "192.0.2.3")
	warning := "node " + node.ID + " has diverged"
	must(t, eidertest.Until("cluster status reports the divergence", func() bool {
		out, err := c.Run("cluster", "status", "--socket", other.Socket)
		return err != nil && strings.Contains(out, warning) && strings.Contains(out, "follower,diverged")
	}))
	must(t, eidertest.Until("the metrics report the divergence", func() bool { return metricValue(t, node, "eider_diverged") == 1 }))
	if others := metricValue(t, other, "eider_diverged"); others != 0 {
		t.Errorf("eider_diverged of another node is %d, want 0", others)
	}
	must(t, eidertest.Until("the log reports the divergence", func() bool {
		return strings.Contains(node.Log(), "state of this node differs from that of the other nodes")
	}))
	if log := node.Log(); strings.Count(log, "state of this node differs from that of the other nodes") != 1 {
		t.Errorf("want the divergence logged exactly once:\n%s", tail(log, 2000))
	}
	_, err = node.Stop()
	must(t, err)
	must(t, os.RemoveAll(node.DataDir))
	must(t, node.Start())
	waitData(t, node, "two.zone.test.", dns.TypeA, "192.0.2.2")
	must(t, eidertest.Until("the divergence is resolved", func() bool {
		out, err := c.Run("cluster", "status", "--socket", other.Socket)
		return err == nil && !strings.Contains(out, "diverged")
	}))
	r, err := node.Ask("udp", "planted.zone.test.", dns.TypeA)
	if err != nil || r.Rcode != dns.RcodeNameError {
		t.Errorf("the injected record still exists: %v %v", r, err)
	}
}
