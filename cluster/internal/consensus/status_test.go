package consensus_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/eider-dns/eider/cluster/clustertest"
)

func TestClusterStatusListsAll(t *testing.T) { inVirtualTime(t, testClusterStatusListsAll) }

func testClusterStatusListsAll(t *testing.T) {
	c := startCluster(t, clustertest.Options{Report: func(i int) func() []byte {
		return func() []byte { return []byte{byte('a' + i)} }
	}})
	at := follower(c)
	propose(t, c.Node(at), 1)
	c.WaitEqual()
	stopped := (at + 1) % 3
	c.Kill(stopped)
	c.WaitLeader()
	c.Until("the status includes all nodes", func() error { // a busy node may respond late once
		list := c.Node(at).ClusterStatus(context.Background())
		if len(list) != 3 {
			return fmt.Errorf("%d nodes", len(list))
		}
		for i, s := range list {
			if i == stopped {
				if s.Reachable || s.Error == "" {
					return fmt.Errorf("node %d is stopped: %+v", i, s)
				}
				continue
			}
			if !s.Reachable || string(s.Report) != string(rune('a'+i)) || s.Status.Applied == 0 {
				return fmt.Errorf("node %d: %+v", i, s)
			}
		}
		return nil
	})
	c.Restart(stopped)
}
