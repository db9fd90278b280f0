package consensus_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/store/record"
)

// stableTime exceeds all other delays, so that a test can tell whether a promotion has waited for it.
const stableTime = 30 * time.Second

// foundWithVacancies starts the smallest majority of a cluster, and waits until the other servers are vacant.
func foundWithVacancies(t *testing.T, nodes int, vacant ...string) *clustertest.Cluster {
	tuning := consensus.Tuning{Poll: consensus.DefaultPoll, Stable: stableTime}
	c := startCluster(t, clustertest.Options{Nodes: nodes, Late: len(vacant), Tuning: tuning})
	for i := range nodes - len(vacant) {
		waitVacant(c, i, vacant...)
	}
	return c
}

// timeUntilVote starts a node with an empty disk, and returns the time from its first answer to its vote.
func timeUntilVote(c *clustertest.Cluster, i int) time.Duration {
	c.Restart(i)
	<-c.Node(i).CaughtUp()

	start := time.Now()
	waitNode(c, i, "votes", func(s consensus.Status) bool { return s.Voter })
	return time.Since(start)
}

func TestNodeThatFillsAVacancyVotesAtOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := foundWithVacancies(t, 3, "2")

		delay := timeUntilVote(c, 2)

		assert.Less(t, delay, consensus.DefaultPoll/4)
	})
}

func TestTwoLateNodesCompleteAMajority(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := foundWithVacancies(t, 5, "3", "4")
		c.Restart(3)
		c.Restart(4)
		<-c.Node(3).CaughtUp()
		<-c.Node(4).CaughtUp()
		time.Sleep(time.Second)

		c.Kill(0)
		c.Kill(1)
		change := propose(t, c.Node(4), 1)[0]

		assert.True(t, c.Ledger(4).Has(change.ID))
	})
}

func TestSecondDiskOfALateNodeWaitsUntilItIsStable(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := foundWithVacancies(t, 3, "2")
		timeUntilVote(c, 2)
		c.Kill(2)
		c.Wipe(2)

		delay := timeUntilVote(c, 2)

		assert.Greater(t, delay, stableTime-consensus.DefaultPoll)
	})
}

func TestVacancyWaitsUntilItIsStableIfAnotherDiskHasResponded(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Late: 3, Tuning: consensus.Tuning{Stable: stableTime}})
		bootstrapUnnoticed(t, c, 0, 1, 2)
		c.Partition()
		for i := range 3 {
			c.Restart(i)
		}

		// Node 0 replicates to the first disk of node 2.
		resumeFounders := pauseMembers(t, c, 0, 1)
		resumeLast := pauseMembers(t, c, 2)
		c.Heal()
		elect(t, c, 0)
		waitNode(c, 2, "follows node 0", func(s consensus.Status) bool { return s.Leader == "0" })

		// It then binds node 2 to no disk, as if that response had arrived just after its decision.
		resumeLast()
		c.Kill(2)
		c.Wipe(2)
		time.Sleep(100 * time.Millisecond) // a handshake that is still under way would list the disk again
		require.NoError(t, c.Node(0).UnlistDisk("2"))
		resumeFounders()
		waitVacant(c, 0, "2")

		delay := timeUntilVote(c, 2)

		assert.Greater(t, delay, stableTime-consensus.DefaultPoll)
	})
}

func TestLateReplicaGetsNoVote(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Nodes: 2, Voters: 1, Late: 1})
		waitVacant(c, 0, "1")

		c.Restart(1)
		<-c.Node(1).CaughtUp()
		time.Sleep(stableTime)

		assert.False(t, c.Node(0).Servers()["1"].IsVoter)
	})
}

// startAfterLostFounder returns five nodes without a leader: 0 and 1 run, the founder 2 has failed,
// 3 has started since, and 4 has never run.
func startAfterLostFounder(t *testing.T) *clustertest.Cluster {
	c := foundWithVacancies(t, 5, "3", "4")
	c.Kill(2)
	t.Cleanup(func() { c.Restart(2) }) // the final comparison of the nodes needs a leader

	time.Sleep(10 * time.Second)
	c.Restart(3)
	time.Sleep(10 * time.Second)
	return c
}

func TestRefusalNamesTheUnadmittedNodeAndTheNodeToStart(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startAfterLostFounder(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()

		_, err := c.Node(0).Propose(ctx, []record.Change{newChange()})

		require.ErrorIs(t, err, consensus.ErrNoLeader)
		assert.Contains(t, err.Error(), "node 3 is running, but cannot vote")
		assert.Contains(t, err.Error(), "start node 2")
		assert.NotContains(t, err.Error(), "node 4")
	})
}

func TestUnadmittedNodeAsksOnlyForNodesThatCanVote(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startAfterLostFounder(t)

		reason := c.Node(3).Status().Reason

		assert.Contains(t, reason, "start node 2;")
	})
}

func TestStatusMarksTheNodesThatNeedAdmission(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startAfterLostFounder(t)

		nodes := c.Node(0).ClusterStatus(t.Context())

		require.Len(t, nodes, 5)
		assert.False(t, nodes[2].NeedsAdmission, "the failed founder")
		assert.True(t, nodes[3].NeedsAdmission, "the running late node")
		assert.True(t, nodes[4].NeedsAdmission, "the node that has never run")
	})
}
