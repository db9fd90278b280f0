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

const (
	noCommonSecret = "the two nodes have no secret in common"
	closedUnproven = "closed connections on which no current secret was proved"
)

// waitUnprovenClosed waits until a node has closed its connections. Their other ends then have nothing to log.
func waitUnprovenClosed(t *testing.T, c *eidertest.Cluster) {
	t.Helper()
	testenv.Until(t, "the connections without a valid proof are closed", func() bool {
		return slices.ContainsFunc(c.Nodes, func(n *eidertest.Node) bool { return Logs(n, closedUnproven) })
	})
	Run(t, c, "cluster", "wait", "--all")
}

// hideSecrets moves the files of all secrets away. Running nodes remember them, so only a node that starts
// afterwards lacks them, like that of another user.
func hideSecrets(t *testing.T, c *eidertest.Cluster) (giveBack func()) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(c.Dir, "secret.key*"))
	require.NoError(t, err)
	require.NotEmpty(t, files)

	hidden := t.TempDir()
	for _, file := range files {
		require.NoError(t, os.Rename(file, filepath.Join(hidden, filepath.Base(file))))
	}
	return func() {
		for _, file := range files {
			require.NoError(t, os.Rename(filepath.Join(hidden, filepath.Base(file)), file))
		}
	}
}

func restartWithoutData(t *testing.T, node *eidertest.Node) {
	t.Helper()
	_, err := node.Stop()
	require.NoError(t, err)
	require.NoError(t, os.RemoveAll(node.DataDir))
	require.NoError(t, node.Start())
}

// wantRefused waits until node 1 and the others have refused each other, and checks that it has got no data.
func wantRefused(t *testing.T, c *eidertest.Cluster) {
	t.Helper()
	for _, node := range c.Nodes[:2] {
		WaitOutput(t, noCommonSecret, func() string {
			out, _ := c.Run("cluster", "health", SocketOption(node))
			return out
		})
	}
	testenv.Until(t, "a metric counts the refusal", func() bool {
		return MetricValue(t, c.Nodes[0], `eider_cluster_port_refused_total{reason="secret"}`) > 0
	})

	r, err := c.Nodes[1].Ask("udp", "www.zone.test.", dns.TypeA)
	require.NoError(t, err)
	assert.Empty(t, r.Answer)
}

// wantStrangerRefused replaces node 1 by one without a secret, and then gives it the secret.
func wantStrangerRefused(t *testing.T, c *eidertest.Cluster) {
	t.Helper()
	giveBack := hideSecrets(t, c)
	restartWithoutData(t, c.Nodes[1])
	wantRefused(t, c)

	giveBack()
	WaitData(t, c.Nodes[1], "www.zone.test.", dns.TypeA, "192.0.2.80")
	WaitVoters(t, c.Nodes[0], "0 1 2")
	Run(t, c, "cluster", "wait", "--all")
}

func startClusterWithSecret(t *testing.T) *eidertest.Cluster {
	t.Helper()
	c := NewCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	Run(t, c, "key", "init-secret")
	require.NoError(t, c.StartAll())
	Run(t, c, "cluster", "wait", "--all")
	Run(t, c, "zone", "load", ZoneFile(c))
	return c
}

func TestNodeWithoutTheSecretCannotJoin(t *testing.T) {
	t.Parallel()
	c := startClusterWithSecret(t)
	wantStrangerRefused(t, c)

	for _, node := range c.Nodes {
		assert.NotContains(t, node.Log(), closedUnproven, "the first connections of node %s had no proof", node.ID)
	}
}

func TestUnusableSecretFileDoesNotOpenTheCluster(t *testing.T) {
	t.Parallel()
	c := startClusterWithSecret(t)
	Run(t, c, "cluster", "wait", "--all")
	for _, node := range c.Nodes {
		_, err := node.Stop()
		require.NoError(t, err)
	}

	file := filepath.Join(c.Dir, "secret.key")
	require.NoError(t, os.Chmod(file, 0o644))
	require.NoError(t, c.StartAll())
	WaitLog(t, c.Nodes[0], noCommonSecret)

	require.NoError(t, os.Chmod(file, 0o600))
	Run(t, c, "cluster", "wait", "--all")
}

func TestRetiredSecretAdmitsNoNode(t *testing.T) {
	t.Parallel()
	c := startClusterWithSecret(t)
	Run(t, c, "key", "new-secret")
	files, err := filepath.Glob(filepath.Join(c.Dir, "secret.key.*"))
	require.NoError(t, err)
	require.Len(t, files, 1)
	_, id, _ := strings.Cut(filepath.Base(files[0]), "secret.key.")

	for _, command := range [][]string{{"key", "switch-secret", id}, {"key", "retire-secret"}} {
		WaitOutput(t, "<nil>", func() string { // the nodes report their files with a delay
			out, err := c.Run(append(command, SocketOption(c.Nodes[0]))...)
			return fmt.Sprint(out, err)
		})
	}

	waitUnprovenClosed(t, c)
	Run(t, c, "record", "add", "after.zone.test", "A", "192.0.2.1")
	Run(t, c, "cluster", "wait", "--all")

	hidden := filepath.Join(t.TempDir(), "current")
	require.NoError(t, os.Rename(files[0], hidden))
	restartWithoutData(t, c.Nodes[1])
	wantRefused(t, c)

	require.NoError(t, os.Rename(hidden, files[0]))
	WaitData(t, c.Nodes[1], "after.zone.test.", dns.TypeA, "192.0.2.1")
}

func TestClusterThatHasLostItsSecretWorksAndAdoptsANewOne(t *testing.T) {
	t.Parallel()
	c := startClusterWithSecret(t)
	Run(t, c, "key", "add", "lost")
	Run(t, c, "cluster", "wait", "--all")

	for _, node := range c.Nodes {
		_, err := node.Stop()
		require.NoError(t, err)
	}
	hideSecrets(t, c)
	require.NoError(t, c.StartAll())
	Run(t, c, "cluster", "wait", "--all")
	Run(t, c, "record", "add", "without.zone.test", "A", "192.0.2.1")

	Run(t, c, "key", "init-secret", "--force")
	waitUnprovenClosed(t, c)
	WaitOutput(t, "<nil>", func() string {
		out, err := c.Run("key", "adopt-secret", SocketOption(c.Nodes[0]))
		return fmt.Sprint(out, err)
	})
	Run(t, c, "key", "add", "new")
	wantStrangerRefused(t, c)
}

func TestProofsBeginWhenTheUpgradeIsFinished(t *testing.T) {
	t.Parallel()
	old := ReleasedBinary(t)
	c := StartClusterUpgradingFrom(t, old)
	for _, node := range c.Nodes[1:] {
		RestartWithBinary(t, c, node, Binary)
	}

	// An empty node offers a proof, which the release does not understand.
	RestartWithBinary(t, c, c.Nodes[0], old)
	RestartWithBinary(t, c, c.Nodes[2], old)
	restartWithoutData(t, c.Nodes[1])
	WaitVoters(t, c.Nodes[1], "0 1 2")
	WaitData(t, c.Nodes[1], "www.zone.test.", dns.TypeA, "192.0.2.80")
	RestartWithBinary(t, c, c.Nodes[0], Binary)
	RestartWithBinary(t, c, c.Nodes[2], Binary)

	finish := func() string {
		out, err := c.Run("cluster", "upgrade", "finish", SocketOption(c.Nodes[0]))
		return fmt.Sprint(out, err)
	}
	giveBack := hideSecrets(t, c)
	RestartWithBinary(t, c, c.Nodes[1], Binary)
	WaitOutput(t, "no secret in common", finish)

	giveBack()
	WaitOutput(t, "<nil>", finish)
	waitUnprovenClosed(t, c)
	wantStrangerRefused(t, c)
}
