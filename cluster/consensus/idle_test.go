package consensus_test

import (
	"bytes"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/cluster/consensus/clustertest/memnet"
)

// heartbeatField is the encoding of a PrevLogEntry of 0.
var heartbeatField = []byte("PrevLogEntry\x00")

// startIdleCluster returns voters with the default timing that have been idle for a while.
func startIdleCluster(t *testing.T, nodes int) (*clustertest.Cluster, *memnet.Network) {
	network := memnet.New()
	c := clustertest.Start(t, clustertest.Options{
		Nodes: nodes, Network: network, Timeouts: defaultTimeouts, Tuning: consensus.Tuning{Poll: consensus.DefaultPoll},
	})
	propose(t, c.Node(c.WaitLeader()), 1)
	<-time.After(20 * time.Second)
	return c, network
}

func TestIdleClusterRepeatsLittle(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c, network := startIdleCluster(t, 3)
		var appends, statuses atomic.Int64
		network.Observe(func(data []byte) time.Duration {
			appends.Add(int64(bytes.Count(data, []byte("PrevLogEntry")) - bytes.Count(data, heartbeatField)))
			statuses.Add(int64(bytes.Count(data, []byte(`"last_index"`))))
			return 0
		})

		<-time.After(15 * time.Second)
		assert.NotZero(t, appends.Load(), "appends while idle")
		assert.LessOrEqual(t, appends.Load(), int64(6), "appends while idle")
		assert.Zero(t, statuses.Load(), "status messages while idle")

		start := time.Now()
		propose(t, c.Node((c.WaitLeader()+1)%3), 1)
		assert.Less(t, time.Since(start), defaultTimeouts.Commit, "duration of the first change")

		<-time.After(2 * consensus.DefaultPoll)
		assert.GreaterOrEqual(t, statuses.Load(), int64(2), "status messages after a change")
	})
}

func TestLostHeartbeatOfIdleLeaderCausesNoElection(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c, network := startIdleCluster(t, 2)
		leader := c.Node(c.WaitLeader())
		term := leader.Status().Term

		network.Observe(func(data []byte) time.Duration {
			return time.Duration(bytes.Count(data, heartbeatField)) * 2 * time.Second
		})
		<-time.After(5 * time.Second)
		network.Observe(nil)

		after := leader.Status()
		assert.Equal(t, "leader", after.State)
		assert.Equal(t, term, after.Term)
	})
}
