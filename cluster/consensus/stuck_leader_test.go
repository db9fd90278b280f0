package consensus_test

import (
	"bytes"
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/store/record"
)

const packetSize = 1400

// largeChange returns a change that does not fit into a packet.
func largeChange() []record.Change {
	c := newChange()
	c.Ops[0].Type = 65280
	c.Ops[0].Data = [][]byte{bytes.Repeat([]byte{1}, 2*packetSize)}
	return []record.Change{c}
}

func waitStatus(c *clustertest.Cluster, i int, condition string, holds func(consensus.Status) bool) {
	c.Until(condition, func() error {
		if st := c.Node(i).Status(); !holds(st) {
			return fmt.Errorf("%+v", st)
		}
		return nil
	})
}

func TestHeartbeatsDoNotKeepANodeCurrent(t *testing.T) {
	inVirtualTime(t, testHeartbeatsDoNotKeepANodeCurrent)
}

func testHeartbeatsDoNotKeepANodeCurrent(t *testing.T) {
	c := startCluster(t, clustertest.Options{Nodes: 2, Voters: 1})
	c.WaitLeader()
	c.LoseLargeMessages(0, 1, packetSize)
	if _, err := c.Node(0).Propose(t.Context(), largeChange()); err != nil {
		t.Fatal(err)
	}
	waitStatus(c, 1, "the follower is stale", func(st consensus.Status) bool {
		return st.Leader != "" && st.StalenessMS >= 2000 && st.Delays.StuckSeconds >= 2
	})
	c.Heal()
	waitStatus(c, 1, "the follower is current", func(st consensus.Status) bool { return st.StalenessMS < 1000 })
	if l := c.Node(0).Latencies(); l.Sync.Count == 0 || l.Commit.Count == 0 {
		t.Errorf("latencies: %+v", l)
	}
	stopped := time.Now()
	c.Stop(0)
	if saved := consensus.LastContact(c.Dir(0)); saved.Before(stopped.Add(-time.Second)) {
		t.Errorf("stopped at %v, but saved %v", stopped, saved)
	}
}

func TestLeaderWithoutProgressYields(t *testing.T) { inVirtualTime(t, testLeaderWithoutProgressYields) }

func testLeaderWithoutProgressYields(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	leader := c.WaitLeader()
	a := (leader + 1) % 3
	b := (leader + 2) % 3
	c.LoseLargeMessages(leader, a, packetSize)
	c.LoseLargeMessages(leader, b, packetSize)
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.Patience)
	defer cancel()
	if _, err := c.Node(a).Propose(ctx, largeChange()); err != nil {
		t.Fatal(err)
	}
}
