package nodes_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A running node detects flipped bits in store.db, quarantines the file and rewrites it from memory
// without dropping queries. This also works in a single-node cluster. The new file survives kill
// -9.
func TestStoreCorruptionIsRepaired(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		c := StartCluster(t, nodes, map[string]any{"limits": map[string]any{"verify_every": "200ms"}})
		n := c.Nodes[0]
		WantLine(t, n, `ADD: rots.zone.test TXT "`+rotText+`"`, "OK")
		waitRotTextOnDisk(t, n)
		probe, err := n.Probe(100, "rots.zone.test.", dns.TypeTXT, func(m *dns.Msg) bool {
			return m.Rcode == dns.RcodeSuccess && len(m.Answer) == 1 && strings.Contains(m.Answer[0].String(), rotText)
		})
		require.NoError(t, err)

		// The running node replaces the damaged file.
		storetest.FlipBits(t, storeFile(n), []byte(rotText))
		testenv.Until(t, "store.db is rewritten", func() bool { return MetricValue(t, n, "eider_store_rewrites_total") >= 1 })
		assert.Equal(t, 1, MetricValue(t, n, "eider_files_set_aside"))
		assert.Equal(t, 1, countQuarantined(t, n, "store.db"))

		WantLine(t, n, "ADD: after.zone.test A 192.0.2.1", "OK")
		require.NoError(t, probe.Stop())

		// The new file survives a crash.
		n.Kill()
		verified, err := store.Verify(storeFile(n))
		require.NoError(t, err)
		assert.NotZero(t, verified.Index, "the new file")

		require.NoError(t, n.Start())
		WaitData(t, n, "after.zone.test.", dns.TypeA, "192.0.2.1")
		WaitData(t, n, "rots.zone.test.", dns.TypeTXT, `"`+rotText+`"`)
		LeaderIndex(t, c)
	}
}

// A leader never sends a snapshot of a corrupt file. It rewrites the file first, without waiting
// for the hourly verification.
func TestLeaderRepairsStoreBeforeSnapshot(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, map[string]any{"limits": map[string]any{"trailing_entries": 50, "snapshot_entries": 100}})
	leader := LeaderIndex(t, c)
	wiped := c.Nodes[(leader+1)%3]
	others := []*eidertest.Node{c.Nodes[leader], c.Nodes[(leader+2)%3]}
	WantLine(t, others[0], `ADD: rots.zone.test TXT "`+rotText+`"`, "OK")
	for i := range 250 { // one at a time: one log entry each
		WantLine(t, others[0], fmt.Sprintf("ADD: r%d.zone.test A 192.0.2.1", i), "OK")
	}

	for _, n := range others { // either may be the leader by now
		testenv.Until(t, "the log is compacted", func() bool {
			var s struct {
				FirstLog uint64 `json:"log_first"`
			}
			return n.Get("/v1/status", &s) == nil && s.FirstLog > 50
		})
	}

	// The wiped node needs a snapshot, and both possible sources are corrupt.
	wiped.Kill()
	require.NoError(t, os.RemoveAll(wiped.DataDir))
	for _, n := range others {
		waitRotTextOnDisk(t, n)
		storetest.FlipBits(t, storeFile(n), []byte(rotText))
	}

	require.NoError(t, wiped.Start())
	WaitData(t, wiped, "rots.zone.test.", dns.TypeTXT, `"`+rotText+`"`)
	rewrites := MetricValue(t, others[0], "eider_store_rewrites_total") + MetricValue(t, others[1], "eider_store_rewrites_total")
	assert.NotZero(t, rewrites, "the node caught up, but no corrupt file was rewritten")
	assert.NotContains(t, wiped.Log(), "removed a damaged snapshot", "a corrupt snapshot was sent")
}

// rotText is the record data that storetest.FlipBits corrupts in the file.
const rotText = "this text is looked for in the file"

func storeFile(n *eidertest.Node) string { return filepath.Join(n.DataDir, "store.db") }

// waitRotTextOnDisk waits until the node's checkpoint contains rotText and all applied entries.
func waitRotTextOnDisk(t *testing.T, n *eidertest.Node) {
	t.Helper()
	testenv.Until(t, "the change is in the file", func() bool {
		b, err := os.ReadFile(storeFile(n))
		var s NodeStatus
		return err == nil && bytes.Contains(b, []byte(rotText)) && n.Get("/v1/status", &s) == nil && s.Checkpointed == s.Applied
	})
}
