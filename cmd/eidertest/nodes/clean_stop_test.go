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

// A node that gets SIGTERM at any point of its startup stops cleanly. The next start then skips
// verification, which is slow for a large store.
func TestCleanStopDuringStartup(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	_, err := node.Stop()
	require.NoError(t, err)
	for _, logLine := range []string{"listening for queries", "msg=answering", "state restored", "leader known"} {
		before := strings.Count(node.Log(), logLine) // the log covers all earlier runs
		require.NoError(t, node.Start())
		testenv.Until(t, logLine, func() bool { return strings.Count(node.Log(), logLine) > before })
		node.Signal(syscall.SIGTERM)
		require.True(t, node.Wait(eidertest.Patience), "the node keeps running after SIGTERM at %q", logLine)
		assert.NotContains(t, node.Log(), "unclean stop", "unclean stop detected in the run that logged %q", logLine)
		_, err := os.Stat(filepath.Join(node.DataDir, "clean-stop"))
		assert.NoError(t, err, "SIGTERM at %q", logLine)
	}
	require.NoError(t, node.Start())
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
}

// This holds for the leader, for a follower, and for the last node.
func TestCleanStopLogsNoWarnings(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	leader := LeaderIndex(t, c)
	for i := range c.Nodes {
		node := c.Nodes[(leader+i)%len(c.Nodes)]
		_, err := node.Stop()
		require.NoError(t, err)
		_, log, _ := strings.Cut(node.Log(), "msg=stopping")
		assert.NotContains(t, log, "level=WARN", "node %s logged while it stopped", node.ID)
		assert.NotContains(t, log, "level=ERROR", "node %s logged while it stopped", node.ID)
	}
}
