package nodes_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// 0.1.0 does not retain deleted zones. Until the upgrade from it is finished, `zone delete` warns
// that the zone cannot be restored. No message suggests that finishing the upgrade restores it.
func TestLongDeleteDuringUpgrade(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	old := ReleasedBinary(t, "28f9352")
	c := NewCluster(t, 1, nil)
	node := c.Nodes[0]

	// The release creates the zone.
	c.Bin = old
	node.Bin = old
	require.NoError(t, node.Start())
	RunEider(t, c, "cluster", "wait", "-c", c.Config)
	RunEider(t, c, "zone", "create", "-c", c.Config, "gone.test")

	// The node is upgraded, but the upgrade is not finished.
	_, err := node.Stop()
	require.NoError(t, err)
	c.Bin = Binary
	node.Bin = Binary
	require.NoError(t, node.Start())
	RunEider(t, c, "cluster", "wait", "-c", c.Config)
	assert.Contains(t, RunEider(t, c, "cluster", "upgrade", "-c", c.Config), "go back to release 0.1.0")

	for _, args := range [][]string{{"--dry-run"}, nil} {
		out := RunEider(t, c, append([]string{"zone", "delete", "-c", c.Config, "gone.test"}, args...)...)
		assert.Contains(t, out, "gone.test cannot be restored", "zone delete %v prints", args)
	}

	out, err := c.Run("zone", "undelete", "-c", c.Config, "gone.test")
	require.Error(t, err, out)
	assert.NotContains(t, out, "upgrade finish")
	assert.Contains(t, out, "eider restore --zone gone.test")
}
