package consensus

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/store/record"
)

// A recovery continues the history of one disk (recover.go). A node that was left behind may have applied less
// than that disk had, or something else. It therefore asks the new leader whether its state is a prefix of the
// recovered history (checkHistory). If so, it keeps its checkpoint and replaces only its log. Otherwise it moves
// everything to quarantine, and restarts empty. In both cases, the leader then admits it as a new disk.

// rejoinInterval is the interval at which a node looks for the recovered cluster.
const rejoinInterval = time.Second

// historyAnswer is the response of callCheckHistory.
type historyAnswer struct {
	Reason string `json:"why,omitempty"` // why the caller's state may not be a prefix of the leader's history; "": it is one
}

// onCheckHistory answers callCheckHistory.
func (n *Node) onCheckHistory(peer peerInfo) ([]byte, error) {
	r := n.state.running.Load()
	if r == nil || r.mayAppend() != nil {
		return nil, fmt.Errorf("node %s is not the leader", n.id)
	}
	if local := n.identity.Get(); len(local.PreRecoveryIDs) > 0 || n.settings.table() == nil {
		return nil, errMembersNotInitialized
	}

	var a historyAnswer
	if err := n.members.checkHistory(peer); err != nil {
		a.Reason = err.Error()
	}
	return json.Marshal(a)
}

// checkHistory returns nil if the peer's state is certainly a prefix of this leader's history,
// across the latest recovery.
func (m *memberManager) checkHistory(peer peerInfo) error {
	local := m.identity.Get()
	t := m.settings.table()
	if peer.Applied == 0 {
		return nil // an empty history is a prefix of any other
	}

	if t == nil || t.table.Recovered == nil {
		return errors.New("no recovery is known")
	}
	point := t.table.Recovered
	switch {
	case peer.Cluster != local.Cluster || point.Epoch != local.Epoch || point.Recovery != local.Recovery:
		return errors.New("the recovery to compare with is no longer known")
	case peer.Epoch != point.FromEpoch || peer.Recovery != point.FromRecovery:
		return fmt.Errorf("it is at epoch %d, and the cluster was recovered from epoch %d", peer.Epoch, point.FromEpoch)
	case peer.Applied > point.Index:
		return fmt.Errorf("it has applied entries up to index %d, but the recovered disk ended at %d", peer.Applied, point.Index)
	}

	if k, ok := m.fsm.sm.(chainedStateMachine); ok {
		peerChain, err := record.DecodeChain(peer.Chain)
		if err != nil {
			return fmt.Errorf("invalid hash chain: %w", err)
		}
		localChain := k.Chain()
		if relation, at := localChain.Compare(&peerChain); relation == record.Differ {
			return fmt.Errorf("its state differs at index %d", at)
		}
	}

	if peer.Applied <= point.Committed {
		return nil // both were committed in the same epoch, which has only one history
	}

	// Within an epoch, there is at most one entry with a given index and term, with one history
	// before it (Raft section 5.3).
	if !m.hasEntry(peer.Applied, peer.Term) {
		return fmt.Errorf("entry %d, the last one it applied, may differ from that of the leader", peer.Applied)
	}
	return nil
}

// hasEntry reports whether the log certainly has an entry with an index and a term. Term 0 is unknown.
func (m *memberManager) hasEntry(index, term uint64) bool {
	r := m.state.running.Load()
	if r == nil || term == 0 {
		return false
	}

	var e raft.Log
	return r.logs.GetLog(index, &e) == nil && e.Term == term
}

// rejoiner brings a node back whose disk was superseded by a recovery, or yielded to one. It runs
// on the supervisor's goroutine while the log is closed, so the applied state does not advance.
type rejoiner struct {
	peerParts
	logFiles *logFiles
}

// run waits until this node can rejoin the recovered cluster, or resume after a
// conflicting recovery that also yielded. It returns the Raft instance to continue with, or nil
// when the node shuts down. If only the operator can resolve the situation, it waits for the
// shutdown.
func (rj *rejoiner) run() *raftInstance {
	tick := time.NewTicker(rejoinInterval)
	defer tick.Stop()

	for {
		var r *raftInstance
		switch id := rj.identity.Get(); {
		case id.SupersededBy > id.Epoch:
			r = rj.tryRejoin()
		case id.YieldedTo != (datadir.Token{}):
			r = rj.tryResume()
		default:
			<-rj.ctx.Done()
			return nil
		}
		if r != nil {
			return r
		}

		select {
		case <-tick.C:
		case reason := <-rj.state.haltRequests:
			if errors.Is(reason, ErrRemoved) {
				rj.validator.persistHalt(reason)
				<-rj.ctx.Done()
				return nil
			}
		case <-rj.ctx.Done():
			return nil
		}
	}
}

// tryRejoin makes one attempt to rejoin. It returns nil if it must be repeated.
func (rj *rejoiner) tryRejoin() *raftInstance {
	leader, ok := rj.findRecoveredLeader()
	if !ok {
		return nil
	}

	if sm, ok := rj.fsm.sm.(interface{ Checkpoint() error }); ok {
		if err := sm.Checkpoint(); err != nil { // preserve the applied state, which needs the log otherwise
			rj.log.Warn("failed to write a checkpoint; rejoining later", slog.Any("err", err))
			return nil
		}
	}

	local := rj.peers.localInfo()
	rj.peers.addAppliedState(&local)
	verdict, err := rj.queryHistoryCheck(leader, local)
	if err != nil {
		return nil // retry with the next leader, or the same one later
	}
	if verdict.Reason != "" {
		reason := fmt.Sprintf("%v at epoch %d, and its state is not part of the recovered history: %s",
			errSuperseded, leader.Epoch, verdict.Reason)
		rj.discardState(leader, reason)
		return nil
	}

	r, err := rj.replaceLog(leader, local.Applied)
	if err != nil {
		rj.log.Warn("failed to rejoin the recovered cluster", slog.Any("err", err))
		return nil
	}
	rj.log.Info("rejoining the recovered cluster with the existing checkpoint",
		slog.String("leader", leader.ID), slog.Uint64("epoch", leader.Epoch), slog.Uint64("index", local.Applied))
	return r
}

// findRecoveredLeader returns the leader of the recovered cluster. ok is false if it does not respond, or
// if this node must not rejoin.
func (rj *rejoiner) findRecoveredLeader() (leader peerInfo, ok bool) {
	local := rj.identity.Get()
	for _, peer := range rj.peers.queryAll(rj.peers.localInfo(), peerTimeout) {
		switch {
		case peer.Cluster != local.Cluster:
		case peer.reportsRemoval(local.Cluster, local.SupersededBy):
			rj.state.requestHalt(rj.removedError(peer.ID))
			return peerInfo{}, false
		case peer.Epoch == local.Epoch && peer.Recovery == local.Recovery && peer.Leader != "":
			// The recovery may have been started on the wrong side of a partition.
			rj.state.set(stateFailed,
				fmt.Sprintf("%v: node %s is at epoch %d and has a leader, but the cluster was recovered at epoch %d; "+
					"decide which one to keep, and stop the other",
					errSuperseded, peer.ID, peer.Epoch, local.SupersededBy))
			return peerInfo{}, false
		case peer.Leads && peer.Epoch >= local.SupersededBy && peer.YieldedTo == (datadir.Token{}):
			leader = peer
		}
	}
	return leader, leader.ID != ""
}

// queryHistoryCheck sends callCheckHistory to a leader.
func (rj *rejoiner) queryHistoryCheck(leader, local peerInfo) (verdict historyAnswer, err error) {
	ctx, cancel := context.WithTimeout(rj.ctx, peerTimeout)
	defer cancel()

	request, err := json.Marshal(local)
	if err != nil {
		return verdict, err
	}
	response, _, err := rj.calls.Join(ctx, leader.Address, callCheckHistory, request)
	if err != nil {
		return verdict, err
	}

	err = json.Unmarshal(response, &verdict)
	return verdict, err
}

// replaceLog keeps the checkpoint, and gives the node an empty log and a new incarnation. The leader has only
// confirmed the applied state; later entries of the log may conflict with the recovered history.
func (rj *rejoiner) replaceLog(leader peerInfo, applied uint64) (*raftInstance, error) {
	reason := fmt.Errorf("%w at epoch %d; the checkpoint, up to index %d, is part of the recovered history and is kept",
		errSuperseded, leader.Epoch, applied)
	if err := rj.logFiles.quarantine(datadir.QuarantineLeftBehind, reason); err != nil {
		return nil, err
	}

	return rj.reopenWith(func(i *datadir.Identity) {
		i.SupersededBy = 0
		i.NeedsAdmission = true
	})
}

// discardState requests a restart that moves the log and checkpoint to quarantine, and waits for
// the shutdown. text is the reason.
func (rj *rejoiner) discardState(leader peerInfo, text string) {
	peers := []datadir.FormerPeer{{ID: leader.ID, Address: leader.Address}}
	for _, s := range rj.addresses.servers() {
		if string(s.ID) != rj.id && string(s.ID) != leader.ID {
			peers = append(peers, datadir.FormerPeer{ID: string(s.ID), Address: addressOf(s)})
		}
	}

	err := rj.identity.Change(func(i *datadir.Identity) {
		i.DiscardReason = text
		i.PreRecoveryPeers = peers
	})
	if err != nil {
		rj.log.Warn("failed to rejoin the cluster", slog.Any("err", err))
		return
	}

	rj.log.Error("restarting with an empty disk to rejoin the cluster; acknowledged changes that it lacks are moved to quarantine",
		slog.String("leader", leader.ID), slog.String("err", text))
	rj.state.set(stateFailed, text)
	close(rj.state.restartRequired)
	<-rj.ctx.Done()
}

// RestartRequired returns a channel that is closed when this node must be shut down and opened again. The next
// start moves the state that it cannot keep to quarantine.
func (n *Node) RestartRequired() <-chan struct{} { return n.state.restartRequired }

// tryResume returns an instance to resume with if this recovery and another one yielded to each
// other, because each decided with outdated information. The one with the larger recovery ID
// resumes. Both have saved that they yielded, and only this function reverts it, so they never both
// resume.
func (rj *rejoiner) tryResume() *raftInstance {
	local := rj.identity.Get()
	for _, peer := range rj.peers.queryAll(rj.peers.localInfo(), peerTimeout) {
		if !rj.conflicts.yieldedToUs(peer) || peer.Recovery != local.YieldedTo || bytes.Compare(local.Recovery[:], peer.Recovery[:]) < 0 {
			continue
		}

		r, err := rj.reopenWith(func(i *datadir.Identity) { i.YieldedTo = datadir.Token{} })
		if err != nil {
			rj.log.Warn("failed to resume after a conflicting recovery", slog.Any("err", err))
			return nil
		}
		rj.log.Info("resumed, since the conflicting recovery also yielded", slog.String("peer", peer.ID))
		return r
	}
	return nil
}

// reopenWith opens the log and then changes the identity. After an error, the log is closed.
func (rj *rejoiner) reopenWith(change func(*datadir.Identity)) (*raftInstance, error) {
	r, err := rj.logFiles.reopen()
	if err != nil {
		return nil, err
	}
	if err := rj.identity.Change(change); err != nil {
		return nil, errors.Join(err, r.close())
	}
	return r, nil
}
