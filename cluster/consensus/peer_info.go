package consensus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/addressbook"
	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/internal/progress"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
)

// A *hello* is an exchange of peerInfo. Unlike other calls, it needs no membership, so nodes use it to find
// their cluster, and to learn why it refuses them. Its fields identify ever smaller things:
//
//   - Name and Cluster identify a configuration, and Founding one bootstrap with it (second_cluster.go).
//   - Epoch and Recovery identify the history since the last recovery (recover.go).
//   - ID identifies a node, Incarnation one of its disks, and Process one start with that disk or a copy of it.

// States of a node in peerInfo.
const (
	helloEmpty   = "empty"   // has neither a log nor state
	helloFresh   = "fresh"   // has bootstrapped the cluster, with no changes since then
	helloRunning = "running" // is a member of a cluster
	helloWaiting = "waiting" // has lost its log, or has state without one: must be readmitted
)

// peerInfo is the request and response of callHello and callAdmit, and the request of callCheckHistory.
type peerInfo struct {
	ID        string        `json:"id"`
	Name      string        `json:"name"` // name of the cluster
	Cluster   datadir.Token `json:"cluster"`
	Epoch     uint64        `json:"epoch"`
	Recovery  datadir.Token `json:"recovery,omitzero"` // ID of the recovery that started the epoch
	YieldedTo datadir.Token `json:"gave_way,omitzero"` // ID of the recovery to which this disk yielded
	// Highest supported feature level.
	Level         uint16                 `json:"level,omitempty"`
	Voters        int                    `json:"voters,omitempty"` // number of voters in its cluster, if known
	Incarnation   datadir.Token          `json:"incarnation"`
	State         string                 `json:"state"`
	Process       datadir.Token          `json:"process"`           // random ID of the process
	Address       string                 `json:"address"`           // raft_loc
	Voter         bool                   `json:"voter"`             // according to its configuration
	Expect        int                    `json:"expect,omitempty"`  // expected number of nodes for the bootstrap
	BootstrapList *datadir.BootstrapList `json:"promise,omitempty"` // the list to which this node agreed
	Applied       uint64                 `json:"applied,omitempty"` // last applied index of a node that wants to join with its state
	Term          uint64                 `json:"term,omitempty"`    // term of that entry
	Chain         []byte                 `json:"chain,omitempty"`   // hash chain up to it
	Founding      datadir.Token          `json:"founding,omitzero"` // of its cluster, if known

	AdmittedAt uint64        `json:"admitted_at,omitempty"` // as in its identity, once it has applied that index
	Former     datadir.Token `json:"former,omitzero"`       // the incarnation whose files it holds
	IsBound    bool          `json:"bound,omitempty"`       // its latest configuration binds its ID to its disk

	History progress.History `json:"history,omitzero"`

	IsDuplicate bool          `json:"duplicate,omitempty"` // it has stopped Raft, since another process has its incarnation
	SearchTime  time.Duration `json:"patience,omitempty"`  // time that the responder may spend on finding such a process

	// PastAddresses are the addresses at which its disk is known to have run, and KnownIndex is the index up
	// to which it knows the configurations. See findLaterCopy.
	PastAddresses []string `json:"past_addresses,omitempty"`
	KnownIndex    uint64   `json:"known_index,omitempty"`

	WantsDisk bool `json:"wants_disk,omitempty"` // the caller compares disks for a recovery (disk_survey.go)

	// The following fields are only used in responses.
	Leader        string `json:"leader,omitempty"`
	LeaderAddress string `json:"leader_address,omitempty"`
	Leads         bool   `json:"leads,omitempty"`
	Known         bool   `json:"known,omitempty"`    // the responder is the leader, and the caller is a member with this incarnation
	BindsCaller   bool   `json:"binds,omitempty"`    // the responder's latest configuration has the caller's disk
	YourAddress   string `json:"yours,omitempty"`    // address of the caller in the cluster configuration
	Expected      bool   `json:"expected,omitempty"` // the table of members lists the caller
	Removed       bool   `json:"removed,omitempty"`  // the caller's disk was permanently removed from the cluster

	OriginalAt string            `json:"original_at,omitempty"` // stored address of the caller, if another process answers there
	MovedTo    string            `json:"moved_to,omitempty"`    // stored address of the caller, if a later copy of its disk ran there
	VotersAt   map[string]string `json:"voters_at,omitempty"`   // stored addresses of the voters, by ID; only from a leader
	Addresses  map[string]string `json:"addresses,omitempty"`   // where the responder dials the members, by ID
	Vacant     []string          `json:"vacant,omitempty"`      // IDs of the servers that the responder binds to no disk

	AdmissionTerm uint64 `json:"admission_term,omitempty"` // current term of a leader that answers callAdmit

	Disk   *Disk           `json:"disk,omitempty"`   // if the caller wants it
	Fenced []datadir.Token `json:"fenced,omitempty"` // the removed disks; only with Disk

	connection peerconn.Hello // of a request
}

// applied returns the index that a member has applied.
func (p *peerInfo) applied() (index uint64) {
	for _, span := range p.History.Applied {
		index = span.Last
	}
	return index
}

// appliedTerm returns the term of the last entry that a member has applied, or 0 if it is unknown.
func (p *peerInfo) appliedTerm() (term uint64) {
	for _, span := range p.History.Applied {
		term = max(term, span.Term)
	}
	return term
}

// reportsRemoval reports whether a response proves that the caller's disk was removed from its cluster.
// A recovery preserves the removals.
func (p *peerInfo) reportsRemoval(cluster datadir.Token, epoch uint64) bool {
	isSameOrLater := p.Cluster == cluster && p.Epoch >= epoch
	return p.Removed && p.isMember() && isSameOrLater
}

// isMember reports whether the node has bootstrapped or joined a cluster and still has its log.
func (p *peerInfo) isMember() bool { return p.State == helloRunning || p.State == helloFresh }

// sharesHistory reports whether two nodes belong to the same cluster, epoch and recovery.
func (p *peerInfo) sharesHistory(other peerInfo) bool {
	return p.Cluster == other.Cluster && p.Epoch == other.Epoch && p.Recovery == other.Recovery
}

// peerFinder exchanges peerInfo with other nodes. It uses peerconn.ServiceJoin, so it also reaches
// nodes that refuse this one as a member. A response may thus come from another cluster or epoch,
// which the caller must check. It is safe for concurrent use.
type peerFinder struct {
	*resources
	state     *nodeState
	addresses *addressBook
	settings  *appliedSettings
	guard     *historyGuard

	process     datadir.Token // random ID of this process, to detect copies of a data directory
	isDuplicate atomic.Bool
	boundPeers  boundPeers
	metDisks    metDisks
}

// localInfo returns the information about this node.
func (f *peerFinder) localInfo() peerInfo {
	id := f.identity.Get()
	info := peerInfo{
		ID: f.id, Name: id.Name, Cluster: id.Cluster, Epoch: id.Epoch, Incarnation: id.Incarnation,
		Address: f.self.RaftLoc, Voter: f.self.Voter, State: helloEmpty, Process: f.process,
		Expect: f.config.Expect, BootstrapList: id.BootstrapList,
		Level: FeatureLevel, Recovery: id.Recovery, YieldedTo: id.YieldedTo, Voters: countVoters(f.addresses.servers()),
		History: f.guard.summary(), IsDuplicate: f.isDuplicate.Load(), Former: id.FormerIncarnation,
		IsBound: f.addresses.isSelfBound(id.Incarnation),
	}
	info.KnownIndex = f.knownIndex()
	info.PastAddresses = append(slices.Clone(id.Addresses), f.addresses.stored(f.id))
	if f.applied() >= id.AdmittedAt {
		info.AdmittedAt = id.AdmittedAt
	}

	leader, _ := f.state.knownLeader()
	info.Leader = leader.id
	info.LeaderAddress = leader.address
	if t := f.settings.table(); t != nil {
		info.Founding = t.table.Founding
	}

	switch {
	case id.Admitted:
		info.State = helloRunning
		r := f.state.running.Load()
		hasOnlyFirstEntry := r != nil && r.raft.LastIndex() <= bootstrapIndex && f.fsm.sm.Applied() <= bootstrapIndex
		if hasOnlyFirstEntry && id.AdmittedAt == 0 { // an admitted disk knows that the cluster has more
			info.State = helloFresh
		}
		info.Leads = r != nil && r.raft.State() == raft.Leader
	case f.fsm.sm.Applied() > 0 || id.NeedsAdmission:
		info.State = helloWaiting
		f.addAppliedState(&info)
	}
	return info
}

// queryAll sends callHello to all other nodes and returns the responses by node ID. Nodes that do
// not respond in time are missing.
func (f *peerFinder) queryAll(local peerInfo, timeout time.Duration) map[string]peerInfo {
	return f.query(f.addresses.Hints(), local, timeout)
}

// query is queryAll for the given addresses.
func (f *peerFinder) query(hints []addressbook.Hint, local peerInfo, timeout time.Duration) map[string]peerInfo {
	local.SearchTime = timeout / 4 // the responder may make a call of its own (findOriginal), and must still respond in time
	answers := map[string]peerInfo{}
	leads := func(peer peerInfo) bool { return peer.Leads && f.isOfCluster(peer) }

	f.sendToAll(f.ctx, hints, local, timeout, func(h addressbook.Hint, peer peerInfo) {
		previous, hasAnswered := answers[peer.ID]
		isExpected := h.ID == "" || h.ID == peer.ID
		isPreferred := f.isKnownMember(peer) || (isExpected && !hasAnswered)
		// The leader comes first: the incarnation that this node knows may be that of a replaced host.
		if leads(peer) != leads(previous) {
			isPreferred = leads(peer) && (isPreferred || isExpected)
		}
		if isPreferred && !peer.IsDuplicate {
			answers[peer.ID] = peer
		}
	})
	return answers
}

// probeRequest returns a request that names no cluster, so that it has no effect on any node.
func (f *peerFinder) probeRequest() peerInfo {
	return peerInfo{ID: f.id, Incarnation: f.identity.Get().Incarnation, State: helloWaiting}
}

// probe returns the members that answer at some addresses, by address. Unlike query, it does not announce
// this node, and omits strangers and copies of a member's disk.
func (f *peerFinder) probe(ctx context.Context, hints []addressbook.Hint, timeout time.Duration) map[string]peerInfo {
	found := map[string]peerInfo{}
	f.sendToAll(ctx, hints, f.probeRequest(), timeout, func(h addressbook.Hint, peer peerInfo) {
		if f.isKnownMember(peer) && !peer.IsDuplicate && f.findLaterCopy(peer) == "" {
			found[h.Address] = peer
		}
	})
	return found
}

// sendToAll sends callHello once to each address, and passes the responses to use, one at a time.
func (f *peerFinder) sendToAll(
	ctx context.Context, hints []addressbook.Hint, request peerInfo, timeout time.Duration, use func(addressbook.Hint, peerInfo),
) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	var mu sync.Mutex                 // guards both maps, whose keys are addresses
	expected := map[string][]string{} // the IDs of the hints that lead there
	answers := map[string]peerInfo{}

	var calls sync.WaitGroup
	send := func(address string) {
		if peer, err := f.sendHello(ctx, address, callHello, request); err == nil {
			f.observe(peer)
			mu.Lock()
			defer mu.Unlock()
			answers[address] = peer
		}
	}

	for _, h := range hints {
		calls.Go(func() {
			for _, address := range f.addresses.expand(ctx, h) {
				mu.Lock()
				if expected[address] == nil {
					calls.Go(func() { send(address) })
				}
				expected[address] = append(expected[address], h.ID)
				mu.Unlock()
			}
		})
	}
	calls.Wait()

	for address, peer := range answers {
		for _, id := range expected[address] {
			use(addressbook.Hint{ID: id, Address: address}, peer)
		}
	}
}

// isKnownMember reports whether a node belongs to this cluster, with the incarnation that this node
// knows or, before their first contact, with the same founding.
func (f *peerFinder) isKnownMember(peer peerInfo) bool {
	id := f.identity.Get()
	t := f.settings.table()
	sharesHistory := peer.sharesHistory(peerInfo{Cluster: id.Cluster, Epoch: id.Epoch, Recovery: id.Recovery})
	isFenced := t != nil && t.table.fenced(peer.Incarnation)
	if !peer.isMember() || !sharesHistory || isFenced {
		return false
	}

	if incarnation, ok := f.addresses.countedDisk(peer.ID); ok {
		return incarnation == peer.Incarnation
	}
	return t != nil && t.table.Founding == peer.Founding && f.addresses.members()[peer.ID] != ""
}

// isOfCluster is isComparable, also if the store is empty or from before a recovery. The identity then has the founding.
func (f *peerFinder) isOfCluster(peer peerInfo) bool {
	id := f.identity.Get()
	t := f.settings.table()
	local := peerInfo{ID: f.id, Cluster: id.Cluster, Epoch: id.Epoch, Recovery: id.Recovery, Founding: id.Founding}
	if t != nil && id.Founding != peer.Founding {
		local.Founding = t.table.Founding
	}
	return isComparable(local, peer)
}

// observe learns addresses from the request or response of a member. The same founding suffices for
// such hints, since this node may have missed changes of the members.
func (f *peerFinder) observe(peer peerInfo) {
	t := f.settings.table()
	isKnown := f.isKnownMember(peer)
	hasTableFounding := peer.isMember() && t != nil && t.table.Founding == peer.Founding
	hasSameFounding := hasTableFounding || f.isOfCluster(peer)
	if peer.IsDuplicate || (!isKnown && !hasSameFounding) {
		return
	}

	f.addresses.announce(peer.ID, peer.Address)
	f.addresses.announce(peer.Leader, peer.LeaderAddress)
	for id, address := range peer.Addresses {
		f.addresses.announce(id, address)
	}
}

// sendHello calls callHello or callAdmit on the node at an address, and returns its response.
func (f *peerFinder) sendHello(ctx context.Context, address string, m peerconn.Method, local peerInfo) (peerInfo, error) {
	request, err := json.Marshal(local)
	if err != nil {
		return peerInfo{}, err
	}

	answer, hello, err := f.calls.Join(ctx, address, m, request)
	if errors.Is(err, clusterinfo.ErrOwnRemoved) {
		f.state.requestHalt(f.removedError(hello.ID))
	}
	if errors.Is(err, clusterinfo.ErrOwnOut) && f.applied() > 0 {
		f.state.replaced.Store(new(fmt.Sprintf("leader %s refuses this node: %v", hello.ID, clusterinfo.ErrOwnOut)))
	}
	if err != nil {
		return peerInfo{}, err
	}

	var peer peerInfo
	if err := json.Unmarshal(answer, &peer); err != nil {
		return peer, fmt.Errorf("response of node %s: %w", hello.ID, err)
	}
	if peer.ID != hello.ID || peer.Incarnation != hello.Incarnation {
		return peer, fmt.Errorf("node %s responded as node %s", hello.ID, peer.ID)
	}

	f.boundPeers.observe(peer)
	return peer, nil
}

// onHello answers callHello, by which a node looks for its cluster or announces its address.
func (n *Node) onHello(ctx context.Context, peer peerInfo, host string) peerInfo {
	n.conflicts.resolveWithCaller(peer) // first, since the response includes whether this node yielded
	n.members.observeOlderRelease(peer)
	n.guard.observeHello(peer)
	n.peers.boundPeers.observe(peer)
	n.peers.observe(peer)

	answer := n.peers.localInfo()
	if n.peers.isKnownMember(peer) {
		n.addAddresses(ctx, &answer, peer, host)
	}
	n.secondCluster.observeHello(answer, peer)
	n.state.refusals.addEarlierEpoch(answer, peer)
	n.addMembership(&answer, peer)
	if !answer.Removed {
		answer.Vacant = vacantIDs(n.addresses.servers())
	}
	if peer.WantsDisk && !answer.Removed {
		n.addDisk(&answer)
	}
	return answer
}

// addAddresses adds to the response to a member where its original runs, and where this node dials the others.
// If the member calls from another address, it requests a search.
func (n *Node) addAddresses(ctx context.Context, answer *peerInfo, caller peerInfo, host string) {
	answer.OriginalAt = n.duplicates.findOriginal(ctx, caller, host)
	answer.Addresses = n.addresses.members()
	answer.MovedTo = n.peers.findLaterCopy(caller)
	for id := range answer.Addresses {
		answer.Addresses[id] = n.addresses.Address(id)
	}

	if caller.Address != answer.Addresses[caller.ID] && !caller.IsDuplicate {
		n.search.request(caller.ID)
		signal(n.addresses.announced) // it may have returned to a known address
	}
	if n.state.isLeader() && !caller.IsDuplicate {
		n.searchAtCaller(caller, host)
	}
}

// addMembership adds to a response how this cluster counts the caller.
func (n *Node) addMembership(answer *peerInfo, caller peerInfo) {
	if t := n.settings.table(); t != nil {
		_, answer.Expected = t.table.Nodes[caller.ID]
		mayJoinAsNew := answer.Expected || n.members.autoJoin.Load()
		answer.Removed = t.table.fenced(caller.Incarnation) || (t.table.fenced(caller.Former) && !mayJoinAsNew)
	}
	if s := n.addresses.server(caller.ID); s != nil {
		answer.YourAddress = addressOf(*s)
		disk, isBound := boundDisk(s)
		answer.BindsCaller = isBound && disk == caller.Incarnation
	}
	if !answer.Leads {
		return
	}

	if answer.countsCaller() {
		answer.VotersAt = voterAddresses(n.addresses.servers())
	}
	r := n.state.running.Load()
	if r != nil && caller.isMember() && caller.sharesHistory(*answer) {
		answer.Known = n.members.confirmMember(r, caller)
	}
}

// addAppliedState adds the last applied entry, so that a leader can check this node's history.
func (f *peerFinder) addAppliedState(info *peerInfo) {
	at, term := f.lastSnapshot()
	info.Applied = max(f.fsm.sm.Applied(), at)
	info.Chain = f.fsm.encodedChain()
	if at == info.Applied {
		info.Term = term
	}
}

// isRunningAt reports whether another process responds at an address with the identity of this
// node. Such a process rejects this node, but its handshake contains its identity. If the address
// leads back to this process (a host with two names), the cluster port has detected this.
func (f *peerFinder) isRunningAt(address string, local datadir.Identity) bool {
	if address == "" || address == addressbook.Placeholder(f.id) {
		return false
	}
	ctx, cancel := context.WithTimeout(f.ctx, peerTimeout)
	defer cancel()
	before := f.port.OwnIdentityConns()
	_, h, _ := f.calls.Join(ctx, address, callHello, nil)
	return h.ID == local.ID && h.Incarnation == local.Incarnation && f.port.OwnIdentityConns() == before
}
