package cluster_test

import (
	"sync/atomic"
	"testing"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/clustertest"
)

func TestTargetsArriveWithoutPolls(t *testing.T) { inVirtualTime(t, testTargetsArriveWithoutPolls) }

func testTargetsArriveWithoutPolls(t *testing.T) {
	var losesPolls atomic.Bool
	c := startCluster(t, clustertest.Options{Nodes: 2, Voters: 1, Report: func(i int) func() []byte {
		return func() []byte { // the first step in answering a poll
			if i == 1 && losesPolls.Load() {
				<-t.Context().Done()
			}
			return nil
		}
	}})
	c.WaitLeader()
	losesPolls.Store(true)
	c.LoseLargeMessages(0, 1, packetSize)
	if _, err := c.Node(0).Propose(t.Context(), largeChange()); err != nil {
		t.Fatal(err)
	}
	waitStatus(c, 1, "the follower knows that it is behind", func(st cluster.Status) bool { return st.Delays.BehindSeconds > 0 })
	c.Heal()
	waitStatus(c, 1, "the follower is current", func(st cluster.Status) bool { return st.StalenessMS < 1000 })
}
