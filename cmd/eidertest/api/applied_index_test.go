package api_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// The first entry of a term is not passed to the state machine. The applied index excludes it, so
// idle nodes report the same one after any restart.
func TestAppliedIndexIsTheSameOnAllNodes(t *testing.T) {
	t.Parallel()
	for rule, offset := range map[string]int{"after a clean restart of the leader": 0, "after a clean restart of a follower": 1} {
		t.Run(rule, func(t *testing.T) {
			t.Parallel()
			c := StartCluster(t, 3, nil)
			leader := LeaderIndex(t, c)
			index := changeIndex(t, WantLine(t, c.Nodes[leader], "ADD: a.zone.test A 192.0.2.1", "OK"))

			restartNode(t, c.Nodes[leader]) // starts a term
			Run(t, c, "cluster", "wait", "--all")
			restartNode(t, c.Nodes[(LeaderIndex(t, c)+offset)%3])
			RunEider(t, c, "cluster", "wait", "--all", "-c", c.Config)
			RunEider(t, c, "cluster", "wait", "--all", "-c", c.Config, "--index", index)

			var status monitor.ClusterStatus
			err := eidertest.Until("all nodes report the same index", func() bool {
				status = monitor.ClusterStatus{} // decoding keeps the fields that a response omits
				if c.Nodes[0].Get("/v1/cluster", &status) != nil {
					return false
				}
				first := status.Nodes[0].Applied
				return !slices.ContainsFunc(status.Nodes, func(n monitor.NodeStatus) bool {
					return n.Applied != first || n.Commit != first || n.Checkpointed > first || n.Lag != 0
				})
			})
			if !assert.NoError(t, err) {
				for _, n := range status.Nodes {
					t.Logf("node %s: applied %d, committed %d, in the checkpoint %d, lag %d",
						n.ID, n.Applied, n.Commit, n.Checkpointed, n.Lag)
				}
			}
		})
	}
}

// restartNode stops a node cleanly and starts it again.
func restartNode(t *testing.T, n *eidertest.Node) {
	t.Helper()
	_, err := n.Stop()
	require.NoError(t, err)
	require.NoError(t, n.Start())
}
