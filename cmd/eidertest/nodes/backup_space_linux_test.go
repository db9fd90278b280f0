package nodes_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/testenv"
)

const mebibyte = 1 << 20

// writeOldBackups writes three files of 4 MiB with the names of backups of the last hours, and returns them, oldest first.
func writeOldBackups(t *testing.T, dir string) (paths []string) {
	t.Helper()
	require.NoError(t, os.Mkdir(dir, 0o700))
	for _, age := range []time.Duration{4 * time.Hour, 3 * time.Hour, 2 * time.Hour} {
		path := filepath.Join(dir, fmt.Sprintf("eider-0-%s.backup", time.Now().Add(-age).UTC().Format("20060102T150405Z")))
		require.NoError(t, os.WriteFile(path, make([]byte, 4*mebibyte), 0o600))
		paths = append(paths, path)
	}
	return paths
}

// leaveFree adds a file to the disk of a node, after which that has about free bytes left.
func leaveFree(t *testing.T, node *eidertest.Node, free uint64) (path string) {
	t.Helper()
	before, _ := atomicfile.FreeSpace(node.DataDir)
	f, err := os.CreateTemp(node.DataDir, "ballast")
	require.NoError(t, err)
	defer f.Close()
	_, err = f.Write(make([]byte, before-free))
	require.NoError(t, err)
	return f.Name()
}

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return err != nil
}

// Health reports a disk with less than 16 MiB free.
func TestDefaultBackupsYieldTheirSpace(t *testing.T) {
	t.Parallel()
	c := newClusterWithDefaultBackups(t, 1, nil)
	node := c.Nodes[0]
	mountSmallDisk(t, node.DataDir)
	t.Cleanup(c.StopAll) // runs before the file system is unmounted
	old := writeOldBackups(t, filepath.Join(node.DataDir, "backups"))
	startWithZone(t, c)

	// Between two backups, the oldest one is enough.
	leaveFree(t, node, 15*mebibyte)
	health, _ := c.Run("cluster", "health", SocketOption(node)) // other problems may set its status
	assert.NotContains(t, health, "disk_full")
	testenv.Until(t, "the oldest backup is deleted", func() bool { return isMissing(old[0]) })
	assert.FileExists(t, old[1])

	// The newest one stays, even if the next one does not fit.
	ballast := leaveFree(t, node, 8*mebibyte)
	Run(t, c, "config", "set", "backup.every=2s")
	WaitLog(t, node, "it does not fit")
	assert.Equal(t, old[2:], defaultBackups(node))
	waitHealthReports(t, c, node, "disk_full")

	require.NoError(t, os.Remove(ballast))
	waitBackupsCreated(t, node, 1)
}

func TestConfiguredBackupsAreNotDeletedForSpace(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, nil)
	node := c.Nodes[0]
	dir := filepath.Join(node.DataDir, "saved")
	require.NoError(t, node.Top(map[string]any{"backup": map[string]any{"dir": dir}}))
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	mountSmallDisk(t, node.DataDir)
	t.Cleanup(c.StopAll) // runs before the file system is unmounted
	old := writeOldBackups(t, dir)
	startWithZone(t, c)

	leaveFree(t, node, 15*mebibyte)
	Run(t, c, "config", "set", "backup.every=1h")

	WaitOutput(t, "it does not fit in "+dir, func() string {
		status, _ := c.Run("cluster", "status", "--json", SocketOption(node)) // the full disk may set its status
		return status
	})
	remaining, err := filepath.Glob(filepath.Join(dir, "*"))
	require.NoError(t, err)
	assert.Equal(t, old, remaining)
}
