package nodes_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

func TestNodeAnswersFromReadOnlyDiskUntilItIsWritable(t *testing.T) {
	t.Parallel()
	c, err := eidertest.New(Binary, t.TempDir(), 3, nil)
	require.NoError(t, err)
	node := c.Nodes[2]
	other := c.Nodes[0]
	mountSmallDisk(t, node.DataDir)
	t.Cleanup(c.StopAll)
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	require.NoError(t, node.Own(map[string]any{
		"admin_loc": filepath.Join(node.DataDir, "admin.sock"), "audit_file": filepath.Join(node.DataDir, "audit.log"),
	}))
	require.NoError(t, c.StartAll("-z", ZoneFile(c)))
	WaitVoters(t, other, "0 1 2")
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	_, err = node.Stop()
	require.NoError(t, err)

	require.NoError(t, syscall.Mount("", node.DataDir, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
	require.NoError(t, node.Start())
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	WantLine(t, other, "ADD: new.zone.test A 192.0.2.7", "OK")
	testenv.Until(t, "another node reports the disk", func() bool {
		status, _ := other.Fetch("/eider/v1/cluster", eidertest.Patience)
		return strings.Contains(string(status), "node 2: "+node.DataDir+" is on a read-only file system")
	})

	require.NoError(t, syscall.Mount("", node.DataDir, "", syscall.MS_REMOUNT, ""))
	WaitData(t, node, "new.zone.test.", dns.TypeA, "192.0.2.7")
}

// A bind mount, like those of a service, stays read-only when its disk is remounted.
func TestServiceExitsWhenOnlyItsMountIsStillReadOnly(t *testing.T) {
	t.Parallel()
	c, err := eidertest.New(Binary, t.TempDir(), 1, nil)
	require.NoError(t, err)
	node := c.Nodes[0]
	disk := filepath.Join(c.Dir, "disk")
	mountSmallDisk(t, disk)
	require.NoError(t, os.MkdirAll(node.DataDir, 0o700))
	require.NoError(t, syscall.Mount(disk, node.DataDir, "", syscall.MS_BIND, ""))
	t.Cleanup(func() { require.NoError(t, syscall.Unmount(node.DataDir, syscall.MNT_DETACH)) })
	t.Cleanup(c.StopAll)
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	require.NoError(t, c.StartAll("-z", ZoneFile(c)))
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	_, err = node.Stop()
	require.NoError(t, err)

	require.NoError(t, syscall.Mount("", node.DataDir, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
	node.Env = append(node.Env, "NOTIFY_SOCKET="+filepath.Join(c.Dir, "notify"))
	require.NoError(t, node.Start())
	testenv.Until(t, "the node waits", func() bool { return strings.Contains(node.Log(), "waiting for the disk") })
	require.NoError(t, syscall.Mount("", disk, "", syscall.MS_REMOUNT, ""))
	testenv.Until(t, "the node exits", func() bool { return !node.Running() })
	for _, want := range []string{"as in a container, restart the node", "so that systemd starts the node again"} {
		assert.Contains(t, node.Log(), want)
	}
}

func TestBackupOfReadOnlyDisk(t *testing.T) {
	t.Parallel()
	for rule, hasSocket := range map[string]bool{"with an admin socket": true, "without an admin socket": false} {
		t.Run(rule, func(t *testing.T) {
			t.Parallel()
			c, err := eidertest.New(Binary, t.TempDir(), 1, nil)
			require.NoError(t, err)
			node := c.Nodes[0]
			mountSmallDisk(t, node.DataDir)
			t.Cleanup(c.StopAll)
			require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
			if hasSocket {
				node.Socket = node.DataDir + ".sock"
				require.NoError(t, node.Own(map[string]any{"admin_loc": node.Socket}))
			}

			require.NoError(t, c.StartAll("-z", ZoneFile(c)))
			WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
			_, err = node.Stop()
			require.NoError(t, err)

			require.NoError(t, syscall.Mount("", node.DataDir, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
			require.NoError(t, node.Start())
			WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")

			var out string
			err = eidertest.Until("the node has started", func() bool {
				out, _ = c.Run("backup", "-c", c.Config, filepath.Join(t.TempDir(), "eider.backup"))
				return strings.Contains(out, " zones=1 ") && strings.Contains(out, "reading its checkpoint") != hasSocket
			})
			require.NoError(t, err, out)
			assert.NotContains(t, out, "warning")
		})
	}
}
