package consensus_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/cluster/consensus/clustertest/memnet"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/record"
)

// waitVacant waits until a node has applied the founding, and exactly these servers are vacant.
func waitVacant(c *clustertest.Cluster, at int, want ...string) {
	c.Until(fmt.Sprint("the vacant servers are ", want), func() error {
		servers := c.Node(at).Servers()
		var vacant []string
		for id, s := range servers {
			if s.Disk == (datadir.Token{}).String() {
				vacant = append(vacant, id)
			}
		}
		slices.Sort(vacant)

		isFounded := c.Ledger(at).Setting(record.SettingMembers) != nil
		if !isFounded || countBound(servers) < len(servers) || !slices.Equal(vacant, want) {
			return fmt.Errorf("the servers are %v; founded: %v", servers, isFounded)
		}
		return nil
	})
}

// waitComplete waits until all nodes are bound and have the latest level, and checks their history.
func waitComplete(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	var all []int
	for i := range c.Config.Nodes {
		all = append(all, i)
	}
	waitBound(c, all...)
	c.WaitVoters(c.Config.Voters())

	for _, i := range all {
		waitClusterLevel(c, i, consensus.FeatureLevel)
		wantOrderlyChanges(t, c.Node(i))
	}
}

func waitClusterLevel(c *clustertest.Cluster, i int, level uint16) {
	waitNode(c, i, fmt.Sprint("is at level ", level), func(s consensus.Status) bool { return s.ClusterLevel == level })
}

// pauseMembers keeps a cluster new, if these nodes have not elected a leader yet. They cannot stop or
// transfer leadership until resume is called.
func pauseMembers(t *testing.T, c *clustertest.Cluster, nodes ...int) (resume func()) {
	var paused []func()
	for _, i := range nodes {
		paused = append(paused, c.Node(i).PauseMembers())
	}

	resume = func() {
		for _, resumeNode := range paused {
			resumeNode()
		}
	}
	t.Cleanup(resume)
	return resume
}

// setFirstLevel gives a feature level to a cluster whose founders have not elected a leader yet.
func setFirstLevel(t *testing.T, c *clustertest.Cluster, level byte, founders ...int) {
	resume := pauseMembers(t, c, founders...)
	defer resume()
	require.NoError(t, c.Node(c.WaitLeader()).SetLevel(t.Context(), level))
}

// elect makes a node the leader, even if the members are paused.
func elect(t *testing.T, c *clustertest.Cluster, i int) {
	for c.WaitLeader() != i {
		c.WaitEqual()
		require.NoError(t, c.Node(i).StartElection())
		time.Sleep(time.Second)
	}
	require.NoError(t, c.Node(i).AppendBarrier())
}

// bootstrapUnnoticed leaves some nodes stopped after their bootstrap, before any has met another.
func bootstrapUnnoticed(t *testing.T, c *clustertest.Cluster, founders ...int) {
	c.Partition()
	for _, i := range founders {
		c.Restart(i)
		c.Kill(i)
		require.NoError(t, consensus.WriteFirstEntry(c.Dir(i), c.Config, c.Config.Nodes[i]))
	}
	c.Heal()
}

func changeMember(t *testing.T, n *consensus.Node, kind consensus.MemberKind, id int) {
	t.Helper()
	_, err := n.ChangeMembers(t.Context(), consensus.MemberOp{Kind: kind, ID: strconv.Itoa(id)})
	require.NoError(t, err)
}

func TestFirstChangeHasTheLevelDespiteAbsentNodes(t *testing.T) {
	for _, tt := range []struct {
		name          string
		nodes, voters int
		absent        []string
		dropsPackets  bool
	}{
		{name: "two of three", nodes: 3, absent: []string{"2"}},
		{name: "three of five", nodes: 5, absent: []string{"3", "4"}},
		{name: "an absent replica", nodes: 2, voters: 1, absent: []string{"1"}},
		{name: "a host that drops packets", nodes: 3, absent: []string{"2"}, dropsPackets: true},
	} {
		runInVirtualTime(t, tt.name, func(t *testing.T) {
			network := memnet.New()
			running := tt.nodes - len(tt.absent)
			for i := range running {
				network.SetLink(memnet.Host(i), memnet.Host(running), memnet.Link{IsDown: tt.dropsPackets})
			}
			c := clustertest.Start(t, clustertest.Options{Nodes: tt.nodes, Voters: tt.voters, Late: len(tt.absent), Network: network})

			var requests sync.WaitGroup
			for i := range running {
				requests.Go(func() { wantChangeAtLatestLevel(t, c.Node(i)) })
				requests.Go(func() {
					_, err := c.Node(i).ReadIndex(t.Context())
					assert.NoError(t, err, "the first read at node %d", i)
					assert.NotZero(t, c.Node(i).ClusterLevel(), "the first read at node %d", i)
				})
			}
			requests.Go(func() { // it writes the table of members, and must not overtake the level
				ctx, cancel := context.WithTimeout(t.Context(), clustertest.Patience)
				defer cancel()
				_, err := c.Node(0).ChangeMembers(ctx, consensus.MemberOp{Kind: consensus.MemberCleanup})
				assert.NoError(t, err)
			})
			requests.Wait()
			waitVacant(c, 0, tt.absent...)

			network.Heal()
			for i := running; i < tt.nodes; i++ {
				c.Restart(i)
			}
			waitComplete(t, c)
		})
	}
}

func wantChangeAtLatestLevel(t *testing.T, n *consensus.Node) {
	results, err := n.Propose(t.Context(), []record.Change{newChange()})
	if !assert.NoError(t, err) {
		return
	}
	level, err := n.LevelOfEntry(results[0].Index)
	assert.EqualValues(t, consensus.FeatureLevel, level, "the change has level %d, want %d: %v", level, consensus.FeatureLevel, err)
}

func TestChangesWaitAsLongAsTheClusterIsNew(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Late: 1})
		resume := pauseMembers(t, c, 0, 1)
		elect(t, c, 0)

		for i := range 2 {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			_, err := c.Node(i).Propose(ctx, []record.Change{newChange()})
			cancel()
			assert.ErrorIs(t, err, consensus.ErrNoLeader)
			assert.ErrorContains(t, err, "the cluster is new")
		}

		// An older release forwards its changes without waiting.
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err, _ := c.Node(1).CallAsMember(ctx, "0", newChange())
		assert.Error(t, err, "the leader has accepted a forwarded change")

		resume()
		wantChangeAtLatestLevel(t, c.Node(1))
	})
}

// Node 0 reaches only nodes 1 and 2. Its successor also meets node 3, and nobody meets node 4.
func TestFirstLeaderCrashesAfterEachEntry(t *testing.T) {
	const lastIndex = 9 // the bootstrap, the start of the term, the level, five bindings and the founding
	for index := uint64(2); index <= lastIndex; index++ {
		runInVirtualTime(t, fmt.Sprint(index), func(t *testing.T) {
			c := startCluster(t, clustertest.Options{Nodes: 5, Late: 5, Tuning: consensus.Tuning{WriteDelay: 10 * time.Millisecond}})
			bootstrapUnnoticed(t, c, 0, 1, 2, 3)
			c.Partition([]int{0, 1, 2})
			c.Cut(1, 2)
			c.Cut(2, 1)
			for i := range 4 {
				c.Restart(i)
			}

			for start := time.Now(); c.Node(0).Status().LastIndex < index; time.Sleep(2 * time.Millisecond) {
				require.LessOrEqual(t, time.Since(start), clustertest.Patience, "node 0 does not reach the entry")
			}
			c.Kill(0)
			c.Heal()
			time.Sleep(5 * time.Second) // there is a successor, unless node 3 is vacant

			c.Restart(0)
			wantChangeAtLatestLevel(t, c.Node(1))
			c.Restart(4)
			waitComplete(t, c)
		})
	}
}

// Node 1 stops after it has stored a vacancy, and before the founding. It returns when the node that has
// filled the vacancy needs its vote.
func TestFounderWithoutFoundingAcceptsTheLatecomer(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Nodes: 5, Late: 1, Tuning: consensus.Tuning{WriteDelay: 10 * time.Millisecond}})
		resume := pauseMembers(t, c, 0, 1, 2, 3)
		elect(t, c, 0)
		resume()
		for start := time.Now(); countBound(c.Node(1).Servers()) < 5; time.Sleep(time.Millisecond) {
			require.LessOrEqual(t, time.Since(start), clustertest.Patience, "node 1 lacks bindings")
		}
		c.Partition([]int{0, 2, 3})
		c.Kill(1)
		c.Heal()

		c.Restart(4)
		for _, i := range []int{4, 3} {
			waitBound(c, 0, i, 4)
			waitNode(c, i, "knows five voters", func(s consensus.Status) bool { return s.Voters == 5 })
		}

		// Of the remaining nodes, only node 4 has the last change, and can be elected.
		c.Kill(3)
		wantChangeAtLatestLevel(t, c.Node(4))
		c.Kill(0)
		c.Kill(2)
		c.Restart(1)
		c.Restart(3)
		c.WaitLeader()
		c.WaitEqual()
	})
}

func TestSilentFounderReturnsAndVotes(t *testing.T) {
	// Nodes 1 and 2 elect a leader. Node 1 then forgets node 2, like a leader that has never met it.
	electWithNode1 := func(t *testing.T, c *clustertest.Cluster, leader int) {
		c.Restart(1)
		resumeFirst := pauseMembers(t, c, 1)
		c.Partition()
		c.Restart(2)
		resumeSecond := pauseMembers(t, c, 2)
		c.Heal()
		elect(t, c, leader)

		c.Partition()
		resumeFirst()
		resumeSecond()
		c.Kill(1)
		c.Kill(2)
		c.Heal()
		changeIdentity(t, c.Dir(1), func(id *datadir.Identity) { delete(id.Nodes, "2") })
	}

	for name, takePart := range map[string]func(*testing.T, *clustertest.Cluster){
		"it has bootstrapped": func(*testing.T, *clustertest.Cluster) {},
		"it has voted":        func(t *testing.T, c *clustertest.Cluster) { electWithNode1(t, c, 1) },
		"it has led":          func(t *testing.T, c *clustertest.Cluster) { electWithNode1(t, c, 2) },
	} {
		runInVirtualTime(t, name, func(t *testing.T) {
			c := startCluster(t, clustertest.Options{Late: 3})
			bootstrapUnnoticed(t, c, 0, 1, 2)
			takePart(t, c)

			c.Restart(0)
			c.Restart(1)
			wantChangeAtLatestLevel(t, c.Node(0))
			waitVacant(c, 0, "2")

			c.Restart(2)
			waitComplete(t, c)
			c.Kill(0)
			propose(t, c.Node(2), 1)
			count := c.Ledger(2).Count()
			assert.Equal(t, 2, count, "%d of 2 changes remain", count)
		})
	}
}

// deposeUnnoticed returns a cluster whose only voter is node 1. Node 0 is cut off, and still leads the
// first configuration in an earlier term. It has never met node 2.
func deposeUnnoticed(t *testing.T) *clustertest.Cluster {
	c := startCluster(t, clustertest.Options{Late: 3})
	bootstrapUnnoticed(t, c, 0, 1, 2)

	// With these timeouts, node 0 notices as little as a paused process.
	c.Partition()
	require.NoError(t, c.TryRestart(0, func(own *config.Config) {
		own.Timeouts.Heartbeat = 2 * time.Minute
		own.Timeouts.Election = 2 * time.Minute
		own.Timeouts.LeaderLease = 2 * time.Minute
	}))
	c.Restart(1)
	pauseMembers(t, c, 0)
	resume := pauseMembers(t, c, 1)
	c.Heal()
	elect(t, c, 0)

	c.Partition([]int{1, 2})
	resume()
	c.Restart(2)
	waitBound(c, 1, 2)
	c.Lead(1)
	changeMember(t, c.Node(1), consensus.MemberDemote, 0)
	changeMember(t, c.Node(1), consensus.MemberDemote, 2)
	return c
}

func TestDeposedFirstLeaderCannotUseANewDisk(t *testing.T) {
	for _, tt := range []struct {
		name                string
		holdsFiles, crashes bool
	}{
		{name: "an empty disk"},
		{name: "an empty disk that crashes", crashes: true},
		{name: "held files", holdsFiles: true},
		{name: "held files and a crash", holdsFiles: true, crashes: true},
	} {
		runInVirtualTime(t, tt.name, func(t *testing.T) {
			c := deposeUnnoticed(t)
			c.Kill(2)
			if tt.holdsFiles {
				require.NoError(t, os.Remove(filepath.Join(c.Dir(2), raftlog.File)))
			} else {
				c.Wipe(2)
			}

			c.Cut(1, 2) // only the admission tells node 2 the term
			isFollower := func(s consensus.Status) bool { return s.State == "follower" }
			c.Restart(2)
			waitNode(c, 2, "is admitted", isFollower)
			c.Kill(1)
			if tt.crashes {
				c.Kill(2)
				require.NoError(t, consensus.ClearTerm(c.Dir(2), c.Config.Nodes[2]))
				c.Restart(2)
				waitNode(c, 2, "runs Raft", isFollower)
			}

			require.True(t, c.Node(0).IsLeader(), "node 0 has stepped down too early")
			c.Heal()
			read := make(chan error)
			go func() { read <- confirmWhileLeading(t.Context(), c.Node(0)) }()
			assert.Error(t, c.Node(0).AppendBarrier(), "the deposed leader has committed an entry")
			assert.Error(t, <-read, "the deposed leader has confirmed a read")
			c.Kill(2) // no leader is left, so the nodes cannot be compared
		})
	}
}

// confirmWhileLeading repeats a read, which a leader refuses at once while it reaches no majority.
func confirmWhileLeading(ctx context.Context, n *consensus.Node) error {
	for {
		if err := n.ConfirmRead(ctx); err == nil || !n.IsLeader() {
			return err
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func TestListedDiskWaitsUntilAllBindingsAreCommitted(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Late: 1})
		resume := pauseMembers(t, c, 0, 1)
		elect(t, c, 0)
		leader := c.Node(0)

		c.Partition([]int{0, 1})
		c.Restart(2)
		require.NoError(t, leader.ListDisk(c.Node(2)))
		wantRefusal := func(reason string) {
			t.Helper()
			err := leader.Admit(t.Context(), c.Node(2))
			assert.ErrorContains(t, err, reason)
		}
		wantRefusal("the cluster is new")

		require.NoError(t, leader.SetLevel(t.Context(), consensus.FeatureLevel))
		require.NoError(t, leader.AppendBinding(c.Node(0)).Error())
		require.NoError(t, leader.AppendBinding(c.Node(1)).Error())
		c.Hold(0, 1)
		leader.AppendBinding(c.Node(2))
		waitNode(c, 0, "has appended the last binding", func(consensus.Status) bool { return countBound(leader.Servers()) == 3 })
		wantRefusal("is binding the members")

		c.Heal()
		resume()
		waitComplete(t, c)
	})
}

func TestVacancyCompletesNoMajority(t *testing.T) {
	for name, hasBootstrapped := range map[string]bool{"an empty node": false, "a silent founder": true} {
		runInVirtualTime(t, name, func(t *testing.T) {
			c := startCluster(t, clustertest.Options{Late: 3})
			if hasBootstrapped {
				bootstrapUnnoticed(t, c, 2)
			}
			c.Restart(0)
			c.Restart(1)
			first := propose(t, c.Node(0), 1)[0]
			waitVacant(c, 1, "2")

			c.Kill(0)
			c.Restart(2)
			wantNoLeader(t, c.Node(1), c.Node(2))

			c.Restart(0)
			waitComplete(t, c)
			c.WaitEqual()
			assert.True(t, c.Ledger(2).Has(first.ID), "node 2 lacks the first change")
		})
	}
}

func TestFoundedClusterWithoutALevelWaitsForEveryMember(t *testing.T) {
	for name, resolve := range map[string]func(*testing.T, *clustertest.Cluster){
		"until it starts":     func(_ *testing.T, c *clustertest.Cluster) { c.Restart(2) },
		"until it is removed": func(t *testing.T, c *clustertest.Cluster) { changeMember(t, c.Node(0), consensus.MemberRemove, 2) },
	} {
		runInVirtualTime(t, name, func(t *testing.T) {
			c := startCluster(t, clustertest.Options{Late: 1})
			resume := pauseMembers(t, c, 0, 1)
			require.NoError(t, c.Node(c.WaitLeader()).WriteFounding(t.Context()))
			resume()

			time.Sleep(5 * time.Second)
			require.Zero(t, c.Node(0).ClusterLevel())

			resolve(t, c)
			waitClusterLevel(c, 0, consensus.MinLevel)
			waitVacant(c, 0)
		})
	}
}

func TestOnlyBoundDisksDelayAnUpgrade(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Nodes: 5, Late: 1})
		waitBound(c, 0, 1, 2, 3)
		waitVacant(c, 0, "4")
		waitNode(c, 0, "counts node 3", func(s consensus.Status) bool { return s.Voters == 5 })
		c.Lead(0)
		require.NoError(t, c.Node(0).SetLevel(t.Context(), consensus.FeatureLevel-1)) // as if the nodes ran the next release

		c.Stop(3)
		err := finishUpgrade(t.Context(), c.Node(0))
		require.Error(t, err)
		assert.Regexp(t, "no response from node 3$", err.Error())

		c.Restart(3)
		c.Until("the upgrade is finished", func() error { return finishUpgrade(t.Context(), c.Node(0)) })
		waitClusterLevel(c, 0, consensus.FeatureLevel)
	})
}

func TestRemovalOfAVacancyKeepsTheOther(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Nodes: 5, Late: 2})
		waitVacant(c, 0, "3", "4")
		changeMember(t, c.Node(0), consensus.MemberRemove, 4)
		time.Sleep(2 * time.Second) // the leader would complete the removal of a fenced disk
		waitVacant(c, 0, "3")

		c.Restart(3)
		waitBound(c, 0, 1, 2, 3)
		c.WaitVoters(4)
	})
}
