package nodes_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// setLogStores sets log_store and raft_dir for each node. An empty string selects the default.
func setLogStores(t *testing.T, c *eidertest.Cluster, kinds []string, dirs []string) {
	t.Helper()
	nodes := map[string]any{}
	for i, node := range c.Nodes {
		nodeConf := map[string]any{"raft_loc": node.Raft, "query_loc": node.Query, "http_loc": node.HTTP, "data_dir": node.DataDir}
		if kinds[i] != "" {
			nodeConf["log_store"] = kinds[i]
		}
		if dirs[i] != "" {
			nodeConf["raft_dir"] = dirs[i]
		}
		nodes[node.ID] = nodeConf
	}
	require.NoError(t, c.Nodes[0].Top(map[string]any{"nodes": nodes}))
}

// waitWritable waits until a node accepts a change.
func waitWritable(t *testing.T, node *eidertest.Node, line string) {
	t.Helper()
	testenv.Until(t, "node "+node.ID+" accepts a change", func() bool {
		response, err := node.Line(line)
		return err == nil && (strings.HasPrefix(response, "OK") || strings.HasPrefix(response, "UNCHANGED"))
	})
}

// wantLogStore waits until a node runs Raft and checks its log store.
func wantLogStore(t *testing.T, node *eidertest.Node, kind string) {
	t.Helper()
	var st struct {
		LogStore string `json:"log_store"`
	}
	testenv.Until(t, "Raft is running", func() bool { return node.Get("/v1/status", &st) == nil && st.LogStore != "" })
	assert.Equal(t, kind, st.LogStore, "node %s uses the log store %s, want %s", node.ID, st.LogStore, kind)
}

// Nodes switch between the log stores, in a rolling restart or all at once after SIGKILL. Terms,
// votes and entries are migrated, no node has to rejoin, and nothing is lost.
func TestSwitchLogStore(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, map[string]any{"log_store": "bolt"})
	forAll := func(v string) []string { return []string{v, v, v} }
	total := 0

	for round, kinds := range [][]string{
		{"wal", "", ""}, {"wal", "wal", ""}, forAll("wal"), {"bolt", "wal", "wal"}, forAll(""), forAll("wal"),
	} {
		for i := range 5 {
			waitWritable(t, c.Nodes[i%3], fmt.Sprintf("ADD: r%d.zone.test A 192.0.2.9", total))
			total++
		}

		setLogStores(t, c, kinds, forAll(""))
		if round%2 == 0 {
			c.StopAll() // kill -9
			for _, node := range c.Nodes {
				require.NoError(t, node.Start())
			}
		} else {
			for _, node := range c.Nodes {
				_, err := node.Stop()
				require.NoError(t, err)
				require.NoError(t, node.Start())
			}
		}

		LeaderIndex(t, c)
		for i, node := range c.Nodes {
			kind := kinds[i]
			if kind == "" {
				kind = "bolt"
			}
			wantLogStore(t, node, kind)
			log := node.Log()
			require.NotContains(t, log, "moved to quarantine", "node %s lost its log", node.ID)
			require.NotContains(t, log, "log lost", "node %s lost its log", node.ID)
		}

		for i := range total {
			WaitData(t, c.Nodes[(i+round)%3], fmt.Sprintf("r%d.zone.test.", i), dns.TypeA, "192.0.2.9")
		}
	}
}

// A node can store its log in a separate directory. If raft_dir changes, the node asks the operator
// to move the files instead of rejoining needlessly. `eider check` and `cluster recover` find the
// directory through identity.json.
func TestRaftDir(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"bolt", "wal"} {
		t.Run("log_store="+kind, func(t *testing.T) {
			c := StartCluster(t, 3, map[string]any{"log_store": kind})
			kinds := []string{kind, kind, kind}
			node := c.Nodes[1]
			dir := filepath.Join(c.Dir, "logs", "of-1")

			stop := func() {
				t.Helper()
				_, err := node.Stop()
				require.NoError(t, err)
			}

			// The node exits until its log is moved to raft_dir.
			stop()
			setLogStores(t, c, kinds, []string{"", dir, ""})
			_ = node.Start() // the node may already have exited
			testenv.Until(t, "the node exits", func() bool { return !node.Running() })
			require.Contains(t, node.Log(), "move raft.db there", "unexpected log")

			for _, name := range []string{"raft.db", "raft.wal"} {
				err := os.Rename(filepath.Join(node.DataDir, name), filepath.Join(dir, name))
				if kind == "wal" || name == "raft.db" {
					require.NoError(t, err)
				}
			}

			require.NoError(t, node.Start())
			WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
			waitWritable(t, node, "ADD: one.zone.test A 192.0.2.1")
			_, err := os.Stat(filepath.Join(node.DataDir, "raft.db"))
			assert.ErrorIs(t, err, os.ErrNotExist, "the data directory contains a log")

			stop()
			assert.NotContains(t, node.Log(), "log lost", "the node lost its log and rejoined")

			// The offline commands find the log.
			out, err := c.Run("check", node.DataDir)
			require.NoError(t, err, out)
			assert.Contains(t, out, filepath.Join(dir, "raft.db"))
			assert.Contains(t, out, "stopped cleanly")

			out, err = c.Run("cluster", "recover", "--raft-dir", dir, node.DataDir)
			require.NoError(t, err, out)
			assert.Contains(t, out, "most recent")

			require.NoError(t, os.RemoveAll(dir)) // simulate the loss of that disk
			out, err = c.Run("check", node.DataDir)
			require.Error(t, err, "check without the log:\n%s", out)
			assert.Contains(t, out, "its terms and votes are lost")

			require.NoError(t, node.Start())
			WaitData(t, node, "one.zone.test.", dns.TypeA, "192.0.2.1")
			waitWritable(t, node, "ADD: two.zone.test A 192.0.2.2")
			assert.True(t, Logs(node, "log lost"), "the node did not detect the loss of its log:\n%s", Tail(node.Log(), 2000))

			wantLogStore(t, node, kind)
		})
	}
}
