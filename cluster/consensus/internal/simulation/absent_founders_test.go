package simulation

import (
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/consensus"
)

// foundWithMajority starts the listed hosts in an order, but at first only a majority of the voters.
// Faults and further starts then hit the first entries. The cluster must reach the latest feature
// level, and accept changes, before the remaining hosts start.
func (s *simulation) foundWithMajority(order []int) {
	listedVoters := 0
	for _, i := range order {
		if s.cluster.Config.Nodes[i].Voter {
			listedVoters++
		}
	}

	absent := order
	installNext := func() {
		if len(absent) > 0 {
			s.history.add("start node %d for the first time", absent[0])
			s.install(absent[0])
			absent = absent[1:]
		}
	}
	for s.voters() <= listedVoters/2 {
		installNext()
	}

	for range pick(s.random, 0, 3, 8) {
		s.waitForIndex(1 + s.random.Uint64N(uint64(len(order))+4)) // up to the founding
		pick(s.random, s.isolateLeader, s.partition, s.degradeLinks, s.stopNode, s.killAll, s.startNodes, s.heal, installNext)()
		s.observeAll()
	}

	s.heal()
	s.startNodes()
	for _, i := range s.members() {
		n := s.cluster.Node(i)
		s.expect("node "+nodeID(i)+" accepts a change", func() bool { return s.clients.probe(n) == nil })
		if level := n.ClusterLevel(); level != consensus.FeatureLevel {
			s.t.Fatalf("node %d has accepted a change at feature level %d\n%s", i, level, s.describeNodes())
		}
	}

	for len(absent) > 0 {
		installNext()
		s.wait(pick(s.random, 0, 100*time.Millisecond, 2*time.Second))
	}
}

// waitForIndex returns as soon as the log of any node reaches an index. It gives up after a few
// seconds, since the faults may prevent that.
func (s *simulation) waitForIndex(index uint64) {
	hasReached := func(i int) bool {
		n := s.cluster.Node(i)
		return n != nil && n.Status().LastIndex >= index
	}
	for start := time.Now(); time.Since(start) < 4*time.Second && !slices.ContainsFunc(s.members(), hasReached); {
		time.Sleep(time.Millisecond)
	}
}
