package api_test

import (
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// A paused leader that resumes after an election never serves outdated data at level linearizable.
// Without a quorum, only level local works. The index of a change is valid on every node.
func TestReadConsistencyLevels(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, map[string]any{"timeouts": map[string]any{"propose": "20s"}})
	leader := LeaderIndex(t, c)
	old := c.Nodes[leader]
	next := c.Nodes[(leader+1)%3]
	index := changeIndex(t, WantLine(t, old, "ADD: a.zone.test A 192.0.2.1", "OK"))

	t.Run("session at each node", func(t *testing.T) {
		for _, node := range c.Nodes {
			out, err := c.Run("record", "list", "--socket", node.Socket, "--index", index, "--show-index", "a.zone.test")
			require.NoError(t, err, "session at node %s: %s", node.ID, out)
			assert.Contains(t, out, "192.0.2.1", "session at node %s", node.ID)
			assert.Contains(t, out, "; index=", "session at node %s", node.ID)
		}
	})

	old.Signal(syscall.SIGSTOP)
	WantLine(t, next, "ADD: a.zone.test A 192.0.2.2", "OK")

	t.Run("linearizable while the leader is paused", func(t *testing.T) {
		out, err := c.Run("record", "list", "--socket", next.Socket, "--consistency", "linearizable", "a.zone.test")
		require.NoError(t, err, out)
		assert.Contains(t, out, "192.0.2.2")
	})

	old.Signal(syscall.SIGCONT)

	t.Run("linearizable at the old leader", func(t *testing.T) {
		out, err := c.Run("record", "list", "--socket", old.Socket, "--consistency", "linearizable", "a.zone.test")
		require.NoError(t, err, out)
		assert.Contains(t, out, "192.0.2.2")
	})

	next.Kill()
	c.Nodes[(leader+2)%3].Kill()

	t.Run("linearizable without a quorum", func(t *testing.T) {
		out, err := c.Run("record", "list", "--socket", old.Socket, "--consistency", "linearizable", "--wait", "300ms", "a.zone.test")
		require.Error(t, err, out)
		assert.Contains(t, out, "cannot read at level linearizable")
	})

	t.Run("an index that does not exist", func(t *testing.T) {
		out, err := c.Run("record", "list", "--socket", old.Socket, "--index", "1000000", "--wait", "100ms", "a.zone.test")
		require.Error(t, err, out)
		assert.Contains(t, out, "cannot read at level session")
	})

	t.Run("local without a quorum", func(t *testing.T) {
		out, err := c.Run("record", "list", "--socket", old.Socket, "a.zone.test")
		require.NoError(t, err, out)
		assert.Contains(t, out, "192.0.2.2")
	})
}

// changeIndex returns the index in a response line.
func changeIndex(t *testing.T, response string) string {
	t.Helper()
	_, rest, ok := strings.Cut(response, "index=")
	require.True(t, ok, "%q has no index", response)
	index, _, _ := strings.Cut(rest, " ")
	return index
}
