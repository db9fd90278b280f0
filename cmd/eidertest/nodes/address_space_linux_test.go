//go:build !race

package nodes_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// The race detector itself needs more address space.
func TestNodeAndBackupWorkInLimitedAddressSpace(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, nil)
	c.Bin = eiderAfter(t, "ulimit -v 4000000; export MALLOC_ARENA_MAX=2") // with cgo, each thread reserves an arena
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	require.NoError(t, c.Nodes[0].Start("-z", ZoneFile(c)))
	WaitData(t, c.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")
	path := filepath.Join(c.Dir, "limited.backup")
	RunEider(t, c, "backup", "-c", c.Config, path)
	RunEider(t, c, "backup", "verify", "--deep", "--without-keys", path)
}
