package consensus_test

import (
	"testing"

	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/cluster/consensus/clustertest/memnet"
	"github.com/eider-dns/eider/cluster/consensus/clustertest/virtualtime"
)

// inVirtualTime runs a test in virtual time, in parallel with others.
func inVirtualTime(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	virtualtime.Run(t, test, nil)
}

// runInVirtualTime is like t.Run with inVirtualTime.
func runInVirtualTime(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { inVirtualTime(t, test) })
}

// startCluster starts a cluster in a network in memory. The test must run in virtual time.
func startCluster(t *testing.T, o clustertest.Options) *clustertest.Cluster {
	t.Helper()
	o.Network = memnet.New()
	return clustertest.Start(t, o)
}
