package zones_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A node that starts while a backup is due does not report a failed backup: it waits until its data
// is loaded.
func TestBackupDueAtRestart(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"backup": map[string]any{"dir": "backups", "every": "1h", "keep": 1}})
	node := c.Nodes[0]
	for range 3 {
		_, err := node.Stop()
		require.NoError(t, err)
		require.NoError(t, os.RemoveAll(filepath.Join(c.Dir, "backups")))
		before := len(node.Log())
		require.NoError(t, node.Start())
		testenv.Until(t, "the node is the leader", func() bool { return strings.Contains(node.Log()[before:], "leader known") })
	}
	assert.NotContains(t, node.Log(), "backup failed")
}
