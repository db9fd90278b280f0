package consensus

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
)

// This file has what only feature levels below record.BoundDiskLevel need, which includes the first moments
// of a new cluster. It stays throughout 1.x, and gains no further cases.
//
// At these levels, Raft's configuration does not name the disk of a server. The *list* in the identity of
// each node does. An entry comes from the first contact, from a leader, or from a disk that shows a later
// admission. The list is not part of the log, so it can be wrong: a node may have the entries of a
// replacement, but still list the replaced disk. It never overrides a binding.

// admitUnbound checks the disk of an unbound server against the list, or adds it at the first contact.
func (f *peerFinder) admitUnbound(h *peerconn.Hello) error {
	if err := f.checkFounding(h); err != nil {
		return err
	}
	return f.identity.VerifyPeer(h.ID, h.Incarnation)
}

// checkFounding rejects a node of another cluster at the first contact, before its incarnation is stored.
// Clusters with the same configuration have the same ID, and the handshake lacks their founding. It passes
// if the node does not respond, so it proves nothing.
func (f *peerFinder) checkFounding(h *peerconn.Hello) error {
	id := f.identity.Get()
	if _, isKnown := id.Nodes[h.ID]; isKnown {
		return nil
	}

	// After a recovery, the handshake distinguishes clusters, and members may still have the former founding.
	t := f.settings.table()
	if id.Epoch > 0 || t == nil || t.table.Founding == (datadir.Token{}) {
		return nil
	}

	ctx, cancel := context.WithTimeout(f.ctx, peerTimeout)
	defer cancel()
	peer, err := f.sendHello(ctx, f.addresses.Address(h.ID), callHello, f.probeRequest())
	isSameNode := err == nil && peer.Incarnation == h.Incarnation // this node may not know the address of a new member
	if isSameNode && hasOtherFounding(peerInfo{Name: id.Name, Founding: t.table.Founding}, peer) {
		return fmt.Errorf("nodes %q and %q belong to different clusters with the same configuration", f.id, h.ID)
	}
	return nil
}

// isLaterIncarnation reports whether a peer may vote in place of the incarnation that this node knows,
// although no leader has announced it.
//
// The peer has applied its admission, so it votes for no candidate that lacks that entry. Its admission
// must follow the known incarnation, and every configuration of this node: otherwise the peer may have been
// superseded in turn, and its vote would count for a successor that has acknowledged later entries.
func isLaterIncarnation(r *raftInstance, peer peerInfo) bool {
	confirmedAt := r.identity.Get().ConfirmedAt[peer.ID]
	if confirmedAt == 0 || peer.AdmittedAt <= confirmedAt || peer.AdmittedAt < r.fsm.configIndex.Load() {
		return false
	}

	for index := max(peer.AdmittedAt, r.applied()) + 1; index <= r.raft.LastIndex(); index++ {
		var entry raft.Log
		if r.logs.GetLog(index, &entry) != nil || entry.Type == raft.LogConfiguration {
			return false
		}
	}
	return true
}

// acceptDisk accepts the new incarnation of a node whose disk was replaced while this node was down.
// Both states must contain the same founding: if a majority of the nodes was wiped and bootstrapped a new
// cluster, its founding differs, while a readmitted node has copied the state of the cluster.
func (j *joiner) acceptDisk(peer peerInfo, confirmedAt uint64) {
	if _, ok := boundDisk(j.addresses.server(peer.ID)); ok {
		return
	}
	if j.identity.Get().Nodes[peer.ID] == peer.Incarnation || !j.peers.isOfCluster(peer) || j.peers.settings.isFenced(peer.Incarnation) {
		return
	}

	if err := j.identity.Change(func(i *datadir.Identity) { i.SetPeer(peer.ID, peer.Incarnation, confirmedAt) }); err != nil {
		j.log.Warn("failed to save the new incarnation of a node", slog.String("peer", peer.ID), slog.Any("err", err))
		return
	}
	j.log.Info("accepted the new disk of a node", slog.String("peer", peer.ID))
}

// announceMembers polls all nodes at once after an admission, so that the next leader has the list as well.
func (m *memberManager) announceMembers(ctx context.Context, r *raftInstance) {
	if m.bindsServers() {
		return
	}

	update := m.newLeaderUpdate(r)
	ctx, cancel := context.WithTimeout(ctx, r.scaleTimeout(pollTimeout))
	defer cancel()

	var calls sync.WaitGroup
	for _, s := range r.servers() {
		if string(s.ID) != m.id {
			calls.Go(func() { _, _ = m.pollMember(ctx, string(s.ID), update, pollAnswer{}) }) // the next poll sends it again
		}
	}
	calls.Wait()
}

// announcedList returns leaderUpdate.Nodes.
func (m *memberManager) announcedList() map[string]datadir.Token {
	if m.bindsServers() {
		return nil
	}
	return m.incarnations()
}

// hasMissedAdmission reports whether a former leader has admitted a disk after the one in the list.
func (m *memberManager) hasMissedAdmission(peer peerInfo) bool {
	if _, ok := boundDisk(m.addresses.server(peer.ID)); ok {
		return false
	}
	confirmedAt := m.identity.Get().ConfirmedAt[peer.ID]
	return confirmedAt > 0 && peer.AdmittedAt > confirmedAt
}

// listSum returns a checksum of a list. It is never 0.
func listSum(disks map[string]datadir.Token) uint64 {
	encoded, _ := json.Marshal(disks) // sorts the IDs, and cannot fail
	return answerChecksum(encoded)
}

// checkListsAgree returns an error unless every member follows this leader, and has stored its
// configuration and its list. Only then may the level reach record.BoundDiskLevel: any member may become
// the leader that binds the servers, and one that misses the binding keeps counting by its list. The caller
// holds m.mu.
func (m *memberManager) checkListsAgree(ctx context.Context, r *raftInstance) error {
	if err := m.compareLists(r); err != nil { // first, so that a timeout does not hide the cause
		return err
	}

	// A new leader may have yet to commit and apply its latest configuration.
	if _, err := r.reads.confirm(ctx); err != nil {
		return fmt.Errorf("%w: %w", errRetry, err)
	}
	return m.compareLists(r)
}

// compareLists is checkListsAgree by the last poll and the applied configuration.
func (m *memberManager) compareLists(r *raftInstance) error {
	want := listSum(m.incarnations())
	term := r.raft.CurrentTerm()

	for _, s := range r.servers() {
		if string(s.ID) == m.id {
			continue
		}
		poll := m.lastPoll(string(s.ID))
		isFollower := poll.status.Leader == m.id && poll.status.Term == term
		if !isFollower || !r.hasConfiguration(s.ID) || poll.listSum != want {
			return fmt.Errorf("%w: node %s has not stored the current members; see `eider cluster health`", errRetry, s.ID)
		}
	}
	return nil
}
