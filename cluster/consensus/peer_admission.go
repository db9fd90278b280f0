package consensus

import (
	"fmt"
	"log/slog"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
)

// peerAdmission decides for the cluster port which nodes may connect: nodes of the same cluster and
// recovery, with known disks.
type peerAdmission struct {
	identity  *datadir.IdentityStore
	isFenced  func(incarnation datadir.Token) bool // reports whether a disk was permanently removed
	checkPeer func(*peerconn.Hello) error          // returns an error if a node of this cluster and epoch must not connect
	log       *slog.Logger
	onConnect func()              // called after a connection to or from another node is accepted
	logLimit  peerconn.LogLimiter // limits warnings about a later epoch

	countedDisk func(id string) (disk datadir.Token, isKnown bool)
}

// checkPeer rejects nodes that cannot be members.
func (n *Node) checkPeer(h *peerconn.Hello) error {
	if err := n.secondCluster.screenHandshake(h.ID); err != nil {
		return err
	}
	if err := n.peers.admitDisk(h); err != nil {
		return err
	}

	n.peers.metDisks.add(h)
	return nil
}

// standing returns what a peer with a revoked certificate is told. isRemoved means that its disk was
// permanently removed, and isOut that this leader counts another disk with its ID, or none. It implements
// peerconn.Options.Standing.
//
// A peer with a later epoch has been recovered since, so what this node knows may not apply to it. Only a
// leader is sure of the incarnations.
func (n *Node) standing(peer *peerconn.Hello) (isRemoved, isOut bool) {
	id := n.identity.Get()
	if !id.Admitted || peer.Cluster != id.Cluster || datadir.EpochFromHandshake(peer.Epoch) > id.Epoch {
		return false, false
	}
	counted, _ := n.addresses.countedDisk(peer.ID)
	return n.settings.isFenced(peer.Incarnation), n.IsLeader() && counted != peer.Incarnation
}

// Self returns the handshake message of this node.
func (a *peerAdmission) Self() peerconn.Hello {
	id := a.identity.Get()
	return peerconn.Hello{Cluster: id.Cluster, Epoch: id.HandshakeEpoch(), Incarnation: id.Incarnation, ID: id.ID}
}

// Refused is called when another node rejects this one.
func (a *peerAdmission) Refused(peer *peerconn.Hello) {
	id := a.identity.Get()
	a.warnLaterEpoch(&id, peer)
}

// Admit checks that both nodes belong to the same cluster and know each other.
func (a *peerAdmission) Admit(peer *peerconn.Hello) error {
	id := a.identity.Get()
	switch {
	case !id.Admitted:
		return fmt.Errorf("node %q is not admitted to a cluster yet", id.ID)
	case peer.Cluster != id.Cluster:
		return fmt.Errorf("different clusters: this node belongs to %.8s, and yours to %.8s", id.Cluster, datadir.Token(peer.Cluster))
	case datadir.EpochFromHandshake(peer.Epoch) != id.Epoch:
		a.warnLaterEpoch(&id, peer)
		return fmt.Errorf("different epochs: this node is at %d, and yours at %d; the cluster was recovered without one of them",
			id.Epoch, datadir.EpochFromHandshake(peer.Epoch))
	case peer.Epoch != id.HandshakeEpoch():
		return fmt.Errorf("%w: both nodes are at epoch %d, but of different recoveries", errConflictingRecovery, id.Epoch)
	}

	if a.isFenced(peer.Incarnation) {
		return fmt.Errorf("the disk of node %q was permanently removed from the cluster", peer.ID)
	}
	if err := a.checkPeer(peer); err != nil {
		return err
	}
	a.onConnect()
	return nil
}

// warnLaterEpoch logs an error about a known node with a later epoch: the cluster was recovered
// there while this one was running. The operator must decide which one to keep. A node that starts
// or looks for its leader yields automatically (checkDiskValid).
func (a *peerAdmission) warnLaterEpoch(id *datadir.Identity, peer *peerconn.Hello) {
	counted, _ := a.countedDisk(peer.ID)
	isKnown := peer.Cluster == id.Cluster && counted == peer.Incarnation
	if !isKnown || datadir.EpochFromHandshake(peer.Epoch) <= id.Epoch || !a.logLimit.Allow() {
		return
	}
	a.log.Error("the cluster was recovered on another node while this one is running; changes of one of them will be lost, so stop one",
		slog.String("peer", peer.ID), slog.Uint64("epoch", datadir.EpochFromHandshake(peer.Epoch)))
}
