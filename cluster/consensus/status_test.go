package consensus_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
)

func TestClusterStatusListsAll(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Report: func(i int) func() []byte {
			return func() []byte { return []byte{byte('a' + i)} }
		}})
		at := follower(c)
		propose(t, c.Node(at), 1)
		c.WaitEqual()

		stopped := (at + 1) % 3
		c.Kill(stopped)
		c.WaitLeader()

		other := (at + 2) % 3
		var list []consensus.NodeStatus
		waitUntil(c, "both running nodes respond", func() bool { // a busy node may respond late once
			list = c.Node(at).ClusterStatus(t.Context())
			return len(list) == 3 && list[at].Reachable && list[other].Reachable
		})

		assert.False(t, list[stopped].Reachable)
		assert.NotEmpty(t, list[stopped].Error)
		for _, i := range []int{at, other} {
			assert.Equal(t, string(rune('a'+i)), string(list[i].Report))
			assert.NotZero(t, list[i].Status.Applied, "node %d", i)
		}

		c.Restart(stopped)
	})
}
