package consensus_test

import (
	"errors"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/store/record"
)

func TestSlowDisksElectAndKeepALeader(t *testing.T) {
	inVirtualTime(t, testSlowDisksElectAndKeepALeader)
}

func testSlowDisksElectAndKeepALeader(t *testing.T) {
	const timeout = 400 * time.Millisecond
	c := startCluster(t, clustertest.Options{
		Tuning: consensus.Tuning{WriteDelay: timeout * 5 / 4, StallAfter: clustertest.Patience},
		Timeouts: config.Timeouts{
			Propose: clustertest.Patience, Heartbeat: timeout, Election: timeout, LeaderLease: timeout, Commit: 50 * time.Millisecond,
		},
	})
	c.Kill(c.WaitLeader())
	c.Until("a leader commits several changes in one term", func() error {
		leader := c.Node(c.WaitLeader())
		term := leader.Status().Term
		for range 4 {
			if _, err := leader.Propose(t.Context(), []record.Change{newChange()}); err != nil {
				return err
			}
		}
		if leader.Status().Term != term {
			return errors.New("there was another election")
		}
		return nil
	})
}
