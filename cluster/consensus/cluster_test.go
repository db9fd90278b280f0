package consensus_test

import (
	"context"
	"crypto/rand"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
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

// waitUntil waits until a condition holds.
func waitUntil(c *clustertest.Cluster, what string, holds func() bool) {
	c.Until(what, func() error {
		if !holds() {
			return errors.New("not yet")
		}
		return nil
	})
}

// onAllNodes calls an action of the cluster, such as Kill, for each configured node.
func onAllNodes(c *clustertest.Cluster, action func(i int)) {
	for i := range c.Config.Nodes {
		action(i)
	}
}

// restartEmpty kills node i, and starts it with an empty disk.
func restartEmpty(c *clustertest.Cluster, i int) {
	c.Kill(i)
	c.Wipe(i)
	c.Restart(i)
}

func TestProposeOnEachNode(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{})
		c.WaitLeader()

		for i := range 3 {
			change := newChange()

			results, err := c.Node(i).Propose(context.Background(), []record.Change{change})

			require.NoError(t, err, "at node %d", i)
			require.Len(t, results, 1, "at node %d", i)
			require.Equal(t, record.OK, results[0].Status, "at node %d", i)
			assert.True(t, c.Ledger(i).Has(change.ID), "node %d responded before it applied the change", i)
		}
	})
}

// defaultTimeouts are the default timeouts, for measurements.
var defaultTimeouts = func() config.Timeouts {
	timeouts := config.Default().Timeouts
	timeouts.Propose = clustertest.Patience
	return timeouts
}()
