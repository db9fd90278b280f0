package consensus

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/nodecerts"
	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
)

const (
	// statusTimeout is the timeout for the status of one node in ClusterStatus.
	statusTimeout = time.Second
	// maxReport is the maximum size of a report passed to other nodes, in bytes.
	maxReport = 256 << 10
	// maxLeaderUpdate is the maximum size of an accepted leaderUpdate, in bytes.
	maxLeaderUpdate = 64 << 10
)

// Status is the status of a node, as known to the node itself.
type Status struct {
	ID           string   `json:"id"`
	Address      string   `json:"address"`     // address of its cluster port
	Cluster      string   `json:"cluster"`     // name of the cluster
	ClusterID    string   `json:"cluster_id"`  // hexadecimal
	Incarnation  string   `json:"incarnation"` // ID of its data directory, hexadecimal
	State        string   `json:"state"`       // leader, follower, candidate, starting, joining, failed, stopped
	Reason       string   `json:"reason"`      // why it is joining or failed, or another problem
	Leader       string   `json:"leader"`      // ID of the leader; "": unknown
	LeaderAddr   string   `json:"leader_addr"`
	Voter        bool     `json:"voter"`             // currently a voter
	Witness      bool     `json:"witness,omitempty"` // answers no queries, and leads only while no full node can
	Voters       int      `json:"voters"`            // number of voters in the cluster, as far as it knows; 0: unknown
	NonVoters    int      `json:"non_voters"`        // number of non-voters
	WantsVote    bool     `json:"wants_vote"`        // according to its configuration
	ToVote       bool     `json:"to_vote"`           // whether it should be a voter when it has caught up
	Term         uint64   `json:"term"`
	Commit       uint64   `json:"commit"`      // index of the last command or configuration known to be committed
	Applied      uint64   `json:"applied"`     // index of the last command or configuration applied (StateMachine.Applied)
	Durable      uint64   `json:"durable"`     // index of its newest snapshot (checkpoint)
	StateSum     uint64   `json:"state_sum"`   // checksum of that checkpoint's content; 0: unknown
	FirstIndex   uint64   `json:"first_index"` // first index in its log
	LastIndex    uint64   `json:"last_index"`
	LastTerm     uint64   `json:"last_term"`          // term of the last entry
	Epoch        uint64   `json:"epoch"`              // incremented by each recovery of the cluster
	Recovery     string   `json:"recovery,omitempty"` // ID of the recovery that started the epoch, hexadecimal
	Safe         uint64   `json:"safe"`               // index that the checkpoints of all live nodes include
	Queued       int      `json:"queued"`             // number of changes waiting at this leader
	LogBytes     int64    `json:"log_bytes"`          // bytes appended since the last snapshot
	LogSlowest   string   `json:"log_slowest"`        // duration of the slowest append since the start
	LogStore     string   `json:"log_store"`          // storage of its entries: bolt or wal; "": Raft is not running
	Degraded     bool     `json:"degraded"`           // its log is not writable
	Level        uint16   `json:"level"`              // highest feature level that its release supports
	ClusterLevel uint16   `json:"cluster_level"`      // feature level of the cluster that it has applied; 0: not set yet
	Upgrade      *Upgrade `json:"upgrade,omitempty"`  // unfinished upgrade; nil: none

	Certificate nodecerts.NodeCertificate `json:"certificate,omitzero"`
	// ExpiringPeers contains the other members whose certificates are due for renewal, with the expiration.
	ExpiringPeers map[string]time.Time `json:"-"`

	Left map[string]string `json:"left,omitempty"` // IDs of nodes that left the cluster, by host; without hosts of current nodes

	StalenessMS int64 `json:"staleness_ms"` // milliseconds since it last had all committed changes; -1: never

	Delays Delays `json:"delays,omitzero"`

	// StalledSeconds contains, on the leader, the nodes that lack entries, with the time since their log last grew.
	StalledSeconds map[string]int `json:"stalled_seconds,omitempty"`

	LeftBehind uint64 `json:"left_behind,omitempty"` // epoch of a recovery that took place without this disk; 0: none known

	Diverged uint64 `json:"diverged,omitempty"` // first index at which its state is known to differ from that of the other nodes; 0: none

	HoldsLostChanges bool `json:"holds_lost_changes,omitempty"` // it has diverged since it keeps changes that the leader has lost

	SecondCluster string `json:"second_cluster,omitempty"` // describes another cluster that counts it as a member
	LacksJoin     bool   `json:"lacks_join,omitempty"`     // with an empty disk, it would found a second cluster

	Duplicates []string `json:"duplicates,omitempty"` // describes processes with a copy of a member's data directory

	RefusedHosts []string `json:"refused_hosts,omitempty"` // describes hosts of the cluster that it keeps refusing
	IsReplaced   bool     `json:"replaced,omitempty"`      // the leader counts another host as this node
	IsCatchingUp bool     `json:"catching_up,omitempty"`   // it is a member, but its state is not complete yet (CaughtUp)
	HasMoved     bool     `json:"new_address,omitempty"`   // the cluster has not stored its address yet

	Content ContentStatus `json:"content,omitzero"`

	DiskErrors []string `json:"troubles,omitempty"` // current disk errors; each disappears when its cause is resolved

	Quarantined []clusterinfo.Quarantined `json:"aside,omitempty"` // files moved to quarantine since the start

	JoinRequests []JoinRequest `json:"asking,omitempty"` // on the leader: nodes that wait for approval to join
}

// Staleness returns the maximum age of the node's data. ok is false if it never had contact with a
// leader.
func (s Status) Staleness() (d time.Duration, ok bool) {
	return time.Duration(max(s.StalenessMS, 0)) * time.Millisecond, s.StalenessMS >= 0
}

// NodeStatus is the result of querying the status of a node.
type NodeStatus struct {
	ID        string        `json:"id"`
	Address   string        `json:"address"`
	Witness   bool          `json:"witness,omitempty"` // also known for most unreachable nodes
	Reachable bool          `json:"reachable"`
	Error     string        `json:"error,omitempty"`   // why the node is unreachable
	Failure   Failure       `json:"failure,omitempty"` // kind of Error
	Took      time.Duration `json:"took"`              // duration of the query, in nanoseconds
	Status    Status        `json:"status"`
	Report    []byte        `json:"report,omitempty"` // Options.Report of the node

	// NeedsAdmission means that an unreachable node cannot vote until a leader admits it. If its
	// handshake fails, it is running, and that is the reason.
	NeedsAdmission bool `json:"needs_admission,omitempty"`

	Links map[string]Link `json:"links,omitempty"` // of a voter to the other voters, by ID
}

// Status returns the status of this node. It queries no other nodes and does not block.
func (n *Node) Status() Status {
	id := n.identity.Get()
	l, _ := n.state.knownLeader()
	observed := n.progress.observe()

	n.state.mu.Lock()
	s := Status{
		ID:           n.id,
		Address:      n.self.RaftLoc,
		Cluster:      id.Name,
		ClusterID:    id.Cluster.String(),
		Incarnation:  id.Incarnation.String(),
		State:        n.state.name,
		Reason:       n.state.reason,
		Leader:       l.id,
		LeaderAddr:   l.address,
		WantsVote:    n.self.Voter,
		Witness:      n.self.Witness,
		Epoch:        id.Epoch,
		Recovery:     id.RecoveryText(),
		Applied:      n.fsm.waiters.applied.Load(),
		Safe:         n.safe.Load(),
		StalenessMS:  observed.stalenessMS,
		Delays:       observed.delays,
		Level:        FeatureLevel,
		ClusterLevel: n.ClusterLevel(),
		Quarantined:  slices.Clone(n.state.quarantined),
		Diverged:     cmp.Or(id.LostFrom, n.divergedAt()),
	}
	n.state.mu.Unlock()

	s.ToVote = n.settings.shouldVote(n.id, n.self.Voter)
	s.Upgrade = UpgradeOf(n.settings.value)
	s.IsCatchingUp = n.catchUp.isActive()
	n.certificates.addStatus(&s)
	n.addProblems(&s, &id)

	s.Durable = n.snapshotIndex()
	if sm, ok := n.fsm.sm.(checkpointSummer); ok {
		if at, sum := sm.CheckpointSum(); at == s.Durable {
			s.StateSum = sum
		}
	}

	if r := n.state.running.Load(); r != nil {
		n.addRaftStatus(&s, r)
	}
	return s
}

// addProblems sets the fields of s that describe problems of the disk, the data or the membership.
// It keeps a Reason that is already set.
func (n *Node) addProblems(s *Status, id *datadir.Identity) {
	s.Content = n.content.currentStatus()
	s.HoldsLostChanges = id.LostFrom != 0
	s.Duplicates = n.duplicates.describe()
	s.RefusedHosts = n.state.refusals.describeHosts()
	s.DiskErrors = n.disk.diskErrors()

	s.IsReplaced = n.peers.isDuplicate.Load()
	if refusal := n.state.replaced.Load(); refusal != nil && s.Leader == "" {
		s.IsReplaced = true
		s.Reason = cmp.Or(s.Reason, *refusal)
	}

	switch {
	case id.SupersededBy > id.Epoch:
		s.LeftBehind = id.SupersededBy
	case id.YieldedTo != (datadir.Token{}):
		s.LeftBehind = id.Epoch
	case s.Reason == "":
		s.Reason = n.conflicts.recent()
	}
}

// addRaftStatus sets the fields of s that exist only while Raft is running.
func (n *Node) addRaftStatus(s *Status, r *raftInstance) {
	state := r.raft.State()
	last := r.lastEntry()
	s.State = stateName(state)
	s.Term = r.raft.CurrentTerm()
	s.LastIndex = last.Index
	s.LastTerm = last.Term
	s.Commit = max(s.Applied, min(r.raft.CommitIndex(), r.logs.ToApply()))
	s.FirstIndex, _ = r.logs.Ends()

	servers := r.servers()
	s.Voters = countVoters(servers)
	s.NonVoters = len(servers) - s.Voters
	s.Left = n.settings.formerNodes(servers)
	s.SecondCluster = n.secondCluster.currentWarning()
	s.LacksJoin = n.lacksJoin(servers)
	s.HasMoved = n.joiner.isAnotherHost(n.addresses.stored(n.id))
	s.Voter = hasVoter(servers, n.id) && (state == raft.Leader || !n.fsm.isVoteless())

	s.Queued = r.batcher.QueuedChanges()
	s.LogBytes = r.logs.Bytes.Load()
	s.Degraded = r.logs.Degraded()
	s.LogStore = r.logs.Engine()
	s.LogSlowest = r.logs.Slowest().String()

	if state == raft.Leader {
		s.StalledSeconds = n.members.stalledSeconds()
		s.JoinRequests = n.members.waitingToJoin()
	}
}

func stateName(s raft.RaftState) string {
	switch s {
	case raft.Leader:
		return "leader"
	case raft.Follower:
		return "follower"
	case raft.Candidate:
		return "candidate"
	}
	return stateStopped
}

// statusAnswer is the response of callStatus.
type statusAnswer struct {
	Status
	Report []byte `json:"report,omitempty"`
	Chain  []byte `json:"chain,omitempty"` // hash chain, for the leader

	ListSum uint64 `json:"list_sum,omitempty"` // of the disks that it counts, if the leader has announced its list

	ProofKeyIDs []string `json:"proof_keys,omitempty"` // see secretProof.pendingKeyIDs; omitted in the polls of the leader

	Links map[string]Link `json:"links,omitempty"` // omitted in the polls of the leader

	IsComparisonDue bool `json:"comparison_due,omitempty"` // asks the leader to compare the data of the nodes
}

// onStatus answers callStatus.
func (n *Node) onStatus(from peerconn.Hello, payload []byte) ([]byte, error) {
	if len(payload) > 0 && len(payload) <= maxLeaderUpdate {
		return n.onPoll(from, payload)
	}
	return json.Marshal(statusAnswer{
		Report: n.currentReport(), Links: n.reportLinks(), ProofKeyIDs: n.members.proof.pendingKeyIDs(), Status: n.Status(),
	})
}

// applyLeaderUpdate applies the update if it is from the current leader. If the disk rejects a
// write, the node reports a disk error but still responds, since it is reachable. The leader sends
// the information again with the next poll.
func (n *Node) applyLeaderUpdate(from peerconn.Hello, update leaderUpdate) {
	r := n.state.running.Load()
	if r == nil || !r.isCurrentLeader(from.ID, update.Term) || len(update.Nodes) > config.MaxNodes {
		return
	}

	if r.isOnlyVoter() { // Raft sees no conflict if both have led the same term
		n.guard.requestComparison()
	}

	n.safe.Store(update.Safe)

	// A promotion can overtake a poll.
	isOvertaken := update.Target > 0 && update.Target < n.fsm.configIndex.Load()
	if !isOvertaken {
		n.fsm.setHasVote(!slices.Contains(update.Voteless, n.id))
	}

	for _, s := range r.servers() {
		n.witnesses.set(string(s.ID), slices.Contains(update.Witnesses, string(s.ID)))
	}
	comparedDisk, isNamed := update.DivergedDisks[n.id]
	isAboutFormerDisk := isNamed && comparedDisk != n.identity.Get().Incarnation.String()
	if update.Diverged != nil && !isAboutFormerDisk {
		n.setDiverged(update.Diverged[n.id])
	}

	n.progress.expect(update.leaderTarget)
	// diskErrors reports a failed write.
	_ = errors.Join(n.identity.ConfirmPeers(update.Nodes, update.Target), n.identity.PrunePeers(r.servers()))
}

func (n *Node) currentReport() []byte {
	if n.report == nil {
		return nil
	}
	if b := n.report(); len(b) <= maxReport {
		return b
	}
	return nil
}

// queryStatus returns the status of a member.
func (n *Node) queryStatus(ctx context.Context, id string) (statusAnswer, error) {
	var st statusAnswer
	b, err := n.calls.Call(ctx, id, callStatus, nil)
	if err != nil {
		return st, err
	}
	if err := json.Unmarshal(b, &st); err != nil {
		return st, fmt.Errorf("status of node %s: %w", id, err)
	}
	return st, nil
}

// ClusterStatus queries all nodes of the cluster concurrently and returns their status, sorted by
// ID. Unreachable nodes are included. The timeout is one second for nearby nodes. If this node is
// not a member of a cluster, it queries the nodes in its configuration.
func (n *Node) ClusterStatus(ctx context.Context) []NodeStatus {
	ctx, cancel := context.WithTimeout(ctx, n.ScaleTimeout(statusTimeout))
	defer cancel()

	addresses := n.addresses.members()
	ids := slices.Collect(maps.Keys(addresses))
	config.SortIDs(ids)

	out := make([]NodeStatus, len(ids))
	var calls sync.WaitGroup
	for i, id := range ids {
		s := &out[i]
		*s = NodeStatus{ID: id, Address: addresses[id], Witness: n.witnesses.has(id)}
		if id != n.id {
			calls.Go(func() { n.addRemoteStatus(ctx, s) })
			continue
		}

		s.Reachable = true
		s.Status = n.Status()
		s.Report = n.currentReport()
		s.Links = n.reportLinks()
	}
	calls.Wait()
	return out
}

// addRemoteStatus queries node s.ID, and stores its response or the failure in s.
func (n *Node) addRemoteStatus(ctx context.Context, s *NodeStatus) {
	start := time.Now()
	answer, err := n.queryStatus(ctx, s.ID)
	s.Took = time.Since(start)
	if err != nil {
		s.Failure, s.Error = describeFailure(err)
		s.NeedsAdmission = n.probeAdmission(ctx, s)
		return
	}

	s.Reachable = true
	s.Witness = answer.Witness
	s.Status = answer.Status
	s.Report = answer.Report
	s.Links = answer.Links
}

// RecordQuarantined adds a quarantined file to the status.
func (n *Node) RecordQuarantined(a clusterinfo.Quarantined) { n.state.addQuarantined(a) }
