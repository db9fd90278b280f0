package simulation

import (
	"os"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest/memnet"
)

// steps are equally likely. One that does not apply does nothing.
var steps = []func(*simulation){
	(*simulation).partition,
	(*simulation).isolateLeader,
	(*simulation).isolateLeadersInTurn,
	(*simulation).degradeLinks,
	(*simulation).degradeLinks,
	(*simulation).heal,
	(*simulation).heal,
	(*simulation).stopNode,
	(*simulation).startNodes,
	(*simulation).killAll,
	(*simulation).emptyDirectory,
	(*simulation).longAbsence,
	(*simulation).fillZone,
	(*simulation).loadZone,
	(*simulation).transferLeadership,
	(*simulation).addMember,
	(*simulation).changeMember,
	(*simulation).changeAddresses,
	(*simulation).swapAddresses,
	(*simulation).powerFailureWithWrongVolumes,
	(*simulation).lateVolume,
	(*simulation).loseStore,
	(*simulation).revertDisk,
	(*simulation).readmitTwoWhileOneIsDown,
	(*simulation).keepVoterBehind,
	(*simulation).replaceHost,
	(*simulation).cloneHost,
	(*simulation).removeAndRevoke,
}

func (s *simulation) setLinks(from, to []int, l memnet.Link) {
	for _, a := range from {
		for _, b := range to {
			if a != b {
				s.network.SetLink(s.ip(a), s.ip(b), l)
			}
		}
	}
}

func (s *simulation) separate(a, b []int) {
	s.setLinks(a, b, memnet.Link{IsDown: true})
	s.setLinks(b, a, memnet.Link{IsDown: true})
}

// split divides the members into two random groups.
func (s *simulation) split() (a, b []int) {
	all := s.members()
	s.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	at := 1 + s.random.IntN(len(all)-1)
	return all[:at], all[at:]
}

func (s *simulation) partition() {
	a, b := s.split()
	s.history.add("separate %v from %v", a, b)
	s.separate(a, b)
}

func (s *simulation) isolateLeader() {
	leaders := slices.DeleteFunc(s.members(), func(i int) bool { return s.cluster.Node(i) == nil || !s.cluster.Node(i).IsLeader() })
	s.history.add("isolate the leader %v", leaders)
	s.separate(leaders, s.members())
}

func (s *simulation) isolateLeadersInTurn() {
	for range 6 {
		s.isolateLeader()
		s.wait(pick(s.random, time.Second, 2*time.Second))
		s.heal()
		s.wait(time.Second)
	}
}

// degradeLinks affects only one direction.
func (s *simulation) degradeLinks() {
	from, to := s.split()
	from = from[:1+s.random.IntN(len(from))]
	link := pick(s.random, []memnet.Link{{IsDown: true}, {MTU: 1200}, {Delay: 400 * time.Millisecond}, {Rate: 16_000}}...)
	s.history.add("set the links from %v to %v to %+v", from, to, link)
	s.setLinks(from, to, link)
}

func (s *simulation) heal() {
	s.history.add("heal the network")
	s.network.Heal()
}

func (s *simulation) stopNode() { s.stop(pick(s.random, s.members()...)) }

func (s *simulation) stop(i int) {
	s.hosts[i].isStopped = true
	if s.random.IntN(2) == 0 {
		s.history.add("stop node %d", i)
		s.cluster.Stop(i)
	} else {
		s.history.add("kill node %d", i)
		s.cluster.Kill(i)
	}
}

func (s *simulation) startNodes() {
	for _, i := range s.hostsWith(func(h host) bool { return h.isUsed && h.isStopped }) {
		s.history.add("start node %d", i)
		s.start(i)
	}
}

func (s *simulation) killAll() {
	s.history.add("kill all members")
	for _, i := range s.members() {
		s.hosts[i].isStopped = true
		s.cluster.Kill(i)
	}
	s.startNodes()
}

// becomeFragile waits until the cluster has recovered from the previous step that called it.
func (s *simulation) becomeFragile() {
	if s.isFragile {
		s.settle()
	}
	s.isFragile = true
}

func (s *simulation) emptyDirectory() {
	i := pick(s.random, 0, pick(s.random, s.members()...)) // the first node may have a special configuration
	if s.mayLoseDisk(i) {
		s.becomeFragile()
		s.emptyNode(i)
	}
}

// emptyNode starts a node with an empty data directory. Its raft_dir may keep the old log.
func (s *simulation) emptyNode(i int) {
	s.switchOffStrays(i) // an ID without a stored address goes to the first host that asks
	// Until a peer reaches it, a node that lists only itself cannot know that it has been a member.
	mayBeAlone := s.hosts[i].listed == 1
	var applied uint64
	if n := s.cluster.Node(i); n != nil && !mayBeAlone {
		applied = n.Applied()
	}
	s.stop(i)
	s.minServed[i].Store(applied)
	emptied := s.volumes(i)
	if !mayBeAlone && s.random.IntN(2) == 0 {
		emptied = emptied[:1]
	}
	s.history.add("start node %d with %d empty directories", i, len(emptied))
	for _, dir := range emptied {
		s.must(os.RemoveAll(dir))
	}
	s.clients.mayBeAlone[i].Store(mayBeAlone)
	s.start(i)
}

func (s *simulation) longAbsence() {
	s.heal()
	s.startNodes()
	s.stopNode()
	s.wait(3 * time.Second)
	s.fillZone()
	s.wait(pick(s.random, 10*time.Second, 90*time.Second))
	s.startNodes()
}

func (s *simulation) fillZone() {
	parts := pick(s.random, 3, 10)
	s.history.add("fill a new zone in %d changes", parts)
	s.clients.fillZone(parts)
}

func (s *simulation) loadZone() {
	parts := pick(s.random, 1, 6)
	s.history.add("load a zone in %d changes", parts)
	s.clients.loadZone(parts)
}

func (s *simulation) transferLeadership() {
	to := pick(s.random, s.members()...)
	s.history.add("transfer leadership to node %d", to)
	s.clients.transferLeadership(nodeID(to))
}

// addMember adds the node of an unused host, or replaces a member by it.
func (s *simulation) addMember() {
	unused := s.hostsWith(func(h host) bool { return !h.isUsed })
	if len(unused) == 0 {
		return
	}
	s.becomeFragile()
	i := unused[0]
	old := pick(s.random, s.members()...)
	op := consensus.MemberOp{Kind: consensus.MemberJoin, ID: nodeID(i), Vote: s.cluster.Config.Nodes[i].Voter}
	if op.Vote && old >= contacts {
		op.By = nodeID(old)
		s.hosts[old].isMember = false
	}
	s.install(i)
	s.request(op)
}

func (s *simulation) changeMember() {
	i := pick(s.random, s.members()...)
	if i < contacts {
		return
	}
	s.becomeFragile()
	h := &s.hosts[i]
	op := consensus.MemberOp{ID: nodeID(i)}

	switch {
	case s.random.IntN(2) == 0 || s.cluster.Config.Nodes[i].Witness:
		op.Kind = consensus.MemberRemove
		h.isMember = false
	case h.isVoter:
		op.Kind = consensus.MemberDemote
		h.isVoter = false
	default:
		op.Kind = consensus.MemberPromote
		h.isVoter = true
	}

	s.request(op)
}

// request attempts a change of members under the current faults.
func (s *simulation) request(op consensus.MemberOp) {
	s.history.add("%s node %s (replaces: %q)", op.Kind, op.ID, op.By)
	if err := s.clients.changeMembers(op); err != nil {
		s.history.add("  failed: %v", err)
		s.unfinished = &op
	}
}
