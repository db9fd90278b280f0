package nodes_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/checkpoint"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// What each release has left after kill -9 opens whole, without a binary of that release.
func TestKilledReleasesOpenWhole(t *testing.T) {
	SkipIfSigned(t, "it compares the records of a release")
	t.Parallel()
	for _, release := range record.PastReleases() {
		t.Run(release.Commit, func(t *testing.T) {
			t.Parallel()
			c := NewUnpackedCluster(t, 3, killedArchive(release.Commit))

			var released Digest
			encoded, err := os.ReadFile(filepath.Join(c.Dir, killedDigest))
			require.NoError(t, err)
			require.NoError(t, json.Unmarshal(encoded, &released))

			view := replayLog(t, c.Nodes[0].DataDir, released.Index).View()
			defer view.Close()
			assert.Equal(t, released.Digest, fmt.Sprintf("%x", view.Digest()), "the digest of the replayed log")

			checkKilledNodesAgree(t, c, release.Level)
			checkBackupHasRecords(t, c, view)
		})
	}
}

// replayLog applies the log of a stopped node to an empty store, as a new member would.
func replayLog(t *testing.T, dir string, lastIndex uint64) *store.Store {
	log, err := raftlog.OpenReadOnly(dir)
	require.NoError(t, err)
	defer log.Close()

	replayDir := t.TempDir()
	replayed := storetest.Reopen(t, filepath.Join(replayDir, "store.db"))
	t.Cleanup(func() { assert.NoError(t, replayed.Close()) })
	fsm, err := checkpoint.New(replayed, checkpoint.Options{Dir: replayDir})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, fsm.Close()) })

	for index := uint64(1); index <= lastIndex; index++ {
		var entry raft.Log
		require.NoError(t, log.GetLog(index, &entry), "entry %d", index)
		fsm.Apply(&entry)
	}
	require.NoError(t, fsm.Halted())
	return replayed
}

// checkKilledNodesAgree starts the nodes, whose checkpoints differ, and makes a change before and after
// their upgrade is finished.
func checkKilledNodesAgree(t *testing.T, c *eidertest.Cluster, level uint16) {
	require.NoError(t, c.StartAll())
	defer c.StopAll()
	for _, node := range c.Nodes {
		WaitData(t, node, lastRecord, dns.TypeA, lastAddress)
	}
	Run(t, c, "cluster", "wait", "--all")
	RequireSameStores(t, c)

	Run(t, c, "record", "add", "next.last.test", "A", "192.0.2.100")
	for _, node := range c.Nodes {
		waitFeatureLevel(t, node, max(level, consensus.MinLevel))
	}

	Run(t, c, "cluster", "upgrade", "finish")
	Run(t, c, "record", "add", "later.last.test", "A", "192.0.2.101")
	waitFeatureLevel(t, c.Nodes[0], consensus.FeatureLevel)
	RequireSameStores(t, c)
}

var straySignatureReport = regexp.MustCompile(`not restored: records of \S+ \(\S+ \d+ IN RRSIG SOA [^,)]*\)`)

// checkBackupHasRecords restores the backup of a release into a new cluster.
func checkBackupHasRecords(t *testing.T, released *eidertest.Cluster, want *store.View) {
	backup := filepath.Join(released.Dir, releasedBackup)
	RunEider(t, released, "backup", "verify", backup)

	c := NewCluster(t, 1, map[string]any{"secret_file": filepath.Join(released.Dir, "secret.key")})
	node := c.Nodes[0]
	require.NoError(t, node.Start())
	LeaderIndex(t, c)
	if out, err := c.Run("restore", "--yes", "-c", c.Config, backup); err != nil {
		// Random changes also add signatures by hand. A new serial outdates that of an SOA record.
		assert.NotRegexp(t, `not restored: records`, straySignatureReport.ReplaceAllString(out, ""))
		assert.Regexp(t, straySignatureReport, out)
	}
	_, err := node.Stop()
	require.NoError(t, err)

	restored := storetest.Reopen(t, filepath.Join(node.DataDir, "store.db"))
	defer func() { assert.NoError(t, restored.Close()) }()
	got := restored.View()
	defer got.Close()

	for zone := range want.Zones() {
		apex := zone.Apex.String()
		assert.Equal(t, withoutGenerated(storetest.Dump(want, apex)), withoutGenerated(storetest.Dump(got, apex)), apex)
	}
}

var generatedRecords = regexp.MustCompile(`(?m)^.*\s(SOA|ZONEMD|RRSIG|NSEC|DNSKEY|CDS|CDNSKEY)\s.*\n`)

// withoutGenerated removes the records that depend on the serial or the time from a dump.
func withoutGenerated(dump string) string { return generatedRecords.ReplaceAllString(dump, "") }
