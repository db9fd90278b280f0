package consensus_test

import (
	"context"
	"fmt"
	"os"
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

func hostAddress(i int) string { return memnet.Host(i).String() + ":4321" }

// waitAddresses waits until node i has stored the configured addresses.
func waitAddresses(t *testing.T, c *clustertest.Cluster, i int) {
	t.Helper()
	c.Until("the addresses are stored", func() error {
		for k, m := range c.Node(i).Members(t.Context()).Nodes {
			if node := c.Config.Nodes[k]; m.Address != node.RaftLoc || m.Voter != node.Voter {
				return fmt.Errorf("the member is %+v", m)
			}
		}
		return nil
	})
}

func TestNewAddressesAreFoundAndStored(t *testing.T) {
	tests := []struct {
		name     string
		hosts    []int // of the nodes, after the change
		listsAll bool
		join     []string
	}{
		{name: "a single node", hosts: []int{10}},
		{name: "one node announces its address", hosts: []int{10, 1, 2}},
		{name: "two nodes swap", hosts: []int{1, 0}},
		{name: "all nodes rotate, with a non-voter", hosts: []int{1, 2, 3, 0}},
		{name: "all nodes are configured", hosts: []int{10, 11, 12}, listsAll: true},
		{name: "all nodes know only a non-voter", hosts: []int{10, 11, 12, 13}, join: []string{hostAddress(13)}},
	}

	for _, tt := range tests {
		runInVirtualTime(t, tt.name, func(t *testing.T) {
			c := startCluster(t, clustertest.Options{Nodes: len(tt.hosts), Voters: min(3, len(tt.hosts))})
			propose(t, c.Node(0), 1)
			time.Sleep(time.Second) // the leader distributes the incarnations

			for i, host := range tt.hosts {
				c.Kill(i)
				c.Move(i, hostAddress(host))
			}

			for i := range tt.hosts {
				err := c.TryRestart(i, func(own *config.Config) {
					if !tt.listsAll {
						own.Nodes = own.Nodes[i : i+1]
						own.Join = tt.join
					}
				})
				require.NoError(t, err)
			}

			for i := range tt.hosts {
				propose(t, c.Node(i), 1)
				waitAddresses(t, c, i)
			}
		})
	}
}

func TestNodeAtAddressOfVoterDoesNotCount(t *testing.T) {
	for _, hasTLS := range []bool{false, true} {
		runInVirtualTime(t, fmt.Sprint("TLS=", hasTLS), func(t *testing.T) {
			c := startCluster(t, clustertest.Options{Nodes: 3, Voters: 2, TLS: hasTLS})
			propose(t, c.Node(2), 1)

			c.Kill(1)
			c.Kill(2)
			require.NoError(t, c.TryRestart(2, func(own *config.Config) { own.Nodes[2].RaftListen = hostAddress(1) }))
			time.Sleep(10 * time.Second)

			assert.False(t, c.Node(0).IsLeader(), "one of two voters leads")
			assert.Contains(t, c.Node(0).ClusterStatus(t.Context())[1].Error, `node "2" responds`)

			c.Kill(2)
		})
	}
}

func TestNodeOfTwinClusterDoesNotCountAtFirstContact(t *testing.T) {
	for level, refusal := range map[byte]string{record.Level10: "different clusters", consensus.FeatureLevel: "has started without node"} {
		runInVirtualTime(t, fmt.Sprint("level ", level), func(t *testing.T) {
			c := startCluster(t, clustertest.Options{Late: 3})
			found := func(a, b int) {
				c.Restart(a)
				c.Restart(b)
				setFirstLevel(t, c, level, a, b)
				require.NoError(t, c.Node(c.WaitLeader()).ProposeAtAnyLevel(t.Context(), newChange()))
				time.Sleep(time.Second) // the leader stores the founding
			}

			found(0, 1)
			c.Stop(0)
			c.Stop(1)
			c.Wipe(1)
			found(1, 2)

			c.Kill(1)
			c.Restart(0)
			time.Sleep(20 * time.Second)

			assert.False(t, c.Node(2).HasLeader())
			assert.Contains(t, c.Node(2).ClusterStatus(t.Context())[0].Error, refusal)

			c.Kill(0)
			c.Kill(2)
		})
	}
}

func TestUnreachableAddressDoesNotReplaceWorkingOne(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		i := follower(c)
		c.Stop(i)

		mistype := func(own *config.Config) {
			own.Nodes[i].RaftLoc = hostAddress(10)
			own.Nodes[i].RaftListen = hostAddress(i)
		}
		require.NoError(t, c.TryRestart(i, mistype))

		time.Sleep(5 * time.Second)
		waitAddresses(t, c, c.WaitLeader())
	})
}

func TestOnlyProcessAtStoredAddressCounts(t *testing.T) {
	for name, announced := range map[string]int{"another raft_loc": 10, "the same raft_loc": 2} {
		runInVirtualTime(t, name, func(t *testing.T) {
			c := startCluster(t, clustertest.Options{})
			propose(t, c.Node(2), 1)
			c.Stop(2)
			o := copyNode(t, c, announced)

			c.Restart(2)
			c.Cut(10, 2) // only the other members reach both
			duplicate, err := consensus.Open(t.Context(), o)
			require.NoError(t, err)

			time.Sleep(20 * time.Second)
			assert.Contains(t, duplicate.Status().Reason, "copied data directory")
			assert.True(t, duplicate.Status().IsReplaced)
			assert.Len(t, c.Node(0).Status().Duplicates, 1)

			duplicate.Shutdown(context.Background())
			propose(t, c.Node(2), 1)
			waitAddresses(t, c, 0)
			time.Sleep(20 * time.Second)
			assert.Nil(t, c.Node(0).Status().Duplicates, "after the copy has stopped")
		})
	}
}

// copyNode returns the options of a copy of the stopped node 2 on host 10. Its raft_loc is on the host announced.
func copyNode(t *testing.T, c *clustertest.Cluster, announced int) consensus.Options {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(c.Dir(2))))
	m, err := clustertest.NewLedger(dir)
	require.NoError(t, err)

	own := *c.Config
	own.Nodes = slices.Clone(own.Nodes)
	own.Nodes[2].RaftLoc = hostAddress(announced)
	own.Nodes[2].RaftListen = hostAddress(10)

	o := consensus.Options{ID: "2", Config: &own, StateMachine: m.StateMachine, Snapshots: m.Snapshots, Dir: dir}
	c.Connect(10, &o)
	return o
}

func TestCopyThatStartsWithoutNetworkGetsNoVote(t *testing.T) {
	for name, announced := range map[string]int{"another raft_loc": 10, "the same raft_loc": 2} {
		runInVirtualTime(t, name, func(t *testing.T) {
			c := startCluster(t, clustertest.Options{})
			propose(t, c.Node(2), 1)
			time.Sleep(time.Second) // all logs become equal
			onAllNodes(c, c.Kill)

			o := copyNode(t, c, announced)
			o.Tuning.Poll = time.Hour // the election precedes its next search for a leader
			duplicate, err := consensus.Open(t.Context(), o)
			require.NoError(t, err)
			defer duplicate.Shutdown(context.Background())

			time.Sleep(20 * time.Second)
			c.Cut(10, 2)
			neverCampaign := func(own *config.Config) {
				own.Timeouts.Heartbeat = time.Hour
				own.Timeouts.Election = time.Hour
			}
			require.NoError(t, c.TryRestart(2, neverCampaign))
			require.NoError(t, c.TryRestart(1, neverCampaign))
			time.Sleep(20 * time.Second)

			assert.False(t, c.Node(1).HasLeader(), "the copy leads")
			assert.Contains(t, duplicate.Status().Reason, "copied data directory")

			c.Kill(1)
			c.Kill(2)
		})
	}
}

// The disk of node 2 moves to host 10. After a power failure, the old host boots first.
func TestOldCopyOfAMovedDiskDoesNotTakeItsIDBack(t *testing.T) {
	for name, othersRun := range map[string]bool{"the others run": true, "the others boot later": false} {
		runInVirtualTime(t, name, func(t *testing.T) {
			c := startSettled(t, clustertest.Options{})
			c.Stop(2)
			old := c.Dir(2) + "-old"
			require.NoError(t, os.CopyFS(old, os.DirFS(c.Dir(2))))

			c.Move(2, hostAddress(10))
			c.Restart(2)
			waitAddresses(t, c, 0)
			propose(t, c.Node(2), 1)
			c.WaitEqual()

			swapDisk(t, c, 2, old)
			c.Move(2, hostAddress(2))
			if !othersRun {
				c.Kill(0)
				c.Kill(1)
			}
			c.Restart(2)
			if !othersRun {
				time.Sleep(10 * time.Second)
				c.Restart(0)
				c.Restart(1)
			}

			waitNode(c, 2, "is not ready", func(s consensus.Status) bool {
				return s.IsReplaced && strings.Contains(s.Reason, hostAddress(10))
			})
			waitNode(c, 0, "reports the copy", func(s consensus.Status) bool { return len(s.Duplicates) == 1 })
			assert.Equal(t, hostAddress(10), c.Node(0).Addresses()["2"])

			c.Kill(2) // the advice for keeping the old host
			c.Wipe(2)
			c.Restart(2)
			propose(t, c.Node(2), 1)
			waitAddresses(t, c, 0)
		})
	}
}

func TestDiskMayMoveBackBeforeItLearnsOfItsMove(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startThreeOf(t, 3, consensus.FeatureLevel)
		c.Stop(2)
		c.LoseLargeMessages(0, 2, 30_000)
		proposeLarge(t, c)

		c.Move(2, hostAddress(10))
		c.Restart(2)
		waitAddresses(t, c, 0)

		// The leader can store the address before the node starts Raft, and HasMoved is unset until then.
		waitNode(c, 2, "lacks the entry with its new address", func(s consensus.Status) bool { return s.HasMoved })

		c.Kill(2)
		c.Move(2, hostAddress(2))
		c.Heal()
		c.Restart(2)
		propose(t, c.Node(2), 1)
		waitAddresses(t, c, 0)
	})
}
