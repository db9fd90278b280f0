package simulation

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// A stray may take the place of a member in one situation. To readmit a node that has lost its log, the
// leader removes its ID, and then adds it again. If the leader steps down in between, the ID has no stored
// address, and the next leader gives it to the first host that asks. If that is a stray, the intended host
// is *evicted*. The operator then follows the manual: stop the stray, and empty the host that is refused.

// vacancy is the latest period in which an ID was absent from the committed configuration.
type vacancy struct {
	term     uint64 // of the entry that removed the ID; 0: there was no such period
	filledAt string // address with which the ID was added again; "": it is still absent
}

// vacancies follows the committed configurations. It is safe for concurrent use.
type vacancies struct {
	mu     sync.Mutex
	index  uint64 // of the latest configuration
	latest [hostCount]vacancy
}

// record takes the entries that any node applies. It ignores those that it has seen before.
func (v *vacancies) record(entries []*raft.Log) {
	v.mu.Lock()
	defer v.mu.Unlock()

	for _, entry := range entries {
		if entry.Type != raft.LogConfiguration || entry.Index <= v.index {
			continue
		}
		v.index = entry.Index

		addresses := map[string]string{}
		for _, server := range raft.DecodeConfiguration(entry.Data).Servers {
			addresses[string(server.ID)], _ = raftlog.Split(server.Address)
		}

		for i, previous := range v.latest {
			address, isPresent := addresses[nodeID(i)]
			if previous.term != 0 && previous.filledAt == "" {
				v.latest[i].filledAt = address
			} else if !isPresent {
				v.latest[i] = vacancy{term: entry.Term}
			}
		}
	}
}

// wasOpenTo reports whether a leader before a term has removed the ID of host i, and no other address has
// received it since.
func (v *vacancies) wasOpenTo(i int, address string, term uint64) bool {
	v.mu.Lock()
	defer v.mu.Unlock()

	latest := v.latest[i]
	isFromEarlierTerm := latest.term != 0 && latest.term < term
	isFirst := latest.filledAt == "" || latest.filledAt == address // the addition may not be committed yet
	return isFromEarlierTerm && isFirst
}

// observeStray fails the test if a stray has a leader, unless it has received an ID without an address.
func (s *simulation) observeStray(h *stray) {
	if h.node == nil || !h.node.HasLeader() {
		return
	}

	status := h.node.Status()
	if !s.hosts[h.of].mayNeedAdmission || !s.vacancies.wasOpenTo(h.of, status.Address, status.Term) {
		s.t.Fatalf("a stray has taken the place of node %d\n%s", h.of, s.describeNodes())
	}

	s.history.add("  the stray at %s has received the vacant ID %d; switch it off", status.Address, h.of)
	s.switchOffStrays(h.of)
	s.hosts[h.of].isEvicted = true
}

// emptyEvictedHosts empties each evicted host that the leader refuses. Unlike emptyNode, it does not
// use s.random, since an eviction must not change the later steps.
func (s *simulation) emptyEvictedHosts() {
	for _, i := range s.hostsWith(func(h host) bool { return h.isEvicted }) {
		if !s.cluster.Node(i).Status().IsReplaced {
			continue
		}

		s.history.add("  node %d is refused; empty it", i)
		s.hosts[i].isEvicted = false
		s.cluster.Kill(i)
		for _, dir := range s.volumes(i) {
			s.must(os.RemoveAll(dir))
		}
		s.start(i)
	}
}

func TestOnlyAnInterruptedAdmissionOpensAnID(t *testing.T) {
	const host, stray = "127.0.2.1:4321", "127.0.1.0:4321"
	type step struct {
		term    uint64
		address string // of node 0; "": it is absent
	}

	for _, tt := range []struct {
		rule  string
		steps []step
		want  bool
	}{
		{"never removed", []step{{1, host}}, false},
		{"moved to the stray", []step{{1, host}, {3, stray}}, false},
		{"removed and added by one leader", []step{{1, host}, {3, ""}, {3, stray}}, false},
		{"readmitted before", []step{{1, host}, {2, ""}, {3, host}, {3, stray}}, false},
		{"removed again by this leader", []step{{2, ""}, {3, host}, {3, ""}}, false},
		{"removed by an earlier leader", []step{{1, host}, {2, ""}, {3, ""}}, true},
		{"added by the next leader", []step{{1, host}, {2, ""}, {3, stray}}, true},
	} {
		var entries []*raft.Log
		for i, step := range tt.steps {
			var c raft.Configuration
			if step.address != "" {
				c.Servers = []raft.Server{{ID: "0", Address: raft.ServerAddress(step.address)}}
			}
			entry := &raft.Log{Index: uint64(i + 1), Term: step.term, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(c)}
			entries = append(entries, entry)
		}

		var v vacancies
		v.record(entries)
		v.record(entries[:len(entries)-1]) // a node that lags
		if got := v.wasOpenTo(0, stray, 3); got != tt.want {
			t.Errorf("%s: open to the stray in term 3: %v, want %v", tt.rule, got, tt.want)
		}
	}
}

// Random steps rarely interrupt an admission while a stray runs.
func TestEvictedHostGetsItsIDBack(t *testing.T) {
	const seedOfThreeVoters = 7202
	s := &simulation{random: rand.New(rand.NewPCG(seedOfThreeVoters, 0))}
	s.simulate(t, func() {
		s.found()
		defer s.clients.stop()
		defer s.switchOffStrays(1)
		if voters := s.voterHosts(); !slices.Equal(voters, []int{0, 1, 2}) {
			s.t.Fatalf("the voters are %v, want three", voters)
		}

		s.stop(1)
		old := s.copyHost(1)
		s.move(1, s.newAddress())
		s.emptyNode(1)
		s.settle()

		// A leader removes a non-voter without checking that it still has a quorum.
		s.hosts[1].isVoter = false
		s.request(consensus.MemberOp{Kind: consensus.MemberDemote, ID: nodeID(1)})
		s.settle()
		s.expect("node 0 leads", func() bool { return s.cluster.Node(0).TransferLeadership(s.clients.ctx, nodeID(0)) == nil })
		s.switchOn(old)
		s.wait(5 * time.Second)

		s.stop(1)
		s.stop(2)
		s.hosts[1].mayNeedAdmission = true
		volumes := s.volumes(1)
		s.must(os.Remove(filepath.Join(volumes[len(volumes)-1], raftlog.File)))
		s.start(1)
		s.wait(5 * time.Second)

		s.stop(1)
		s.start(2)
		s.expect("the stray receives the ID", func() bool { return s.hosts[1].isEvicted })
		s.settle()
	})
}
