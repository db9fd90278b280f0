package simulation

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"runtime/pprof"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
)

const (
	observeInterval = 250 * time.Millisecond
	// recoveryTime is the time within which a cluster must be healthy once the faults have ended.
	recoveryTime = time.Minute
	// maxStaleness is the age of data that counts as current.
	maxStaleness = 3 * time.Second
)

// wait lets time pass, and observes the nodes.
func (s *simulation) wait(d time.Duration) {
	for ; d > 0; d -= observeInterval {
		time.Sleep(min(d, observeInterval))
		s.observeAll()
	}
}

func (s *simulation) observeAll() {
	for i := range s.hosts {
		if n := s.cluster.Node(i); n != nil {
			s.observe(i, n)
		}
	}
	for _, h := range s.strays {
		s.observeStray(h)
	}
}

// observe checks what must hold in spite of the faults, and restarts a node that asks for it.
func (s *simulation) observe(i int, n *consensus.Node) {
	select {
	case <-n.RestartRequired():
		s.history.add("  node %d asks for a restart", i)
		s.cluster.Stop(i)
		s.start(i)
		return
	default:
	}

	status := n.Status()
	require.Zero(s.t, status.Diverged, "node %d has diverged", i)
	if status.State != "leader" || s.clients.mayBeAlone[i].Load() {
		return
	}

	founding := knownMembers(n).Founding
	if founding != "" && s.founding != "" {
		require.Equal(s.t, s.founding, founding, "node %d leads a second cluster", i)
	}

	if again := n.Status(); again.State != status.State || again.Term != status.Term {
		return // Status does not read both at once
	}
	if other, ok := s.leaders[status.Term]; ok {
		require.Equal(s.t, other, status.ID, "the leader of term %d", status.Term)
	}
	if s.leaders[status.Term] == "" {
		s.history.add("  node %d leads term %d with %d voters", i, status.Term, status.Voters)
	}

	s.leaders[status.Term] = status.ID
	s.checkComplete(i, status)
}

// checkComplete checks that a leader has the changes that were acknowledged in earlier terms. If it has
// the last of them, its log has all.
func (s *simulation) checkComplete(i int, leader consensus.Status) {
	last := s.clients.lastBefore(leader.Term)
	if last.index == 0 {
		return
	}

	hasOtherEntry := leader.Applied >= last.index && !s.clients.hasName(i, last.name)
	if leader.LastIndex < last.index || hasOtherEntry {
		s.t.Fatalf("node %d leads term %d without %s, which was acknowledged at index %d by term %d\n%s",
			i, leader.Term, last.name, last.index, last.term, s.describeNodes())
	}
}

// knownMembers returns the members as n has applied them.
func knownMembers(n *consensus.Node) consensus.Members {
	ctx, cancel := context.WithCancel(context.Background())
	cancel() // so that it does not wait for the leader
	return n.Members(ctx)
}

// settle ends all faults, and waits until the intended members form one healthy cluster.
func (s *simulation) settle() {
	s.heal()
	s.startNodes()
	leaving := s.hostsWith(func(h host) bool { return h.isUsed && !h.isMember })
	s.history.add("wait until the cluster is healthy")
	for start := time.Now(); ; s.wait(observeInterval) {
		err := s.checkHealth()
		if err == nil {
			break
		}

		s.emptyEvictedHosts()
		if s.unfinished != nil {
			err = errors.Join(err, s.repeatUnfinished())
		}
		if time.Since(start) > recoveryTime {
			s.t.Fatalf("%v after the last fault: %v\n%s%s", recoveryTime, err, s.describeNodes(), goroutines())
		}
	}
	for _, i := range leaving {
		s.cluster.Kill(i) // startNodes skips it, since it is not marked as stopped
	}
	for i := range s.hosts {
		s.clients.mayBeAlone[i].Store(false)
		s.hosts[i].mayNeedAdmission = false
		s.hosts[i].isEvicted = false
	}
	s.isFragile = false
	s.unfinished = nil
}

// repeatUnfinished repeats the failed change of members at a member that has a leader. A node that waits
// to join, or has left, fails only after requestTimeout, so random nodes could use up the recovery time.
func (s *simulation) repeatUnfinished() error {
	for _, i := range s.members() {
		n := s.cluster.Node(i)
		if !n.HasLeader() || s.clients.mayBeAlone[i].Load() {
			continue
		}

		ctx, cancel := context.WithTimeout(s.clients.ctx, requestTimeout)
		_, err := n.ChangeMembers(ctx, *s.unfinished)
		cancel()
		if err == nil {
			s.history.add("  node %d has repeated the change of members", i)
			s.unfinished = nil
		}
		return err
	}
	return errors.New("no member has a leader to repeat the change of members")
}

func (s *simulation) checkHealth() error {
	want := map[string]bool{}
	for _, i := range s.members() {
		want[nodeID(i)+" at "+s.address(i)] = s.hosts[i].isVoter
	}
	if s.founding == "" && s.cluster.Node(0).HasLeader() { // before its admission, it may report a founding of zeros
		s.founding = knownMembers(s.cluster.Node(0)).Founding
	}
	for _, i := range s.members() {
		n := s.cluster.Node(i)
		members := knownMembers(n)
		status := n.Status()
		got := map[string]bool{}
		for _, m := range members.Nodes {
			if m.In {
				got[m.ID+" at "+m.Address] = m.Voter
			}
		}
		age, ok := status.Staleness()
		switch {
		case members.Founding == "" || status.ClusterLevel != consensus.FeatureLevel:
			return fmt.Errorf("node %d is in no cluster", i)
		case members.Founding != s.founding:
			return fmt.Errorf("node %d is in a second cluster", i)
		case !maps.Equal(got, want) || status.Voter != s.hosts[i].isVoter:
			return fmt.Errorf("node %d knows the members and votes %v, want %v", i, got, want)
		case !ok || age > maxStaleness || !isClosed(n.CaughtUp()):
			return fmt.Errorf("node %d is stale", i)
		}
	}
	for _, i := range s.members() {
		if err := s.clients.probe(s.cluster.Node(i)); err != nil {
			return fmt.Errorf("a change fails at node %d: %w", i, err)
		}
	}
	return nil
}

// describeNodes returns what each running node knows. With the steps, that suffices to write a fixed test.
func (s *simulation) describeNodes() string {
	var text strings.Builder
	for i := range s.hosts {
		if n := s.cluster.Node(i); n != nil {
			fmt.Fprintf(&text, "node %d: %s", i, describeNode(n, s.cluster.Dir(i)))
		}
	}
	for _, h := range s.strays {
		if h.node != nil {
			fmt.Fprintf(&text, "stray of node %d: %s", h.of, describeNode(h.node, h.dir))
		}
	}
	return text.String()
}

func describeNode(n *consensus.Node, dir string) string {
	st := n.Status()
	id, _ := datadir.ReadIdentity(filepath.Join(dir, datadir.IdentityFile)) // it may have none

	var text strings.Builder
	fmt.Fprintf(&text, "disk %.8s at %s, admitted at %d, %s %q, leader %q, term %d, log %d to %d of term %d, applied %d\n",
		st.Incarnation, st.Address, id.AdmittedAt, st.State, st.Reason, st.Leader,
		st.Term, st.FirstIndex, st.LastIndex, st.LastTerm, st.Applied)
	for _, m := range knownMembers(n).Nodes {
		if m.In {
			fmt.Fprintf(&text, "  member %s at %s, voter=%v, listed disk %.8s\n", m.ID, m.Address, m.Voter, id.Nodes[m.ID])
		}
	}
	return text.String()
}

func goroutines() string {
	var text strings.Builder
	pprof.Lookup("goroutine").WriteTo(&text, 1)
	return text.String()
}
