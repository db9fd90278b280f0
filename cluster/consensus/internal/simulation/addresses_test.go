package simulation

import (
	"fmt"
	"net/netip"
)

func (s *simulation) address(i int) string { return s.cluster.Config.Nodes[i].RaftLoc }

func (s *simulation) ip(i int) netip.Addr { return netip.MustParseAddrPort(s.address(i)).Addr() }

// changeAddresses gives one, two or all members an unused address.
func (s *simulation) changeAddresses() {
	moved := s.stopSome(pick(s.random, 1, 2, hostCount))
	for _, i := range moved {
		s.move(i, s.newAddress())
	}
	s.startSome(moved)
}

func (s *simulation) newAddress() string {
	s.newAddresses++
	return fmt.Sprintf("127.0.2.%d:4321", s.newAddresses)
}

// swapAddresses gives each of two or all members the address of the next.
func (s *simulation) swapAddresses() {
	moved := s.stopSome(pick(s.random, 2, 2, hostCount))
	s.switchOffStrays(moved...) // an ID without a stored address goes to the first host that asks
	free := s.address(moved[len(moved)-1])
	for _, i := range moved {
		previous := s.address(i)
		s.move(i, free)
		free = previous
	}
	s.startSome(moved)
}

// stopSome stops up to count members, and returns them.
func (s *simulation) stopSome(count int) (stopped []int) {
	s.becomeFragile() // a node without its data could find no peer
	members := s.members()
	for _, k := range s.random.Perm(len(members))[:min(count, len(members))] {
		s.stop(members[k])
		stopped = append(stopped, members[k])
	}
	return stopped
}

// startSome starts the nodes, but sometimes leaves the first to a later step.
func (s *simulation) startSome(nodes []int) {
	for _, i := range nodes[pick(s.random, 0, 0, 1):] {
		s.history.add("start node %d", i)
		s.start(i)
	}
}

func (s *simulation) move(i int, address string) {
	s.history.add("move node %d to %s", i, address)
	s.cluster.Move(i, address)
}
