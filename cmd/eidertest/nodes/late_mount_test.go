package nodes_test

import (
	"fmt"
	"io/fs"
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

// redirectPath makes path lead to dir in one step, like a mount.
func redirectPath(t *testing.T, path, dir string) {
	t.Helper()
	require.NoError(t, os.Symlink(dir, path+".new"))
	require.NoError(t, os.Rename(path+".new", path))
}

// fileVersions returns the size and time of each file and directory in dir.
func fileVersions(t *testing.T, dir string) map[string]string {
	t.Helper()
	versions := map[string]string{}
	require.NoError(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil {
			versions[path] = fmt.Sprint(info.Size(), info.ModTime())
		}
		return err
	}))
	return versions
}

func TestLateMountIsLeftUntouchedAndUsedAfterRestart(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			t.Parallel()
			c := StartCluster(t, nodes, map[string]any{"limits": map[string]any{"verify_every": "1s"}})
			node := c.Nodes[0]
			volume := filepath.Join(c.Dir, "volume")
			hidden := filepath.Join(c.Dir, "below")
			WantLine(t, node, "ADD: one.zone.test A 192.0.2.1", "OK")
			if nodes > 1 {
				WaitVoters(t, node, "0 1 2")
			}
			_, err := node.Stop()
			require.NoError(t, err)
			require.NoError(t, os.Rename(node.DataDir, volume))
			before := fileVersions(t, volume)

			require.NoError(t, os.Mkdir(hidden, 0o700))
			redirectPath(t, node.DataDir, hidden)
			require.NoError(t, node.Start())
			testenv.Until(t, "the node has a leader", func() bool {
				_, err := os.Stat(filepath.Join(node.DataDir, "leader-contact"))
				return err == nil
			})
			redirectPath(t, node.DataDir, volume)
			observer := c.Nodes[nodes-1]
			if observer == node {
				observer = &eidertest.Node{Socket: filepath.Join(hidden, "admin.sock")}
			}
			testenv.Until(t, "the status asks for a restart", func() bool {
				status, _ := observer.Fetch("/eider/v1/cluster", eidertest.Patience)
				return strings.Contains(string(status), "restart it to use these files")
			})
			out, err := c.Run("cluster", "health", "--socket", node.Socket)
			assert.Contains(t, fmt.Sprint(out, err), "late mount", "health at the hidden socket")
			_, err = node.Stop()
			require.NoError(t, err)
			require.Equal(t, before, fileVersions(t, volume), "the volume has changed")

			require.NoError(t, node.Start())
			WaitData(t, node, "one.zone.test.", dns.TypeA, "192.0.2.1")
			testenv.Until(t, "the node accepts changes", func() bool {
				response, _ := node.Line("ADD: two.zone.test A 192.0.2.2")
				return strings.HasPrefix(response, "OK") || strings.HasPrefix(response, "UNCHANGED")
			})
		})
	}
}

func TestSingleNodeLosesNothingToALateRaftDir(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	dir := filepath.Join(c.Dir, "log")
	volume := t.TempDir()

	stop := func() {
		_, err := node.Stop()
		require.NoError(t, err)
	}

	var names []string
	startAndAdd := func(name string) {
		require.NoError(t, node.Start())
		waitWritable(t, node, "ADD: "+name+".zone.test A 192.0.2.1")
		names = append(names, name)
		for _, name := range names {
			WaitData(t, node, name+".zone.test.", dns.TypeA, "192.0.2.1")
		}
	}

	// The log moves to a volume.
	stop()
	for _, name := range []string{"raft.db", "raft.wal"} {
		require.NoError(t, os.RemoveAll(filepath.Join(node.DataDir, name)))
	}
	setLogStores(t, c, []string{""}, []string{dir})
	redirectPath(t, dir, volume)
	startAndAdd("before-crash")

	// After a crash, the node does not start without the volume.
	node.Kill()
	redirectPath(t, dir, t.TempDir())
	_ = node.Start() // the node may already have exited
	testenv.Until(t, "the node asks for the mount", func() bool {
		return !node.Running() && strings.Contains(node.Log(), "mount the volume")
	})
	redirectPath(t, dir, volume)
	startAndAdd("before-stop")

	// After a clean stop it does, and sets the outdated log aside when the volume returns.
	stop()
	redirectPath(t, dir, t.TempDir())
	startAndAdd("before-mount")
	redirectPath(t, dir, volume)
	stop()
	startAndAdd("after-mount")
	kept, _ := filepath.Glob(filepath.Join(volume, "quarantine", "left-behind", "raft.db-*"))
	assert.Len(t, kept, 1, "kept logs")

	// The volume never returns.
	node.Kill()
	redirectPath(t, dir, t.TempDir())
	require.NoError(t, os.Mkdir(filepath.Join(dir, "raft.wal"), 0o700)) // the advice for a log that is lost for good
	names = names[:len(names)-1]
	startAndAdd("after-loss")
}
