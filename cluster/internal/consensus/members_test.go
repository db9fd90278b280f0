package consensus_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/clustertest"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/internal/memnet"
	"github.com/eider-dns/eider/store/record"
)

func TestWipedNodeRejoinsWithNewIncarnation(t *testing.T) {
	inVirtualTime(t, testWipedNodeRejoinsWithNewIncarnation)
}

func testWipedNodeRejoinsWithNewIncarnation(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	at := follower(c)
	propose(t, c.Node(at), 20)
	before := c.Node(at).Status().Incarnation
	c.Kill(at)
	c.Wipe(at)
	c.Restart(at)
	c.WaitLeader()
	c.WaitVoters(3)
	if after := c.Node(at).Status().Incarnation; after == before {
		t.Error("the wiped node kept its incarnation")
	}
	propose(t, c.Node(at), 1)
	c.WaitEqual()
	if n := c.Ledger(at).Count(); n != 21 {
		t.Errorf("%d changes after the wipe, want 21", n)
	}
}

// A node can return after all other nodes have received new disks one after the other.
func TestNodeReturnsAfterAllOtherDisksWereReplaced(t *testing.T) {
	inVirtualTime(t, testNodeReturnsAfterAllOtherDisksWereReplaced)
}

func testNodeReturnsAfterAllOtherDisksWereReplaced(t *testing.T) {
	c := startCluster(t, clustertest.Options{Nodes: 4, Voters: 3})
	c.WaitLeader()
	const absent = 3 // a non-voter, so that the others can be readmitted without it
	propose(t, c.Node(absent), 5)
	c.WaitEqual()
	c.Until("the table of members exists", func() error {
		if len(c.Ledger(absent).Setting(record.SettingMembers)) == 0 {
			return errors.New("not yet")
		}
		return nil
	})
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
}

// A wiped node must not support an old copy of the cluster, and wiped nodes must not continue the
// old cluster as a new one.
func TestWipedMajorityDoesNotMergeWithOldNode(t *testing.T) {
	inVirtualTime(t, testWipedMajorityDoesNotMergeWithOldNode)
}

func testWipedMajorityDoesNotMergeWithOldNode(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	leader := c.WaitLeader()
	changes := propose(t, c.Node(leader), 5)
	c.WaitEqual()
	for i := range 3 {
		c.Kill(i)
	}
	survivor := leader
	for i := range 3 {
		if i != survivor {
			c.Wipe(i)
			c.Restart(i)
		}
	}
	a := (survivor + 1) % 3
	b := (survivor + 2) % 3
	c.WaitLeader() // two empty disks are a majority and bootstrap a new cluster, since they cannot know the old one
	propose(t, c.Node(a), 3)
	c.Restart(survivor)
	for range 5 { // whichever log is longer, the old node must not lead or follow the new cluster
		ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
		_, err := c.Node(survivor).Propose(ctx, []record.Change{newChange()})
		cancel()
		if err == nil {
			t.Fatal("the old node is part of the new cluster")
		}
	}
	if n := c.Ledger(survivor).Count(); n != len(changes) {
		t.Errorf("the old node has %d changes, want %d", n, len(changes))
	}
	if c.Ledger(a).Count() != 3 || c.Ledger(b).Count() > 3 {
		t.Error("the new cluster has entries of the old one")
	}
	c.Kill(survivor) // excluded from the following comparison
	c.WaitEqual()
}

func TestLateNodeJoins(t *testing.T) { inVirtualTime(t, testLateNodeJoins) }

func testLateNodeJoins(t *testing.T) {
	c := startCluster(t, clustertest.Options{Late: 1})
	c.WaitLeader()
	propose(t, c.Node(0), 5)
	c.Restart(2)
	c.WaitVoters(3)
	propose(t, c.Node(2), 1)
}

func TestNewAddress(t *testing.T) { inVirtualTime(t, testNewAddress) }

func testNewAddress(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	at := follower(c)
	c.Kill(at)
	moved := memnet.Host(at).String() + ":4322"
	if err := c.TryRestart(at, func(own *config.Config) { own.Nodes[at].RaftLoc = moved }); err != nil {
		t.Fatal(err)
	}
	c.WaitLeader()
	propose(t, c.Node(at), 1)
}

// If a host is set up with a copy of another node's configuration, including its address, its empty
// disk has an ID that is in use. It must not evict the running node.
func TestCopiedConfigDoesNotEvictRunningNode(t *testing.T) {
	inVirtualTime(t, testCopiedConfigDoesNotEvictRunningNode)
}

func testCopiedConfigDoesNotEvictRunningNode(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	original := follower(c)
	propose(t, c.Node(original), 3)
	duplicateConfig := *c.Config
	duplicateConfig.Nodes = slices.Clone(duplicateConfig.Nodes)
	duplicateConfig.Nodes[original].RaftListen = "127.0.0.1:0"
	dir := t.TempDir()
	m, err := clustertest.NewLedger(dir)
	if err != nil {
		t.Fatal(err)
	}
	o := cluster.Options{
		ID:           duplicateConfig.Nodes[original].ID,
		Config:       &duplicateConfig,
		StateMachine: m.StateMachine,
		Snapshots:    m.Snapshots,
		Dir:          dir,
	}
	c.Connect(len(c.Config.Nodes), &o)
	duplicate, err := cluster.Open(context.Background(), o)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := duplicate.Shutdown(context.Background()); err != nil {
			t.Error(err)
		}
	}()
	c.Until("the duplicate node is rejected", func() error {
		if s := duplicate.Status(); !strings.Contains(s.Reason, "nodes must not share an ID") {
			return fmt.Errorf("it is %s: %s", s.State, s.Reason)
		}
		return nil
	})
	if s := c.Node(original).Status(); !s.Voter {
		t.Errorf("the running node lost its vote: %+v", s)
	}
	propose(t, c.Node(original), 3)
}

// A poll decides on a promotion before it has the lock, so a demotion can come in between.
func TestDemotionCancelsWaitingPromotion(t *testing.T) {
	inVirtualTime(t, testDemotionCancelsWaitingPromotion)
}

func testDemotionCancelsWaitingPromotion(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	c.WaitVoters(3)
	leader := c.WaitLeader()
	node := c.Node(leader)
	id := fmt.Sprint((leader + 1) % 3)

	if _, err := node.ChangeMembers(context.Background(), cluster.MemberOp{Kind: cluster.MemberDemote, ID: id}); err != nil {
		t.Fatal(err)
	}
	c.Until("the demoted node keeps up", func() error {
		if !node.IsCaughtUp(id) {
			return fmt.Errorf("node %s lags", id)
		}
		return nil
	})

	node.FinishPromotion(id)
	if voters := node.Status().Voters; voters != 2 {
		t.Errorf("there are %d voters after the demotion, want 2", voters)
	}
}

// A voter can only be demoted if a majority of the other voters responds after the request, so that
// a node counts as failed even before the failure is detected. Otherwise, the only remaining voters
// could be the leader and a failed node.
func TestDemoteRequiresLiveQuorum(t *testing.T) { inVirtualTime(t, testDemoteRequiresLiveQuorum) }

func testDemoteRequiresLiveQuorum(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	leader := c.WaitLeader()
	c.WaitVoters(3)
	stopped := (leader + 1) % 3
	other := (leader + 2) % 3
	c.Kill(stopped)
	index, err := c.Node(leader).ChangeMembers(context.Background(), cluster.MemberOp{Kind: cluster.MemberDemote, ID: fmt.Sprint(other)})
	if err == nil {
		t.Fatalf("demoted a required voter at index %d", index)
	}
	c.Restart(stopped)
	c.WaitVoters(3)
	propose(t, c.Node(leader), 1)
}
