package nodes_test

import (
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

// newClusterWithDefaultBackups returns stopped nodes that make backups as they do outside of tests.
func newClusterWithDefaultBackups(t *testing.T, nodes int, backup map[string]any) *eidertest.Cluster {
	t.Helper()
	var config map[string]any
	if backup != nil {
		config = map[string]any{"backup": backup}
	}

	c := NewCluster(t, nodes, config)
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	for _, node := range c.Nodes {
		node.Env = append(node.Env, "EIDER_NO_DEFAULT_BACKUPS=")
	}
	return c
}

func startWithZone(t *testing.T, c *eidertest.Cluster) {
	t.Helper()
	require.NoError(t, c.Nodes[0].Start("-z", ZoneFile(c)))
	for _, node := range c.Nodes[1:] {
		require.NoError(t, node.Start())
	}
	for _, node := range c.Nodes {
		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	}
	Run(t, c, "cluster", "wait", "--all")
}

// defaultBackups returns the paths of the backups in the data directory of a node, oldest first.
func defaultBackups(node *eidertest.Node) []string {
	paths, _ := filepath.Glob(filepath.Join(node.DataDir, "backups", "eider-*.backup")) // the pattern is valid
	return paths
}

// backUpByRestart makes a node write its first backup, for which a new node waits a minute.
func backUpByRestart(t *testing.T, c *eidertest.Cluster, node *eidertest.Node) (path string) {
	t.Helper()
	RestartWithBinary(t, c, node, Binary)
	testenv.Until(t, "the node has a backup", func() bool { return len(defaultBackups(node)) > 0 })
	return slices.Max(defaultBackups(node))
}

// emptyExceptForBackups stops a node, and removes its other files.
func emptyExceptForBackups(t *testing.T, node *eidertest.Node) {
	t.Helper()
	_, err := node.Stop()
	require.NoError(t, err)

	entries, err := os.ReadDir(node.DataDir)
	require.NoError(t, err)
	for _, e := range entries {
		if e.Name() != "backups" {
			require.NoError(t, os.RemoveAll(filepath.Join(node.DataDir, e.Name())))
		}
	}
}

// waitBackupsCreated waits until a node has written n further backups.
func waitBackupsCreated(t *testing.T, node *eidertest.Node, n int) {
	t.Helper()
	count := func() int { return strings.Count(node.Log(), "backup created") }
	want := count() + n
	testenv.Until(t, "further backups are created", func() bool { return count() >= want })
}

func TestNodeMakesBackupsByDefault(t *testing.T) {
	t.Parallel()
	c := newClusterWithDefaultBackups(t, 1, nil)
	node := c.Nodes[0]
	startWithZone(t, c)

	first := backUpByRestart(t, c, node)
	assert.Contains(t, RunEider(t, c, "backup", "verify", first), " zones=1 ")

	// A restart is no reason for another one, which would displace that of an earlier day.
	RestartWithBinary(t, c, node, Binary)
	WaitOutput(t, "last_backup", func() string { return Run(t, c, "cluster", "status", "--json") })
	assert.Equal(t, []string{first}, defaultBackups(node))

	assert.NotContains(t, Run(t, c, "config", "set", "backup.every=1s", "backup.keep=1"), "ignores")
	testenv.Until(t, "the first backup is replaced", func() bool { return !slices.Contains(defaultBackups(node), first) })
}

func TestBackupsCanBeTurnedOff(t *testing.T) {
	t.Parallel()
	c := newClusterWithDefaultBackups(t, 1, map[string]any{"dir": "off", "every": "1s"})
	node := c.Nodes[0]
	startWithZone(t, c)

	RestartWithBinary(t, c, node, Binary)
	WaitOutput(t, "node 0 ignores backup.keep", func() string { return Run(t, c, "config", "set", "--dry-run", "backup.keep=3") })
	assert.NoDirExists(t, filepath.Join(node.DataDir, "backups"))
	assert.NoDirExists(t, filepath.Join(c.Dir, "off"))

	EditConfig(t, c, map[string]any{"backup": map[string]any{"every": "1s"}}, nil)
	Run(t, c, "config", "reload")
	testenv.Until(t, "the node has a backup", func() bool { return len(defaultBackups(node)) > 0 })
}

func TestMemberWithOnlyBackupsRejoins(t *testing.T) {
	t.Parallel()
	c := newClusterWithDefaultBackups(t, 3, map[string]any{"every": "1s", "keep": 1000})
	node := c.Nodes[2]
	startWithZone(t, c)
	saved := backUpByRestart(t, c, node)

	emptyExceptForBackups(t, node)
	assert.Contains(t, RunEider(t, c, "verify", node.DataDir), "the directory is empty")
	require.NoError(t, node.Start())
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	waitBackupsCreated(t, node, 1)

	assert.FileExists(t, saved)
	assert.NotContains(t, node.Log(), "kept a backup")
}

func TestBackupOfLostDataIsKept(t *testing.T) {
	t.Parallel()
	c := newClusterWithDefaultBackups(t, 1, map[string]any{"every": "1s", "keep": 2})
	node := c.Nodes[0]
	startWithZone(t, c)
	waitBackupsCreated(t, node, 3)
	emptyExceptForBackups(t, node)
	kept := strings.TrimSuffix(slices.Max(defaultBackups(node)), ".backup") + "-kept.backup"

	require.NoError(t, node.Start())
	waitBackupsCreated(t, node, 3)

	assert.Contains(t, RunEider(t, c, "backup", "verify", kept), " zones=1 ")
	assert.Equal(t, 1, strings.Count(node.Log(), "kept a backup"))
	waitHealthReports(t, c, node, "backup_kept", kept)

	Run(t, c, "restore", "--yes", kept)
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	require.NoError(t, os.Remove(kept))
	testenv.Until(t, "the notice ends", func() bool {
		health, _ := c.Run("cluster", "health", SocketOption(node)) // other problems may set its status
		return !strings.Contains(health, "backup_kept")
	})
}

// By the time of the next daily backup, the new log might have passed the index of the lost one.
func TestLossOfDataMakesABackupDue(t *testing.T) {
	t.Parallel()
	c := newClusterWithDefaultBackups(t, 1, nil)
	node := c.Nodes[0]
	startWithZone(t, c)
	for i := range 20 {
		WantLine(t, node, "ADD: "+strings.Repeat("h", i+1)+".zone.test A 192.0.2.1", "OK")
	}
	saved := backUpByRestart(t, c, node)
	emptyExceptForBackups(t, node)

	require.NoError(t, node.Start())
	Run(t, c, "cluster", "wait")
	RestartWithBinary(t, c, node, Binary) // in place of the first minute

	waitHealthReports(t, c, node, strings.TrimSuffix(saved, ".backup")+"-kept.backup")
}
