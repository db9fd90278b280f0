package consensus

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/addressbook"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/internal/progress"
)

// This file handles a split brain that Raft cannot see: a *second cluster* with the same name and a log of
// its own. It arises if a node loses its disk and bootstraps again, or if an operator recovers some nodes
// while the others run behind a partition. Hellos pass between clusters, and these fields of peerInfo
// tell them apart:
//
//   - Cluster is a hash of the name and the first nodes, so a repeated bootstrap can yield the same.
//   - Founding is a random ID drawn by the first leader. It differs after each bootstrap.
//   - Epoch increases with each recovery, and Recovery identifies that recovery.
//
// For example, A bootstraps a cluster, and B and C join it. Then A loses its disk:
//
//  1. A's configuration lists only A, so it bootstraps again and leads an empty cluster.
//  2. B, now the leader of B and C, fails in the handshake with A, and sends it a hello (introduceLeader).
//  3. A sees another founding, and notes B as a suspect (observeHello).
//  4. A queries B, and learns that B leads three voters, including A (querySuspects).
//  5. A yields: it refuses changes (only_voter.go). If it has accepted none (user_changes.go), it also
//     discards its state and rejoins. Otherwise the operator must decide (resolve).
//
// Only the sole voter of a cluster yields; any other node merely warns. No node yields to an earlier epoch,
// which would undo a recovery. No acknowledged change of a user is discarded.

// rejectionReportTime is the time for which the status shows a node that screenHandshake has rejected.
const rejectionReportTime = 20 * time.Second

// secondClusterResolver detects a second cluster, warns about it, and makes this node yield to it if
// necessary. It is safe for concurrent use.
type secondClusterResolver struct {
	node       *Node
	changes    userChanges
	seesLeader atomic.Bool // the leader of the second cluster has responded to the last check

	mu         sync.Mutex        // guards the following fields
	suspects   map[string]string // addresses of possible members of a second cluster, by ID
	warning    string            // of the last check; "": it found no second cluster
	rejectedID string            // of the last node that screenHandshake has rejected
	rejectedAt time.Time
}

// introduceLeader gives the leader's address to a member whose handshake has failed, or that leads, too. After
// the loss of its disk, the member may know no other node.
func (sc *secondClusterResolver) introduceLeader(ctx context.Context, address string) {
	local := sc.node.peers.localInfo()
	local.History = progress.History{} // so that the receiver starts no comparison (historyGuard.observeHello)

	peer, err := sc.node.peers.sendHello(ctx, address, callHello, local)
	if err != nil {
		return // the next poll repeats it
	}
	sc.observeHello(local, peer)
}

// hasOtherFounding reports whether the cluster of peer has the same name, but stems from another bootstrap.
func hasOtherFounding(local, peer peerInfo) bool {
	isFounded := peer.isMember() && peer.Founding != (datadir.Token{})
	return isFounded && peer.Name == local.Name && peer.Founding != local.Founding
}

// isInSecondCluster reports whether two members act as different clusters with the same name. servers are
// those of the local one.
func isInSecondCluster(local, peer peerInfo, servers []raft.Server) bool {
	if !local.isMember() || !peer.isMember() || peer.Name != local.Name {
		return false
	}
	if peer.Cluster != local.Cluster {
		return hasOtherFounding(local, peer)
	}

	// Each recovery starts an epoch, so one side was recovered without the other.
	if peer.Epoch != local.Epoch {
		return true
	}

	// After a recovery, the founding proves nothing: a node that has rejoined may still report the previous
	// one. conflictResolver handles different recoveries with the same epoch.
	if local.Epoch > 0 {
		return peer.Recovery == local.Recovery && isSecondLeader(local, peer, servers)
	}
	return hasOtherFounding(local, peer) || isSecondLeader(local, peer, servers)
}

// isSecondLeader reports whether the local node leads as the only voter while peer leads, too. This happens
// after its disk was reverted to a time at which it was alone, so all IDs still match.
func isSecondLeader(local, peer peerInfo, servers []raft.Server) bool {
	bothLead := local.Leads && peer.Leads
	return bothLead && !hasVoter(servers, peer.ID) && countVoters(servers) == 1
}

// claimsLocalNode reports whether the cluster of peer counts the local node as a member, or did so until a
// recovery. Otherwise the two clusters merely share a name.
func claimsLocalNode(local, peer peerInfo) bool {
	// The nodes that a recovery has left behind still count the recovered one. Without a leader they cannot
	// commit anything, so a recovered node ignores them.
	if peer.Leader == "" {
		return peer.countsCaller() && local.Epoch == 0
	}

	hasCommonPast := peer.Cluster == local.Cluster && peer.Epoch != local.Epoch
	return peer.countsCaller() || hasCommonPast
}

// countsCaller reports whether a response lists the caller as a member.
func (p *peerInfo) countsCaller() bool { return p.YourAddress != "" || p.Expected }

// observeHello notes peer as a suspect if it seems to be in a second cluster. If the local node is no
// member, it notes peer as the inviter: a node through which it can find its cluster.
func (sc *secondClusterResolver) observeHello(local, peer peerInfo) {
	n := sc.node
	if peer.Name != local.Name {
		return
	}

	if local.isMember() {
		if isInSecondCluster(local, peer, n.addresses.servers()) {
			sc.addSuspect(peer.ID, peer.Address)
		}
		return
	}

	inviter := &datadir.FormerPeer{ID: peer.ID, Address: peer.Address}
	switch {
	case peer.Leads:
		n.addresses.inviter.Store(inviter)
	case peer.State == helloRunning && n.config.NoBootstrap:
		// A member without a quorum cannot admit this node, but shows that the cluster still has its data.
		n.addresses.inviter.CompareAndSwap(nil, inviter)
	}
}

func (sc *secondClusterResolver) addSuspect(id, address string) {
	sc.mu.Lock()
	defer sc.mu.Unlock()
	if address != "" && len(sc.suspects) < config.MaxNodes {
		sc.suspects[id] = address
	}
}

// drainSuspects removes all suspects and returns them.
func (sc *secondClusterResolver) drainSuspects() (hints []addressbook.Hint) {
	sc.mu.Lock()
	defer sc.mu.Unlock()

	for id, address := range sc.suspects {
		hints = append(hints, addressbook.Hint{ID: id, Address: address})
	}
	clear(sc.suspects)
	return hints
}

// hasAlwaysBeenAlone reports whether this node leads a cluster that never had another member.
func (sc *secondClusterResolver) hasAlwaysBeenAlone() bool {
	n := sc.node
	if !n.IsLeader() || !n.Alone() || n.identity.Get().Epoch > 0 {
		return false
	}

	// The index of the Raft configuration does not show whether there were other members. It also
	// changes when the leader adds the ID of a disk to the address of a server (bound_disks.go).
	t := n.settings.table()
	return t == nil || (len(t.table.Nodes) <= 1 && len(t.table.Fenced) == 0)
}

// screenHandshake is called when a node connects as a member. If this cluster never had another member,
// that node must be in a second one. It is then rejected with an error.
func (sc *secondClusterResolver) screenHandshake(id string) error {
	if !sc.hasAlwaysBeenAlone() {
		return nil
	}

	sc.mu.Lock()
	defer sc.mu.Unlock()
	sc.rejectedID = id
	sc.rejectedAt = time.Now()

	return fmt.Errorf("node %q was started with an empty data directory, and has created a second cluster", sc.node.id)
}

// run calls resolve periodically until r is closed.
func (sc *secondClusterResolver) run(r *raftInstance) {
	n := sc.node
	watch := refusalWatch{resolver: sc, larger: n.identity.Get().LargerCluster}
	for range n.activity.Ticks(r.ctx, n.tuning.Poll) {
		sc.resolve(r, &watch)
	}
}

// resolve queries the suspects once. It then warns, refuses changes, or discards the state of this node. In the
// last case, it blocks until the node shuts down.
func (sc *secondClusterResolver) resolve(r *raftInstance, watch *refusalWatch) {
	if watch.larger != nil {
		for _, voter := range watch.larger.Voters {
			sc.addSuspect(voter.ID, voter.Address)
		}
	}

	found := sc.querySuspects()
	if r.ctx.Err() != nil { // the responses may precede a recovery
		return
	}

	sc.seesLeader.Store(found.leader.Leads)
	watch.update(r, found)

	// The refusal must be in place before hasAccepted is called. Otherwise a change could be
	// acknowledged after that call, and then be discarded with the state.
	refusal := sc.refuseFor(watch.larger)
	mustRejoin := refusal != "" && found.leader.Leads
	if mustRejoin && sc.hasAlwaysBeenAlone() && !sc.changes.hasAccepted(r) {
		reason := describeSecondCluster(found.ids...) + "; this node had accepted no change, and rejoins that cluster"
		sc.node.rejoiner.discardState(found.leader, reason)
		return
	}
	watch.save()

	switch {
	case refusal != "":
		sc.setWarning(refusal)
	case len(found.ids) > 0:
		sc.setWarning(describeSecondCluster(found.ids...))
	default:
		sc.setWarning("")
	}
}

// sighting is the result of querySuspects.
type sighting struct {
	answers map[string]peerInfo // of all suspects that have responded
	ids     []string            // of those in a second cluster that claims this node, sorted
	leader  peerInfo            // their leader; zero unless it has responded
}

// querySuspects sends a hello to each suspect. Only those in the result's ids and their leader remain suspects.
func (sc *secondClusterResolver) querySuspects() (found sighting) {
	n := sc.node
	suspects := sc.drainSuspects()
	if len(suspects) == 0 {
		return found
	}

	// Until this node knows its own founding, that of every peer would seem to differ.
	local := n.peers.localInfo()
	if local.Founding == (datadir.Token{}) {
		return found
	}

	// If the request came from a member, each receiver would note this node as a suspect, and query it in turn.
	request := local
	request.State = helloWaiting
	request.History = progress.History{}
	found.answers = n.peers.query(suspects, request, peerTimeout)

	// The IDs become part of the warning, which is logged whenever its text changes, so their order is fixed.
	for _, id := range slices.Sorted(maps.Keys(found.answers)) {
		peer := found.answers[id]
		if !claimsLocalNode(local, peer) || !isInSecondCluster(local, peer, n.addresses.servers()) {
			continue
		}

		found.ids = append(found.ids, id)
		if peer.Leads {
			found.leader = peer
		}

		// This node yields only to a leader that has responded, so the next check queries it, too.
		sc.addSuspect(peer.Leader, peer.LeaderAddress)
		sc.addSuspect(id, peer.Address)
	}
	return found
}

func describeSecondCluster(ids ...string) string {
	return fmt.Sprintf("another cluster with the same name (node %s) counts or counted this node as a member; "+
		"one of the two was created after a loss of disks, or recovered while the other was running", strings.Join(ids, ", node "))
}

func (sc *secondClusterResolver) setWarning(text string) {
	sc.mu.Lock()
	isNew := text != "" && text != sc.warning
	sc.warning = text
	sc.mu.Unlock()
	if isNew {
		sc.node.log.Error("found a second cluster", slog.String("err", text))
	}
}

// currentWarning returns the text for Status.SecondCluster, or "" if there is no sign of one.
func (sc *secondClusterResolver) currentWarning() string {
	isAlone := sc.hasAlwaysBeenAlone()

	sc.mu.Lock()
	defer sc.mu.Unlock()

	// Until a node of the other cluster has sent its address, the rejected handshake is the only evidence.
	if sc.warning == "" && isAlone && time.Since(sc.rejectedAt) < rejectionReportTime {
		return describeSecondCluster(sc.rejectedID)
	}
	return sc.warning
}

// lacksJoin reports whether this node would bootstrap with an empty disk, without asking any of the
// other members.
func (res *resources) lacksJoin(servers []raft.Server) bool {
	isListedPeer := func(s raft.Server) bool {
		return string(s.ID) != res.id && slices.Contains(res.config.IDs(), string(s.ID))
	}
	mayBootstrap := len(res.config.Join) == 0 && !res.config.NoBootstrap
	bootstrapsAlone := mayBootstrap && res.self.Voter && res.config.Voters() == 1
	return bootstrapsAlone && len(servers) > 1 && !slices.ContainsFunc(servers, isListedPeer)
}
