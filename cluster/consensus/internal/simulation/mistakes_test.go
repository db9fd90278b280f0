package simulation

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/nodecerts"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/record"
)

// The steps of this file are mistakes of operators, and hosts that return.

func (s *simulation) must(errs ...error) {
	if err := errors.Join(errs...); err != nil {
		s.t.Helper()
		s.t.Fatal(err)
	}
}

// expect waits until a condition holds, for at most recoveryTime.
func (s *simulation) expect(condition string, holds func() bool) {
	for start := time.Now(); !holds(); s.wait(observeInterval) {
		if time.Since(start) > recoveryTime {
			s.t.Fatalf("not within %v: %s\n%s%s", recoveryTime, condition, s.describeNodes(), goroutines())
		}
	}
}

// volumes returns the directories of a host.
func (s *simulation) volumes(i int) []string {
	if dir := s.cluster.Config.Nodes[i].RaftDir; dir != "" {
		return []string{s.cluster.Dir(i), dir}
	}
	return []string{s.cluster.Dir(i)}
}

// mayLoseDisk reports whether the others can readmit a member.
func (s *simulation) mayLoseDisk(i int) bool { return !s.hosts[i].isVoter || s.voters() >= 3 }

// unmount hides a volume behind an empty directory, or behind another volume that is unmounted as well.
// The returned function mounts it again.
func (s *simulation) unmount(dir, instead string) (mount func()) {
	s.must(os.Rename(dir, dir+".volume"))
	if instead != "" {
		s.must(os.Symlink(instead+".volume", dir))
	}
	return func() { s.must(os.RemoveAll(dir), os.Rename(dir+".volume", dir)) }
}

// powerFailureWithWrongVolumes starts the hosts that have a raft_dir before one of their volumes is mounted, or
// with each other's logs. The other hosts return after that.
func (s *simulation) powerFailureWithWrongVolumes() {
	// A node that has created a second cluster rejoins only if its log proves that it has accepted no change.
	hosts := slices.DeleteFunc(s.members(), func(i int) bool { return len(s.volumes(i)) == 1 || s.clients.mayBeAlone[i].Load() })
	isSwapped := s.random.IntN(3) == 0 && len(hosts) > 1
	s.history.add("kill all nodes, and start %v with wrong volumes; swapped: %v", hosts, isSwapped)

	for i := range s.hosts {
		s.hosts[i].isStopped = s.hosts[i].isStopped || s.cluster.Node(i) != nil
		s.cluster.Kill(i)
	}

	var mounts []func()
	for k, i := range hosts {
		dir := pick(s.random, s.volumes(i)...)
		instead := ""
		if isSwapped {
			dir = s.volumes(i)[1]
			instead = s.volumes(hosts[(k+1)%len(hosts)])[1]
		}
		mounts = append(mounts, s.unmount(dir, instead))
	}

	for _, i := range hosts {
		// A node that lists only itself may have no sign of peers, and then does not start.
		if err := s.tryStart(i); err != nil {
			require.Equal(s.t, 1, s.hosts[i].listed, "start node %d: %v", i, err)
		}
	}

	s.wait(pick(s.random, time.Second, 10*time.Second))
	for _, i := range hosts {
		s.stop(i)
	}
	for _, mount := range mounts {
		mount()
	}
	s.startNodes()
}

// lateVolume starts one host before a volume is mounted. A leader may admit it in the meantime.
func (s *simulation) lateVolume() {
	i := pick(s.random, s.members()...)
	if !s.mayLoseDisk(i) || s.hosts[i].listed == 1 {
		return
	}
	s.becomeFragile()
	s.stop(i)
	dir := pick(s.random, s.volumes(i)...)
	s.history.add("start node %d without %s", i, filepath.Base(dir))
	s.hosts[i].mayNeedAdmission = true
	mount := s.unmount(dir, "")
	s.start(i)
	s.wait(pick(s.random, 100*time.Millisecond, time.Second, 10*time.Second))
	s.stop(i)
	mount()
	s.startSome([]int{i})
}

// loseStore deletes only the checkpoint of a node.
func (s *simulation) loseStore() {
	i := pick(s.random, s.members()...)
	if !s.mayLoseDisk(i) {
		return
	}
	s.becomeFragile()
	s.stop(i)
	s.history.add("start node %d without its store", i)
	s.hosts[i].mayNeedAdmission = true // a trimmed log is useless without the store
	s.must(os.Remove(filepath.Join(s.cluster.Dir(i), storeFile)))
	s.minServed[i].Store(raftlog.AppliedBefore(s.cluster.Dir(i)))
	s.start(i)
}

// revertDisk returns a node to a copy of its disk. That is outside the fault model unless all others have
// every change.
func (s *simulation) revertDisk() {
	i := pick(s.random, s.members()...)
	if !s.mayLoseDisk(i) {
		return
	}
	s.settle()
	s.stop(i)
	s.minServed[i].Store(0)
	for _, dir := range s.volumes(i) {
		s.must(os.CopyFS(dir+".copy", os.DirFS(dir)))
	}
	s.settle()
	s.stop(i)
	s.wait(5 * time.Second)
	s.history.add("revert the disk of node %d", i)
	for _, dir := range s.volumes(i) {
		s.must(os.RemoveAll(dir), os.Rename(dir+".copy", dir))
	}
	s.settle()
}

// readmitTwoWhileOneIsDown leaves a majority in which one voter knows only the old disks of the others.
func (s *simulation) readmitTwoWhileOneIsDown() {
	voters := s.voterHosts()
	if len(voters) != 5 {
		return
	}
	// The others find the cluster through node 0, so it stops last.
	slices.Reverse(voters)
	s.random.Shuffle(4, func(a, b int) { voters[a], voters[b] = voters[b], voters[a] })
	s.settle()
	s.wait(3 * time.Second)
	s.stop(voters[0])
	for _, i := range voters[1:3] {
		s.emptyNode(i)
		s.expect("the emptied node votes", func() bool { return s.isPromoted(i) })
		s.wait(5 * time.Second)
	}
	s.stop(voters[3])
	s.stop(voters[4])
	s.wait(5 * time.Second) // a leader would announce the new disks
	s.start(voters[0])
	s.expect("three of five voters accept a change", func() bool { return s.clients.probe(s.cluster.Node(voters[1])) == nil })
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// stray is a further host with the ID of a member: one that was replaced, or a clone. It must not count
// (observeStray).
type stray struct {
	of     int // the host whose ID it has
	config config.Config
	dir    string
	node   *consensus.Node // nil while it is switched off
	stop   func()
}

// copyHost returns a stray with a copy of the files of a stopped host.
func (s *simulation) copyHost(i int) *stray {
	h := &stray{of: i, config: *s.cluster.Config, dir: fmt.Sprint(s.cluster.Dir(i), "-stray", len(s.strays))}
	h.config.Nodes = slices.Clone(h.config.Nodes)
	own := &h.config.Nodes[i]
	s.must(os.CopyFS(h.dir, os.DirFS(s.cluster.Dir(i))))
	if own.RaftDir != "" {
		s.must(os.CopyFS(h.dir+"-log", os.DirFS(own.RaftDir)))
		own.RaftDir = h.dir + "-log"
	}
	s.strays = append(s.strays, h)
	return h
}

func (s *simulation) switchOn(h *stray) {
	own := h.config
	own.Nodes = slices.Clone(own.Nodes)
	self := own.Nodes[h.of]
	s.history.add("switch on the stray of node %d at %s", h.of, self.RaftLoc)
	s.configure(h.of, &own)
	m, err := openMachine(h.dir, nil)
	s.must(err)
	o := consensus.Options{ID: self.ID, Config: &own, StateMachine: m.StateMachine, Snapshots: m.Snapshots, Dir: h.dir}
	s.cluster.Connect(h.of, &o)
	o.Dial = func(_, address string, timeout time.Duration) (net.Conn, error) {
		return s.network.Dial(netip.MustParseAddrPort(self.RaftLoc).Addr(), address, timeout)
	}
	if own.TLS() {
		o.Keys, err = pki.Open(pki.Options{
			Self:  pki.Name{Cluster: own.Cluster, Role: pki.RoleNode, ID: self.ID},
			Files: pki.Files{CA: own.CAFile, Cert: self.CertFile, Key: self.KeyFile}, Look: clustertest.Patience,
		})
		s.must(err)
	}
	h.node, err = consensus.Open(context.Background(), o)
	s.must(err)
	h.stop = func() {
		s.must(h.node.Shutdown(context.Background()), m.Close())
		if o.Keys != nil {
			o.Keys.Close()
		}
		h.node = nil
	}
}

// switchOffStrays stops the strays of some hosts.
func (s *simulation) switchOffStrays(of ...int) {
	for _, h := range s.strays {
		if h.node != nil && slices.Contains(of, h.of) {
			h.stop()
		}
	}
}

// replaceHost moves an ID to an empty host. The old one is then switched on again, and its successor
// restarts. It keeps running during later steps.
func (s *simulation) replaceHost() {
	i := pick(s.random, s.members()...)
	if !s.mayLoseDisk(i) || s.hosts[i].listed == 1 {
		return
	}
	s.settle()
	s.stop(i)
	old := s.copyHost(i)
	s.move(i, s.newAddress())
	s.emptyNode(i)
	s.settle()
	s.wait(3 * time.Second)
	pick(s.random, s.heal, s.partition, s.isolateLeader, s.degradeLinks)()
	s.switchOn(old)
	s.stop(i)
	s.wait(pick(s.random, time.Second, 10*time.Second))
	s.startSome([]int{i})
}

// cloneHost starts a copy of a running node at another address.
func (s *simulation) cloneHost() {
	i := pick(s.random, s.members()...)
	s.settle()
	s.stop(i)
	clone := s.copyHost(i)
	clone.config.Nodes[i].RaftLoc = s.newAddress()
	s.settle()
	s.switchOn(clone)
	s.expect("the clone stops Raft", func() bool { return clone.node.Status().State == "failed" })
}

// removeAndRevoke removes a stopped node, revokes its certificate, and then switches it on again.
func (s *simulation) removeAndRevoke() {
	i := pick(s.random, s.members()...)
	if i < contacts {
		return
	}
	s.settle()
	s.wait(3 * time.Second)
	s.switchOffStrays(i)
	s.stop(i)
	s.hosts[i].isMember = false
	s.hosts[i].isStopped = false
	s.request(consensus.MemberOp{Kind: consensus.MemberRemove, ID: nodeID(i)})
	s.settle()
	if s.cluster.Config.TLS() {
		s.history.add("revoke the certificate of node %d", i)
		s.expect("the certificate is revoked", func() bool { return s.revoke(i) == nil })
	}
	s.start(i)
	s.expect("the removed node learns it", func() bool { return isClosed(s.cluster.Node(i).Removed()) })
	s.cluster.Kill(i)
}

func (s *simulation) revoke(i int) error {
	v := s.cluster.Machine(0).StateMachine.(machine).store.View()
	defer v.Close()
	selected, err := nodecerts.Select(v, nodeID(i), "")
	if err != nil {
		return err
	}
	change, err := nodecerts.Revoke(v, selected, nil, time.Now(), "root")
	if err != nil || len(change.Ops) == 0 {
		return err
	}
	_, err = s.cluster.Node(0).Propose(context.Background(), []record.Change{change})
	return errors.Join(err, errors.New("not confirmed yet"))
}

// recoverBehindPartition ends a run with two clusters. That is outside the fault model, so both must report it.
func (s *simulation) recoverBehindPartition() {
	others := slices.DeleteFunc(s.members(), func(i int) bool { return i == 0 })
	if s.voters() < 3 {
		return
	}
	s.history.add("recover node 0 behind a partition")
	s.separate([]int{0}, others)
	s.clients.mayBeAlone[0].Store(true)
	s.wait(10 * time.Second)
	s.expect("node 0 is recovered", func() bool {
		_, err := s.cluster.Node(0).Recover(context.Background(), true)
		return err == nil
	})
	s.wait(5 * time.Second)
	s.heal()
	isReported := func(i int) bool { return s.cluster.Node(i).Status().SecondCluster != "" }
	s.expect("both sides report the other", func() bool { return isReported(0) && slices.ContainsFunc(others, isReported) })
	for _, i := range s.members() {
		s.cluster.Kill(i) // they cannot be compared
	}
}
