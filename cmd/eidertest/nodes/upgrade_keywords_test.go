package nodes_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// disputedArchive has the files of three nodes. Node 1 ran 0.3.0, and has applied a record that the other two have
// skipped: their release 0.4.0 mistakes its text for a feature of level 6.
var disputedArchive = filepath.Join("testdata", "disputed-record.tar.gz")

func TestLongRecordDisputedRecord(t *testing.T) {
	RecordArchive(t, disputedArchive, func() *eidertest.Cluster {
		applying := BinaryForRecording(t, "f4d0e8bb")
		skipping := BinaryForRecording(t, "ff0ed9c0")
		c := NewCluster(t, 3, map[string]any{"secret_file": "secret.key"})
		c.Bin = applying
		Run(t, c, "key", "init-secret")
		require.NoError(t, c.StartAll())
		Run(t, c, "cluster", "wait", "--all")
		Run(t, c, "zone", "create", "zone.test")
		Run(t, c, "view", "set", "office", "10.0.0.0/8")
		RestartWithBinary(t, c, c.Nodes[0], skipping)
		RestartWithBinary(t, c, c.Nodes[2], skipping)

		testenv.Until(t, "the oldest node has committed the record as leader", func() bool {
			Run(t, c, "cluster", "transfer", "1")
			response, _ := c.Nodes[1].Line(`ADD: cfg.zone.test@office TXT "v=app1 redirects=off"`)
			return strings.HasPrefix(response, "OK") || strings.HasPrefix(response, "UNCHANGED")
		})
		Run(t, c, "cluster", "wait", "--all")

		for _, node := range c.Nodes {
			_, err := node.Stop()
			require.NoError(t, err)
		}
		return c
	})
}

// The steps in docs/reference/upgrades.md repair the cluster. The emptied node must not replay the entry, which it
// would apply.
func TestRepairAfterKeywordInRecord(t *testing.T) {
	SkipIfSigned(t, "it uses the zones of a release")
	t.Parallel()
	c := NewUnpackedCluster(t, 3, disputedArchive)
	require.NoError(t, c.StartAll())
	for _, node := range c.Nodes {
		WaitLog(t, node, "removed log entries that earlier releases apply differently")
	}

	diverged := c.Nodes[1]
	_, err := diverged.Stop()
	require.NoError(t, err)
	require.NoError(t, os.RemoveAll(diverged.DataDir))
	require.NoError(t, diverged.Start())

	Run(t, c, "cluster", "wait", "--all")
	RequireSameStores(t, c)
}
