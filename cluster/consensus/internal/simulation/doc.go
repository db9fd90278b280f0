// Package simulation tests clusters with the real store and state machine under random faults, in
// virtual time. It has only tests.
//
// A seed fixes how the cluster is founded, the configuration of each node, and the steps. It does not
// fix the scheduling of goroutines, the delays of packets or Raft's timers, so a failure may need
// several runs of its seed:
//
//	go test ./cluster/consensus/internal/simulation -seed 17 -seeds 1 -count 20
//
// With -lagging, each seed only keeps a voter behind across changes of the members.
// With -founding, it only founds a cluster from a list of nodes, of which some may be absent at first.
// With -v and EIDER_TEST_LOG=1, the nodes log.
package simulation
