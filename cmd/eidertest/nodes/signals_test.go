package nodes_test

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A SIGHUP during startup, for example from log rotation at boot, does not stop the node.
func TestSIGHUPDuringStart(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, map[string]any{"auto_zone": true})
	node := c.Nodes[0]
	require.NoError(t, node.Start())
	testenv.Until(t, "its ports are open", func() bool {
		return strings.Contains(node.Log(), "listening for queries") || !node.Running()
	})
	node.Signal(syscall.SIGHUP)
	testenv.Until(t, "the node accepts a change", func() bool {
		got, err := node.Line("ADD: www.zone.test A 192.0.2.80")
		return (err == nil && strings.HasPrefix(got, "OK")) || !node.Running()
	})
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
}

// A node stops cleanly on a SIGTERM during startup.
func TestStopDuringStart(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	for range 5 {
		_, err := node.Stop()
		require.NoError(t, err)
		before := strings.Count(node.Log(), "listening for queries")
		require.NoError(t, node.Start())
		testenv.Until(t, "its ports are open", func() bool {
			return strings.Count(node.Log(), "listening for queries") > before || !node.Running()
		})
	}
	_, err := node.Stop()
	require.NoError(t, err)
}

// A node keeps running and stops cleanly after its log reader exits (`eider node 2>&1 | tee log`).
func TestClosedLogPipe(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, map[string]any{"auto_zone": true})
	node := c.Nodes[0]
	read, write, err := os.Pipe()
	require.NoError(t, err)
	cmd := exec.Command(Binary, "node", "-n", node.ID, "-c", c.Config, "--log-level", "debug")
	cmd.Stdout = write
	cmd.Stderr = write
	require.NoError(t, cmd.Start())
	defer func() { _ = cmd.Process.Kill() }()
	require.NoError(t, write.Close())
	require.NoError(t, read.Close())
	testenv.Until(t, "the node accepts and logs a change", func() bool {
		got, err := node.Line("ADD: www.zone.test A 192.0.2.80")
		return err == nil && strings.HasPrefix(got, "OK")
	})
	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	assert.NoError(t, cmd.Wait())
}
