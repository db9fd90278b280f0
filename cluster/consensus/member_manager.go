package consensus

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// The leader *polls* all members once per Tuning.Poll. The request (leaderUpdate) carries what the followers
// must know outside the log, and the response is their status. After each poll, the leader decides from the
// responses: how far logs may be trimmed, whether a node has diverged, whether the feature level can rise, and
// which node to promote or remove. A step that fails is not remembered; the next poll finds it again.
//
// Requests of other nodes and of operators (admission.go, member_change.go) run on other goroutines.
// memberManager.mu keeps them apart from the changes that follow a poll.

const (
	// pollTimeout limits the query to one node.
	pollTimeout = time.Second
	// changeTimeout is the time for which a configuration change may wait to be appended.
	changeTimeout = 2 * time.Second
	// leaderlessTimeouts is the number of heartbeat timeouts without a leader after which a node
	// announces its address to the others.
	leaderlessTimeouts = 4
)

// memberManager manages the members of the cluster while this node is the leader. It admits nodes,
// promotes them to voters when they have caught up, updates their addresses and polls their status.
// It makes one change at a time, based on the configuration with which the decision was made.
type memberManager struct {
	peerParts
	settings      *appliedSettings
	proposer      *proposer
	search        *memberSearch
	joiner        *joiner // contacts the other nodes while there is no leader
	content       *contentMember
	secondCluster *secondClusterResolver
	witnesses     *witnessSet
	proof         secretProof
	certificates  *certificateRegistry // set before the cluster port opens; nil without TLS
	safe          *atomic.Uint64       // Node.safe

	propose         func(context.Context, []record.Change) ([]record.Result, error)
	requestMinLevel func(context.Context)
	mayLead         func(report []byte) bool // may be nil
	setDiverged     func(index uint64)

	autoJoin atomic.Bool // initially that of the configuration

	// mu serializes changes of members, of the feature level and of leadership. It is held while
	// waiting for other nodes.
	mu waitingLock
	// mayHaveRaisedLevel means that the outcome of an attempt to raise the feature level is unknown. mu protects it.
	mayHaveRaisedLevel bool

	// stateMu protects what this leader has learned from its polls. run discards all of it when it
	// finds that this node does not lead, since it would be outdated in a later term.
	stateMu          sync.Mutex
	polled           map[string]pollResult
	unreachableSince map[string]time.Time  // unreachable nodes, and since when
	diverged         map[string]difference // nodes with a different state
	compared         bool                  // diverged is valid for the current leadership
	joinRequests     []JoinRequest         // nodes that asked to join without being expected
	// previousIndex is the last index of the leader at the previous poll. A node that keeps up has
	// reached it.
	previousIndex uint64

	lastConflictCheck time.Time             // only used by the goroutine of run
	lastAnswers       map[string]pollAnswer // likewise; replaced by each poll
	checkingConflict  atomic.Bool
	sawOlderRelease   atomic.Bool // a node was started with the release before the current upgrade
}

// pollResult is the latest status of a node.
type pollResult struct {
	status       Status
	listSum      uint64    // as in statusAnswer
	keptUpSince  time.Time // start of the period for which it has kept up; zero: it does not
	stalledSince time.Time // start of the period for which it has lacked entries and received none; zero: it does not
}

func newMemberManager(n *Node, mayLead func(report []byte) bool) *memberManager {
	return &memberManager{
		peerParts: n.joiner.peerParts, settings: n.settings, proposer: n.proposer, search: n.search, joiner: n.joiner,
		content: n.content, secondCluster: &n.secondCluster, witnesses: &n.witnesses, safe: &n.safe,
		propose: n.proposeAtCurrentLevel, requestMinLevel: n.requestMinLevel, mayLead: mayLead, setDiverged: n.setDiverged,
		mu: make(waitingLock, 1), polled: map[string]pollResult{}, unreachableSince: map[string]time.Time{},
		diverged: map[string]difference{},
	}
}

// leaderUpdate is sent by the leader when it queries the status of a node.
type leaderUpdate struct {
	leaderTarget
	Safe  uint64                   `json:"safe"`  // see Node.safe
	Nodes map[string]datadir.Token `json:"nodes"` // the leader's list; nil from record.BoundDiskLevel on
	// Diverged contains the nodes with a different state. It is nil before the first comparison.
	Diverged map[string]uint64 `json:"diverged"`
	// DivergedDisks contains the disks that were compared, since such a node soon returns with an empty one.
	DivergedDisks map[string]string `json:"diverged_disks,omitempty"`
	// Voteless contains the non-voters. A node that returns may still have an older configuration
	// in which it was a voter.
	Voteless []string `json:"voteless,omitempty"`
	// Witnesses contains the witnesses.
	Witnesses []string `json:"witnesses"`

	// IsBrief asks for a response without the report and the staleness. Known is the checksum of the previous
	// response; if the new one is the same, it is sent empty.
	IsBrief bool   `json:"brief,omitempty"`
	Known   uint64 `json:"known,omitempty"`
}

// run polls all nodes while this node is the leader, and looks for a leader when there is none. It
// returns when r is closed.
func (m *memberManager) run(r *raftInstance) {
	tick := time.NewTimer(min(firstLevelPoll, m.tuning.Poll)) // the leader of a new cluster is elected quickly
	defer tick.Stop()
	job := m.jobs.Add("managing members") // works on the leader, and partly each node
	defer job.End()

	for {
		job.Step()
		select {
		case <-tick.C:
		case <-r.ctx.Done():
			return
		}
		tick.Reset(scheduling.UntilNextTick(m.pollInterval(r)))

		r.port.CloseUnproven(time.Now())
		if m.sawOlderRelease.Swap(false) && m.settings.upgradeMark() != nil && m.clearUpgrade(r.ctx) != nil {
			m.sawOlderRelease.Store(true) // no leader yet: retry
		}

		switch {
		case r.raft.State() == raft.Leader:
			m.state.absentVoters.Store(nil)
			m.poll(r)
		case m.isLeaderless(r):
			m.resetPolls()
			m.joiner.contactPeers(r)
		default:
			m.state.absentVoters.Store(nil)
			m.resetPolls()
			m.requestMinLevel(r.ctx)
		}
	}
}

// isLeaderless reports whether this node has not heard from a leader for a long time.
func (m *memberManager) isLeaderless(r *raftInstance) bool {
	l, _ := m.state.knownLeader()
	return l.id == "" && r.sinceContact() > leaderlessTimeouts*m.config.Timeouts.Heartbeat
}

func (m *memberManager) resetPolls() {
	m.stateMu.Lock()
	clear(m.polled)
	clear(m.unreachableSince)
	clear(m.diverged)
	m.compared = false
	m.joinRequests = nil
	m.previousIndex = 0
	m.stateMu.Unlock()
}

// poll queries the status of every node and sends each a leaderUpdate. It then makes the changes
// that the responses require.
func (m *memberManager) poll(r *raftInstance) {
	servers := r.servers()
	round := m.queryMembers(r, servers)
	m.lastAnswers = round.answers

	// Nodes that did not respond do not hold the log back; they may need a snapshot later.
	safe := m.snapshotIndex()
	for _, status := range round.statuses {
		safe = min(safe, status.Durable)
	}
	m.safe.Store(safe)

	m.recordAnswers(r, round.answers)
	m.checkAddresses(servers, round.statuses)

	m.compareChains(r, round.answers)
	if r.divergedAt() != 0 || isRefuted(m.content.currentStatus()) {
		m.transferToHealthy(r) // repeated with each poll until it succeeds, since the others may be slow now
	}
	if round.isComparisonDue && r.raft.State() == raft.Leader {
		r.comparer.start(round.statuses)
	}

	if err := m.setFirstLevel(r, servers, round.statuses); err != nil {
		m.log.Debug("failed to set the first feature level", slog.Any("err", err)) // the next poll retries it
		return
	}
	if m.settings.acceptsChanges() {
		m.advanceUpgrade(r, servers, round.statuses)
	} else {
		m.raiseToMinLevel(r, servers, round.statuses)
	}
	m.continueBinding(r)
	m.certificates.recordPoll(r.ctx, servers, round.statuses)

	for _, s := range servers {
		if s.Suffrage == raft.Nonvoter && m.isDueForVote(string(s.ID)) {
			m.promote(r, string(s.ID), m.isDueForVote)
			return // the next promotion is based on the new configuration
		}
	}

	m.reconcile(r)
	m.startConflictCheck(r)
	if m.self.Witness {
		m.transferToFullNode(r, round.reports)
	}
	if len(servers) == 1 {
		m.forgetFormerMembers(r)
	}
}

// pollRound contains the responses to one poll, by node ID. It lacks the leader and unreachable nodes.
type pollRound struct {
	answers map[string]pollAnswer

	// These are parts of the answers.
	statuses map[string]Status
	reports  map[string][]byte

	isComparisonDue bool // at the leader, or at a member that has caught up
}

// queryMembers sends a leaderUpdate to the other servers concurrently, and waits for their responses.
func (m *memberManager) queryMembers(r *raftInstance, servers []raft.Server) *pollRound {
	var update leaderUpdate
	if len(servers) > 1 {
		update = m.newLeaderUpdate(r)
		_ = m.identity.ConfirmPeers(update.Nodes, update.Target) // diskErrors reports it
	}

	ctx, cancel := context.WithTimeout(r.ctx, r.scaleTimeout(pollTimeout))
	defer cancel()

	var mu sync.Mutex // guards round
	round := &pollRound{
		answers: map[string]pollAnswer{}, statuses: map[string]Status{}, reports: map[string][]byte{},
		isComparisonDue: m.content.isDue(),
	}

	var calls sync.WaitGroup
	for _, s := range servers {
		id := string(s.ID)
		if id == m.id {
			continue
		}

		calls.Go(func() {
			answer, err := m.pollMember(ctx, id, update, m.lastAnswers[id])
			if err != nil {
				if failure, _ := describeFailure(err); failure == FailureHandshake {
					m.secondCluster.introduceLeader(ctx, m.addresses.Address(id))
				}
				return
			}
			if answer.State == stateName(raft.Leader) { // it may take itself for the only voter
				m.secondCluster.introduceLeader(ctx, m.addresses.Address(id))
			}
			m.witnesses.set(answer.ID, answer.Witness)

			mu.Lock()
			defer mu.Unlock()
			round.answers[answer.ID] = answer
			round.statuses[answer.ID] = answer.Status
			round.reports[answer.ID] = answer.Report
			round.isComparisonDue = round.isComparisonDue || (answer.IsComparisonDue && m.isCaughtUp(answer.ID))
		})
	}
	calls.Wait()
	return round
}

// forgetFormerMembers empties the list in the identity once the other nodes have left, since they cannot
// readmit this one.
func (m *memberManager) forgetFormerMembers(r *raftInstance) {
	if len(m.identity.Get().Nodes) == 0 || !m.mu.TryLock() {
		return
	}
	defer m.mu.Unlock()
	if len(r.servers()) > 1 { // a node was admitted during the poll
		return
	}

	if err := m.identity.Change(func(i *datadir.Identity) { clear(i.Nodes) }); err != nil {
		m.log.Warn("failed to remove former members from the node's identity", slog.Any("err", err))
	}
}

func (m *memberManager) newLeaderUpdate(r *raftInstance) leaderUpdate {
	diverged, divergedDisks := m.announcedDifferences()

	target := r.target() // before the servers, so that a node can tell whether its promotion is later
	var voteless []string
	witnesses := []string{}
	for _, s := range r.servers() {
		if s.Suffrage != raft.Voter {
			voteless = append(voteless, string(s.ID))
		}
		if m.witnesses.has(string(s.ID)) {
			witnesses = append(witnesses, string(s.ID))
		}
	}

	return leaderUpdate{
		leaderTarget:  target,
		Safe:          m.safe.Load(),
		Nodes:         m.announcedList(),
		Diverged:      diverged,
		DivergedDisks: divergedDisks,
		Voteless:      voteless,
		Witnesses:     witnesses,
		IsBrief:       !m.self.Witness, // a witness chooses its successor by the reports
	}
}

// incarnations returns the disks that count as the members, as far as they are known, and that of this node.
func (m *memberManager) incarnations() map[string]datadir.Token {
	id := m.identity.Get()
	nodes := make(map[string]datadir.Token, len(id.Nodes)+1)
	for _, s := range m.addresses.servers() {
		if isVacant(&s) {
			continue
		}
		if disk, ok := boundDisk(&s); ok {
			nodes[string(s.ID)] = disk
		} else if disk, ok := id.Nodes[string(s.ID)]; ok {
			nodes[string(s.ID)] = disk
		}
	}
	nodes[id.ID] = id.Incarnation
	return nodes
}

// recordAnswers stores the status of the nodes, and since when each has kept up.
func (m *memberManager) recordAnswers(r *raftInstance, answers map[string]pollAnswer) {
	last := r.raft.LastIndex()
	toApply := r.logs.ToApply()

	m.stateMu.Lock()
	defer m.stateMu.Unlock()

	previous := m.polled
	m.polled = make(map[string]pollResult, len(answers))
	m.recordUnreachable(r, answers)

	for id, st := range answers {
		if previous[id].status.Incarnation != st.Incarnation {
			delete(previous, id) // it was about another disk
		}

		before := previous[id]
		poll := pollResult{status: st.Status, listSum: st.ListSum}

		lacksEntries := st.LastIndex < m.previousIndex
		keepsUp := !lacksEntries && st.Applied+maxPromotionLag >= toApply && st.Leader == m.id
		if keepsUp {
			poll.keptUpSince = cmp.Or(before.keptUpSince, time.Now())
		}
		if lacksEntries && st.LastIndex == before.status.LastIndex {
			poll.stalledSince = cmp.Or(before.stalledSince, time.Now())
		}
		m.polled[id] = poll
	}

	m.previousIndex = last
}

// stalledSeconds returns Status.StalledSeconds.
func (m *memberManager) stalledSeconds() map[string]int {
	m.stateMu.Lock()
	defer m.stateMu.Unlock()
	seconds := map[string]int{}
	for id, poll := range m.polled {
		if !poll.stalledSince.IsZero() {
			seconds[id] = int(time.Since(poll.stalledSince).Seconds())
		}
	}
	return seconds
}

// recordUnreachable updates since when nodes have been unreachable. The caller holds m.stateMu.
func (m *memberManager) recordUnreachable(r *raftInstance, answers map[string]pollAnswer) {
	since := map[string]time.Time{}
	for _, s := range r.servers() {
		id := string(s.ID)
		if _, hasAnswered := answers[id]; !hasAnswered && id != m.id {
			since[id] = cmp.Or(m.unreachableSince[id], time.Now())
		}
	}
	m.unreachableSince = since
}

// lastPoll returns the result of the last poll for a node, or the zero value if it did not respond.
func (m *memberManager) lastPoll(id string) pollResult {
	m.stateMu.Lock()
	defer m.stateMu.Unlock()
	return m.polled[id]
}

// pollAnswer is the response to a poll of the leader. It must not be modified.
type pollAnswer struct {
	statusAnswer
	checksum uint64 // of its encoding; 0: none
}

// answerChecksum never returns 0.
func answerChecksum(encoded []byte) uint64 {
	sum := sha256.Sum256(encoded)
	return binary.BigEndian.Uint64(sum[:]) | 1
}

// pollMember sends an update to a member, and returns its status. That is previous if it has not changed.
func (m *memberManager) pollMember(ctx context.Context, id string, update leaderUpdate, previous pollAnswer) (pollAnswer, error) {
	update.Known = previous.checksum
	request, err := json.Marshal(update)
	if err != nil {
		return pollAnswer{}, err
	}

	response, err := m.calls.Call(ctx, id, callStatus, request)
	if err != nil {
		return pollAnswer{}, err
	}
	if len(response) == 0 && previous.checksum != 0 {
		return previous, nil
	}

	answer := pollAnswer{checksum: answerChecksum(response)}
	if err := json.Unmarshal(response, &answer.statusAnswer); err != nil {
		return pollAnswer{}, fmt.Errorf("status of node %s: %w", id, err)
	}
	return answer, nil
}

// onPoll applies the leaderUpdate in a request of callStatus, and answers it.
func (n *Node) onPoll(from peerconn.Hello, payload []byte) ([]byte, error) {
	var update leaderUpdate
	if err := json.Unmarshal(payload, &update); err != nil {
		return nil, fmt.Errorf("%w: %w", errInvalidCall, err)
	}

	n.applyLeaderUpdate(from, update)
	answer := statusAnswer{Chain: n.fsm.encodedChain(), IsComparisonDue: n.content.isDue(), Status: n.Status()}
	if len(update.Nodes) > 0 {
		answer.ListSum = listSum(n.members.incarnations())
	}
	if answer.HoldsLostChanges {
		answer.Chain = nil // the leader would advise wiping this node
	}

	if update.IsBrief {
		answer.StalenessMS = -1 // it differs each time
	} else {
		answer.Report = n.currentReport()
	}

	response, err := json.Marshal(answer)
	if err == nil && answerChecksum(response) == update.Known {
		return []byte{}, nil
	}
	return response, err
}

// Failure is the reason why a node is unreachable.
type Failure = clusterinfo.Failure

// The failures. Certificates are checked with the clock of the node that connects.
const (
	FailureNoResponse     = clusterinfo.FailureNoResponse
	FailureNotListening   = clusterinfo.FailureNotListening
	FailureExpired        = clusterinfo.FailureExpired
	FailureNotYetValid    = clusterinfo.FailureNotYetValid
	FailurePeerClock      = clusterinfo.FailurePeerClock
	FailureOwnCertificate = clusterinfo.FailureOwnCertificate
	FailureHandshake      = clusterinfo.FailureHandshake
)

// describeFailure returns the kind of an error of a call to another node, and a text for operators.
func describeFailure(err error) (Failure, string) {
	text := err.Error()
	if notSent, ok := err.(*peerconn.NotSentError); ok { //nolint:errorlint // the text of a wrapper must stay
		text = notSent.Cause.Error()
	}

	var validity *pki.ValidityError
	var network net.Error
	var op *net.OpError
	switch {
	case errors.Is(err, pki.ErrPeerClock):
		return FailurePeerClock, text
	case errors.Is(err, clusterinfo.ErrOwnRevoked):
		return clusterinfo.FailureRevoked, text
	case errors.Is(err, pki.ErrOwnExpired):
		return FailureOwnCertificate, text
	case errors.As(err, &validity) && validity.IsExpired():
		return FailureExpired, text
	case errors.As(err, &validity):
		return FailureNotYetValid, text
	case errors.Is(err, syscall.ECONNREFUSED):
		return FailureNotListening, text
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &network) && network.Timeout():
		return FailureNoResponse, "timed out"
	case errors.As(err, &op) && op.Op == "dial", errors.Is(err, context.Canceled), !errors.Is(err, peerconn.ErrNotSent):
		return FailureNoResponse, text
	}
	return FailureHandshake, text
}
