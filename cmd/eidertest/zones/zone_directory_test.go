package zones_test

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

// A node started with a directory loads its zone files and skips backup files. It logs warnings
// about them only when it loads them, not after a restart.
func TestNodeWithZoneDirectory(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, nil)
	dir := t.TempDir()
	for name, text := range map[string]string{
		"db.kept.example":       "$ORIGIN kept.example.\n" + zoneFileHeader + "www A 192.0.2.2\nalias CNAME www.other.example\n",
		"db.kept.example~":      "$ORIGIN kept.example.\n" + zoneFileHeader + "www A 192.0.2.1\n",
		"kept.example-old.zone": "$ORIGIN kept.example.\n" + zoneFileHeader + "www A 192.0.2.1\n",
		"first.zone":            "$ORIGIN twice.example.\n" + zoneFileHeader + "www A 192.0.2.3\n",
		"second.zone":           "$ORIGIN twice.example.\n" + zoneFileHeader + "www A 192.0.2.4\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	node := c.Nodes[0]
	require.NoError(t, node.Start("-z", dir))
	WaitData(t, node, "www.kept.example.", dns.TypeA, "192.0.2.2")
	for _, want := range []string{
		"skipped backup files: db.kept.example~, kept.example-old.zone",
		"first.zone and " + dir + "/second.zone are both files of the zone twice.example.",
		"if www.other.example. is meant, end the name with a dot",
	} {
		WaitLog(t, node, want)
	}
	assert.Empty(t, node.Data("www.twice.example.", dns.TypeA), "one of two different files was loaded")

	RunEider(t, c, "zone", "load", "-c", c.Config, "twice.example="+filepath.Join(dir, "second.zone"))
	node.Stop()
	before := len(node.Log())
	require.NoError(t, node.Start("--strict", "-z", dir)) // both zones exist
	testenv.Until(t, "the node has checked the directory", func() bool {
		return strings.Contains(node.Log()[before:], "already exist")
	})
	log := node.Log()[before:]
	assert.NotContains(t, log, "both files", "the node repeats its warnings after a restart")
	assert.NotContains(t, log, "with a dot", "the node repeats its warnings after a restart")
	WaitData(t, node, "www.twice.example.", dns.TypeA, "192.0.2.4")
}
