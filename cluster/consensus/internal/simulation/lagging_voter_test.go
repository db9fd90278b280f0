package simulation

import (
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest/memnet"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
)

// The other steps heal the cluster between two changes of members. Here, one voter stays behind across
// several. It then meets the disks that are as outdated as itself: those of replaced hosts, and empty
// ones. Together they may look like a majority, but they must elect no leader.

// lag is the way in which a voter stays behind.
type lag string

const (
	isStopped     lag = "is stopped"
	hasFullDisk   lag = "has a full disk" // its preallocated log still takes entries
	getsOnlyPolls lag = "gets only polls" // its link loses large packets
)

// pollMTU lets handshakes and polls pass, but not the entries of fillZone.
const pollMTU = 4000

// absence is the state of keepVoterBehind.
type absence struct {
	*simulation
	voter int
	lag   lag

	newest   int      // the host that was added last, or -1
	starved  []int    // emptied hosts that receive no entries
	replaced []*stray // switched off
}

func (s *simulation) keepVoterBehind() {
	if s.voters() < 3 {
		return
	}
	s.settle()
	s.switchOffStrays(s.members()...)
	s.wait(3 * time.Second)

	// The others find the cluster through node 0, so it stays current.
	a := &absence{simulation: s, newest: -1, lag: pick(s.random, isStopped, hasFullDisk, getsOnlyPolls)}
	a.voter = pick(s.random, s.voterHosts()[1:]...)
	s.expect("node 0 leads", func() bool { return s.cluster.Node(0).TransferLeadership(s.clients.ctx, nodeID(0)) == nil })

	a.fallBehind()
	for range pick(s.random, 2, 3, 4) {
		a.changeMembers()
	}
	a.missLastChange()
	a.meetOutdatedDisks()
}

func (s *simulation) voterHosts() []int {
	return s.hostsWith(func(h host) bool { return h.isMember && h.isVoter })
}

// blocker is a directory in place of the temporary file of the identity, which makes each write fail.
func (a *absence) blocker() string {
	return filepath.Join(a.cluster.Dir(a.voter), datadir.IdentityFile+".tmp")
}

func (a *absence) fallBehind() {
	a.history.add("node %d %s from now on", a.voter, a.lag)
	switch a.lag {
	case isStopped:
		a.stop(a.voter)
	case hasFullDisk:
		a.expect("the disk is full", func() bool { return os.Mkdir(a.blocker(), 0o700) == nil })
	case getsOnlyPolls:
		a.setLinks(a.members(), []int{a.voter}, memnet.Link{MTU: pollMTU})
		a.clients.fillZone(1)
		a.wait(time.Second)
	}
}

// current returns the voters that acknowledge entries.
func (a *absence) current() []int {
	return slices.DeleteFunc(a.voterHosts(), func(i int) bool {
		return (i == a.voter && a.lag != hasFullDisk) || slices.Contains(a.starved, i)
	})
}

// changeMembers makes one of the changes that the current voters can commit, and waits for it.
func (a *absence) changeMembers() {
	var choices []func()
	if unused := a.hostsWith(func(h host) bool { return !h.isUsed }); len(unused) > 0 && a.voters() < 5 {
		choices = append(choices, func() { a.addVoter(unused[0]) })
	}

	remaining := len(a.current()) - 1
	others := slices.DeleteFunc(a.current(), func(i int) bool { return i == 0 || i == a.voter })
	if remaining > (a.configuredVoters()-1)/2 && len(others) > 0 {
		i := pick(a.random, others...)
		isRemovable := i != a.newest && i >= contacts
		switch {
		case a.lag == getsOnlyPolls:
			choices = append(choices, func() { a.starve(i) })
		case isRemovable && len(a.replaced) > 0 && a.voters() > 3:
			choices = []func(){func() { a.remove(i) }} // so that fewer outdated disks are a majority
		default:
			choices = append(choices, func() { a.replace(i) }, func() { a.replace(i) })
		}
	}

	if len(choices) > 0 {
		pick(a.random, choices...)()
	}
}

func (a *absence) addVoter(i int) {
	a.cluster.Config.Nodes[i].Voter = true
	a.newest = i
	a.install(i)
	a.complete(consensus.MemberOp{Kind: consensus.MemberJoin, ID: nodeID(i), Vote: true})
	a.awaitVote(i)
}

// replace moves an ID to an empty host, and keeps the old one for later.
func (a *absence) replace(i int) {
	wasDemoted := a.demoteIfQuorumNeeds(i)

	a.stop(i)
	a.replaced = append(a.replaced, a.copyHost(i))
	a.move(i, a.newAddress())
	a.emptyNode(i)

	if wasDemoted {
		a.awaitAdmission(i)
		a.complete(consensus.MemberOp{Kind: consensus.MemberPromote, ID: nodeID(i)})
	}
	a.awaitVote(i)
}

// starve empties a node, which is then admitted, but does not catch up.
func (a *absence) starve(i int) {
	wasDemoted := a.demoteIfQuorumNeeds(i)

	a.starved = append(a.starved, i)
	a.stop(i)
	a.setLinks(a.members(), []int{i}, memnet.Link{MTU: pollMTU})
	a.emptyNode(i)
	a.awaitAdmission(i)

	if wasDemoted { // it becomes a voter only when it has caught up, after the absence
		a.complete(consensus.MemberOp{Kind: consensus.MemberPromote, ID: nodeID(i)})
	}
	a.wait(3 * time.Second)
}

// demoteIfQuorumNeeds prepares the loss of a current voter, and reports whether it had to demote it.
//
// If one of four voters lags, the loss of a second leaves no quorum. The leader could still remove the lost
// disk, since the other two are a majority of three, but only until it steps down. Raft does not promise that.
func (a *absence) demoteIfQuorumNeeds(i int) bool {
	if len(a.current())-1 > a.configuredVoters()/2 {
		return false
	}

	a.complete(consensus.MemberOp{Kind: consensus.MemberDemote, ID: nodeID(i)})
	return true
}

// configuredVoters returns the number of voters in the leader's configuration.
func (a *absence) configuredVoters() int { return a.voters() - len(a.starved) }

// awaitAdmission waits until the leader has replaced the disk of an emptied node. An earlier promotion could
// apply to the lost disk.
func (a *absence) awaitAdmission(i int) {
	a.expect("the emptied node is admitted", func() bool { return a.cluster.Node(i).Status().State == "follower" })
}

func (a *absence) remove(i int) {
	a.complete(consensus.MemberOp{Kind: consensus.MemberRemove, ID: nodeID(i)})
	a.hosts[i].isMember = false
	a.cluster.Kill(i) // only now, since the quorum for fencing its disk may need it
}

// complete repeats an operation at node 0 until it succeeds.
func (a *absence) complete(op consensus.MemberOp) {
	a.history.add("%s node %s", op.Kind, op.ID)
	a.expect("the members change", func() bool {
		_, err := a.cluster.Node(0).ChangeMembers(a.clients.ctx, op)
		return err == nil || a.hasTakenEffect(op)
	})
}

// hasTakenEffect reports whether a node has joined or left as requested. An attempt that fails with an
// unknown outcome may achieve that, and each repetition is then refused.
func (a *absence) hasTakenEffect(op consensus.MemberOp) bool {
	isMember := slices.ContainsFunc(knownMembers(a.cluster.Node(0)).Nodes, func(m consensus.Member) bool { return m.ID == op.ID && m.In })
	if isMember {
		return op.Kind == consensus.MemberJoin
	}
	return op.Kind == consensus.MemberRemove
}

func (a *absence) awaitVote(i int) {
	a.expect("the new disk votes", func() bool { return a.isPromoted(i) })
	a.wait(2 * time.Second)
}

// isPromoted reports whether a new disk has become a voter. Until it has caught up, it passes through
// configurations in which its predecessor votes, so the status must be read second.
func (s *simulation) isPromoted(i int) bool {
	n := s.cluster.Node(i)
	return isClosed(n.CaughtUp()) && n.Status().Voter
}

// missLastChange lets the others acknowledge a change that the lagging voter lacks.
func (a *absence) missLastChange() {
	switch a.lag {
	case isStopped:
		if a.random.IntN(3) > 0 {
			a.catchUpBriefly()
		}
	case hasFullDisk:
		a.stop(a.voter)
		a.must(os.Remove(a.blocker()))
	}
	a.expect("the current voters accept a change", func() bool { return a.clients.addName(a.cluster.Node(0)) == nil })
}

// catchUpBriefly kills the voter as soon as it has the entries, which is usually before the next poll.
func (a *absence) catchUpBriefly() {
	a.history.add("start node %d, and kill it when it has caught up", a.voter)
	index := a.cluster.Node(0).Applied()
	a.start(a.voter)
	for start := time.Now(); a.cluster.Node(a.voter).Applied() < index && time.Since(start) < recoveryTime; {
		time.Sleep(5 * time.Millisecond)
	}
	a.hosts[a.voter].isStopped = true
	a.cluster.Kill(a.voter)
}

// meetOutdatedDisks runs only the disks that lack the last change. The checks of wait find a leader among them.
func (a *absence) meetOutdatedDisks() {
	for _, i := range a.members() {
		if i != a.voter && !slices.Contains(a.starved, i) {
			a.history.add("kill node %d", i)
			a.hosts[i].isStopped = true
			a.cluster.Kill(i)
		}
	}

	// The links stay as they are, since healing them would deliver the entries that are on their way.
	if a.hosts[a.voter].isStopped {
		a.history.add("start node %d", a.voter)
		a.start(a.voter)
	}
	for _, h := range a.replaced {
		a.switchOn(h)
	}
	a.wait(20 * time.Second)

	a.switchOffStrays(a.hostsWith(func(h host) bool { return h.isUsed })...)
	a.settle()
}
