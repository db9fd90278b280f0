package consensus

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// Raft assumes that a server never forgets a vote or an entry. A node does, when its disk is replaced.
// So the server that Raft counts must be a disk, and not only an ID: a *bound* server has the disk's
// incarnation in its address (raftlog/configuration.go), which Raft replicates with the configuration.
//
// For example, A, B and C vote, and C moves from disk C1 to C2:
//  1. A commits the removal of C1, adds C2 as a non-voter, and promotes it.
//  2. A and C2 commit a change that B lacks.
//  3. A and C2 fail, and the host with C1 is switched on.
//
// B's log has the removal, or it could not have been committed. So B does not count the vote of C1, and
// does not vote for C1, whose log is shorter. A list outside the log could still name C1.
//
// This file decides which disks count and which may connect. binding.go has the leader's part,
// unbound_servers.go the rules of older feature levels, and README.md the argument for their safety.

// addressOf returns the host and port of a server.
func addressOf(s raft.Server) string {
	address, _ := raftlog.Split(s.Address)
	return address
}

// boundDisk returns the disk to which a server is bound. s may be nil.
func boundDisk(s *raft.Server) (disk datadir.Token, isBound bool) {
	if s == nil {
		return disk, false
	}
	_, text := raftlog.Split(s.Address)
	isBound = text != "" && disk.UnmarshalText([]byte(text)) == nil
	return disk, isBound
}

func isBound(s raft.Server) bool {
	_, ok := boundDisk(&s)
	return ok
}

func areAllBound(servers []raft.Server) bool {
	return !slices.ContainsFunc(servers, func(s raft.Server) bool { return !isBound(s) })
}

// noDisk is the disk of a *vacant* server: one that keeps its suffrage, but as which no node counts.
// It must be the zero token, which is never fenced. Otherwise the removal of one vacancy would
// remove all.
var noDisk datadir.Token

// isVacant reports whether a server is bound to no disk. s may be nil.
func isVacant(s *raft.Server) bool {
	disk, ok := boundDisk(s)
	return ok && disk == noDisk
}

// server returns a node of the latest configuration, or nil if it is not a member.
func (b *addressBook) server(id string) *raft.Server {
	return findServer(raft.Configuration{Servers: b.servers()}, id)
}

// countedDisk returns the disk that this node takes for another one: that of its binding, or else that in
// the list of the identity. isKnown is false before the first contact with an unbound server. For a
// vacant server, the disk is known to be noDisk.
func (b *addressBook) countedDisk(id string) (disk datadir.Token, isKnown bool) {
	if disk, ok := boundDisk(b.server(id)); ok {
		return disk, true
	}
	return b.identity.Peer(id)
}

// countedDiskText implements peerconn.Options.Disk.
func (b *addressBook) countedDiskText(id string) string {
	if disk, isKnown := b.countedDisk(id); isKnown {
		return disk.String()
	}
	return ""
}

// isSelfBound reports whether the latest configuration binds the ID of this node to its disk.
func (b *addressBook) isSelfBound(own datadir.Token) bool {
	disk, ok := boundDisk(b.server(b.id))
	return ok && disk == own
}

// countsDisk reports whether a response from a disk counts for a server. disk is "" if it was unknown when
// the message was sent. It implements replication.Options.CountsDisk.
func (r *raftInstance) countsDisk(id raft.ServerID, disk string) bool {
	if !r.isRunning() {
		return false
	}

	// The library sends a removed server its removal. It counts no response while the ID is absent.
	server := findServer(r.raft.GetConfiguration().Configuration(), string(id))
	if server == nil {
		return true
	}
	if _, bound := raftlog.Split(server.Address); bound != "" {
		return disk == bound
	}
	listed, isListed := r.identity.Peer(string(id))
	return disk == "" || !isListed || disk == listed.String()
}

var errOtherOwnDisk = errors.New("the latest configuration of this node has another disk with its ID")

// checkOwnDisk returns an error if this node must not count its own vote. Raft would count it by the ID.
func (r *raftInstance) checkOwnDisk() error {
	if !r.isRunning() {
		return ErrStopped
	}

	disk, ok := boundDisk(findServer(r.raft.GetConfiguration().Configuration(), r.id))
	if ok && disk != r.identity.Get().Incarnation {
		return errOtherOwnDisk
	}
	return nil
}

// admitDisk returns an error if the disk of a node of this cluster must not connect.
func (f *peerFinder) admitDisk(h *peerconn.Hello) error {
	servers := f.addresses.servers()
	server := findServer(raft.Configuration{Servers: servers}, h.ID)
	bound, isServerBound := boundDisk(server)
	if isServerBound && bound == h.Incarnation {
		// The list no longer decides, but it shows a later start that this node has had peers.
		_ = f.identity.VerifyPeer(h.ID, h.Incarnation)
		return nil
	}

	// This node may have missed the admission of the caller, which may need its vote or be its leader.
	// That is safe, since the caller counts the responses by its own configuration.
	isIncoming := h.Local != "" // only accepted connections have it
	if shown, ok := f.boundPeers.find(h); ok && isIncoming && f.isOfCluster(shown) {
		return nil
	}

	if isVacant(server) {
		return fmt.Errorf("the cluster has started without node %q; a leader must admit it first", h.ID)
	}
	if isServerBound {
		return fmt.Errorf("node %q has a different data directory (incarnation %.8s, expected %.8s); a leader must readmit it first",
			h.ID, datadir.Token(h.Incarnation), bound)
	}
	_, isListed := f.identity.Peer(h.ID)
	if server == nil && !isListed && slices.ContainsFunc(servers, isBound) {
		return fmt.Errorf("node %q does not know node %q as a member", f.id, h.ID)
	}
	return f.admitUnbound(h)
}

// boundPeers remembers the disks that have reported to be bound in their own configurations, with the
// cluster that they have named. The handshake has room for neither. It is safe for concurrent use.
type boundPeers struct {
	mu     sync.Mutex
	byDisk map[datadir.Token]peerInfo
}

// observe records the request or response of callHello or callAdmit.
func (b *boundPeers) observe(peer peerInfo) {
	if !peer.IsBound {
		return
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	if b.byDisk == nil || len(b.byDisk) > 2*config.MaxNodes { // a disk that is refused reports again
		b.byDisk = map[datadir.Token]peerInfo{}
	}
	b.byDisk[peer.Incarnation] = peerInfo{
		ID: peer.ID, State: peer.State, Cluster: peer.Cluster, Epoch: peer.Epoch, Recovery: peer.Recovery, Founding: peer.Founding,
	}
}

func (b *boundPeers) find(h *peerconn.Hello) (peerInfo, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	peer, ok := b.byDisk[h.Incarnation]
	return peer, ok && peer.ID == h.ID
}

// hasNode reports whether a disk of a node has reported to be bound.
func (b *boundPeers) hasNode(id string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, peer := range b.byDisk {
		if peer.ID == id {
			return true
		}
	}
	return false
}

// metDisks remembers the disks whose handshakes this process has accepted. No other disk can have
// responded to a message of Raft. It is safe for concurrent use.
type metDisks struct {
	ids sync.Map // node IDs, by disk
}

func (m *metDisks) add(h *peerconn.Hello) { m.ids.Store(datadir.Token(h.Incarnation), h.ID) }

// hasOther reports whether a node was met with another disk.
func (m *metDisks) hasOther(id string, disk datadir.Token) bool {
	for metDisk, metID := range m.ids.Range {
		if metID == id && metDisk != disk {
			return true
		}
	}
	return false
}

// checkCaller returns an error if a call is reserved for members, and this node counts another disk
// as the caller. A caller that is no member is only refused by a leader with bound servers. A
// connection may be from an unexpected disk, or may have outlived its disk's membership.
func (n *Node) checkCaller(from peerconn.Hello, m peerconn.Method) error {
	switch m {
	case callHello, callAdmit, callCheckHistory: // for any node
		return nil
	case callStatus, callTarget, callSnapshot, callProbe, callLeaderSilence, callContent: // for a candidate or a new leader
		return nil
	}

	// A follower may have missed the addition of the caller.
	servers := n.addresses.servers()
	if findServer(raft.Configuration{Servers: servers}, from.ID) == nil {
		if n.IsLeader() && slices.ContainsFunc(servers, isBound) {
			return fmt.Errorf("node %q is not a member of the cluster", from.ID)
		}
		return nil
	}

	if disk, isKnown := n.addresses.countedDisk(from.ID); isKnown && disk != from.Incarnation {
		return fmt.Errorf("node %q counts another data directory as node %q; a leader must readmit this one first", n.id, from.ID)
	}
	return nil
}
