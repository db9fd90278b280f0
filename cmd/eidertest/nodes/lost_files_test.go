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

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

func TestFilesLostUnderRunningNodeAreWrittenAgain(t *testing.T) {
	t.Parallel()
	const segment = "raft.wal/0000000000000001.seg"
	tests := []struct {
		nodes             int
		deleted, replaced []string // the latter by an older copy, with a byte appended
	}{
		{nodes: 1, deleted: []string{"store.db", "identity.json", "commit-hint", "raft.db", "raft.wal"}},
		{nodes: 1, deleted: []string{segment}},
		{nodes: 3, replaced: []string{"store.db", "identity.json", "raft.db"}},
	}

	for _, tt := range tests {
		t.Run(fmt.Sprint(tt.nodes, len(tt.deleted)), func(t *testing.T) {
			t.Parallel()
			c := StartCluster(t, tt.nodes, map[string]any{"limits": map[string]any{"verify_every": "1s"}})
			node := c.Nodes[LeaderIndex(t, c)]
			path := func(name string) string { return filepath.Join(node.DataDir, name) }
			before, err := datadir.ReadIdentity(path("identity.json"))
			require.NoError(t, err)

			for _, name := range tt.replaced {
				content, err := os.ReadFile(path(name))
				require.NoError(t, err)
				require.NoError(t, os.WriteFile(filepath.Join(c.Dir, name), append(content, 0), 0o600))
			}

			WantLine(t, node, "ADD: one.zone.test A 192.0.2.1", "OK")
			for _, name := range tt.deleted {
				require.NoError(t, os.RemoveAll(path(name)))
			}
			for _, name := range tt.replaced {
				require.NoError(t, os.Rename(filepath.Join(c.Dir, name), path(name)))
			}

			testenv.Until(t, "the node accepts changes with a new incarnation", func() bool {
				if id, _ := datadir.ReadIdentity(path("identity.json")); !id.Admitted || id.Incarnation == before.Incarnation {
					return false
				}
				response, _ := node.Line("ADD: two.zone.test A 192.0.2.2")
				return strings.HasPrefix(response, "OK") || strings.HasPrefix(response, "UNCHANGED")
			})

			for _, name := range tt.replaced {
				testenv.Until(t, name+" is in the quarantine", func() bool {
					if name == datadir.IdentityFile { // the appended byte damages only this file
						return len(quarantinedFiles(t, node, name, "")) > 0
					}
					return len(quarantinedFiles(t, node, name, datadir.LeftBehindDir)) > 0
				})
			}

			testenv.Until(t, "the commit hint exists", func() bool {
				_, err := os.Stat(path("commit-hint"))
				return err == nil
			})

			// The new files survive a crash.
			node.Kill()
			require.NoError(t, node.Start())
			WaitData(t, node, "one.zone.test.", dns.TypeA, "192.0.2.1")
			WaitData(t, node, "two.zone.test.", dns.TypeA, "192.0.2.2")
		})
	}
}

func TestNodeContinuesWhenItsDirectoryReturns(t *testing.T) {
	t.Parallel()
	for _, returns := range []string{"original", "older", "empty"} {
		t.Run(returns, func(t *testing.T) {
			t.Parallel()
			c := StartCluster(t, 1, map[string]any{"limits": map[string]any{"verify_every": "1s"}})
			node := c.Nodes[0]

			require.NoError(t, os.Mkdir(filepath.Join(c.Dir, "empty"), 0o700))
			require.NoError(t, os.CopyFS(filepath.Join(c.Dir, "older", "raft.wal"), os.DirFS(filepath.Join(node.DataDir, "raft.wal"))))
			votes, err := os.ReadFile(filepath.Join(node.DataDir, "raft.db"))
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(filepath.Join(c.Dir, "older", "raft.db"), votes, 0o600))
			before, err := datadir.ReadIdentity(filepath.Join(node.DataDir, datadir.IdentityFile))
			require.NoError(t, err)

			// The directory disappears under the running node.
			WantLine(t, node, "ADD: one.zone.test A 192.0.2.1", "OK")
			require.NoError(t, os.Rename(node.DataDir, filepath.Join(c.Dir, "original")))
			testenv.Until(t, "the node names the remedy", func() bool {
				return strings.Contains(node.Log(), "move the directory back")
			})

			if returns == "older" { // it is never used, so the original has to follow
				require.NoError(t, os.Rename(filepath.Join(c.Dir, "older"), node.DataDir))
				testenv.Until(t, "the node asks for a restart", func() bool {
					return strings.Contains(node.Log(), "restart it to use these files")
				})
				require.NoError(t, os.Rename(node.DataDir, filepath.Join(c.Dir, "older")))
				returns = "original"
			}

			require.NoError(t, os.Rename(filepath.Join(c.Dir, "original", "admin.sock"), filepath.Join(c.Dir, returns, "admin.sock")))
			require.NoError(t, os.Rename(filepath.Join(c.Dir, returns), node.DataDir))
			hasExpectedLog := func() bool {
				after, err := datadir.ReadIdentity(filepath.Join(node.DataDir, datadir.IdentityFile))
				return err == nil && after.Admitted && (after.LogID == before.LogID) == (returns == "original")
			}

			// The node names the remedy before it has stopped Raft, so an early change could reach the old log.
			testenv.Until(t, "only the original log is kept", hasExpectedLog)
			testenv.Until(t, "the node accepts changes", func() bool {
				response, _ := node.Line("ADD: two.zone.test A 192.0.2.2")
				return strings.HasPrefix(response, "OK") || strings.HasPrefix(response, "UNCHANGED")
			})
			assert.True(t, hasExpectedLog(), "the node has changed its log after the directory returned")

			node.Kill()
			require.NoError(t, node.Start())
			WaitData(t, node, "one.zone.test.", dns.TypeA, "192.0.2.1")
			WaitData(t, node, "two.zone.test.", dns.TypeA, "192.0.2.2")
		})
	}
}

// Nodes without a log cannot inspect the node that still has one, and must not recommend themselves.
func TestRecoveryIsNotAdvisedFromALostLog(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	WantLine(t, c.Nodes[0], "ADD: kept.zone.test A 192.0.2.1", "OK")

	for _, n := range c.Nodes[1:] {
		_, err := n.Stop()
		require.NoError(t, err)
		require.NoError(t, os.Remove(filepath.Join(n.DataDir, "raft.db")))
		if n == c.Nodes[1] { // node 0 takes part in each commit from here on, so no other disk has more
			waitWritable(t, c.Nodes[0], "ADD: later.zone.test A 192.0.2.1")
		}
	}

	for _, n := range c.Nodes[1:] {
		require.NoError(t, n.Start())
	}

	const want = "to recover from node 0"
	for _, n := range c.Nodes {
		out := ""
		err := eidertest.Until(want, func() bool {
			out, _ = c.Run("cluster", "recover", "--socket", n.Socket)
			return strings.Contains(out, want)
		})
		assert.NoError(t, err, "node %s:\n%s", n.ID, out)
	}

	c.Nodes[1].Kill() // their stores may be behind
	c.Nodes[2].Kill()
}
