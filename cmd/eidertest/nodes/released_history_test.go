package nodes_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/zones/history"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/record"
)

// Changes that a release has made can be undone and rolled back, before and after the upgrade is
// finished.
func TestReleasedHistoryCanBeRestored(t *testing.T) {
	t.Parallel()
	for _, release := range record.PastReleases() {
		t.Run(release.Commit, func(t *testing.T) {
			t.Parallel()
			c := newReleasedCluster(t, release.Commit)
			node := c.Nodes[0]
			require.NoError(t, node.Start())
			LeaderIndex(t, c)
			var removal history.ChangeEntry
			require.NoError(t, json.Unmarshal([]byte(Run(t, c, "changes", "--name", "one.zone.test", "--limit", "1", "--json")), &removal))

			for _, finished := range []bool{false, true} {
				if finished {
					Run(t, c, "cluster", "upgrade", "finish")
				}

				Run(t, c, "undo", fmt.Sprint(removal.Change))
				WaitData(t, node, "one.zone.test.", dns.TypeA, "192.0.2.11")
				WaitData(t, node, "two.zone.test.", dns.TypeTXT, `"Two"`)

				current := ZoneSerial(t, node, "zone.test.")
				Run(t, c, "zone", "rollback", "zone.test", fmt.Sprint(removal.To))
				out := Run(t, c, "zone", "dump", "zone.test")
				assert.NotContains(t, out, "192.0.2.11", "upgrade finished: %v; the zone after the rollback", finished)
				assert.NotContains(t, out, "Two", "upgrade finished: %v; the zone after the rollback", finished)

				Run(t, c, "zone", "rollback", "zone.test", fmt.Sprint(current))
				Run(t, c, "record", "remove", "one.zone.test", "A")
			}
		})
	}
}
