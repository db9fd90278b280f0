package deployment_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// A single node creates a secret_file that is in its data directory, as in the container image. It
// does not replace one that its keys need, even if they are only in the log.
func TestNodeCreatesSecretOnlyWithoutKeys(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, nil)
	node := c.Nodes[0]
	secret := filepath.Join(node.DataDir, "secret.key")
	require.NoError(t, node.Top(map[string]any{"secret_file": secret}))
	require.NoError(t, node.Start("-d", node.DataDir))
	WaitLeader(t, node)
	RunEider(t, c, "key", "add", "dhcp", SocketOption(node))
	node.Kill()
	RunEider(t, c, "key", "init-secret", "-c", c.Config) // scripts that create the file still work

	require.NoError(t, os.Remove(secret))
	require.NoError(t, node.Start("-d", node.DataDir))
	WaitLeader(t, node)
	_, err := os.Stat(secret)
	assert.Error(t, err, "the node created a secret that does not decrypt its key")
}
