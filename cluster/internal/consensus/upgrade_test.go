package consensus_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/clustertest"
	"github.com/eider-dns/eider/store/record"
)

func setLevel(level byte) record.Change {
	return record.Change{Ops: []record.Op{{Kind: record.OpSetting, Type: record.SettingLevel, Data: [][]byte{{0, level}}}}}
}

// A new cluster starts at the latest feature level. After an upgrade of all nodes, an existing
// cluster stays at its level until the upgrade is finished, by a command or after the configured
// time.
func TestUpgradeFinishes(t *testing.T) { inVirtualTime(t, testUpgradeFinishes) }

func testUpgradeFinishes(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	waitLevel := func(want uint16) {
		t.Helper()
		c.Until(fmt.Sprintf("the feature level is %d", want), func() error {
			for i := range 3 {
				if st := c.Node(i).Status(); st.ClusterLevel != want {
					return fmt.Errorf("node %d is at level %d", i, st.ClusterLevel)
				}
			}
			return nil
		})
	}
	lowerLevel := func() {
		t.Helper()
		waitLevel(cluster.FeatureLevel)
		if _, err := c.Node(0).Propose(t.Context(), []record.Change{setLevel(cluster.FeatureLevel - 1)}); err != nil {
			t.Fatal(err)
		}
	}
	lowerLevel() // as if the nodes had run the previous release
	c.Until("all nodes report the upgrade", func() error {
		for i := range 3 {
			if u := c.Node(i).Status().Upgrade; u == nil || u.BackTo != record.Release(cluster.FeatureLevel-1) || len(u.Waits) == 0 {
				return fmt.Errorf("node %d reports %+v", i, u)
			}
		}
		return nil
	})
	_, err := c.Node(1).Propose(t.Context(), []record.Change{setLevel(cluster.FeatureLevel)}) // this change needs the new level itself
	if !errors.Is(err, cluster.ErrLevel) || !strings.Contains(err.Error(), "eider cluster upgrade finish") {
		t.Errorf("change that needs the new level: %v", err)
	}

	finish := func(i int) (uint64, error) {
		ctx, cancel := context.WithTimeout(t.Context(), clustertest.Patience)
		defer cancel()
		return c.Node(i).ChangeMembers(ctx, cluster.MemberOp{Kind: cluster.MemberUpgrade})
	}
	stopped := follower(c)
	c.Stop(stopped)
	if _, err := finish((stopped + 1) % 3); err == nil || !strings.Contains(err.Error(), fmt.Sprintf("no response from node %d", stopped)) {
		t.Errorf("finished the upgrade while a node was down: %v", err)
	}
	c.Restart(stopped)
	c.WaitVoters(3)
	if index, err := finish(stopped); err != nil || index == 0 {
		t.Errorf("finished at index %d: %v", index, err)
	}
	waitLevel(cluster.FeatureLevel)
	if index, err := finish(stopped); err != nil || index != 0 {
		t.Errorf("finished again at index %d: %v", index, err)
	}

	lowerLevel()
	for i := range 3 {
		c.Stop(i)
	}
	c.Config.UpgradeAfter = 0
	for i := range 3 {
		c.Restart(i)
	}
	waitLevel(cluster.FeatureLevel)
	if u := c.Node(0).Status().Upgrade; u != nil {
		t.Errorf("still reported after the automatic end: %+v", u)
	}
}
