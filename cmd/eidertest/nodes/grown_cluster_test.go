package nodes_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// The first node lists only itself, and imports a zone file whenever it lacks the zone.
func TestFirstNodeOfGrownClusterIsRepairedLikeOthers(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	first := c.Nodes[0]
	for _, id := range []string{"1", "2"} {
		AddNode(t, c, id, nil, first)
		RunEider(t, c, "cluster", "admit", id, "--wait", SocketOption(first))
	}
	WantLine(t, first, "ADD: later.zone.test A 192.0.2.7", "OK")
	out, _ := c.Run("cluster", "health", SocketOption(first))
	assert.Contains(t, out, "NOTICE join_missing: node 0", "health does not ask for join")
	for _, damaged := range []string{"identity.json", "store.db", ""} {
		RunEider(t, c, "cluster", "wait", "--all", SocketOption(first))
		RunEider(t, c, "backup", filepath.Join(t.TempDir(), "backup"), SocketOption(first)) // writes a checkpoint
		first.Kill()
		if damaged == "" {
			require.NoError(t, os.RemoveAll(first.DataDir))
		} else {
			require.NoError(t, os.WriteFile(filepath.Join(first.DataDir, damaged), []byte(strings.Repeat("x", 1<<16)), 0o600))
		}
		require.NoError(t, first.Start("-z", ZoneFile(c)))
		WaitData(t, first, "later.zone.test.", dns.TypeA, "192.0.2.7")
		testenv.Until(t, "all nodes are voters", func() bool { return len(strings.Fields(VoterIDs(first))) == 3 })
	}
}
