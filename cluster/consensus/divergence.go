package consensus

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/store/record"
)

// chainedStateMachine is a state machine that maintains a hash chain of the applied entries and
// their results. With each poll, the leader collects the chains of all nodes and compares them.
type chainedStateMachine interface{ Chain() record.Chain }

// encodedChain returns the hash chain of this node, or nil if its state machine has none.
func (f *fsm) encodedChain() []byte {
	k, ok := f.sm.(chainedStateMachine)
	if !ok {
		return nil
	}
	c := k.Chain()
	b, _ := c.AppendBinary(nil) // never fails
	return b
}

// difference is the leader's finding that the state on a disk differs from that of the other nodes.
type difference struct {
	disk  string // its incarnation, as in Status
	index uint64 // the first one that is known to differ
}

// compareChains finds nodes whose state differs from that of the other nodes. It logs each once,
// and their status shows it until it is resolved. answers contains the responses to this poll.
// Results for other nodes remain unchanged.
func (m *memberManager) compareChains(r *raftInstance, answers map[string]pollAnswer) {
	chains := map[string]record.Chain{}
	disks := map[string]string{m.id: m.identity.Get().Incarnation.String()}
	for id, answer := range answers {
		disks[id] = answer.Incarnation
		if c, err := record.DecodeChain(answer.Chain); err == nil {
			chains[id] = c
		}
	}

	sm, ok := m.fsm.sm.(chainedStateMachine)
	if !ok {
		return
	}

	chains[m.id] = sm.Chain() // read after the other chains, so it includes their entries
	reference := referenceNode(chains, m.id, len(r.servers()))
	if r.raft.State() != raft.Leader {
		return // the new leader compares instead
	}

	m.stateMu.Lock()
	before := maps.Clone(m.diverged)
	maps.DeleteFunc(m.diverged, func(id string, found difference) bool {
		disk, hasAnswered := disks[id]
		return hasAnswered && disk != found.disk // a new disk may not be comparable yet
	})

	for id, c := range chains {
		expected := chains[reference]
		switch relation, at := expected.Compare(&c); relation {
		case record.Agree:
			delete(m.diverged, id)
		case record.Differ:
			if _, known := m.diverged[id]; !known {
				m.diverged[id] = difference{disk: disks[id], index: at}
			}
		}
	}

	maps.DeleteFunc(m.diverged, func(id string, _ difference) bool {
		return findServer(r.raft.GetConfiguration().Configuration(), id) == nil
	})

	after := maps.Clone(m.diverged)
	m.compared = true
	m.stateMu.Unlock()

	for _, id := range slices.Sorted(maps.Keys(after)) {
		if _, known := before[id]; !known {
			m.log.Error("state of a node differs from that of the other nodes; "+
				"empty its data directory (keep its subdirectory backups) to let it rejoin",
				slog.String("peer", id), slog.Uint64("index", after[id].index), slog.String("as", reference))
		}
	}
	for id := range before {
		if _, diverged := after[id]; !diverged {
			m.log.Info("state of a node matches that of the other nodes again", slog.String("peer", id))
		}
	}

	m.setDiverged(after[m.id].index)
}

// announcedDifferences returns [leaderUpdate.Diverged] and [leaderUpdate.DivergedDisks].
func (m *memberManager) announcedDifferences() (indexes map[string]uint64, disks map[string]string) {
	m.stateMu.Lock()
	defer m.stateMu.Unlock()
	if !m.compared {
		return nil, nil
	}

	indexes = map[string]uint64{}
	disks = map[string]string{}
	for id, found := range m.diverged {
		indexes[id] = found.index
		disks[id] = found.disk
	}
	return indexes, disks
}

// referenceNode returns the node to compare the others with: one of a majority of all nodes that
// agree with each other or, without such a majority, the leader, whose state other nodes would
// receive as a snapshot.
func referenceNode(chains map[string]record.Chain, leader string, nodes int) string {
	for _, id := range append([]string{leader}, slices.Sorted(maps.Keys(chains))...) {
		agreeing := 0
		chain := chains[id]
		for _, other := range chains {
			if relation, _ := chain.Compare(&other); relation == record.Agree {
				agreeing++
			}
		}

		if agreeing > nodes/2 {
			return id
		}
	}
	return leader
}

// transferToHealthy transfers leadership to a node with the state of the majority, since new nodes
// copy the state of the leader.
func (m *memberManager) transferToHealthy(r *raftInstance) {
	ctx, cancel := context.WithTimeout(r.ctx, r.scaleTimeout(transferTimeout))
	defer cancel()

	isHealthy := func(s raft.Server) bool {
		return s.Suffrage == raft.Voter && string(s.ID) != m.id && !m.hasProblem(string(s.ID))
	}
	if r.raft.State() != raft.Leader || !slices.ContainsFunc(r.servers(), isHealthy) {
		return
	}

	if err := r.transferLeadership(ctx, ""); err != nil {
		m.log.Warn("failed to transfer leadership", slog.Any("err", err))
	}
}

// divergedAt returns the first index at which the entries or the data of this node are known to
// differ from those of the other nodes, or 0.
func (n *Node) divergedAt() uint64 { return cmp.Or(n.diverged.Load(), n.content.differsSince.Load()) }

// withheldSnapshots keeps a diverged leader from passing its data on.
type withheldSnapshots struct {
	raft.SnapshotStore
	instance *raftInstance
}

func (s withheldSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if s.instance.divergedAt() != 0 && s.instance.state.isLeader() {
		return nil, nil, errors.New("this node has diverged, so it sends no snapshots")
	}
	return s.SnapshotStore.Open(id)
}

// setDiverged records the leader's result for this node: the first index at which its state is
// known to differ from that of the other nodes, or 0.
func (n *Node) setDiverged(index uint64) {
	if index != 0 {
		n.guard.requestComparison() // Raft sees no conflict if a reverted disk has repeated a term
	}

	if previous := n.diverged.Swap(index); index != 0 && previous == 0 {
		n.log.Error("state of this node differs from that of the other nodes, so its answers may be wrong; "+
			"empty its data directory (keep its subdirectory backups) to let it rejoin",
			slog.Uint64("index", index))
	}
}
