package consensus_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/cluster/consensus/clustertest/memnet"
)

func TestTargetsArriveWithoutPolls(t *testing.T) { inVirtualTime(t, testTargetsArriveWithoutPolls) }

func testTargetsArriveWithoutPolls(t *testing.T) {
	network := memnet.New()
	c := clustertest.Start(t, clustertest.Options{Nodes: 2, Voters: 1, Network: network})
	c.WaitLeader()
	c.WaitEqual()
	network.Observe(func(data []byte) time.Duration {
		if bytes.Contains(data, []byte(`"witnesses"`)) { // a poll
			return time.Hour
		}
		return 0
	})
	c.LoseLargeMessages(0, 1, packetSize)
	if _, err := c.Node(0).Propose(t.Context(), largeChange()); err != nil {
		t.Fatal(err)
	}
	waitStatus(c, 1, "the follower knows that it is behind", func(st consensus.Status) bool { return st.Delays.BehindSeconds > 0 })
	c.Heal()
	waitStatus(c, 1, "the follower is current", func(st consensus.Status) bool { return st.StalenessMS < 1000 })
}
