package nodes_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Three nodes that know only the join addresses bootstrap one cluster once all of them are running.
// A fourth node with the same configuration does not start a second cluster.
func TestBootstrapWithExpectedCount(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 0, nil)
	joinAddrs := []string{}
	for i := range 4 {
		node, err := c.Add(fmt.Sprint(i), nil)
		require.NoError(t, err)
		joinAddrs = append(joinAddrs, node.Raft)
	}

	for _, n := range c.Nodes {
		require.NoError(t, n.Top(map[string]any{"join": joinAddrs, "expect": 3, "auto_zone": true}))
	}

	t.Run("the cluster forms when the third node starts", func(t *testing.T) {
		require.NoError(t, c.Nodes[2].Start())
		require.NoError(t, c.Nodes[1].Start())
		WaitLog(t, c.Nodes[1], "found 2 of 3 nodes")
		require.NoError(t, c.Nodes[0].Start())

		testenv.Until(t, "a change", func() bool {
			got, err := c.Nodes[2].Line("ADD: www.zone.test A 192.0.2.80")
			return err == nil && strings.HasPrefix(got, "OK")
		})
		WaitVoters(t, c.Nodes[0], "0 1 2")
	})

	t.Run("the fourth node has to be admitted", func(t *testing.T) {
		require.NoError(t, c.Nodes[3].Start())
		WaitLog(t, c.Nodes[3], "eider cluster admit 3")
		RunEider(t, c, "cluster", "admit", "3", "--wait", SocketOption(c.Nodes[1]))
		WaitData(t, c.Nodes[3], "www.zone.test.", dns.TypeA, "192.0.2.80")
	})

	t.Run("a restart does not need the join addresses", func(t *testing.T) {
		c.StopAll()
		for _, n := range c.Nodes {
			require.NoError(t, n.Top(map[string]any{"join": []string{"127.0.0.1:9"}}))
			require.NoError(t, n.Start())
		}

		waitWritable(t, c.Nodes[3], "ADD: again.zone.test A 192.0.2.80")
	})
}

// Two nodes that were bootstrapped as separate clusters are never merged.
func TestTwoClustersAreNotMerged(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"auto_zone": true})
	other, err := c.Add("7", nil)
	require.NoError(t, err)
	require.NoError(t, other.Top(map[string]any{"auto_zone": true}))
	require.NoError(t, other.Start())
	testenv.Until(t, "the node is its own leader", func() bool {
		got, err := other.Line("ADD: www.own.test A 192.0.2.80")
		return err == nil && strings.HasPrefix(got, "OK")
	})
	other.Stop()
	RunEider(t, c, "cluster", "admit", "7", SocketOption(c.Nodes[0]))
	require.NoError(t, other.Start("--join", c.Nodes[0].Raft))
	WaitLog(t, other, "clusters cannot be merged")
	WaitData(t, other, "www.own.test.", dns.TypeA, "192.0.2.80")
	got, err := other.Line("ADD: more.own.test A 192.0.2.80")
	require.NoError(t, err, "change on the other cluster's node")
	assert.Regexp(t, "^UNAVAILABLE", got, "change on the other cluster's node")
	other.Kill()
	require.NoError(t, os.RemoveAll(other.DataDir))
	require.NoError(t, other.Start("--join", c.Nodes[0].Raft))
	WaitData(t, other, "www.zone.test.", dns.TypeA, "192.0.2.80")
}

// A node with a copied data directory or a duplicate ID cannot participate in the cluster.
func TestDuplicateNodeIsRejected(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	node := c.Nodes[(LeaderIndex(t, c)+1)%3]
	node.Stop()
	copied := filepath.Join(t.TempDir(), "copied")
	require.NoError(t, os.CopyFS(copied, os.DirFS(node.DataDir)))
	require.NoError(t, os.RemoveAll(filepath.Join(copied, "admin.sock")))
	require.NoError(t, node.Start())
	LeaderIndex(t, c)
	for _, tt := range []struct{ name, dir, word string }{
		{"a copied directory", copied, "copied data directory"},
		{"an empty directory with a duplicate ID", filepath.Join(t.TempDir(), "empty"), "nodes must not share an ID"},
	} {
		duplicate, err := c.Add(node.ID, map[string]any{"data_dir": tt.dir})
		require.NoError(t, err)
		require.NoError(t, duplicate.Start("--join", c.Nodes[LeaderIndex(t, c)].Raft))
		WaitLog(t, duplicate, tt.word)
		got, err := duplicate.Line("ADD: twin.zone.test A 192.0.2.1")
		require.NoError(t, err, "%s: change on the duplicate", tt.name)
		assert.Regexp(t, "^UNAVAILABLE", got, "%s: change on the duplicate", tt.name)
		duplicate.Kill()
		c.Nodes = c.Nodes[:3]
		WantLine(t, node, "ADD: "+strings.Fields(tt.name)[1]+".zone.test A 192.0.2.1", "OK")
	}
}

// A copy of a data directory that starts while the original is down becomes the node, at its own
// address. When the original returns, it is rejected and logs the reason.
func TestCopiedDataDirStartsFirst(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	leader := LeaderIndex(t, c)
	node := c.Nodes[(leader+1)%3]
	join := c.Nodes[leader].Raft

	// The copy takes the place of the stopped node.
	node.Stop()
	copied := filepath.Join(t.TempDir(), "copied")
	require.NoError(t, os.CopyFS(copied, os.DirFS(node.DataDir)))
	require.NoError(t, os.RemoveAll(filepath.Join(copied, "admin.sock")))
	duplicate, err := c.Add(node.ID, map[string]any{"data_dir": copied})
	require.NoError(t, err)
	require.NoError(t, duplicate.Start("--join", join))

	waitWritable(t, duplicate, "ADD: copy.zone.test A 192.0.2.1")

	WaitOutput(t, duplicate.Raft, func() string { return RunEider(t, c, "cluster", "members", SocketOption(duplicate)) })

	// The original returns and is rejected.
	require.NoError(t, node.Start())
	WaitLog(t, node, "copied data directory")

	WaitOutput(t, "CRITICAL duplicate_node", func() string {
		out, _ := c.Run("cluster", "health", SocketOption(duplicate))
		return out
	})

	got, err := node.Line("ADD: original.zone.test A 192.0.2.1")
	require.NoError(t, err)
	assert.Regexp(t, "^UNAVAILABLE", got, "change on the original")

	waitSilent(t, node)
	WantLine(t, duplicate, "ADD: more.zone.test A 192.0.2.1", "OK")
	node.Kill()
	c.Nodes = slices.DeleteFunc(c.Nodes, func(n *eidertest.Node) bool { return n == node })
}

// A majority that lost its disks bootstraps a new cluster. The node with the old data stays
// separate and logs the reason.
func TestWipedMajorityFormsSeparateCluster(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, map[string]any{"auto_zone": true})
	survivor := c.Nodes[LeaderIndex(t, c)]
	testenv.Until(t, "the cluster has a founding record", func() bool {
		out, err := c.Run("cluster", "members", "--json", SocketOption(survivor))
		return err == nil && strings.Contains(out, "founding")
	})

	c.StopAll()
	for _, n := range c.Nodes {
		if n != survivor {
			require.NoError(t, os.RemoveAll(n.DataDir))
			require.NoError(t, n.Start())
		}
	}

	fresh := c.Nodes[LeaderIndex(t, c)]
	waitWritable(t, fresh, "ADD: www.new.test A 192.0.2.80")

	testenv.Until(t, "the leader creates the member table", func() bool {
		return slices.ContainsFunc(c.Nodes, func(n *eidertest.Node) bool {
			return n != survivor && strings.Contains(n.Log(), "the member list is not initialized yet")
		})
	})

	// The survivor keeps its data and stays out of the new cluster.
	require.NoError(t, survivor.Start())
	WaitLog(t, survivor, "another cluster that was started from the same list")
	WaitData(t, survivor, "www.zone.test.", dns.TypeA, "192.0.2.80")
	assert.Empty(t, survivor.Data("www.new.test.", dns.TypeA), "the old node replicated data of the new cluster")

	got, err := survivor.Line("ADD: old.zone.test A 192.0.2.1")
	require.NoError(t, err)
	assert.Regexp(t, "^UNAVAILABLE", got, "change on the old node")

	survivor.Kill()
}
