package nodes_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Each testdata/killed-COMMIT.tar.gz has what three nodes of a release have left after random changes
// and kill -9, with a backup and the digest of their last state.
const (
	killedDigest = "digest.json"

	// lastRecord is the last change that a release has acknowledged. No random change affects its zone.
	lastRecord  = "www.last.test."
	lastAddress = "192.0.2.99"
)

func killedArchive(commit string) string {
	return filepath.Join("testdata", "killed-"+commit+".tar.gz")
}

func TestLongRecordKilledReleases(t *testing.T) {
	for _, release := range record.PastReleases() {
		t.Run(release.Commit, func(t *testing.T) {
			RecordArchive(t, killedArchive(release.Commit), func() *eidertest.Cluster { return writeKilledCluster(t, release) })
		})
	}
}

func writeKilledCluster(t *testing.T, release record.PastRelease) *eidertest.Cluster {
	old := BinaryForRecording(t, release.Commit)
	level := int(release.Level)
	m := startMixedCluster(t, level, old, func(int) string { return old })
	m.changeGenerator = newChangeGenerator(uint64(level), level)
	c := m.c

	if level >= 5 {
		Run(t, c, "zone", "set", "a.test", "guard=removals<30%")
		WantLine(t, c.Nodes[0], "ADD: y.b.test A 192.0.2.1", "OK")
		Run(t, c, "zone", "set", "b.test", "guard=@ NS, y A")
	}

	m.sendLines(c.Nodes[0], 30)
	m.sendUpdates(c.Nodes[1])
	m.propose(c.Nodes[2], 80)

	// With this restart, one checkpoint is ahead of the others.
	RestartWithBinary(t, c, FollowerOf(t, c), old)
	for range 5 {
		m.runZoneCommand(c.Nodes[0])
	}
	m.propose(c.Nodes[1], 80)
	t.Logf("outcomes: %v", m.outcomes)

	Run(t, c, "zone", "create", "last.test")
	WantLine(t, c.Nodes[0], "ADD: "+lastRecord+" A "+lastAddress, "OK")
	writeBackupAndDigest(t, c)

	for _, node := range c.Nodes {
		node.Kill()
	}
	require.NoError(t, os.RemoveAll(filepath.Join(c.Dir, "random.zone")))
	return c
}

// writeBackupAndDigest records both for the same state.
func writeBackupAndDigest(t *testing.T, c *eidertest.Cluster) {
	var before, after Digest
	backup := filepath.Join(c.Dir, releasedBackup)
	testenv.Until(t, "no change is committed during the backup", func() bool {
		RequireSameStores(t, c)
		require.NoError(t, c.Nodes[0].Get("/v1/digest", &before))
		require.NoError(t, os.RemoveAll(backup))
		Run(t, c, "backup", "-n", "0", backup)
		RequireSameStores(t, c)
		require.NoError(t, c.Nodes[0].Get("/v1/digest", &after))
		return before == after
	})

	encoded, err := json.Marshal(after)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(c.Dir, killedDigest), encoded, 0o600))
}
