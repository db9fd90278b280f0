package consensus_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/cluster/consensus/internal/progress"
)

// withholdChange commits a change at node 0 that node 2 cannot get from any node, and lets the
// limit for that pass in virtual time.
func withholdChange(t *testing.T, c *clustertest.Cluster) {
	c.Lead(0)
	c.WaitEqual()
	time.Sleep(progress.GapLimit) // for the connections of small calls, whose handshakes are large
	c.LoseLargeMessages(0, 2, packetSize)
	c.LoseLargeMessages(1, 2, packetSize)

	_, err := c.Node(0).Propose(t.Context(), largeChange())
	require.NoError(t, err)
	time.Sleep(progress.GapLimit + 5*time.Second)
}

func TestVoterThatGetsNoCommitsIsOutdated(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})

		withholdChange(t, c)

		assert.False(t, c.Node(0).MaySilence())
		assert.False(t, c.Node(1).MaySilence())
		assert.True(t, c.Node(2).MaySilence())

		c.Heal()
		waitStatus(c, 2, "the voter has caught up", func(consensus.Status) bool { return !c.Node(2).MaySilence() })
	})
}

func TestOnlyNonVoterIsSilentLikeAVoter(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Voters: 2})

		withholdChange(t, c)

		assert.True(t, c.Node(2).MaySilence())
	})
}

func TestNonVoterAnswersOnceTheOtherOneIsDown(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Nodes: 4, Voters: 2})
		withholdChange(t, c)
		require.True(t, c.Node(2).MaySilence())

		c.Kill(3)
		time.Sleep(progress.ReportValidity + time.Second)

		assert.False(t, c.Node(2).MaySilence())
	})
}

func TestLeaderWithAFailedPortSilencesNoNode(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		withholdChange(t, c)
		require.True(t, c.Node(2).MaySilence())

		c.Node(1).SetFailedPorts([]string{"0"})
		time.Sleep(progress.ReportValidity) // for a report and the next target
		assert.False(t, c.Node(2).MaySilence())
		assert.True(t, c.Node(1).HasOutdatedMember(), "the checks must stay frequent")

		c.Node(1).SetFailedPorts(nil)
		time.Sleep(progress.ReportValidity)
		assert.True(t, c.Node(2).MaySilence(), "the gap was kept")
	})
}

func TestRestartedNodeAwaitsTheCommitsThatItHasMissed(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		c.Lead(0)
		c.WaitEqual()
		c.Stop(2)
		_, err := c.Node(0).Propose(t.Context(), largeChange())
		require.NoError(t, err)
		c.Cut(0, 2)
		c.Cut(1, 2)
		c.Restart(2)
		node := c.Node(2)
		await := func() time.Duration {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			begin := time.Now()
			node.AwaitEarlierCommits(ctx)
			return time.Since(begin)
		}

		assert.GreaterOrEqual(t, await(), time.Minute, "the leader responds, but does not reach the node")

		c.Heal()
		assert.Less(t, await(), time.Minute)
		assert.Equal(t, c.Node(0).Status().Applied, node.Status().Applied)

		c.Kill(0)
		c.Kill(1)
		assert.Less(t, await(), 5*time.Second, "there is no leader")
	})
}

func TestLastSurvivorIsNotOutdated(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		withholdChange(t, c)
		require.True(t, c.Node(2).MaySilence())

		c.Kill(0)
		c.Kill(1)
		time.Sleep(progress.ReportValidity)

		assert.False(t, c.Node(2).MaySilence())
	})
}

func TestWitnessSilencesNoNode(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		c.WaitLeader()
		c.Stop(1)
		require.NoError(t, c.TryRestart(1, func(own *config.Config) {
			own.Nodes[1].Witness = true
			own.Nodes[1].QueryLoc = []string{}
		}))
		withholdChange(t, c)
		require.True(t, c.Node(2).MaySilence())

		c.Kill(0)
		waitStatus(c, 2, "the witness leads", func(st consensus.Status) bool { return st.Leader == "1" })
		time.Sleep(2 * progress.GapLimit)

		require.GreaterOrEqual(t, c.Node(2).Status().Delays.StuckSeconds, 60)
		assert.False(t, c.Node(2).MaySilence())
	})
}

func TestRecoveredNodeNoLongerCountsAsReplaced(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{TLS: true})
		c.Lead(0)
		c.Stop(2)
		oldHost := c.Config.Nodes[2]
		c.Move(2, hostAddress(10))
		old := replaceDisk(t, c, 2)
		swapDisk(t, c, 2, old)
		c.Config.Nodes[2] = oldHost
		c.Restart(2)
		waitStatus(c, 2, "the old host is refused", func(consensus.Status) bool { return c.Node(2).WasReplaced() })
		c.Kill(0)
		c.Kill(1)

		_, err := c.Node(2).Recover(t.Context(), true)
		require.NoError(t, err)
		c.WaitLeader()
		node := c.Node(2)
		c.Stop(2)

		assert.False(t, node.WasReplaced(), "without a leader")
	})
}
