package eidertest_test

import (
	"slices"
	"testing"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eidertest"
)

// Linearizable reads and leadership transfers commit log entries that are not passed to the state
// machine. The applied index excludes them, so idle nodes report the same one after any restart or
// snapshot.
func TestAppliedIndexIsTheSameOnAllNodes(t *testing.T) {
	t.Parallel()
	const entries = 100
	for _, tt := range []struct {
		rule  string
		reads int
		then  func(t *testing.T, c *eidertest.Cluster, leader int) bool // false: read again
	}{
		{"while reads without a change fill the log", 10, func(t *testing.T, c *eidertest.Cluster, leader int) bool {
			return metricValue(t, c.Nodes[leader], "eider_raft_log_first_index") > 2*entries // nodes take snapshots at different indexes
		}},
		{"after a clean restart of a follower", entries / 2, func(t *testing.T, c *eidertest.Cluster, leader int) bool {
			restartNode(t, c.Nodes[(leader+1)%3])
			return true
		}},
		{"after a clean restart of the leader", entries / 2, func(t *testing.T, c *eidertest.Cluster, leader int) bool {
			restartNode(t, c.Nodes[leader])
			return true
		}},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, 3, map[string]any{"limits": map[string]any{"trailing_entries": entries / 2, "snapshot_entries": entries}})
			leader := leaderIndex(t, c)
			read := func(times int) {
				for range times {
					must(t, c.Nodes[leader].Get("/v1/zone?zone=zone.test&consistency=linearizable", new(client.ZoneDetail)))
				}
			}
			must(t, eidertest.Until("the new cluster has committed its initial changes", func() bool {
				read(3)
				var st monitor.NodeStatus
				must(t, c.Nodes[leader].Get("/v1/status", &st))
				return st.LogLast >= st.Applied+3
			}))
			index := changeIndex(t, wantLine(t, c.Nodes[leader], "ADD: a.zone.test A 192.0.2.1", "OK"))
			must(t, eidertest.Until(tt.rule, func() bool {
				read(tt.reads)
				return tt.then(t, c, leader)
			}))
			runEider(t, c, "cluster", "wait", "--all", "-c", c.Config)
			runEider(t, c, "cluster", "wait", "--all", "-c", c.Config, "--index", index)
			var status monitor.ClusterStatus
			if err := eidertest.Until("all nodes report the same index", func() bool {
				must(t, c.Nodes[0].Get("/v1/cluster", &status))
				first := status.Nodes[0].Applied
				return !slices.ContainsFunc(status.Nodes, func(n monitor.NodeStatus) bool {
					return n.Applied != first || n.Commit != first || n.Checkpointed > first || n.Lag != 0
				})
			}); err != nil {
				for _, n := range status.Nodes {
					t.Errorf("node %s: applied %d, committed %d, in the checkpoint %d, lag %d",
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
	must(t, err)
	must(t, n.Start())
}
