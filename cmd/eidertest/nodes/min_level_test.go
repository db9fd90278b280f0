package nodes_test

import (
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/record"
)

// newKilledCluster returns three stopped nodes with the files that the release of a level has left.
func newKilledCluster(t *testing.T, level uint16) *eidertest.Cluster {
	t.Helper()
	SkipIfSigned(t, "it uses the zones of a release")
	return NewUnpackedCluster(t, 3, killedArchive(record.Release(level)))
}

// Release 1.6.0 runs on the data of earlier releases, and waits for the end of its own upgrade.
func TestLongUpgradedFollowerEndsTheUnfinishedUpgradeOfItsLeader(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	old := BinaryOfLevel(t, consensus.MinLevel)
	for _, level := range []uint16{record.Level9, record.Level13} {
		t.Run(record.Release(level), func(t *testing.T) {
			c := newKilledCluster(t, level)
			for _, node := range c.Nodes {
				node.Bin = old
				require.NoError(t, node.Start())
			}
			Run(t, c, "cluster", "wait", "--all")
			upgraded := FollowerOf(t, c)
			waitFeatureLevel(t, upgraded, level)

			RestartWithBinary(t, c, upgraded, Binary)
			WantLine(t, upgraded, "ADD: upgraded.last.test A 192.0.2.1", "OK")
			waitFeatureLevel(t, upgraded, consensus.MinLevel)

			RestartWithBinary(t, c, upgraded, old)
			WantLine(t, upgraded, "ADD: returned.last.test A 192.0.2.2", "OK")
			RequireSameStores(t, c)
		})
	}
}

func TestDeadMemberOfAnOldClusterStopsOnlyChanges(t *testing.T) {
	// It is not parallel: its nodes call the ports in the archives, where another test may run a recovered cluster.
	start := func(t *testing.T, c *eidertest.Cluster) { require.NoError(t, c.Nodes[2].Start()) }
	remove := func(t *testing.T, c *eidertest.Cluster) {
		RunEider(t, c, "cluster", "remove", "--yes", SocketOption(c.Nodes[0]), "2")
	}

	for _, tt := range []struct {
		name    string
		level   uint16
		resolve func(*testing.T, *eidertest.Cluster)
	}{
		{name: "0.1.0, until it is removed", level: record.Level3, resolve: remove},
		{name: "1.5.0, until it starts", level: record.Level13, resolve: start},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			c := newKilledCluster(t, tt.level)
			node := c.Nodes[0]
			require.NoError(t, node.Start())
			require.NoError(t, c.Nodes[1].Start())
			health := func() string {
				out, _ := c.Run("cluster", "health", SocketOption(node)) // it fails because of the problems
				return out
			}

			WaitData(t, node, lastRecord, dns.TypeA, lastAddress)
			WaitOutput(t, "changes are refused until node 2 responds", health)
			assert.Contains(t, health(), "eider cluster remove 2")
			MustFail(t, c, "every member is running release 1.6.0 or later",
				"record", "add", SocketOption(node), "refused.last.test", "A", "192.0.2.1")

			tt.resolve(t, c)
			waitFeatureLevel(t, node, consensus.MinLevel)
			WantLine(t, node, "ADD: accepted.last.test A 192.0.2.2", "OK")
			assert.Empty(t, node.Data("refused.last.test.", dns.TypeA))
			assert.NotContains(t, health(), "changes are refused")
		})
	}
}
