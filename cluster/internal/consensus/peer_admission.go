package consensus

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/port"
	"github.com/eider-dns/eider/store/record"
)

// peerAdmission decides for the cluster port which nodes may connect: nodes of the same cluster and
// recovery, with known disks.
type peerAdmission struct {
	identity  *datadir.IdentityStore
	isFenced  func(incarnation datadir.Token) bool // reports whether a disk was permanently removed
	checkPeer func(*port.Hello) error              // returns an error if a node must not connect; may be nil
	log       *slog.Logger
	onConnect func()          // called after a connection to or from another node is accepted
	logLimit  port.LogLimiter // limits warnings about a later epoch
}

// checkPeer rejects nodes that cannot be members, and those that may take this node for another.
func (n *Node) checkPeer(h *port.Hello) error {
	if isIncoming := h.Local != ""; isIncoming && n.ClusterLevel() < verifyingLevel {
		if err := n.peers.callers.check(h); err != nil {
			return err
		}
	}
	if err := n.former.rejectStranger(h.ID, h.Host); err != nil {
		return err
	}
	return n.peers.checkFounding(h)
}

// standing implements port.Options.Standing. A peer with a later epoch has been recovered since, so what this
// node knows may not apply to it. Only a leader is sure of the incarnations.
func (n *Node) standing(peer *port.Hello) (isRemoved, isOut bool) {
	id := n.identity.Get()
	if !id.Admitted || peer.Cluster != id.Cluster || datadir.EpochFromHandshake(peer.Epoch) > id.Epoch {
		return false, false
	}
	return n.settings.isFenced(peer.Incarnation), n.IsLeader() && id.Nodes[peer.ID] != peer.Incarnation
}

// checkFounding rejects a node of another cluster at the first contact, before its incarnation is stored.
// Clusters with the same configuration have the same ID, and the handshake lacks their founding.
func (f *peerFinder) checkFounding(h *port.Hello) error {
	id, t := f.identity.Get(), f.settings.table()
	// After a recovery, the handshake distinguishes clusters, and members may still have the former founding.
	if _, isKnown := id.Nodes[h.ID]; isKnown || id.Epoch > 0 || t == nil || t.table.Founding == (datadir.Token{}) {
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

// Self returns the handshake message of this node.
func (g *peerAdmission) Self() port.Hello {
	id := g.identity.Get()
	return port.Hello{Cluster: id.Cluster, Epoch: id.HandshakeEpoch(), Incarnation: id.Incarnation, ID: id.ID}
}

// Refused is called when another node rejects this one.
func (g *peerAdmission) Refused(peer *port.Hello) {
	id := g.identity.Get()
	g.warnLaterEpoch(&id, peer)
}

// Admit checks that both nodes belong to the same cluster and know each other.
func (g *peerAdmission) Admit(peer *port.Hello) error {
	id := g.identity.Get()
	switch {
	case !id.Admitted:
		return fmt.Errorf("node %q is not admitted to a cluster yet", id.ID)
	case peer.Cluster != id.Cluster:
		return fmt.Errorf("different clusters: this node belongs to %.8s, and yours to %.8s", id.Cluster, datadir.Token(peer.Cluster))
	case datadir.EpochFromHandshake(peer.Epoch) != id.Epoch:
		g.warnLaterEpoch(&id, peer)
		return fmt.Errorf("different epochs: this node is at %d, and yours at %d; the cluster was recovered without one of them",
			id.Epoch, datadir.EpochFromHandshake(peer.Epoch))
	case peer.Epoch != id.HandshakeEpoch():
		return fmt.Errorf("%w: both nodes are at epoch %d, but of different recoveries", errConflictingRecovery, id.Epoch)
	}
	if g.isFenced(peer.Incarnation) {
		return fmt.Errorf("the disk of node %q was permanently removed from the cluster", peer.ID)
	}
	if g.checkPeer != nil {
		if err := g.checkPeer(peer); err != nil {
			return err
		}
	}
	if err := g.identity.VerifyPeer(peer.ID, peer.Incarnation); err != nil {
		return err
	}
	g.onConnect()
	return nil
}

// warnLaterEpoch logs an error about a known node with a later epoch: the cluster was recovered
// there while this one was running. The operator must decide which one to keep. A node that starts
// or looks for its leader yields automatically (checkDiskValid).
func (g *peerAdmission) warnLaterEpoch(id *datadir.Identity, peer *port.Hello) {
	isKnown := peer.Cluster == id.Cluster && id.Nodes[peer.ID] == peer.Incarnation
	if !isKnown || datadir.EpochFromHandshake(peer.Epoch) <= id.Epoch || !g.logLimit.Allow() {
		return
	}
	g.log.Error("the cluster was recovered on another node while this one is running; changes of one of them will be lost, so stop one",
		slog.String("peer", peer.ID), slog.Uint64("epoch", datadir.EpochFromHandshake(peer.Epoch)))
}

// verifyingLevel is the first feature level whose releases verify which member answers at an address.
const verifyingLevel = record.Level9

// unverifiedCallers keeps older releases from counting this node as the member whose address it has
// taken. It is safe for concurrent use.
type unverifiedCallers struct {
	*resources
	addresses *addressBook

	mu      sync.Mutex
	callers map[string]callerView // by ID
}

// callerView is the part of a member's latest peerInfo that shows which node it expects here.
type callerView struct {
	level   uint16
	address string // of this node, in its configuration; "": unknown
}

func (u *unverifiedCallers) observe(peer peerInfo) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.callers) > 2*config.MaxNodes {
		clear(u.callers) // most have left
	}
	u.callers[peer.ID] = callerView{peer.Level, peer.YourAddress}
}

// check returns an error if the dialer of a connection may expect another member.
func (u *unverifiedCallers) check(h *port.Hello) error {
	u.mu.Lock()
	caller := u.callers[h.ID]
	u.mu.Unlock()
	if caller.level >= verifyingLevel {
		return nil
	}
	for _, s := range u.addresses.servers() {
		address := string(s.Address)
		leadsHere := address == u.self.RaftLoc || slices.Contains(u.names.Known(address), h.Local)
		if leadsHere && string(s.ID) != u.id && address != caller.address {
			return fmt.Errorf("node %q answers at %s, the address of node %q; upgrade node %q, or choose another address",
				u.id, address, s.ID, h.ID)
		}
	}
	return nil
}
