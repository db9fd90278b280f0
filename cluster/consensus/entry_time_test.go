package consensus_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/store/record"
)

// Log entries and the end of an upgrade follow the agreed time, although the local clocks are 40
// days ahead of it.
func TestLeaderUsesAgreedTime(t *testing.T) { inVirtualTime(t, testLeaderUsesAgreedTime) }

func testLeaderUsesAgreedTime(t *testing.T) {
	var now atomic.Int64
	start := time.Now().AddDate(0, 0, -40).Truncate(time.Second)
	now.Store(start.Unix())
	c := startCluster(t, clustertest.Options{
		AgreedTime: func(context.Context) (time.Time, bool) { return time.Unix(now.Load(), 0), true },
	})
	n := c.Node(0)
	isFinished := func() error {
		if level := n.Status().ClusterLevel; level != consensus.FeatureLevel {
			return fmt.Errorf("the cluster is at level %d", level)
		}
		return nil
	}
	c.Until("the cluster has a feature level", isFinished)
	if _, err := n.Propose(t.Context(), []record.Change{setLevel(consensus.FeatureLevel - 1)}); err != nil {
		t.Fatal(err)
	}
	c.Until("an entry without a time is committed", func() error { return c.Node(c.WaitLeader()).AppendBarrier() })
	if at := n.LastEntryTime(); at.Sub(start).Abs() > time.Second {
		t.Errorf("the last entry has the time %v, want %v", at, start)
	}
	end := start.Add(c.Config.UpgradeAfter)
	c.Until("the upgrade has started at the agreed time", func() error {
		if u := n.Status().Upgrade; u == nil || !u.Ends.Equal(end) {
			return fmt.Errorf("the upgrade is %+v", u)
		}
		return nil
	})
	now.Store(end.Unix())
	c.Until("the upgrade is finished", isFinished)
}
