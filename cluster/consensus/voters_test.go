package consensus_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	metrics "github.com/hashicorp/go-metrics/compat"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/cluster/consensus/clustertest/virtualtime"
)

// dispatchDelay pauses the main loop of a leader right after it has released an entry for replication, as a busy
// host may do. The Raft library reports a metric there, and offers no other hook.
type dispatchDelay struct{ metrics.BlackholeSink }

func (*dispatchDelay) AddSampleWithLabels(key []string, _ float32, _ []metrics.Label) {
	if slices.Contains(key, "dispatchLog") {
		time.Sleep(10 * time.Millisecond) // virtual time
	}
}

// delayDispatches affects all nodes of the process, so the test must not run in parallel with others.
func delayDispatches(t *testing.T) {
	t.Helper()
	_, err := metrics.NewGlobal(&metrics.Config{FilterDefault: true, TimerGranularity: time.Millisecond}, &dispatchDelay{})
	require.NoError(t, err)
	t.Cleanup(metrics.Shutdown)
}

// The library sends a promotion before it counts the responses of the new voter. While another voter is
// down, the majority depends on such a response.
func TestPromotionCommitsAfterEarlyResponse(t *testing.T) {
	delayDispatches(t)
	virtualtime.Run(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		c.WaitVoters(3)
		leader := c.WaitLeader()
		node := c.Node(leader)
		nonVoter := fmt.Sprint((leader + 1) % 3)
		otherVoter := (leader + 2) % 3

		demotion, err := node.ChangeMembers(context.Background(), consensus.MemberOp{Kind: consensus.MemberDemote, ID: nonVoter})
		require.NoError(t, err)
		waitUntil(c, "the demoted node keeps up", func() bool { return node.IsCaughtUp(nonVoter) })

		c.Kill(otherVoter)
		go node.Promote(nonVoter)

		waitUntil(c, "the promotion is committed", func() bool { return node.Members(context.Background()).Index > demotion })
	}, nil)
}
