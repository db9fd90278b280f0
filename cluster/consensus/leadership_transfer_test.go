package consensus_test

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
)

// A transfer to a node that cannot become the leader fails with the reason, and the cluster keeps
// accepting changes.
func TestFailedTransfer(t *testing.T) {
	t.Parallel()
	tests := []struct {
		rule  string
		to    string // "": a follower that is a voter
		fault func(c *clustertest.Cluster, leader, to int)
		want  string
	}{
		{rule: "unknown node", to: "nobody", want: `no node "nobody"`},
		{rule: "non-voter", to: "3", want: "eider cluster promote 3"},
		{
			rule:  "suspended node",
			to:    "",
			fault: func(c *clustertest.Cluster, leader, to int) { c.Hold(leader, to) },
			want:  "does not respond",
		},
		{
			rule: "isolated node",
			to:   "",
			fault: func(c *clustertest.Cluster, _, to int) {
				for i := range 4 {
					c.Cut(to, i)
				}
			},
			want: "was elected",
		},
	}

	for _, tt := range tests {
		runInVirtualTime(t, tt.rule, func(t *testing.T) {
			c := startCluster(t, clustertest.Options{Nodes: 4, Voters: 3})
			ctx, cancel := context.WithTimeout(context.Background(), clustertest.Patience)
			defer cancel()

			leader := c.WaitLeader()
			to := (leader + 1) % 3
			proposer := c.Node((leader + 2) % 3)
			if tt.to == "" {
				tt.to = c.Config.Nodes[to].ID
			}
			if tt.fault != nil {
				tt.fault(c, leader, to)
			}

			assert.ErrorContains(t, proposer.TransferLeadership(ctx, tt.to), tt.want)

			propose(t, proposer, 1) // while the fault persists
			c.Heal()
		})
	}
}

// The Raft library's transfer waits for the goroutine that replicates to the node. If that
// goroutine has ended with its term, the library would wait forever and reject all changes when
// this node becomes the leader again.
func TestChangesAfterFailedTransfersInLaterTerm(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		ctx, cancel := context.WithTimeout(context.Background(), clustertest.Patience)
		defer cancel()

		leader := c.WaitLeader()
		silent := (leader + 1) % 3
		other := (leader + 2) % 3

		c.Hold(leader, silent)
		propose(t, c.Node(leader), 1) // the silent node does not receive it
		for range 2 {
			assert.Error(t, c.Node(leader).TransferLeadership(ctx, c.Config.Nodes[silent].ID),
				"transferred leadership to an unresponsive node")
		}

		c.Cut(leader, other)
		c.Cut(other, leader)
		waitUntil(c, "the other nodes have a new leader", func() bool { return c.Node(silent).IsLeader() || c.Node(other).IsLeader() })

		c.Heal()
		c.Until("the former leader is the leader again", func() error {
			return c.Node(leader).TransferLeadership(ctx, c.Config.Nodes[leader].ID)
		})
		propose(t, c.Node(leader), 1)
	})
}

// One of several concurrent transfers succeeds, and the cluster keeps accepting changes.
func TestConcurrentTransfers(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		ctx, cancel := context.WithTimeout(context.Background(), clustertest.Patience)
		defer cancel()

		// On an overloaded host, all transfers of a round can time out.
		c.Until("a transfer to another node succeeds", func() error {
			leader := c.WaitLeader()
			term := c.Node(leader).Status().Term

			var transfers sync.WaitGroup
			errs := make([]error, 6) // two for each node
			for i := range errs {
				transfers.Go(func() { errs[i] = c.Node(leader).TransferLeadership(ctx, c.Config.Nodes[i%3].ID) })
			}
			propose(t, c.Node(leader), 1)
			transfers.Wait()
			propose(t, c.Node(leader), 1)

			for i, err := range errs {
				if to := i % 3; err == nil && to != leader && c.Node(to).Status().Term > term {
					return nil
				}
			}
			return fmt.Errorf("results at node %d in term %d: %v", leader, term, errs)
		})
	})
}

// If a node is removed during a transfer to it, it is no longer a member at the end, whichever
// operation was first.
func TestTransferToRemovedNode(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		leader := c.WaitLeader()
		removed := (leader + 1) % 3
		other := (leader + 2) % 3
		ctx, cancel := context.WithTimeout(context.Background(), clustertest.Patience)
		defer cancel()

		var transfer sync.WaitGroup
		transfer.Go(func() {
			err := c.Node(leader).TransferLeadership(ctx, c.Config.Nodes[removed].ID)
			t.Logf("transfer: %v", err)
		})

		_, err := c.Node(other).ChangeMembers(ctx, consensus.MemberOp{Kind: consensus.MemberRemove, ID: c.Config.Nodes[removed].ID})
		require.NoError(t, err)
		transfer.Wait()

		c.Kill(removed)
		c.WaitVoters(2)
		propose(t, c.Node(other), 1)
	})
}
