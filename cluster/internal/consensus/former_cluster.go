package consensus

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/internal/addressbook"
	"github.com/eider-dns/eider/cluster/internal/progress"
)

// strangerReportTime is the time for which the status shows a node that rejectStranger has rejected.
const strangerReportTime = 20 * time.Second

// formerCluster finds the *former peers* of this node: members of another cluster with the same name
// that count it as one of theirs, or have a common past with it. It has them if it lost its disk and
// bootstrapped again, or after a recovery behind a partition. It is safe for concurrent use.
type formerCluster struct {
	node       *Node
	changes    userChanges
	seesLeader atomic.Bool // the leader of the former peers has responded to the last check

	mu         sync.Mutex
	candidates map[string]string // addresses of the nodes to ask, by ID
	finding    string            // of the last check; "": there are no former peers
	stranger   string            // ID of the last node that rejectStranger has rejected
	strangerAt time.Time
}

// invite gives the leader's address to a member whose handshake has failed. After the loss of its
// disk, the member may know no other node.
func (f *formerCluster) invite(ctx context.Context, address string) {
	local := f.node.peers.localInfo()
	local.History = progress.History{}
	if peer, err := f.node.peers.sendHello(ctx, address, callHello, local); err == nil { // the next poll repeats it
		f.observeHello(local, peer)
	}
}

// hasOtherFounding reports whether a node is a member of another cluster with the same name.
func hasOtherFounding(local, peer peerInfo) bool {
	isFounded := peer.isMember() && peer.Founding != (datadir.Token{})
	return isFounded && peer.Name == local.Name && peer.Founding != local.Founding
}

// isSeparate reports whether two members act as different clusters with the same name. servers are those
// of the local one.
func isSeparate(local, peer peerInfo, servers []raft.Server) bool {
	switch {
	case !local.isMember() || !peer.isMember() || peer.Name != local.Name:
		return false
	case peer.Cluster == local.Cluster && peer.Epoch != local.Epoch: // conflictResolver handles equal epochs
		return true
	case peer.Cluster == local.Cluster && local.Epoch > 0: // a node that has rejoined may still have the former founding
		return peer.Recovery == local.Recovery && isOtherLeader(local, peer, servers)
	}
	return hasOtherFounding(local, peer) || (peer.Cluster == local.Cluster && isOtherLeader(local, peer, servers))
}

// isOtherLeader reports whether both nodes lead different members, as after a disk was reverted to a time
// at which its node was alone.
func isOtherLeader(local, peer peerInfo, servers []raft.Server) bool {
	return local.Leads && peer.Leads && !hasVoter(servers, peer.ID) && countVoters(servers) == 1
}

// countsCaller reports whether a response lists the caller as a member.
func (p *peerInfo) countsCaller() bool { return p.YourAddress != "" || p.Expected }

// observeHello remembers a node that calls if it may be a former peer.
func (f *formerCluster) observeHello(local, peer peerInfo) {
	switch {
	case !local.isMember() && peer.Leads && peer.Name == local.Name:
		f.node.addresses.inviter.Store(&datadir.FormerPeer{ID: peer.ID, Address: peer.Address})
	case !local.isMember() && peer.State == helloRunning && peer.Name == local.Name && f.node.config.NoBootstrap:
		// A member without a quorum cannot admit this node, but shows that the cluster still has its data.
		f.node.addresses.inviter.CompareAndSwap(nil, &datadir.FormerPeer{ID: peer.ID, Address: peer.Address})
	case isSeparate(local, peer, f.node.addresses.servers()):
		f.addCandidate(peer.ID, peer.Address)
	}
}

func (f *formerCluster) addCandidate(id, address string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.addCandidateLocked(id, address)
}

func (f *formerCluster) addCandidateLocked(id, address string) {
	if address != "" && len(f.candidates) < config.MaxNodes {
		f.candidates[id] = address
	}
}

// hasAlwaysBeenAlone reports whether this node leads a cluster that never had another member.
func (f *formerCluster) hasAlwaysBeenAlone() bool {
	n := f.node
	if !n.IsLeader() || !n.Alone() || n.identity.Get().Epoch > 0 {
		return false
	}

	// The index of the configuration is no sign of other members, since a binding changes it, too.
	t := n.settings.table()
	return t == nil || (len(t.table.Nodes) <= 1 && len(t.table.Fenced) == 0)
}

// rejectStranger returns an error if a node with this cluster's ID cannot be a member. Leaders up to
// release 1.0.0 send no invitations, so their handshakes are the only sign of them. These lack
// the port, but the nodes of most clusters use the same one.
func (f *formerCluster) rejectStranger(id, host string) error {
	if !f.hasAlwaysBeenAlone() {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stranger = id
	f.strangerAt = time.Now()
	_, ownPort, _ := net.SplitHostPort(f.node.self.RaftLoc) // the configuration was validated
	if address := net.JoinHostPort(host, ownPort); host != "" && address != f.node.self.RaftLoc && f.candidates[id] == "" {
		f.addCandidateLocked(id, address)
	}
	return fmt.Errorf("node %q was started with an empty data directory, and has created a second cluster", f.node.id)
}

// run checks for former peers until r is closed.
func (f *formerCluster) run(r *raftInstance) {
	n := f.node
	watch := refusalWatch{former: f, larger: n.identity.Get().LargerCluster}
	for range n.activity.Ticks(r.ctx, n.tuning.Poll) {
		f.resolve(r, &watch)
	}
}

// resolve asks the candidates once. It then reports them, refuses changes, or discards the state of this node.
func (f *formerCluster) resolve(r *raftInstance, watch *refusalWatch) {
	if watch.larger != nil {
		for _, voter := range watch.larger.Voters {
			f.addCandidate(voter.ID, voter.Address)
		}
	}
	found := f.findPeers()
	if r.ctx.Err() != nil { // the responses may precede a recovery
		return
	}
	f.seesLeader.Store(found.leader.Leads)
	watch.update(r, found)

	// The refusal must be in place before hasAccepted is called. Otherwise a change could be
	// acknowledged after that call, and then be discarded with the state.
	refusal := f.refuseFor(watch.larger)
	if refusal != "" && found.leader.Leads && f.hasAlwaysBeenAlone() && !f.changes.hasAccepted(r) {
		reason := describeFormerPeers(found.ids...) + "; this node had accepted no change, and rejoins that cluster"
		f.node.rejoiner.discardState(found.leader, reason)
		return
	}
	watch.save()

	switch {
	case refusal != "":
		f.setFinding(refusal)
	case len(found.ids) > 0:
		f.setFinding(describeFormerPeers(found.ids...))
	default:
		f.setFinding("")
	}
}

// formerPeers is the result of findPeers.
type formerPeers struct {
	answers map[string]peerInfo // of all candidates that have responded
	ids     []string            // of the former peers among them
	leader  peerInfo            // their leader; zero unless it has responded
}

// findPeers asks the candidates. Only the former peers among them and their leader remain candidates.
func (f *formerCluster) findPeers() (found formerPeers) {
	n := f.node
	var addresses []addressbook.Hint
	f.mu.Lock()
	for id, address := range f.candidates {
		addresses = append(addresses, addressbook.Hint{ID: id, Address: address})
	}
	clear(f.candidates)
	f.mu.Unlock()
	if len(addresses) == 0 {
		return found
	}
	local := n.peers.localInfo()
	if local.Founding == (datadir.Token{}) {
		return found
	}
	request := local
	request.State, request.History = helloWaiting, progress.History{} // the others would call a member back in turn
	found.answers = n.peers.query(addresses, request, peerTimeout)
	for _, id := range slices.Sorted(maps.Keys(found.answers)) {
		peer := found.answers[id]
		hasLeader := peer.Leader != ""
		hasCommonPast := peer.Cluster == local.Cluster && peer.Epoch != local.Epoch
		isRival := (peer.countsCaller() && (hasLeader || local.Epoch == 0)) || (hasCommonPast && hasLeader)
		if !isRival || !isSeparate(local, peer, n.addresses.servers()) {
			continue
		}
		found.ids = append(found.ids, id)
		f.addCandidate(peer.Leader, peer.LeaderAddress)
		f.addCandidate(id, peer.Address)
		if peer.Leads {
			found.leader = peer
		}
	}
	return found
}

func describeFormerPeers(ids ...string) string {
	return fmt.Sprintf("another cluster with the same name (node %s) counts or counted this node as a member; "+
		"one of the two was created after a loss of disks, or recovered while the other was running", strings.Join(ids, ", node "))
}

func (f *formerCluster) setFinding(text string) {
	f.mu.Lock()
	isNew := text != "" && text != f.finding
	f.finding = text
	f.mu.Unlock()
	if isNew {
		f.node.log.Error("found a second cluster", slog.String("err", text))
	}
}

// report returns Status.SecondCluster.
func (f *formerCluster) report() string {
	isAlone := f.hasAlwaysBeenAlone()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.finding == "" && isAlone && time.Since(f.strangerAt) < strangerReportTime {
		return describeFormerPeers(f.stranger)
	}
	return f.finding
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
