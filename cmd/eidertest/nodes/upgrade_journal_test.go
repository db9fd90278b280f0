package nodes_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
	"github.com/eider-dns/eider/cmd/internal/office"
	"github.com/eider-dns/eider/store/record"
)

func TestLongJournalsStayEqualUntilTheUpgradeIsFinished(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	SkipIfSigned(t, "it fills the journal of an unsigned zone")
	c := StartUpgradingCluster(t, record.Release(record.JournalArchiveLevel-1))
	dhcp, err := office.StartDHCP(c, "zone.test.", 1)
	require.NoError(t, err)
	changesAfterDHCP := func(name string) string {
		Run(t, c, "record", "add", name, "A", "192.0.2.5")
		require.NoError(t, dhcp.FillJournal())
		RequireSameStores(t, c)
		return Run(t, c, "changes", "--name", name, "-n", "0")
	}

	assert.NotContains(t, changesAfterDHCP("before.zone.test"), "+1 before.zone.test.")

	for _, node := range c.Nodes[1:] {
		RestartWithBinary(t, c, node, Binary)
	}
	Run(t, c, "cluster", "upgrade", "finish", "--yes")
	assert.Contains(t, changesAfterDHCP("after.zone.test"), "+1 after.zone.test. A (too old for undo)")
}
