package consensus_test

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/store/record"
)

// startThreeOf starts a cluster of three voters at a feature level, which node 0 leads. The further hosts are spare.
func startThreeOf(t *testing.T, hosts int, level uint16) *clustertest.Cluster {
	return startAtLevel(t, clustertest.Options{Nodes: hosts}, 3, level)
}

// startAtLevel starts a cluster at a feature level. Below consensus.MinLevel, it gets a further host, and lists that
// as a non-voter. This member never starts, and keeps the level down until removeAbsentMember.
func startAtLevel(t *testing.T, o clustertest.Options, voters int, level uint16) *clustertest.Cluster {
	if level < consensus.MinLevel {
		o.Nodes++
	}
	o.Late = o.Nodes
	c := startCluster(t, o)

	listed := slices.Clone(c.Config.Nodes[:voters])
	if level < consensus.MinLevel {
		absent := c.Config.Nodes[o.Nodes-1]
		absent.Voter = false
		listed = append(listed, absent)
	}
	start := func(i int) {
		require.NoError(t, c.TryRestart(i, func(own *config.Config) { own.Nodes = listed }))
	}
	var founders []int
	for i := range voters - 1 {
		start(i)
		founders = append(founders, i)
	}

	setFirstLevel(t, c, byte(level), founders...)
	start(voters - 1)
	c.WaitVoters(voters)

	c.Lead(0)
	require.NoError(t, c.Node(0).ProposeAtAnyLevel(t.Context(), newChange()))
	time.Sleep(time.Second)
	require.Equal(t, level, c.Node(0).ClusterLevel())
	return c
}

// removeAbsentMember lets the level of a cluster of startAtLevel rise.
func removeAbsentMember(t *testing.T, c *clustertest.Cluster) {
	changeMember(t, c.Node(c.WaitLeader()), consensus.MemberRemove, len(c.Config.Nodes)-1)
}

// addVoter lets a spare host join, and waits until it votes.
func addVoter(t *testing.T, c *clustertest.Cluster, i int) {
	_, err := c.Node(0).ChangeMembers(t.Context(), consensus.MemberOp{Kind: consensus.MemberJoin, ID: strconv.Itoa(i), Vote: true})
	require.NoError(t, err)
	c.Restart(i)
	waitNode(c, i, "votes", func(s consensus.Status) bool { return s.Voter && isClosed(c.Node(i).CaughtUp()) })
}

// proposeLarge makes a change that does not pass a link with LoseLargeMessages.
func proposeLarge(t *testing.T, c *clustertest.Cluster) {
	change := newChange()
	change.Ops[0].Data = [][]byte{make([]byte, 60_000)}
	require.NoError(t, c.Node(0).ProposeAtAnyLevel(t.Context(), change))
}

// wantNoLeader fails if one of the nodes gets a leader within half a minute.
func wantNoLeader(t *testing.T, nodes ...*consensus.Node) {
	t.Helper()
	time.Sleep(3 * time.Second) // they notice the loss of the previous one
	for range 30 {
		time.Sleep(time.Second)
		for _, n := range nodes {
			s := n.Status()
			require.Empty(t, s.Leader, "node %s follows node %s in term %d, which lacks an acknowledged change", s.ID, s.Leader, s.Term)
		}
	}
}

// Node 2 misses the growth to four voters, and learns of the new disk of node 1 before either of them gets the
// entries. By the configuration of node 2, the two are a majority.
func TestEmptiedNodeElectsNoLaggingVoter(t *testing.T) {
	for _, level := range []uint16{record.Level10, consensus.FeatureLevel} {
		runInVirtualTime(t, fmt.Sprint("level=", level), func(t *testing.T) {
			c := startThreeOf(t, 4, level)
			c.LoseLargeMessages(0, 2, 30_000)
			proposeLarge(t, c)
			addVoter(t, c, 3)

			c.Kill(1)
			c.Wipe(1)
			c.LoseLargeMessages(0, 1, 30_000)
			c.Restart(1)
			waitNode(c, 1, "follows", func(s consensus.Status) bool { return s.Leader == "0" })
			time.Sleep(3 * time.Second)

			c.Kill(0)
			c.Kill(3)
			wantNoLeader(t, c.Node(1), c.Node(2))

			c.Heal()
			c.Restart(0)
			c.Restart(3)
			c.WaitVoters(4)
		})
	}
}
