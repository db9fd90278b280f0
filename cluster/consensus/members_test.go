package consensus_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/cluster/consensus/clustertest/memnet"
	"github.com/eider-dns/eider/store/record"
)

func TestWipedNodeRejoinsWithNewIncarnation(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		wiped := follower(c)
		propose(t, c.Node(wiped), 20)
		before := c.Node(wiped).Status().Incarnation

		restartEmpty(c, wiped)
		c.WaitLeader()
		c.WaitVoters(3)
		assert.NotEqual(t, before, c.Node(wiped).Status().Incarnation, "the wiped node kept its incarnation")

		propose(t, c.Node(wiped), 1)
		c.WaitEqual()
		assert.Equal(t, 21, c.Ledger(wiped).Count(), "after the wipe")
	})
}

// A node can return after all other nodes have received new disks one after the other.
func TestNodeReturnsAfterAllOtherDisksWereReplaced(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Nodes: 4, Voters: 3})
		c.WaitLeader()
		const absent = 3 // a non-voter, so that the others can be readmitted without it
		propose(t, c.Node(absent), 5)
		c.WaitEqual()
		waitUntil(c, "the table of members exists", func() bool { return len(c.Ledger(absent).Setting(record.SettingMembers)) > 0 })

		c.Kill(absent)
		for i := range 3 {
			c.Kill(i)
			c.WaitLeader()
			c.Wipe(i)
			c.Restart(i)
			c.WaitVoters(3)
		}

		propose(t, c.Node(0), 5)
		c.Restart(absent)
		c.WaitLeader()
		propose(t, c.Node(absent), 1)
		c.WaitEqual()
	})
}

// A wiped node must not support an old copy of the cluster, and wiped nodes must not continue the
// old cluster as a new one.
func TestWipedMajorityDoesNotMergeWithOldNode(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		survivor := c.WaitLeader()
		a := (survivor + 1) % 3
		b := (survivor + 2) % 3
		propose(t, c.Node(survivor), 5)
		c.WaitEqual()

		onAllNodes(c, c.Kill)
		for _, i := range []int{a, b} {
			c.Wipe(i)
			c.Restart(i)
		}
		c.WaitLeader() // two empty disks are a majority and bootstrap a new cluster, since they cannot know the old one
		propose(t, c.Node(a), 3)
		c.Restart(survivor)

		for range 5 { // whichever log is longer, the old node must not lead or follow the new cluster
			ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
			_, err := c.Node(survivor).Propose(ctx, []record.Change{newChange()})
			cancel()
			require.Error(t, err, "the old node is part of the new cluster")
		}

		assert.Equal(t, 5, c.Ledger(survivor).Count())
		assert.Equal(t, 3, c.Ledger(a).Count(), "the new cluster has entries of the old one")
		assert.LessOrEqual(t, c.Ledger(b).Count(), 3)

		c.Kill(survivor) // excluded from the following comparison
		c.WaitEqual()
	})
}

func TestLateNodeJoins(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Late: 1})
		c.WaitLeader()
		propose(t, c.Node(0), 5)

		c.Restart(2)
		c.WaitVoters(3)
		propose(t, c.Node(2), 1)
	})
}

func TestNewAddress(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		at := follower(c)
		c.Kill(at)
		moved := memnet.Host(at).String() + ":4322"

		require.NoError(t, c.TryRestart(at, func(own *config.Config) { own.Nodes[at].RaftLoc = moved }))
		c.WaitLeader()
		propose(t, c.Node(at), 1)
	})
}

// If a host is set up with a copy of another node's configuration, including its address, its empty
// disk has an ID that is in use. It must not evict the running node.
func TestCopiedConfigDoesNotEvictRunningNode(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		original := follower(c)
		propose(t, c.Node(original), 3)

		duplicateConfig := *c.Config
		duplicateConfig.Nodes = slices.Clone(duplicateConfig.Nodes)
		duplicateConfig.Nodes[original].RaftListen = "127.0.0.1:0"
		dir := t.TempDir()
		m, err := clustertest.NewLedger(dir)
		require.NoError(t, err)

		o := consensus.Options{
			ID:           duplicateConfig.Nodes[original].ID,
			Config:       &duplicateConfig,
			StateMachine: m.StateMachine,
			Snapshots:    m.Snapshots,
			Dir:          dir,
		}

		c.Connect(len(c.Config.Nodes), &o)
		duplicate, err := consensus.Open(context.Background(), o)
		require.NoError(t, err)
		defer func() {
			assert.NoError(t, duplicate.Shutdown(context.Background()))
		}()

		c.Until("the duplicate node is rejected", func() error {
			if s := duplicate.Status(); !strings.Contains(s.Reason, "nodes must not share an ID") {
				return fmt.Errorf("it is %s: %s", s.State, s.Reason)
			}
			return nil
		})

		assert.True(t, c.Node(original).Status().Voter, "the running node lost its vote")

		propose(t, c.Node(original), 3)
	})
}

// A poll decides on a promotion before it has the lock, so a demotion can come in between.
func TestDemotionCancelsWaitingPromotion(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		c.WaitVoters(3)
		leader := c.WaitLeader()
		node := c.Node(leader)
		id := fmt.Sprint((leader + 1) % 3)

		_, err := node.ChangeMembers(context.Background(), consensus.MemberOp{Kind: consensus.MemberDemote, ID: id})
		require.NoError(t, err)
		waitUntil(c, "the demoted node keeps up", func() bool { return node.IsCaughtUp(id) })

		node.FinishPromotion(id)
		assert.Equal(t, 2, node.Status().Voters, "after the demotion")
	})
}

// A voter can only be demoted if a majority of the other voters responds after the request, so that
// a node counts as failed even before the failure is detected. Otherwise, the only remaining voters
// could be the leader and a failed node.
func TestDemoteRequiresLiveQuorum(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		leader := c.WaitLeader()
		c.WaitVoters(3)
		stopped := (leader + 1) % 3
		other := (leader + 2) % 3

		c.Kill(stopped)
		demote := consensus.MemberOp{Kind: consensus.MemberDemote, ID: fmt.Sprint(other)}
		_, err := c.Node(leader).ChangeMembers(context.Background(), demote)

		require.Error(t, err, "a voter was demoted while another one was down")

		c.Restart(stopped)
		c.WaitVoters(3)
		propose(t, c.Node(leader), 1)
	})
}
