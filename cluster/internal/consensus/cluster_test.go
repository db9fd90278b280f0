package consensus_test

import (
	"context"
	"crypto/rand"
	"testing"

	"go.uber.org/goleak"

	"github.com/eider-dns/eider/cluster/clustertest"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/store/record"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// newChange returns a change that adds a record, with a random ID.
func newChange() record.Change {
	c := record.Change{
		Ops: []record.Op{record.AddOp("", record.MustName("a.test."), record.TypeA, 60, []byte{127, 0, 0, 1})},
	}
	rand.Read(c.ID[:])
	return c
}

func TestProposeOnEachNode(t *testing.T) { inVirtualTime(t, testProposeOnEachNode) }

func testProposeOnEachNode(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	c.WaitLeader()
	for i := range 3 {
		x := newChange()
		results, err := c.Node(i).Propose(context.Background(), []record.Change{x})
		if err != nil || len(results) != 1 || results[0].Status != record.OK {
			t.Fatalf("at node %d: %v, %v", i, results, err)
		}
		if !c.Ledger(i).Has(x.ID) {
			t.Errorf("node %d responded before it applied the change", i)
		}
	}
}

// defaultTimeouts are the default timeouts, for measurements.
var defaultTimeouts = func() config.Timeouts {
	timeouts := config.Default().Timeouts
	timeouts.Propose = clustertest.Patience
	return timeouts
}()
