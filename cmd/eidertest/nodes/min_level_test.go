package nodes_test

import (
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

// newKilledCluster returns three stopped nodes with the files that the release of a level has left.
func newKilledCluster(t *testing.T, level uint16) *eidertest.Cluster {
	t.Helper()
	SkipIfSigned(t, "it uses the zones of a release")
	return NewUnpackedCluster(t, 3, killedArchive(record.Release(level)))
}

// startUnfinishedUpgrade starts the release of MinLevel on the data of the release before it. That cluster
// keeps its level until its own upgrade is finished. It returns the binary, too.
//
// The test must not be parallel: two clusters from one archive would find each other, and stop as copies.
func startUnfinishedUpgrade(t *testing.T) (c *eidertest.Cluster, old string) {
	t.Helper()
	old = BinaryOfLevel(t, consensus.MinLevel)
	c = newKilledCluster(t, consensus.MinLevel-1)
	for _, node := range c.Nodes {
		node.Bin = old
		require.NoError(t, node.Start())
	}

	Run(t, c, "cluster", "wait", "--all")
	for _, node := range c.Nodes {
		waitFeatureLevel(t, node, consensus.MinLevel-1)
	}
	return c, old
}

func TestLongUpgradedFollowerEndsTheUnfinishedUpgradeOfItsLeader(t *testing.T) {
	eidertest.Long(t)
	c, old := startUnfinishedUpgrade(t)
	upgraded := FollowerOf(t, c)

	RestartWithBinary(t, c, upgraded, Binary)
	WantLine(t, upgraded, "ADD: upgraded.last.test A 192.0.2.1", "OK")
	waitFeatureLevel(t, upgraded, consensus.MinLevel)

	RestartWithBinary(t, c, upgraded, old)
	WantLine(t, upgraded, "ADD: returned.last.test A 192.0.2.2", "OK")
	RequireSameStores(t, c)
}

func TestLongUnfinishedUpgradeWaitsForAMemberThatIsDown(t *testing.T) {
	eidertest.Long(t)
	c, _ := startUnfinishedUpgrade(t)
	at := LeaderIndex(t, c)
	leader := c.Nodes[at]
	upgraded := c.Nodes[(at+1)%3]
	down := c.Nodes[(at+2)%3]

	// The follower is upgraded while the other one is down.
	down.Kill()
	upgraded.Kill()
	upgraded.Bin = Binary
	require.NoError(t, upgraded.Start())

	// An election may follow, but only a leader of the old release needs a request.
	testenv.Until(t, "the old release leads", func() bool {
		_, _ = c.Run("cluster", "transfer-leader", SocketOption(leader), leader.ID) // it fails during an election
		out, _ := c.Run("cluster", "status", "--leader", SocketOption(upgraded))
		return strings.TrimSpace(out) == leader.ID
	})

	WaitData(t, upgraded, lastRecord, dns.TypeA, lastAddress)
	WaitOutput(t, "changes are refused until node "+down.ID+" responds", func() string {
		out, _ := c.Run("cluster", "health", SocketOption(upgraded)) // it fails because of the problems
		return out
	})
	MustFail(t, c, "every member is running release 1.7.0 or later",
		"record", "add", SocketOption(upgraded), "refused.last.test", "A", "192.0.2.1")
	waitFeatureLevel(t, leader, consensus.MinLevel-1)

	require.NoError(t, down.Start())
	for _, node := range c.Nodes {
		waitFeatureLevel(t, node, consensus.MinLevel)
	}
	WantLine(t, upgraded, "ADD: accepted.last.test A 192.0.2.2", "OK")
	assert.Empty(t, upgraded.Data("refused.last.test.", dns.TypeA))
	RequireSameStores(t, c)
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
		{name: "1.6.0, until it starts", level: record.Level14, resolve: start},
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
			MustFail(t, c, "every member is running release 1.7.0 or later",
				"record", "add", SocketOption(node), "refused.last.test", "A", "192.0.2.1")

			tt.resolve(t, c)
			waitFeatureLevel(t, node, consensus.MinLevel)
			WantLine(t, node, "ADD: accepted.last.test A 192.0.2.2", "OK")
			assert.Empty(t, node.Data("refused.last.test.", dns.TypeA))
			assert.NotContains(t, health(), "changes are refused")
		})
	}
}
