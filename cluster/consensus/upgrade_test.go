package consensus_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/store/record"
)

func setLevel(level byte) record.Change {
	return record.Change{Ops: []record.Op{{Kind: record.OpSetting, Type: record.SettingLevel, Data: [][]byte{{0, level}}}}}
}

// A new cluster starts at the latest feature level. After an upgrade of all nodes, an existing
// cluster stays at its level until the upgrade is finished, by a command or after the configured
// time.
func TestUpgradeFinishes(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		waitLatestLevel := func() {
			for i := range 3 {
				waitNode(c, i, "is at the latest level", func(s consensus.Status) bool { return s.ClusterLevel == consensus.FeatureLevel })
			}
		}

		lowerLevel := func() {
			t.Helper()
			waitLatestLevel()
			_, err := c.Node(0).Propose(t.Context(), []record.Change{setLevel(consensus.FeatureLevel - 1)})
			require.NoError(t, err)
		}

		finish := func(i int) (uint64, error) {
			ctx, cancel := context.WithTimeout(t.Context(), clustertest.Patience)
			defer cancel()
			return c.Node(i).ChangeMembers(ctx, consensus.MemberOp{Kind: consensus.MemberUpgrade})
		}

		lowerLevel() // as if the nodes had run the previous release
		c.Until("all nodes report the upgrade", func() error {
			for i := range 3 {
				if u := c.Node(i).Status().Upgrade; u == nil || u.BackTo != record.Release(consensus.FeatureLevel-1) || len(u.Waits) == 0 {
					return fmt.Errorf("node %d reports %+v", i, u)
				}
			}
			return nil
		})

		_, err := c.Node(1).Propose(t.Context(), []record.Change{setLevel(consensus.FeatureLevel)}) // needs the new level itself
		assert.ErrorIs(t, err, consensus.ErrLevel, "change that needs the new level")
		assert.ErrorContains(t, err, "eider cluster upgrade finish")

		// The command needs all nodes.
		stopped := follower(c)
		c.Stop(stopped)
		_, err = finish((stopped + 1) % 3)
		assert.ErrorContains(t, err, fmt.Sprintf("no response from node %d", stopped), "finished the upgrade while a node was down")

		c.Restart(stopped)
		c.WaitVoters(3)
		index, err := finish(stopped)
		require.NoError(t, err)
		assert.NotZero(t, index, "the command has changed nothing")
		waitLatestLevel()

		index, err = finish(stopped)
		require.NoError(t, err)
		assert.Zero(t, index, "the repeated command has changed something")

		// After the configured time, no command is needed.
		lowerLevel()
		onAllNodes(c, c.Stop)
		c.Config.UpgradeAfter = 0
		onAllNodes(c, c.Restart)

		waitLatestLevel()
		assert.Nil(t, c.Node(0).Status().Upgrade, "still reported after the automatic end")
	})
}
