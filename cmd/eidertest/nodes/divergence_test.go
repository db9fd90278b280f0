package nodes_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// makeStoreDiverge applies an entry to a store that differs from the cluster's entry at the same
// index.
func makeStoreDiverge(t *testing.T, path string) {
	t.Helper()
	s, err := store.Open(path, store.Options{})
	Must(t, err)
	defer s.Close()
	Must(t, s.Load(context.Background()))
	b, err := (&record.Change{Ops: []record.Op{{
		Kind: record.OpAdd, Owner: record.MustName("planted.zone.test."), Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 66}},
	}}}).AppendBinary(nil)
	Must(t, err)
	durable := s.Durable()
	res := s.Apply([]store.Entry{{Index: durable.Index + 1, Term: durable.Term, Cluster: s.Cluster(), Changes: [][]byte{b}}})[0][0]
	if res.Status != record.OK {
		t.Fatalf("the diverging change returned %+v, want OK", res)
	}
	Must(t, s.Fold(store.LogPosition{}))
}

// A node whose state diverges reports it in the cluster status, its metrics and its log. Emptying
// its data directory repairs it.
func TestDivergedNodeIsReported(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it applies an unsigned entry")
	c := StartCluster(t, 3, nil)
	follower := (LeaderIndex(t, c) + 1) % 3
	node := c.Nodes[follower]
	other := c.Nodes[(follower+1)%3]
	WantLine(t, node, "ADD: one.zone.test A 192.0.2.1", "OK")
	_, err := node.Stop()
	Must(t, err)
	makeStoreDiverge(t, filepath.Join(node.DataDir, "store.db"))
	WantLine(t, other, "ADD: two.zone.test A 192.0.2.2", "OK")
	WantLine(t, other, "ADD: three.zone.test A 192.0.2.3", "OK")
	Must(t, node.Start())
	WaitData(t, node, "three.zone.test.", dns.TypeA, "192.0.2.3")
	warning := "node " + node.ID + " has diverged"
	Must(t, eidertest.Until("cluster status reports the divergence", func() bool {
		out, err := c.Run("cluster", "status", "--socket", other.Socket)
		return err != nil && strings.Contains(out, warning) && strings.Contains(out, "follower,diverged")
	}))
	Must(t, eidertest.Until("the metrics report the divergence", func() bool { return MetricValue(t, node, "eider_diverged") == 1 }))
	if others := MetricValue(t, other, "eider_diverged"); others != 0 {
		t.Errorf("eider_diverged of another node is %d, want 0", others)
	}
	Must(t, eidertest.Until("the log reports the divergence", func() bool {
		return strings.Contains(node.Log(), "state of this node differs from that of the other nodes")
	}))
	if log := node.Log(); strings.Count(log, "state of this node differs from that of the other nodes") != 1 {
		t.Errorf("want the divergence logged exactly once:\n%s", Tail(log, 2000))
	}
	_, err = node.Stop()
	Must(t, err)
	Must(t, os.RemoveAll(node.DataDir))
	Must(t, node.Start())
	WaitData(t, node, "two.zone.test.", dns.TypeA, "192.0.2.2")
	Must(t, eidertest.Until("the divergence is resolved", func() bool {
		out, err := c.Run("cluster", "status", "--socket", other.Socket)
		return err == nil && !strings.Contains(out, "diverged")
	}))
	r, err := node.Ask("udp", "planted.zone.test.", dns.TypeA)
	if err != nil || r.Rcode != dns.RcodeNameError {
		t.Errorf("the injected record still exists: %v %v", r, err)
	}
}
