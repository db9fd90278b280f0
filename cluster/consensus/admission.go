package consensus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/store/util/suggest"
)

// This file has the leader's side of joining; join.go has that of the node. A node asks with callAdmit,
// whether it is new or has lost its disk. The leader then checks, in this order:
//
//  1. that the node fits the cluster: its history, its feature level and its address (checkAdmission),
//  2. that an operator expects its ID, and has not removed its disk (checkExpected),
//  3. if the ID is in use, that the node succeeds the member instead of preceding it (checkSuccession).
//
// An admitted node is a non-voter until it has caught up (voters.go).

// admit adds a node with a new disk to the cluster. If the node's ID is known, the votes and
// entries of its previous disk are lost: admit removes the node first, so that nothing depends on
// them, and adds it again as a non-voter. The caller holds m.mu.
func (m *memberManager) admit(ctx context.Context, r *raftInstance, peer peerInfo) error {
	if err := m.bindServers(ctx, r); err != nil {
		return err
	}

	// This also applies to a disk that this leader counts already. It may have entered the list with a
	// mere handshake, while another node lists another disk with its ID.
	if err := m.checkMayChangeServers(ctx, r); err != nil {
		return err
	}

	id := raft.ServerID(peer.ID)
	configuration, index := r.configuration()
	server := findServer(configuration, peer.ID)
	if err := m.checkAdmission(ctx, r, configuration, peer); err != nil {
		if !errors.Is(err, errNotExpected) { // that is a request to join
			m.state.refusals.addHost(peer.ID, peer.connection.Host, err)
		}
		return err
	}
	m.state.refusals.removeHost(peer.ID, peer.connection.Host)

	known, _ := m.addresses.countedDisk(peer.ID)
	switch {
	case server != nil && known == peer.Incarnation && addressOf(*server) == peer.Address:
		return nil // it was bound before it asked, or the response was lost: keep its vote
	case server == nil && len(configuration.Servers) >= config.MaxNodes:
		return errors.New("the cluster has the maximum number of nodes")
	case server != nil:
		// A removal that cannot be committed would keep the old disk from voting if it returns.
		if err := m.checkRemovable(ctx, r, configuration, server); err != nil {
			return err
		}
	}

	if server != nil {
		removed := r.raft.RemoveServer(id, index, changeTimeout)
		if err := r.await(removed); err != nil {
			return fmt.Errorf("remove the node's previous disk: %w", err)
		}
		index = removed.Index()
	}

	// For an unbound server, the list decides which disk counts. So this must follow the removal, or the
	// empty disk would count as the old voter, and precede the addition, which starts replication.
	if err := m.identity.Change(func(i *datadir.Identity) { i.SetPeer(peer.ID, peer.Incarnation, m.applied()) }); err != nil {
		return err
	}
	added := r.raft.AddNonvoter(id, m.raftAddress(peer.Address, peer.Incarnation), index, changeTimeout)
	if err := r.await(added); err != nil {
		return fmt.Errorf("add the node: %w", err)
	}

	m.stateMu.Lock()
	m.joinRequests = slices.DeleteFunc(m.joinRequests, func(a JoinRequest) bool { return a.ID == peer.ID })
	m.stateMu.Unlock()

	m.log.Info("node admitted", slog.String("peer", peer.ID), slog.String("address", peer.Address), slog.Bool("before", server != nil))
	m.announceMembers(ctx, r)

	if isVacant(server) && m.settings.shouldVote(peer.ID, peer.Voter) {
		go m.promoteFirstDisk(r, peer)
	}
	return nil
}

// checkAdmission returns an error if a node must not join.
func (m *memberManager) checkAdmission(ctx context.Context, r *raftInstance, c raft.Configuration, peer peerInfo) error {
	local := m.identity.Get()
	sameHistory := peer.Cluster == local.Cluster && peer.Epoch == local.Epoch && peer.Recovery == local.Recovery
	if peer.isMember() && !sameHistory {
		return fmt.Errorf("node %s belongs to cluster %.8s at epoch %d, and this is cluster %.8s at epoch %d; "+
			"to let it join, move its data directory away (keep its subdirectory backups)",
			peer.ID, peer.Cluster, peer.Epoch, local.Cluster, local.Epoch)
	}

	if level := m.settings.level(); peer.Level < level {
		return fmt.Errorf("node %s supports feature level %d, and the cluster is at %d; "+
			"install the release of the other nodes (see `eider cluster status`)",
			peer.ID, peer.Level, level)
	}

	for _, s := range c.Servers {
		if string(s.ID) != peer.ID && addressOf(s) == peer.Address {
			return fmt.Errorf("the address %s belongs to node %s; give node %s another address, or remove node %s first",
				peer.Address, s.ID, peer.ID, s.ID)
		}
	}

	if err := m.checkExpected(ctx, r, local, peer); err != nil {
		return err
	}

	if findServer(c, peer.ID) != nil {
		return m.checkSuccession(ctx, peer)
	}

	// Such a node could never catch up, and the admission would cost it its vote in its own cluster.
	if index := m.peers.guard.history().Applied.Conflict(peer.History.Applied); index != 0 {
		return fmt.Errorf("node %s has other changes than this leader from index %d on; "+
			"`eider cluster health` on both hosts shows which side has a majority", peer.ID, index)
	}
	return nil
}

// checkExpected returns an error unless the table of members lets a node join. For a node that the table
// lacks, it adds the node (auto_join), or records its request for the operator.
func (m *memberManager) checkExpected(ctx context.Context, r *raftInstance, local datadir.Identity, peer peerInfo) error {
	t := m.settings.table()
	if t == nil {
		// The first table takes its nodes from the configuration, which an interrupted admission would
		// leave without this one.
		if _, hasSettings := m.fsm.sm.(settingReader); hasSettings {
			return errMembersNotInitialized
		}
		return nil
	}
	if len(local.PreRecoveryIDs) > 0 { // the table is still that from before a recovery
		return errMembersNotInitialized
	}

	// A node that has lost its log reports the founding of the state that it still has.
	if peer.State == helloWaiting {
		if m.checkHistory(peer) == nil {
			peer.Founding = t.table.Founding // the founding before the recovery was a different one
			return t.checkAdmission(peer)
		}
		if peer.Founding == (datadir.Token{}) && local.Epoch > 0 {
			return fmt.Errorf("node %s may have data from before the recovery of the cluster; "+
				"move its data directory away (keep its subdirectory backups) to let it join as a new node",
				peer.ID)
		}
	}

	err := t.checkAdmission(peer)
	if !errors.Is(err, errNotExpected) {
		return err
	}
	if m.autoJoin.Load() {
		return m.autoExpect(ctx, r, peer.ID)
	}
	m.addJoinRequest(peer)
	return err
}

var errMembersNotInitialized = errors.New("the cluster membership is not initialized yet")

// errReplaced starts the refusal of a host whose ID has moved to another one. Nodes recognize its text,
// which must not change.
var errReplaced = errors.New("another host has replaced this one")

func replacedError(peer peerInfo, stored string) error {
	return fmt.Errorf("%w as node %s, at %s; stop this node; to use its host instead, "+
		"empty its data directory (keep its subdirectory backups) and run: %s",
		errReplaced, peer.ID, stored, suggest.Command("eider cluster invite %v=%v", peer.ID, peer.Address))
}

// checkSuccession returns an error if a node must not take the place of the member with its ID. An ID
// moves to another host only with its disk or with a new one, and never back.
func (m *memberManager) checkSuccession(ctx context.Context, peer peerInfo) error {
	stored := m.addresses.stored(peer.ID)
	counted, _ := m.addresses.countedDisk(peer.ID)
	isCounted := counted != noDisk // a vacant server has no disk that the caller could precede

	// resident is the node that responds where the leader dials this ID. It is zero without a response.
	var resident peerInfo
	if isCounted {
		ctx, cancel := context.WithTimeout(ctx, peerTimeout)
		defer cancel()
		resident, _ = m.peers.sendHello(ctx, m.addresses.Address(peer.ID), callHello, m.peers.localInfo())
	}
	if resident.ID == peer.ID && resident.Process == peer.Process { // the ID stays on its host
		return nil
	}

	// The caller precedes the counted disk if it is still a member with its own log, if it holds the files of yet
	// another disk, or if it calls from another address with a certificate that is older than the member's.
	isFormerMember := isCounted && peer.isMember() && !m.hasMissedAdmission(peer)
	holdsSupersededFiles := isCounted && peer.Former != (datadir.Token{}) && peer.Former != counted
	hasOlderCertificate := !peer.isMember() && peer.Address != stored && peer.connection.Issued.Before(m.certificates.issuedAt(peer.ID))
	isPredecessor := isFormerMember || holdsSupersededFiles || hasOlderCertificate
	if counted != peer.Incarnation && stored != "" && isPredecessor {
		return replacedError(peer, stored)
	}

	// A wrong ID in a configuration file must not evict a running node, whatever address it claims.
	if resident.ID == peer.ID && resident.Incarnation == counted {
		return fmt.Errorf("node %s is already running at %s; nodes must not share an ID or a copied data directory", peer.ID, stored)
	}
	return nil
}

// checkAdmission returns an error if the table of members excludes a node.
func (t *appliedTable) checkAdmission(peer peerInfo) error {
	if peer.Founding != (datadir.Token{}) && peer.Founding != t.table.Founding {
		return fmt.Errorf("node %s belongs to another cluster that was started from the same list of nodes (founding %.8s, here %.8s): "+
			"a majority lost its disks and started again, or this cluster was recovered without it; "+
			"see \"When the quorum is lost\" in docs/recovery.md",
			peer.ID, peer.Founding, t.table.Founding)
	}
	if t.table.fenced(peer.Incarnation) {
		return fmt.Errorf("the disk of node %s was permanently removed from the cluster; "+
			"move its data directory away (keep its subdirectory backups) to let it join as a new node",
			peer.ID)
	}
	if _, ok := t.table.Nodes[peer.ID]; !ok {
		return fmt.Errorf("node %s is %w; to admit it, run: %s",
			peer.ID, errNotExpected, suggest.Command("eider cluster admit %v", peer.ID))
	}
	return nil
}

// errNotExpected is returned for a node that no operator has allowed to join.
var errNotExpected = errors.New("not expected to join")

// autoExpect adds a node to the table of members without an operator's command (auto_join). The
// configuration allows this only with TLS, where the cluster port verifies the node ID in the
// certificate.
func (m *memberManager) autoExpect(ctx context.Context, r *raftInstance, id string) error {
	_, err := m.updateTable(ctx, r, func(t *memberTable) error {
		if len(t.Nodes) >= config.MaxNodes {
			return fmt.Errorf("the cluster already has %d nodes", config.MaxNodes)
		}
		t.Nodes[id] = expectedMember{}
		return nil
	})
	return err
}

// confirmMember reports whether a node that is looking for its leader is a member with this
// incarnation.
func (m *memberManager) confirmMember(r *raftInstance, peer peerInfo) bool {
	m.mu.Lock()
	defer m.mu.Unlock()

	c, _ := r.configuration()
	server := findServer(c, peer.ID)
	known, hasIncarnation := m.addresses.countedDisk(peer.ID)
	t := m.settings.table()

	hasOtherDisk := hasIncarnation && known != peer.Incarnation
	isExcluded := t != nil && t.checkAdmission(peer) != nil
	return server != nil && !hasOtherDisk && !isExcluded
}

// addJoinRequest remembers a node that is not expected to join, for the operator.
func (m *memberManager) addJoinRequest(peer peerInfo) {
	m.stateMu.Lock()
	defer m.stateMu.Unlock()
	m.joinRequests = slices.DeleteFunc(m.joinRequests, func(a JoinRequest) bool { return a.ID == peer.ID })
	if len(m.joinRequests) == maxJoinRequests {
		m.joinRequests = m.joinRequests[1:]
	}
	m.joinRequests = append(m.joinRequests, JoinRequest{ID: peer.ID, Address: peer.Address, At: time.Now()})
}

// joinRequestLifetime is the time after which a node that has not repeated its request has stopped.
const joinRequestLifetime = 10 * time.Second

// waitingToJoin returns the nodes that still ask to join without being expected.
func (m *memberManager) waitingToJoin() []JoinRequest {
	m.stateMu.Lock()
	defer m.stateMu.Unlock()
	return slices.DeleteFunc(slices.Clone(m.joinRequests), func(a JoinRequest) bool { return time.Since(a.At) > joinRequestLifetime })
}

// onAdmit answers callAdmit.
func (n *Node) onAdmit(ctx context.Context, peer peerInfo) ([]byte, error) {
	r := n.state.running.Load()
	if r == nil {
		return nil, n.state.notRunningError()
	}

	if peer.Name != n.config.Cluster {
		return nil, fmt.Errorf("this is cluster %q, not %q", n.config.Cluster, peer.Name)
	}
	if r.raft.State() != raft.Leader {
		return nil, fmt.Errorf("node %s is not the leader", n.id)
	}

	// The response has the applied index, which must precede any later admission for this ID.
	n.members.mu.Lock()
	defer n.members.mu.Unlock()
	if err := n.members.admit(ctx, r, peer); err != nil {
		return nil, err
	}

	answer := n.peers.localInfo()
	answer.AdmissionTerm = r.raft.CurrentTerm()
	return json.Marshal(answer)
}
