package nodes_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// serviceUID is the user ID of an unprivileged node.
const serviceUID = 65534

// runAsServiceUser configures a node to run as serviceUID, which owns its data directory.
func runAsServiceUser(t *testing.T, c *eidertest.Cluster, n *eidertest.Node) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("only root can run a node as another user")
	}
	for _, dir := range []string{filepath.Dir(Binary), c.Dir, filepath.Dir(c.Dir)} { // so that the user can traverse them
		require.NoError(t, os.Chmod(dir, 0o755))
	}
	n.Bin = filepath.Join(c.Dir, "as-service")
	require.NoError(t, os.WriteFile(n.Bin,
		fmt.Appendf(nil, "#!/bin/sh\nexec setpriv --reuid=%d --regid=%d --clear-groups %s \"$@\"\n",
			serviceUID, serviceUID, Binary), 0o755))
	require.NoError(t, os.MkdirAll(n.DataDir, 0o700))
	require.NoError(t, os.Chown(n.DataDir, serviceUID, serviceUID))
}

// startWithServiceUser starts three nodes. The first one runs as serviceUID.
func startWithServiceUser(t *testing.T) (*eidertest.Cluster, *eidertest.Node) {
	t.Helper()
	c := NewCluster(t, 3, nil)
	node := c.Nodes[0]
	runAsServiceUser(t, c, node)
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	require.NoError(t, c.StartAll("-z", ZoneFile(c)))
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	return c, node
}

// filesNotOwnedByService returns the files under dir that serviceUID does not own.
func filesNotOwnedByService(t *testing.T, dir string) (list []string) {
	t.Helper()
	require.NoError(t, filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err == nil && info.Sys().(*syscall.Stat_t).Uid != serviceUID {
			list = append(list, path)
		}
		return err
	}))
	return list
}

// A file that is unreadable because root owns it is not treated as corrupt. The node exits, names
// the owner and quarantines nothing. After chown, it starts with all its data.
func TestFilesOwnedByRoot(t *testing.T) {
	t.Parallel()
	_, node := startWithServiceUser(t)
	segments, err := filepath.Glob(filepath.Join(node.DataDir, "raft.wal", "*"))
	require.NoError(t, err)

	for _, path := range append(segments, filepath.Join(node.DataDir, "identity.json"), filepath.Join(node.DataDir, "raft.db"),
		filepath.Join(node.DataDir, "store.db"), filepath.Join(node.DataDir, "commit-hint")) {
		name := filepath.Base(path)
		for _, shutdown := range []string{"stopped", "killed"} {
			if shutdown == "killed" {
				node.Kill()
			} else {
				_, err := node.Stop()
				require.NoError(t, err)
			}
			scenario := name + " owned by root, node " + shutdown + " before"
			require.NoError(t, os.Chown(path, 0, 0))
			logOffset := len(node.Log())
			require.NoError(t, node.Start())
			require.True(t, node.Wait(eidertest.Patience), "%s: it keeps running", scenario)

			got := node.Log()[logOffset:]
			assert.Contains(t, got, name+" belongs to root", scenario)
			assert.Contains(t, got, "chown -R", scenario)

			_, err := os.Stat(filepath.Join(node.DataDir, "quarantine"))
			require.Error(t, err, "%s: files were quarantined", scenario)

			require.NoError(t, os.Chown(path, serviceUID, serviceUID))
			require.NoError(t, node.Start())
			WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
		}
	}
}

// After root recovers a cluster in a service user's data directory, that user owns all files.
func TestRecoverAsRoot(t *testing.T) {
	t.Parallel()
	c, node := startWithServiceUser(t)
	_, err := node.Stop()
	require.NoError(t, err)
	c.StopAll()
	require.NoError(t, os.Remove(filepath.Join(node.DataDir, "raft.db"))) // recovery must recreate it
	RunEider(t, c, "cluster", "recover", "--yes", node.DataDir)
	assert.Empty(t, filesNotOwnedByService(t, node.DataDir), "wrong owner after a recovery by root")
	require.NoError(t, node.Start())
	WaitLeader(t, node)
	WantLine(t, node, "ADD: new.zone.test A 192.0.2.3", "OK")
}

// Files that root creates with `cluster init` in a service user's directory belong to that user.
// Otherwise the node could not read its key.
func TestClusterInitAsRoot(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 0, nil)
	node, err := c.Add("0", nil)
	require.NoError(t, err)
	runAsServiceUser(t, c, node)
	RunEider(t, c, "cluster", "init", "--node", "ns1=192.0.2.1", node.DataDir)
	assert.Empty(t, filesNotOwnedByService(t, node.DataDir), "wrong owner")
}
