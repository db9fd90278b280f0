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

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/record"
)

// waitBound waits until some nodes have a configuration that binds each of them to its current disk.
func waitBound(c *clustertest.Cluster, nodes ...int) {
	c.Until("the servers are bound", func() error {
		for _, at := range nodes {
			for _, i := range nodes {
				want := c.Node(i).Status().Incarnation
				if got := c.Node(at).Servers()[strconv.Itoa(i)].Disk; got != want {
					return fmt.Errorf("node %d binds node %d to %q, want %s", at, i, got, want)
				}
			}
		}

		return nil
	})
}

func countBound(servers map[string]consensus.Server) (count int) {
	for _, s := range servers {
		if s.Disk != "" {
			count++
		}
	}
	return count
}

// wantOrderlyChanges checks the rules for changes of the configuration in the log of a node.
func wantOrderlyChanges(t *testing.T, n *consensus.Node) {
	t.Helper()
	list := n.Configurations()
	for k := 1; k < len(list); k++ {
		before := list[k-1]
		after := list[k]
		bound := countBound(before)
		isBinding := bound > 0 && bound < len(before)
		if isBinding {
			assert.Len(t, after, len(before), "another change interrupts the binding")
			assert.Equal(t, bound+1, countBound(after), "each entry binds one server")
		}

		for id, s := range after {
			old, wasMember := before[id]
			if !wasMember {
				assert.False(t, s.IsVoter, "node %s is added as a voter", id)
			} else if old.Disk != s.Disk {
				assert.Empty(t, old.Disk, "an entry changes the disk of node %s", id)
				assert.Equal(t, old.IsVoter, s.IsVoter, "the binding of node %s changes its vote", id)
			}
		}
	}
}

// fillDisk makes the writes of a node's identity fail until free is called. Its log still takes entries.
func fillDisk(t *testing.T, c *clustertest.Cluster, i int) (free func()) {
	blocker := filepath.Join(c.Dir(i), datadir.IdentityFile+".tmp")
	require.NoError(t, os.Mkdir(blocker, 0o700))
	return func() { require.NoError(t, os.Remove(blocker)) }
}

func changeIdentity(t *testing.T, dir string, change func(*datadir.Identity)) {
	id := readIdentity(t, dir)
	change(&id)
	require.NoError(t, id.Write(filepath.Join(dir, datadir.IdentityFile)))
}

func finishUpgrade(ctx context.Context, n *consensus.Node) error {
	_, err := n.ChangeMembers(ctx, consensus.MemberOp{Kind: consensus.MemberUpgrade})
	return err
}

// removeAbsentMemberAndPause stops node 0 after the poll that allows it to raise the level.
func removeAbsentMemberAndPause(t *testing.T, c *clustertest.Cluster) (resume func()) {
	removeAbsentMember(t, c)
	resume = pauseMembers(t, c, 0)
	time.Sleep(2 * time.Second)
	require.EqualValues(t, record.Level10, c.Node(0).ClusterLevel())
	return resume
}

func TestServersStayBoundThroughChanges(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{Nodes: 4, Voters: 3})
		waitBound(c, 0, 1, 2, 3)

		replaceDisk(t, c, 2)
		c.Stop(1)
		c.Move(1, hostAddress(11))
		c.Restart(1)

		waitAddresses(t, c, 0) // they appear without the disks
		waitBound(c, 0, 1, 2, 3)
		wantOrderlyChanges(t, c.Node(0))

		waitUntil(c, "node 0 has the new address of node 1", func() bool { return c.Node(0).Addresses()["1"] == hostAddress(11) })
	})
}

func TestBoundServersShareNoAddress(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startThreeOf(t, 3, consensus.FeatureLevel)

		err := c.Node(0).StoreAddress(c.Node(1), hostAddress(2))

		assert.ErrorContains(t, err, "belongs to node 2")
		waitAddresses(t, c, 0)
	})
}

// Node 1 has the entries that replace node 2, but its list still has the old disk.
func TestVoterWithFullDiskElectsNoLeaderWithAReplacedHost(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startThreeOf(t, 3, consensus.FeatureLevel)
		free := fillDisk(t, c, 1)
		old := replaceDisk(t, c, 2)
		c.Kill(1)
		free()
		propose(t, c.Node(0), 1)

		c.Kill(0)
		swapDisk(t, c, 2, old)
		c.Restart(1)
		c.Restart(2)
		wantNoLeader(t, c.Node(1), c.Node(2))

		c.Restart(0)
		propose(t, c.Node(1), 1)
		assert.Equal(t, 3, c.Ledger(1).Count())
	})
}

// Node 2 has the entries that add and replace node 3, but has never met either of its disks.
func TestVoterTrustsNoFirstCaller(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startThreeOf(t, 4, consensus.FeatureLevel)
		addVoter(t, c, 3)
		old := replaceDisk(t, c, 3)
		_, err := c.Node(0).ChangeMembers(t.Context(), consensus.MemberOp{Kind: consensus.MemberRemove, ID: "1"})
		require.NoError(t, err)
		c.Kill(1)
		c.WaitEqual()

		c.Kill(2)
		changeIdentity(t, c.Dir(2), func(id *datadir.Identity) { delete(id.Nodes, "3") })
		propose(t, c.Node(0), 1)

		c.Kill(0)
		swapDisk(t, c, 3, old)
		c.Restart(2)
		c.Restart(3)
		wantNoLeader(t, c.Node(2), c.Node(3))
	})
}

func TestOwnVoteCountsOnlyFromTheBoundDisk(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{Nodes: 1})
		waitBound(c, 0)

		c.Stop(0)
		changeIdentity(t, c.Dir(0), func(id *datadir.Identity) { id.Incarnation = datadir.NewToken() })
		c.Restart(0)
		wantNoLeader(t, c.Node(0))

		c.Stop(0)
		require.NoError(t, consensus.RecoverDisk(c.Dir(0), datadir.LogDir(c.Dir(0)), c.Checkpoint(0), discardLog))
		c.Restart(0)
		propose(t, c.Node(0), 1)
		waitBound(c, 0)
	})
}

func TestOnlyNodeBindsItsNewDiskAfterLosingItsLog(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{Nodes: 1})
		waitBound(c, 0)
		before := c.Node(0).Status().Incarnation
		c.Stop(0)
		require.NoError(t, os.Remove(filepath.Join(c.Dir(0), raftlog.File)))

		c.Restart(0)
		propose(t, c.Node(0), 1)
		waitBound(c, 0)
		assert.NotEqual(t, before, c.Node(0).Status().Incarnation, "the node has kept its incarnation without its log")
	})
}

func TestRenamedNodeIsBoundAgain(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{Nodes: 1})
		waitBound(c, 0)
		c.Stop(0)
		require.NoError(t, consensus.RenameDisk(c.Dir(0), c.Checkpoint(0), c.Config.Cluster, "ns1", hostAddress(10)))

		c.Move(0, hostAddress(10))
		c.Config.Nodes[0].ID = "ns1"
		c.Restart(0)
		propose(t, c.Node(0), 1)
		waitNode(c, 0, "is bound", func(s consensus.Status) bool { return c.Node(0).Servers()["ns1"].Disk == s.Incarnation })
	})
}

func TestLeaderTakesNothingFromAnUnexpectedDisk(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startThreeOf(t, 3, consensus.FeatureLevel)
		c.Stop(2)
		o := copyNode(t, c, 10)
		replaceDisk(t, c, 2)

		replaced, err := consensus.Open(t.Context(), o)
		require.NoError(t, err)
		defer replaced.Shutdown(context.Background()) //nolint:errcheck // it is not a member

		time.Sleep(5 * time.Second)

		statusErr, changeErr, commandErr := replaced.CallAsMember(t.Context(), "0", newChange())
		require.NoError(t, statusErr) // it is bound in its own configuration, so it may connect
		assert.ErrorContains(t, changeErr, "counts another data directory")
		assert.ErrorContains(t, commandErr, "counts another data directory")
	})
}

func TestNothingIsBoundUntilTheLevelRises(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startThreeOf(t, 4, record.Level10)
		addVoter(t, c, 3)
		replaceDisk(t, c, 1)
		for _, servers := range c.Node(0).Configurations() {
			assert.Zero(t, countBound(servers), "the previous release could not read this configuration")
		}

		removeAbsentMember(t, c)
		waitBound(c, 0, 1, 2, 3)
		wantOrderlyChanges(t, c.Node(0))
	})
}

func TestLevelWaitsUntilEachMemberHasStoredTheMembers(t *testing.T) {
	tests := map[string]func(*testing.T, *clustertest.Cluster) (release func()){
		"its list": func(t *testing.T, c *clustertest.Cluster) func() { return fillDisk(t, c, 2) },
		"its configuration": func(t *testing.T, c *clustertest.Cluster) func() {
			c.LoseLargeMessages(0, 2, 30_000)
			proposeLarge(t, c)
			return c.Heal
		},
	}

	for name, holdBack := range tests {
		runInVirtualTime(t, name, func(t *testing.T) {
			c := startThreeOf(t, 4, record.Level10)
			addVoter(t, c, 3)
			release := holdBack(t, c)
			replaceDisk(t, c, 1)

			removeAbsentMember(t, c)
			err := finishUpgrade(t.Context(), c.Node(0))
			assert.ErrorContains(t, err, "node 2 has not stored")
			assert.EqualValues(t, record.Level10, c.Node(0).ClusterLevel())

			release()
			waitBound(c, 0, 1, 2, 3)
		})
	}
}

// The first case of each fault precedes the first binding, and the last one precedes the last.
func TestFaultAtEachWriteOfABinding(t *testing.T) {
	faults := map[string]func(*clustertest.Cluster){
		"the leader crashes": func(c *clustertest.Cluster) {
			c.Kill(0)
			c.WaitLeader()
			c.Restart(0)
		},
		"a voter misses the rest": func(c *clustertest.Cluster) {
			c.Kill(2)
			waitBound(c, 0, 1)
			c.Kill(0)
			c.Restart(2)
			c.WaitLeader()
			c.Restart(0)
		},
		"a node is emptied while the leader crashes": func(c *clustertest.Cluster) {
			c.Kill(0)
			restartEmpty(c, 2)
			c.Restart(0)
		},
	}

	for name, fault := range faults {
		for bound := range 3 {
			runInVirtualTime(t, fmt.Sprint(name, " after ", bound), func(t *testing.T) {
				o := clustertest.Options{Nodes: 3, Tuning: consensus.Tuning{WriteDelay: 10 * time.Millisecond}}
				c := startAtLevel(t, o, 3, record.Level10)
				leader := c.Node(0)

				removeAbsentMember(t, c)
				for leader.ClusterLevel() < record.BoundDiskLevel || countBound(leader.Servers()) < bound {
					time.Sleep(time.Millisecond)
				}
				require.Equal(t, bound, countBound(leader.Servers()), "before the fault")

				fault(c)
				waitBound(c, 0, 1, 2)
				c.WaitVoters(3)
				propose(t, c.Node(2), 1)
				wantOrderlyChanges(t, c.Node(1))
			})
		}
	}
}

// Node 4 keeps counting by its list, which has the old disks of nodes 1 and 2.
func TestMissedBindingAndReadmissionsDoNotPreventAnElection(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startAtLevel(t, clustertest.Options{Nodes: 5}, 5, record.Level10)
		resume := removeAbsentMemberAndPause(t, c)
		c.LoseLargeMessages(0, 4, 30_000)
		proposeLarge(t, c)
		resume()
		waitBound(c, 0, 1, 2, 3)
		require.Zero(t, countBound(c.Node(4).Servers()))

		c.Kill(4)
		c.Heal()

		replaceDisk(t, c, 1)
		replaceDisk(t, c, 2)

		c.Kill(0)
		c.Kill(3)
		c.Restart(4)
		propose(t, c.Node(4), 1)
	})
}

// Only nodes 3 and 4 have the whole log, and they need the vote of node 2, for which they are no voters.
func TestMissedGrowthDoesNotPreventAnElection(t *testing.T) {
	tests := map[string]func(*testing.T) *clustertest.Cluster{
		"additions": func(t *testing.T) *clustertest.Cluster {
			c := startThreeOf(t, 5, consensus.FeatureLevel)
			c.Kill(2)
			addVoter(t, c, 3)
			addVoter(t, c, 4)
			return c
		},
		"promotions": func(t *testing.T) *clustertest.Cluster {
			c := startSettled(t, clustertest.Options{Nodes: 5, Voters: 3})
			waitBound(c, 0, 1, 2, 3, 4)
			c.Kill(2)

			for _, i := range []int{3, 4} {
				_, err := c.Node(0).ChangeMembers(t.Context(), consensus.MemberOp{Kind: consensus.MemberPromote, ID: strconv.Itoa(i)})
				require.NoError(t, err)
				waitNode(c, i, "votes", func(s consensus.Status) bool { return s.Voter })
			}
			return c
		},
	}

	for name, grow := range tests {
		runInVirtualTime(t, name, func(t *testing.T) {
			c := grow(t)
			propose(t, c.Node(0), 1)
			c.WaitEqual()
			want := c.Ledger(0).Count() + 1

			c.Kill(0)
			c.Kill(1)
			c.Restart(2)
			c.WaitLeader()
			propose(t, c.Node(2), 1)
			assert.Equal(t, want, c.Ledger(2).Count())
		})
	}
}

// Node 0 has compared the lists, but loses its leadership before it can append the new level. The next leader replaces a
// disk, which one voter cannot store in its list. As a leader, that voter would bind the replaced disk.
func TestFormerLeaderDoesNotRaiseTheLevel(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startAtLevel(t, clustertest.Options{Nodes: 5}, 5, record.Level10)
		resume := removeAbsentMemberAndPause(t, c)
		others := []int{1, 2, 3, 4}
		for _, i := range others {
			c.LoseLargeMessages(0, i, 30_000)
		}

		ctx, cancel := context.WithTimeout(t.Context(), 25*time.Second)
		defer cancel()

		var requests sync.WaitGroup
		blocker := newChange() // the level waits behind it
		blocker.Ops[0].Data = [][]byte{make([]byte, 60_000)}
		requests.Go(func() { _ = c.Node(0).ProposeAtAnyLevel(ctx, blocker) })
		time.Sleep(10 * time.Millisecond)
		resume()
		time.Sleep(time.Second)

		// The next leader lacks node 0, so it cannot raise the level itself.
		c.Partition([]int{0}, others)
		waitNode(c, 1, "has another leader", func(s consensus.Status) bool { return s.Leader != "" && s.Leader != "0" })
		leader := c.Node(1).Status().Leader
		followers := slices.DeleteFunc(others, func(i int) bool { return strconv.Itoa(i) == leader })
		free := fillDisk(t, c, followers[0])
		defer free()

		replaceDisk(t, c, followers[1])

		c.Heal()
		requests.Wait()
		time.Sleep(5 * time.Second)
		assert.EqualValues(t, record.Level10, c.Node(followers[0]).ClusterLevel(), "the level has risen although the lists differ")
	})
}

func TestFailoverIsNoSlowerWithBoundServers(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startAtLevel(t, clustertest.Options{Nodes: 3, Timeouts: defaultTimeouts}, 3, record.Level10)
		fastestFailover := func() time.Duration {
			fastest := time.Hour
			for range 3 {
				time.Sleep(3 * time.Second)
				leader := c.WaitLeader()
				start := time.Now()
				c.Kill(leader)
				require.NoError(t, c.Node(c.WaitLeader()).ProposeAtAnyLevel(t.Context(), newChange()))
				fastest = min(fastest, time.Since(start))
				c.Restart(leader)
			}

			return fastest
		}

		unbound := fastestFailover()
		removeAbsentMember(t, c)
		waitBound(c, 0, 1, 2)

		// The timeout begins with the last heartbeat, and their interval is up to a fifth of it.
		assert.LessOrEqual(t, fastestFailover(), unbound+defaultTimeouts.Heartbeat/4, "with bound servers")
	})
}
