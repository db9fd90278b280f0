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

func TestNoChangeIsAcceptedBelowMinLevel(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startThreeOf(t, 3, record.Level10)
		before := c.Ledger(0).Count()

		for i := range 2 {
			_, err := c.Node(i).Propose(t.Context(), []record.Change{newChange()})
			assert.ErrorIs(t, err, consensus.ErrNoLeader)
			assert.ErrorContains(t, err, "every member is running release 1.7.0 or later")
		}

		// Release 1.7.0 forwards its changes without waiting.
		_, err, _ := c.Node(1).CallAsMember(t.Context(), "0", newChange())
		assert.ErrorContains(t, err, "the cluster is at feature level 10")
		assert.Equal(t, before, c.Ledger(0).Count())

		_, err = c.Node(1).ReadIndex(t.Context())
		assert.NoError(t, err, "reads go on")
	})
}

func TestWaitingChangeIsMadeAtExactlyMinLevel(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startThreeOf(t, 3, record.Level10)
		ctx, cancel := context.WithTimeout(t.Context(), clustertest.Patience)
		defer cancel()

		done := make(chan []record.Result, 1)
		go func() {
			results, err := c.Node(1).Propose(ctx, []record.Change{newChange()})
			assert.NoError(t, err)
			done <- results
		}()
		time.Sleep(time.Second)
		removeAbsentMember(t, c)

		results := <-done
		require.Len(t, results, 1)
		level, err := c.Node(1).LevelOfEntry(results[0].Index)
		require.NoError(t, err)
		assert.EqualValues(t, consensus.MinLevel, level)

		waitNode(c, 1, "reports the next upgrade", func(s consensus.Status) bool { return s.Upgrade != nil })
		assert.EqualValues(t, consensus.MinLevel, c.Node(1).Status().Upgrade.From)
	})
}

// Before level 9, tokens could write the slots of the cluster's settings.
func TestSettingsFromBeforeTheirLevelAreDeleted(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startThreeOf(t, 3, record.Level8)
		forged := record.Change{Ops: []record.Op{record.SetSettingOp(record.SettingConfigs, []byte{7: 1, 9: 1})}}
		require.NoError(t, c.Node(0).ProposeAtAnyLevel(t.Context(), forged))
		require.NotNil(t, c.Ledger(0).Setting(record.SettingConfigs))

		removeAbsentMember(t, c)
		waitClusterLevel(c, 0, consensus.MinLevel)

		assert.Nil(t, c.Ledger(0).Setting(record.SettingConfigs))
	})
}

func TestLateRequestForMinLevelFinishesNoUpgrade(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startThreeOf(t, 3, consensus.MinLevel)

		require.NoError(t, c.Node(1).RequestMinLevel(t.Context()))

		assert.EqualValues(t, consensus.MinLevel, c.Node(0).ClusterLevel())
	})
}
