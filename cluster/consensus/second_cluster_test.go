package consensus_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/addressbook"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/store/record"
)

// grownCluster is a cluster whose node 0 lists only itself.
type grownCluster struct {
	*clustertest.Cluster
	t *testing.T
}

// growAndKillFirst grows a cluster with two changes and history to a size, and kills node 0.
// Node 3 is spare.
func growAndKillFirst(t *testing.T, size int, history ...record.Change) grownCluster {
	c := grownCluster{Cluster: startCluster(t, clustertest.Options{Nodes: 4, Late: 4}), t: t}
	c.start(0)
	propose(t, c.Node(0), 2)

	for _, change := range history {
		_, err := c.Node(0).Propose(t.Context(), []record.Change{change})
		require.NoError(t, err)
	}
	assert.False(t, c.Node(0).Status().LacksJoin, "a single node asks for join")

	for i := 1; i < size; i++ {
		c.add(i)
	}
	c.WaitVoters(size)
	c.WaitEqual()
	assert.True(t, c.Node(0).Status().LacksJoin, "the first node must ask for join")
	assert.False(t, c.Node(1).Status().LacksJoin, "a node that has joined asks for join")

	c.Kill(0)
	return c
}

func (c grownCluster) start(i int) {
	c.t.Helper()
	err := c.TryRestart(i, func(own *config.Config) {
		if i == 0 {
			own.Nodes = own.Nodes[:1]
			return
		}
		own.Join = []string{own.Nodes[0].RaftLoc}
	})
	require.NoError(c.t, err)
}

func (c grownCluster) add(i int) {
	c.t.Helper()
	c.Until("the node is expected", func() error {
		_, err := c.Node(0).ChangeMembers(c.t.Context(), consensus.MemberOp{Kind: consensus.MemberJoin, ID: strconv.Itoa(i), Vote: true})
		return err
	})
	c.start(i)
}

// refound starts node 0 with an empty disk, out of reach of its former peers.
func (c grownCluster) refound() {
	c.Wipe(0)
	c.Partition([]int{0, 3}, []int{1, 2})
	c.start(0)

	waitUntil(c.Cluster, "node 0 has founded a cluster", func() bool { return c.Ledger(0).Setting(record.SettingMembers) != nil })
}

func (c grownCluster) restartFirst() {
	c.Kill(0)
	c.start(0)
}

func (c grownCluster) waitForReport(refuses bool) {
	c.t.Helper()
	c.Until("node 0 reports the second cluster", func() error {
		if text := c.Node(0).Status().SecondCluster; text == "" || strings.Contains(text, "refuses") != refuses {
			return fmt.Errorf("it reports %q", text)
		}
		return nil
	})
}

func (c grownCluster) wantRejoin(voters int) {
	c.t.Helper()
	c.Until("node 0 asks for a restart", func() error {
		select {
		case <-c.Node(0).RestartRequired():
			return nil
		default:
			return fmt.Errorf("it reports %q", c.Node(0).Status().SecondCluster)
		}
	})

	c.restartFirst()
	c.WaitVoters(voters)
	c.WaitEqual()

	quarantined := c.Node(0).Status().Quarantined
	assert.Equal(c.t, 2, c.Ledger(0).Count())
	require.NotEmpty(c.t, quarantined)
	assert.Contains(c.t, quarantined[0].To, "left-behind")
}

// wantRefused checks that a change at node i is not made.
func (c grownCluster) wantRefused(i int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
	defer cancel()

	_, err := c.Node(i).Propose(ctx, []record.Change{newChange()})

	// Another node forwards the change until the time is up, so its last attempt may get no response.
	isLastAttemptOpen := i != 0 && errors.Is(err, consensus.ErrUnknown) && strings.Contains(err.Error(), "this node refuses changes")
	if !isLastAttemptOpen {
		require.ErrorIs(c.t, err, consensus.ErrNoLeader, "a change at node %d", i)
	}
}

// wantRefusal checks that node 0 refuses changes until only one former peer remains.
func (c grownCluster) wantRefusal() {
	c.t.Helper()
	c.waitForReport(true)
	c.Until("node 0 refuses changes", func() error {
		if _, err := c.Node(0).Propose(c.t.Context(), []record.Change{newChange()}); !errors.Is(err, consensus.ErrNoLeader) {
			return errors.Join(errors.New("not refused"), err)
		}
		return nil
	})

	c.Kill(1)
	c.Kill(2)
	c.start(1)

	c.Until("node 0 accepts changes", func() error {
		_, err := c.Node(0).Propose(c.t.Context(), []record.Change{newChange()})
		return err
	})

	c.waitForReport(false)
}

func TestFirstNodeYieldsOnlyWhileAloneToPeersWithLeader(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name string
		size int
		run  func(t *testing.T, c grownCluster)
	}{
		{
			name: "no change before a restart, then an import and a refused change",
			size: 3,
			run: func(t *testing.T, c grownCluster) {
				c.restartFirst()
				refused := newChange()
				refused.Pre = []record.Precondition{{Kind: record.PreSettingIs, Type: record.SettingLevel}}
				_, refusedErr := c.Node(0).Propose(t.Context(), []record.Change{refused})
				_, importErr := c.Node(0).Propose(consensus.AsStartupImport(t.Context()), []record.Change{newChange()})
				require.NoError(t, refusedErr)
				require.NoError(t, importErr)

				c.Heal()
				c.wantRejoin(3)
			},
		},
		{
			name: "a change",
			size: 3,
			run: func(t *testing.T, c grownCluster) {
				propose(t, c.Node(0), 1)
				c.Heal()
				c.wantRefusal()
			},
		},
		{
			name: "a change before a restart",
			size: 3,
			run: func(t *testing.T, c grownCluster) {
				propose(t, c.Node(0), 1)
				c.restartFirst()
				c.Heal()
				c.wantRefusal()
			},
		},
		{
			name: "silence, a restart, and the choice of an operator",
			size: 3,
			run: func(t *testing.T, c grownCluster) {
				propose(t, c.Node(0), 1)
				c.Heal()
				c.waitForReport(true)
				_, err := c.Node(0).Recover(t.Context(), false)
				assert.ErrorContains(t, err, "--force", "a recovery while the other leader responds")

				c.Kill(1)
				c.Kill(2)
				time.Sleep(time.Minute)
				c.wantRefused(0)
				c.restartFirst()
				c.wantRefused(0)

				c.WaitLeader()
				_, err = c.Node(0).Recover(t.Context(), false)
				require.NoError(t, err)
				propose(t, c.Node(0), 1)
			},
		},
		{
			name: "an election in the other cluster",
			size: 3,
			run: func(t *testing.T, c grownCluster) {
				propose(t, c.Node(0), 1)
				c.Heal()
				c.waitForReport(true)
				c.Partition([]int{0, 1}, []int{0, 2})

				for range 10 {
					time.Sleep(time.Second)
					c.wantRefused(0)
				}

				c.Kill(1)
				c.Kill(2)
			},
		},
		{
			name: "a change at a non-voter",
			size: 3,
			run: func(t *testing.T, c grownCluster) {
				c.Config.Nodes[3].Voter = false
				_, err := c.Node(0).ChangeMembers(t.Context(), consensus.MemberOp{Kind: consensus.MemberJoin, ID: "3"})
				require.NoError(t, err)
				c.start(3)
				propose(t, c.Node(3), 1)

				c.Heal()
				c.waitForReport(true)
				c.wantRefused(3)

				c.Kill(1)
				c.Kill(2)
			},
		},
		{
			name: "a new member",
			size: 3,
			run: func(t *testing.T, c grownCluster) {
				c.add(3)
				propose(t, c.Node(3), 1)
				propose(t, c.Node(1), 1)

				c.Heal()
				c.waitForReport(false)
				propose(t, c.Node(0), 1)

				c.Kill(1)
				c.Kill(2)
			},
		},
		{
			name: "a peer that needs a recovery",
			size: 2,
			run: func(t *testing.T, c grownCluster) {
				c.Heal()
				c.waitForReport(false)
				c.Until("node 1 is recovered", func() error {
					_, err := c.Node(1).Recover(t.Context(), true)
					return err
				})

				c.wantRejoin(2)
			},
		},
	}

	for _, tt := range tests {
		runInVirtualTime(t, tt.name, func(t *testing.T) {
			c := growAndKillFirst(t, tt.size)
			c.refound()
			tt.run(t, c)
		})
	}
}

func TestFirstNodeWithOnlyItsIdentityWaitsForLeader(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := growAndKillFirst(t, 3)
		path := filepath.Join(c.Dir(0), datadir.IdentityFile)
		identity, err := os.ReadFile(path)
		require.NoError(t, err)

		c.Wipe(0)
		require.NoError(t, os.Mkdir(c.Dir(0), 0o700))
		require.NoError(t, os.WriteFile(path, identity, 0o600))
		c.start(0)

		c.WaitVoters(3)
	})
}

func TestFirstNodeDoesNotElectItselfWhileCatchingUp(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		history := make([]record.Change, 70) // more than one message
		for i := range history {
			history[i] = newChange()
		}
		history[69].Ops[0].Data = [][]byte{make([]byte, 60_000)}
		c := growAndKillFirst(t, 3, history...)

		c.Wipe(0)
		c.LoseLargeMessages(1, 0, 30_000)
		c.LoseLargeMessages(2, 0, 30_000)
		c.Restart(0)
		waitNode(c.Cluster, 0, "has only the first configuration", func(s consensus.Status) bool { return s.Voters == 1 })

		c.Partition([]int{1, 2})
		term := c.Node(0).Status().Term
		waitNode(c.Cluster, 0, "has lost an election", func(s consensus.Status) bool { return s.Term >= term+2 })

		c.Heal()
		c.WaitVoters(3)
	})
}

func TestStoredPublicAddressesDoNotPreventRejoining(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := growAndKillFirst(t, 3)
		c.refound()

		err := c.Node(0).StorePublicAddrs(t.Context(), func(addressbook.Stored) addressbook.Stored {
			return addressbook.Stored{Former: []addressbook.FormerAddr{{Node: "0"}}}
		})
		require.NoError(t, err)
		require.Len(t, c.Node(0).PublicAddrs().Former, 1, "the addresses were not stored")

		c.Heal()
		c.wantRejoin(3)
	})
}
