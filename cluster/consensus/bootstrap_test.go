package consensus_test

import (
	"errors"
	"os"
	"testing"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
)

// If a node stops between storing Raft's term and its first entry, the next start completes the
// bootstrap.
func TestInterruptedBootstrapIsCompleted(t *testing.T) {
	inVirtualTime(t, testInterruptedBootstrapIsCompleted)
}

func testInterruptedBootstrapIsCompleted(t *testing.T) {
	c := startCluster(t, clustertest.Options{Nodes: 1, Late: 1})
	if err := os.MkdirAll(c.Dir(0), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := consensus.TermOnly(c.Dir(0), c.Config); err != nil {
		t.Fatal(err)
	}
	c.Restart(0)
	c.Until("the node is the leader", func() error {
		if !c.Node(0).IsLeader() {
			return errors.New(c.Node(0).Status().Reason)
		}
		return nil
	})
	propose(t, c.Node(0), 3)
}
