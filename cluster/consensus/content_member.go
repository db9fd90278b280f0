package consensus

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/consensus/divergence"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
	"github.com/eider-dns/eider/store/record"
)

const (
	// checksumDefinition changes with the definition of record.FrozenState.Checksum. Nodes with another
	// one take no part in a comparison.
	checksumDefinition = 1
	// earlyComparison replaces verify_every after a start, and while the node's data is in doubt.
	earlyComparison = 10 * time.Second
	// reachIndexTimeout is the time in which a node must apply the index of a comparison.
	reachIndexTimeout = 10 * time.Second
)

// comparableStateMachine is a state machine whose data can be compared and repaired.
// checkpoint.FSM documents the methods.
type comparableStateMachine interface {
	RecordStates(ctx context.Context, first uint64) (from, to uint64, err error)
	TakeState(ctx context.Context, index uint64) (record.FrozenState, error)
	Repair(ctx context.Context, from io.Reader, sum uint64, logs raft.LogStore, keep func(path string) error) error
	DataInDoubt() (isInDoubt bool, mark string)
}

// ContentStatus is the result of the last comparison of a node's data that had one.
type ContentStatus = clusterinfo.ContentStatus

// isRefuted reports whether the data of the node is known to be wrong.
func isRefuted(s ContentStatus) bool {
	outcome := divergence.Outcome(s.Outcome)
	return outcome == divergence.Differs || outcome == divergence.Damaged
}

// DiffersFromMajority reports whether a majority of the voters had other data than this node in the
// last comparison. It does not block.
func (n *Node) DiffersFromMajority() bool { return n.content.differsSince.Load() != 0 }

// DataDifferences returns a number that grows with each comparison that finds a difference at any
// node, and with each repair of this one. It does not block.
func (n *Node) DataDifferences() uint64 { return n.content.differences.Load() }

// ConfirmData requests a comparison. The leader waits for the next one that it starts, and reports
// whether other voters form a majority with its data. Followers and concurrent calls get false.
func (n *Node) ConfirmData(ctx context.Context) bool {
	if !n.IsLeader() {
		n.content.mu.Lock()
		defer n.content.mu.Unlock()
		n.content.due = time.Now()
		return false
	}

	result := make(chan bool, 1)
	if r := n.state.running.Load(); r == nil || len(r.servers()) < 2 || !n.content.confirmation.CompareAndSwap(nil, &result) {
		return false
	}
	defer n.content.confirmation.CompareAndSwap(&result, nil)
	select {
	case isConfirmed := <-result:
		return isConfirmed
	case <-ctx.Done():
		return false
	}
}

// The steps of a comparison.
const (
	stepRecord   = "record"   // keep the states from Index on
	stepChecksum = "checksum" // return the checksum of the state at Index
	stepOutcome  = "outcome"  // record the result
)

// contentRequest is the payload of callContent, which the leader sends.
type contentRequest struct {
	Definition int    `json:"definition"`
	Step       string `json:"step"`
	Index      uint64 `json:"index"`

	// For stepOutcome.
	Outcome       divergence.Outcome `json:"outcome,omitempty"`
	Obstacle      string             `json:"obstacle,omitempty"`
	Repair        bool               `json:"repair,omitempty"`     // copy the leader's state at Index
	Sum           uint64             `json:"sum,omitempty"`        // of that state
	HasDifference bool               `json:"difference,omitempty"` // at any member

	leader leader // the sender
}

// contentResponse is the response of callContent. divergence.Member explains its fields.
type contentResponse struct {
	// For stepRecord.
	Index       uint64 `json:"index,omitempty"` // the lowest at which the node can be compared; 0: none
	Release     string `json:"release,omitempty"`
	IsRepairing bool   `json:"repairing,omitempty"`
	WasDiverged bool   `json:"diverged,omitempty"`
	Obstacle    string `json:"obstacle,omitempty"`

	// For stepChecksum.
	Sum       uint64 `json:"sum,omitempty"`
	IsDamaged bool   `json:"damaged,omitempty"`
	Chain     []byte `json:"chain,omitempty"`
}

// contentMember is a node's side of the comparison of data. The node itself remembers its outcome and
// when the next comparison is due, so that an election loses neither. A node that restarts is
// compared again at once.
type contentMember struct {
	node     *Node
	release  string
	interval time.Duration // verify_every

	// While the node differs from the majority, these are the first and the latest index at which it
	// did. Otherwise, they are 0. A repair needs the log from the latter on.
	differsSince, differsAt atomic.Uint64

	differences  atomic.Uint64             // see DataDifferences
	confirmation atomic.Pointer[chan bool] // of the call of ConfirmData that waits for the next comparison, or nil

	mu     sync.Mutex
	status ContentStatus
	due    time.Time
	repair repairState
}

func newContentMember(n *Node, release string) *contentMember {
	interval := cmp.Or(n.config.Limits.VerifyEvery, time.Hour)
	due := time.Now().Add(min(interval, earlyComparison))
	return &contentMember{node: n, release: cmp.Or(release, "unknown"), interval: interval, due: due}
}

// isDue reports whether the node needs a comparison. It may have found damage in between, while it
// verified its file.
func (m *contentMember) isDue() bool {
	sm, ok := m.node.fsm.sm.(comparableStateMachine)
	if !ok {
		return false
	}
	if m.confirmation.Load() != nil && m.node.IsLeader() {
		return true
	}

	isInDoubt, _ := sm.DataInDoubt()

	m.mu.Lock()
	defer m.mu.Unlock()
	hasNewDoubt := isInDoubt && !isRefuted(m.status)
	return !m.repair.isRunning && (time.Now().After(m.due) || hasNewDoubt)
}

func (m *contentMember) currentStatus() ContentStatus {
	m.mu.Lock()
	s := m.status
	failure := m.repair.failure()
	m.mu.Unlock()

	sm, ok := m.node.fsm.sm.(comparableStateMachine)
	outcome := divergence.Outcome(s.Outcome)
	switch {
	case outcome == divergence.Differs:
		s.Obstacle = cmp.Or(s.Obstacle, failure) // also during the next attempt
	case outcome == divergence.Damaged && ok:
		_, s.Mark = sm.DataInDoubt()
	}
	return s
}

// trimLimit returns the index up to which the log may be trimmed for all nodes and for a repair.
func (m *contentMember) trimLimit() uint64 {
	safe := m.node.safe.Load()
	return min(safe, cmp.Or(m.differsAt.Load(), safe))
}

// onCall answers callContent.
func (m *contentMember) onCall(ctx context.Context, from peerconn.Hello, payload []byte) ([]byte, error) {
	var request contentRequest
	if err := json.Unmarshal(payload, &request); err != nil {
		return nil, fmt.Errorf("%w: %w", errInvalidCall, err)
	}

	request.leader, _ = m.node.state.knownLeader()
	if request.leader.id != from.ID {
		return nil, fmt.Errorf("node %s is not the leader", from.ID)
	}

	response, err := m.handle(ctx, request)
	if err != nil {
		return nil, err
	}
	return json.Marshal(response)
}

func (m *contentMember) handle(ctx context.Context, request contentRequest) (response contentResponse, err error) {
	sm, ok := m.node.fsm.sm.(comparableStateMachine)
	if !ok || request.Definition != checksumDefinition {
		return response, errors.New("this node does not compute such checksums")
	}

	switch request.Step {
	case stepRecord:
		return m.recordStates(ctx, sm, request.Index)
	case stepChecksum:
		state, err := m.takeState(ctx, request.Index)
		if err != nil {
			return response, err
		}
		chain := state.Chain()
		response.Chain, _ = chain.AppendBinary(nil) // never fails
		response.Sum, response.IsDamaged, err = state.Checksum(ctx)
		return response, err
	case stepOutcome:
		m.setOutcome(request)
		if request.Repair {
			m.startRepair(sm, request)
		}
		return response, nil
	}
	return response, fmt.Errorf("%w: unknown step %q", errInvalidCall, request.Step)
}

// recordStates performs stepRecord.
func (m *contentMember) recordStates(ctx context.Context, sm comparableStateMachine, first uint64) (contentResponse, error) {
	// This comes first: a repair that ends in between must not leave the replaced state in the recording.
	m.mu.Lock()
	repair := m.repair
	m.mu.Unlock()

	response := contentResponse{Release: m.release, IsRepairing: repair.isRunning, WasDiverged: m.differsSince.Load() != 0}
	ctx, cancel := context.WithTimeout(ctx, contentCallTimeout)
	defer cancel()
	from, to, err := sm.RecordStates(ctx, first)
	if from <= to { // otherwise this node is too far ahead
		response.Index = from
	}

	response.Obstacle = m.repairObstacle(repair)
	return response, err
}

// takeState waits until the node has applied an index, and returns the recorded state at that index. This
// ends the recording, so it succeeds only once per comparison.
func (m *contentMember) takeState(ctx context.Context, index uint64) (record.FrozenState, error) {
	sm, ok := m.node.fsm.sm.(comparableStateMachine)
	if !ok {
		return nil, errors.ErrUnsupported
	}

	ctx, cancel := context.WithTimeout(ctx, reachIndexTimeout)
	defer cancel()
	if err := m.node.WaitApplied(ctx, index); err != nil {
		return nil, err
	}
	return sm.TakeState(ctx, index)
}

// setOutcome records the result of a comparison, and logs it if it is new.
func (m *contentMember) setOutcome(result contentRequest) {
	if result.HasDifference {
		m.differences.Add(1)
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	before := divergence.Outcome(m.status.Outcome)
	switch result.Outcome {
	case divergence.Unknown: // the previous outcome stands
	case divergence.Equal:
		m.status = ContentStatus{Index: result.Index, Outcome: string(result.Outcome)}
	case before: // Index stays that of the first comparison with this outcome
		m.status.Obstacle = result.Obstacle
	default:
		m.status = ContentStatus{Index: result.Index, Outcome: string(result.Outcome), Obstacle: result.Obstacle}
		m.node.log.Error("comparison found that the data of this node may be wrong",
			slog.Uint64("index", result.Index), slog.String("outcome", string(result.Outcome)))
	}

	outcome := cmp.Or(result.Outcome, before)
	var differsSince, differsAt uint64
	if outcome == divergence.Differs {
		differsSince = m.status.Index
		differsAt = result.Index
	}
	m.differsSince.Store(differsSince)
	m.differsAt.Store(differsAt)

	pause := m.interval
	if outcome != divergence.Equal && outcome != divergence.Unknown {
		pause = min(pause, earlyComparison)
	}
	m.due = time.Now().Add(pause)
}
