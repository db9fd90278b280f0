package nodes_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A node that has missed a change returns while its backup is due, and at first reaches no other node.
func TestLongOutdatedBackupIsFollowedByACurrentOne(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	dir := t.TempDir()
	c := StartCluster(t, 3, nil)
	returning := c.Nodes[2]
	backups := func() []string {
		paths, err := filepath.Glob(filepath.Join(dir, "*.backup"))
		require.NoError(t, err)
		return paths
	}

	_, err := returning.Stop()
	require.NoError(t, err)
	WantLine(t, c.Nodes[0], "ADD: missed.zone.test A 192.0.2.7", "OK")
	c.StopAll()

	config, err := os.ReadFile(c.Config)
	require.NoError(t, err)
	require.NoError(t, returning.Top(map[string]any{"backup": map[string]any{"dir": dir}}))
	require.NoError(t, returning.Start())
	WaitOutput(t, "backup may lack recent changes", returning.Log)
	require.Len(t, backups(), 1)

	require.NoError(t, os.WriteFile(c.Config, config, 0o644)) // the other nodes write no backups
	require.NoError(t, c.Nodes[0].Start())
	require.NoError(t, c.Nodes[1].Start())
	testenv.Until(t, "a second backup", func() bool { return strings.Count(returning.Log(), "backup created") == 2 })

	assert.NotContains(t, Run(t, c, "restore", "--dry-run", "--zone", "zone.test", slices.Max(backups())), "missed.zone.test")
	assert.Equal(t, 1, strings.Count(returning.Log(), "backup may lack recent changes"))
}
