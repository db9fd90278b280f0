package nodes_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/record"
)

// releasedBackup is the name of the backup in the archive of a release, from feature level 12 on.
const releasedBackup = "released.backup"

func TestReleasedBackupRestoresIntoANewCluster(t *testing.T) {
	t.Parallel()
	for _, release := range record.PastReleases() {
		if release.Level < record.Level12 {
			continue
		}

		t.Run(release.Commit, func(t *testing.T) {
			c := newReleasedCluster(t, release.Commit)
			node := c.Nodes[0]
			require.NoError(t, os.RemoveAll(node.DataDir))
			require.NoError(t, node.Start())
			LeaderIndex(t, c)

			Run(t, c, "restore", "--yes", "--with-credentials", filepath.Join(c.Dir, releasedBackup))

			assert.Equal(t, []string{`"Two"`}, node.Data("two.zone.test.", dns.TypeTXT))
			assert.Contains(t, Run(t, c, "record", "list", "www.signed.test"), "RRSIG")
			assert.Contains(t, Run(t, c, "key", "list"), "ddns")
			assert.Contains(t, Run(t, c, "token", "list"), "dashboard")
		})
	}
}
