package nodes_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

// makeStoreDiverge applies an entry to a store that differs from the cluster's entry at the same
// index.
func makeStoreDiverge(t *testing.T, path string) {
	t.Helper()
	s, err := store.Open(path, store.Options{})
	require.NoError(t, err)
	defer s.Close()
	require.NoError(t, s.Load(context.Background()))
	b, err := (&record.Change{Ops: []record.Op{{
		Kind: record.OpAdd, Name: record.MustName("planted.zone.test."), Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 66}},
	}}}).AppendBinary(nil)
	require.NoError(t, err)
	durable := s.Durable()
	res := s.Apply([]store.Entry{{Index: durable.Index + 1, Term: durable.Term, Cluster: s.Cluster(), Changes: [][]byte{b}}})[0][0]
	require.Equal(t, record.OK, res.Status, "the diverging change returned %+v, want OK", res)
	require.NoError(t, s.Checkpoint(store.LogPosition{}))
}

// waitSilent waits until a node that has data answers with SERVFAIL, since that data is outdated.
func waitSilent(t *testing.T, n *eidertest.Node) {
	t.Helper()
	testenv.Until(t, "node "+n.ID+" is silent", func() bool {
		var st monitor.NodeStatus
		r, err := n.Ask("udp", "www.zone.test.", dns.TypeA)
		return err == nil && r.Rcode == dns.RcodeServerFailure && n.Get("/v1/status", &st) == nil && st.IsSilent
	})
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
	require.NoError(t, err)
	makeStoreDiverge(t, filepath.Join(node.DataDir, "store.db"))
	WantLine(t, other, "ADD: two.zone.test A 192.0.2.2", "OK")
	WantLine(t, other, "ADD: three.zone.test A 192.0.2.3", "OK")
	require.NoError(t, node.Start())
	waitSilent(t, node)

	t.Run("health and a metric report the silence", func(t *testing.T) {
		WaitOutput(t, "CRITICAL node_silent: node "+node.ID, func() string {
			out, _ := c.Run("cluster", "health", SocketOption(other))
			return out
		})
		assert.Positive(t, MetricValue(t, node, "eider_silent"))
		assert.Zero(t, MetricValue(t, other, "eider_silent"))
	})

	t.Run("the status reports it", func(t *testing.T) {
		warning := "node " + node.ID + " has diverged"
		testenv.Until(t, "cluster status reports the divergence", func() bool {
			out, err := c.Run("cluster", "status", "--socket", other.Socket)
			return err != nil && strings.Contains(out, warning) && strings.Contains(out, "follower,diverged")
		})
	})

	t.Run("only the metrics of that node report it", func(t *testing.T) {
		testenv.Until(t, "the metrics report the divergence", func() bool { return MetricValue(t, node, "eider_diverged") == 1 })
		assert.Zero(t, MetricValue(t, other, "eider_diverged"))
	})

	t.Run("the log reports it once", func(t *testing.T) {
		const message = "state of this node differs from that of the other nodes"
		testenv.Until(t, "the log reports the divergence", func() bool { return strings.Contains(node.Log(), message) })
		assert.Equal(t, 1, strings.Count(node.Log(), message), Tail(node.Log(), 2000))
	})

	t.Run("an empty data directory repairs the node", func(t *testing.T) {
		_, err := node.Stop()
		require.NoError(t, err)
		require.NoError(t, os.RemoveAll(node.DataDir))
		require.NoError(t, node.Start())
		WaitData(t, node, "two.zone.test.", dns.TypeA, "192.0.2.2")

		testenv.Until(t, "the divergence is resolved", func() bool {
			out, err := c.Run("cluster", "status", "--socket", other.Socket)
			return err == nil && !strings.Contains(out, "diverged")
		})

		r, err := node.Ask("udp", "planted.zone.test.", dns.TypeA)
		require.NoError(t, err)
		assert.Equal(t, dns.RcodeNameError, r.Rcode, "the injected record still exists: %v", r)
	})
}
