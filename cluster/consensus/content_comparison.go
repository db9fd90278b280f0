package consensus

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/divergence"
	"github.com/eider-dns/eider/store/record"
)

// Equal log entries do not prove equal data: a bug or a faulty disk can change a store. So the nodes compare
// their *content*, without a log entry and without delaying changes. The leader takes three steps:
//
//  1. stepRecord: each member starts to keep its states, and reports the first index for which it has one.
//     If the members report 100, 102 and 101, they are compared at 102 (chooseIndex).
//  2. stepChecksum: each member waits until it has applied that index, and returns the checksum of that state.
//  3. stepOutcome: the leader sends each member the verdict of package divergence. It may order one of them
//     to copy its own state (content_repair.go).
//
// divergence.go compares hash chains of the entries and their results instead. That is cheap enough for each
// poll, but does not notice damage to data that was already stored.

const (
	// After a comparison, the leader waits for at least minComparisonPause and for comparisonPauseFactor
	// times its duration, unless verify_every is shorter.
	minComparisonPause    = 5 * time.Second
	comparisonPauseFactor = 10
	// contentCallTimeout limits the calls that take no time at the other node.
	contentCallTimeout = 2 * time.Second
	// Once the leader has its own checksum, it waits for the others for slowScanTimeout, plus
	// slowScanFactor times the duration of its own scan.
	slowScanTimeout = 20 * time.Second
	slowScanFactor  = 10
)

// contentComparer is the leader's side of the comparison of data; contentMember is the other.
type contentComparer struct {
	raft      *raftInstance
	isRunning atomic.Bool
	export    atomic.Pointer[stateExport] // the state that a member is copying, or nil

	// Owned by the goroutine that has set isRunning.
	notBefore    time.Time
	previous     divergence.Result // a member is only repaired if it has also differed in this comparison
	previousTerm uint64
}

// start starts a comparison in the background, unless one is running or has ended recently.
// reachable contains the other nodes that responded to the last poll.
func (c *contentComparer) start(reachable map[string]Status) {
	if !c.isRunning.CompareAndSwap(false, true) {
		return
	}

	started := time.Now()
	if started.Before(c.notBefore) {
		c.isRunning.Store(false)
		return
	}

	c.raft.wg.Go(func() {
		defer c.isRunning.Store(false)
		r := c.raft
		if err := c.compare(reachable); err != nil {
			r.log.Debug("failed to compare the data of the nodes", slog.Any("err", err)) // they remain due
		}

		c.notBefore = started.Add(min(r.content.interval, max(minComparisonPause, comparisonPauseFactor*time.Since(started))))
	})
}

// comparisonRound is one comparison. Its steps fill in members, which has one element for each server.
type comparisonRound struct {
	*resources
	content      *contentMember
	scaleTimeout func(time.Duration) time.Duration
	members      []divergence.Member
	index        uint64 // at which the nodes are compared
}

// compare runs one comparison, and the repair that follows from it.
func (c *contentComparer) compare(reachable map[string]Status) error {
	r := c.raft
	term := r.raft.CurrentTerm()
	previous := c.previous
	if term != c.previousTerm {
		previous = divergence.Result{} // other leaders have compared in between
	}

	c.previous = divergence.Result{}

	// ConfirmData waits for this comparison. After an error, c.previous is zero and confirms nothing.
	if waiting := r.content.confirmation.Swap(nil); waiting != nil {
		defer func() { *waiting <- c.previous.Confirms(r.id) }()
	}

	round := comparisonRound{resources: r.resources, content: r.content, scaleTimeout: r.scaleTimeout}
	for _, s := range r.servers() {
		round.members = append(round.members, divergence.Member{ID: string(s.ID), IsVoter: s.Suffrage == raft.Voter})
	}
	round.chooseIndex(r.ctx, reachable)
	state, sum, err := round.collectSums(r.ctx)
	if err != nil {
		return err
	}

	if r.raft.State() != raft.Leader || r.raft.CurrentTerm() != term {
		return errors.New("leadership has changed")
	}

	result := divergence.Judge(round.members)
	c.previous = result
	c.previousTerm = term

	toRepair := result.NextRepair(previous, r.id)
	var export *stateExport
	if toRepair != "" {
		if export, err = newStateExport(state, round.index); err != nil {
			r.log.Warn("failed to copy the store for a repair", slog.String("peer", toRepair), slog.Any("err", err))
			toRepair = ""
		}
	}

	c.export.Store(export)
	defer c.export.Store(nil)
	round.announce(r.ctx, result, toRepair, sum)
	if export != nil {
		return export.serve(r.ctx)
	}
	return nil
}

// forEachMember calls f concurrently for all members, and waits.
func (c *comparisonRound) forEachMember(f func(m *divergence.Member)) {
	var calls sync.WaitGroup
	for i := range c.members {
		calls.Go(func() { f(&c.members[i]) })
	}
	calls.Wait()
}

// call sends a request to a member, which may be this node.
func (c *comparisonRound) call(ctx context.Context, id string, request contentRequest) (response contentResponse, err error) {
	request.Definition = checksumDefinition
	if id == c.id {
		return c.content.handle(ctx, request)
	}
	return callJSON[contentResponse](ctx, c.calls, id, callContent, request)
}

// chooseIndex makes the members keep their states, and chooses an index that none has passed.
func (c *comparisonRound) chooseIndex(ctx context.Context, reachable map[string]Status) {
	ctx, cancel := context.WithTimeout(ctx, c.scaleTimeout(contentCallTimeout))
	defer cancel()

	var mu sync.Mutex
	request := contentRequest{Step: stepRecord, Index: c.applied()}
	c.index = request.Index

	c.forEachMember(func(m *divergence.Member) {
		if _, ok := reachable[m.ID]; !ok && m.ID != c.id {
			return
		}

		response, err := c.call(ctx, m.ID, request)
		if err != nil {
			return
		}
		m.Release = response.Release
		m.Obstacle = response.Obstacle
		m.IsRepairing = response.IsRepairing
		m.WasDiverged = response.WasDiverged

		mu.Lock()
		defer mu.Unlock()
		c.index = max(c.index, response.Index)
	})
}

// collectSums has all members compute their checksums, and returns the state and the sum of this node.
func (c *comparisonRound) collectSums(ctx context.Context) (state record.FrozenState, sum uint64, err error) {
	if state, err = c.content.takeState(ctx, c.index); err != nil {
		return nil, 0, err
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ownChain := state.Chain()

	var ownErr error
	c.forEachMember(func(m *divergence.Member) {
		if m.ID != c.id {
			c.querySum(ctx, m, &ownChain)
			return
		}

		start := time.Now()
		sum, m.IsDamaged, ownErr = state.Checksum(ctx)
		m.HasSum = !m.IsRepairing
		m.Sum = sum
		m.ChainAgrees = true
		time.AfterFunc(slowScanTimeout+slowScanFactor*time.Since(start), cancel)
	})
	return state, sum, ownErr
}

// querySum stores the checksum of another member in m. Without a response, m.HasSum stays false.
func (c *comparisonRound) querySum(ctx context.Context, m *divergence.Member, ownChain *record.Chain) {
	if m.Release == "" { // it has not responded to stepRecord
		return
	}
	if m.IsRepairing { // the state that it has kept is about to be replaced
		return
	}

	response, err := c.call(ctx, m.ID, contentRequest{Step: stepChecksum, Index: c.index})
	if err != nil {
		return
	}

	m.HasSum = true
	m.Sum = response.Sum
	m.IsDamaged = response.IsDamaged
	if chain, err := record.DecodeChain(response.Chain); err == nil {
		agreement, _ := ownChain.Compare(&chain)
		m.ChainAgrees = agreement == record.Agree
	}
}

// announce sends each member its outcome. A member that misses it stays due.
func (c *comparisonRound) announce(ctx context.Context, result divergence.Result, toRepair string, sum uint64) {
	ctx, cancel := context.WithTimeout(ctx, c.scaleTimeout(contentCallTimeout))
	defer cancel()

	c.forEachMember(func(m *divergence.Member) {
		if !m.HasSum {
			return
		}

		request := contentRequest{Step: stepOutcome, Index: c.index, Outcome: result.Outcomes[m.ID], Repair: m.ID == toRepair, Sum: sum}
		request.HasDifference = result.HasDifference()
		if request.Outcome == divergence.Differs {
			request.Obstacle = result.Obstacle(*m)
		}
		_, _ = c.call(ctx, m.ID, request)
	})
}
