package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/internal/batch"
	"github.com/eider-dns/eider/store/record"
)

// This file takes changes to the leader, across elections and broken connections. An attempt may be repeated,
// because the state machine remembers the results of recent changes by their IDs, and applies each only once.
//
// Results arrive in order, so the changes of a call always form three consecutive groups:
//
//   - *decided* ones have a result,
//   - *uncertain* ones may be in the log of some leader,
//   - the rest are in no log.
//
// For example, a follower forwards five changes, and the connection breaks: all five are uncertain. If the
// next leader refuses them, they stay so, since a later refusal proves nothing about an earlier attempt.
// When the time is up, the call fails with ErrUnknown if a change is uncertain, and otherwise with ErrNoLeader.

const (
	// minBackoff and maxBackoff limit the pause between attempts while no leader is known. A new
	// leader ends the pause.
	minBackoff = 5 * time.Millisecond
	maxBackoff = 100 * time.Millisecond
	// maxLocalChanges is the maximum number of changes that a leader proposes at once for its own
	// callers. It is far below the number of results that the state machine remembers.
	maxLocalChanges = 8192
)

// Propose commits the changes in their order, each independently of the others, and returns their
// results when this node has applied them. Changes without an ID get a random one. It can be called
// on any node and is safe for concurrent use; the leader combines the changes of several callers
// into one log entry. If ctx has no deadline, the timeout is timeouts.propose. Changes
// wait until the cluster has reached MinLevel.
//
// If it fails, it returns the results of the first changes, possibly none. If the error wraps
// ErrNoLeader, none of the others were made. If it wraps ErrUnknown, some of them may have been
// made. Any other error means that a change could not be encoded and that nothing was proposed.
func (n *Node) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	ctx, cancel := withDefaultTimeout(ctx, n.ScaleTimeout(n.config.Timeouts.Propose))
	defer cancel()

	if len(changes) == 0 {
		return nil, nil
	}
	if err := n.WaitFirstLevel(ctx); err != nil {
		return nil, err
	}
	return n.proposeAtCurrentLevel(ctx, changes)
}

// proposeAtCurrentLevel is Propose without the wait for MinLevel. The leader writes
// the table of members with it, since it then holds the lock that it needs to set the level.
func (n *Node) proposeAtCurrentLevel(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	ctx, cancel := withDefaultTimeout(ctx, n.ScaleTimeout(n.config.Timeouts.Propose))
	defer cancel()

	encoded := make([][]byte, len(changes))
	for i := range changes {
		c := changes[i]
		// The ID is fixed before the first attempt, so that every retry is the same request.
		if c.ID == (record.RequestID{}) {
			c.ID = record.RequestID(datadir.NewToken())
		}
		var err error
		if encoded[i], err = n.encodeAtLevel(ctx, &c); err != nil {
			return nil, fmt.Errorf("change %d of %d: %w", i+1, len(changes), err)
		}
	}

	return n.secondCluster.changes.pass(ctx, changes, func() ([]record.Result, error) { return n.proposer.proposeEncoded(ctx, encoded) })
}

// proposer takes encoded changes to the leader, and accepts those that other nodes forward. It
// keeps nothing between calls: a retry is safe because the state machine recognizes the ID of a
// change. It is safe for concurrent use.
type proposer struct {
	*resources
	state    *nodeState
	settings *appliedSettings
	progress *progressTracker
	changes  *userChanges
}

// proposeEncoded implements Propose for changes that every node can apply.
func (p *proposer) proposeEncoded(ctx context.Context, encoded [][]byte) ([]record.Result, error) {
	results, index, err := p.proposeAll(ctx, encoded)
	if index > 0 {
		if waitErr := p.fsm.waiters.wait(ctx, index, p.stopped); waitErr != nil {
			// A result implies that this node has applied the change. Changes that it has not
			// applied get none.
			applied := p.fsm.waiters.applied.Load()
			if i := slices.IndexFunc(results, func(r record.Result) bool { return r.Index > applied }); i >= 0 {
				err = fmt.Errorf("%w: committed at index %d, but not applied on this node yet: %w", ErrUnknown, results[i].Index, waitErr)
				results = results[:i]
			}
		}
	}
	return record.FormatReasons(results), err
}

// proposeAll retries with each new leader until all changes have results or ctx ends. Retries have
// the same IDs. index is the highest index that a leader has reported for them.
func (p *proposer) proposeAll(ctx context.Context, changes [][]byte) (results []record.Result, index uint64, err error) {
	var (
		uncertain  int    // number of changes that were or may have been appended; see the top of this file
		firstTry   uint64 // result of batch.FirstTry before the first attempt of the uncertain changes
		leaderHint leader // named by the node that refused the last attempt
		lastErr    error
	)
	pause := minBackoff

	for {
		// If no undecided change can be in a log, this counts as a first attempt. Otherwise, the
		// leader must check that it would still recognize the IDs.
		since := firstTry
		if uncertain <= len(results) {
			firstTry = batch.FirstTry(p.fsm.sm)
			since = 0
		}

		result := p.attempt(ctx, changes[len(results):], since, leaderHint)
		if result.Unsure > 0 {
			uncertain = max(uncertain, len(results)+result.Unsure)
		}
		results = append(results, result.Results...)
		index = max(index, result.Index)
		if len(results) == len(changes) {
			return results, index, nil
		}

		leaderHint = result.leader
		if result.Err != nil && !isContextError(result.Err) { // that would hide the cause that an earlier attempt has found
			lastErr = result.Err
		}
		if len(result.Results) > 0 && result.Err == nil {
			pause = minBackoff
			continue // with the next part of a large batch
		}

		if !p.awaitRetry(ctx, result.Err, &pause) {
			return results, index, proposalError(lastErr, uncertain > len(results))
		}
	}
}

// awaitRetry waits after an attempt has failed with err, and reports whether another one may follow.
func (p *proposer) awaitRetry(ctx context.Context, err error, pause *time.Duration) bool {
	if ctx.Err() != nil || p.hasStopped() || errors.Is(err, batch.ErrRetryTooLate) {
		return false
	}

	p.state.waitForLeaderChange(ctx, pause)
	return ctx.Err() == nil
}

// proposalError returns the error of Propose for the changes without results. ErrNoLeader promises that they
// will never be made, so mayBeInLog must cover all attempts, and not only the one that failed with cause.
func proposalError(cause error, mayBeInLog bool) error {
	cause = cmp.Or(cause, errors.New("no response in time"))

	kind := ErrNoLeader
	if mayBeInLog {
		kind = ErrUnknown
	}
	if errors.Is(cause, kind) {
		return cause
	}

	if errors.Is(cause, ErrUnknown) { // it concerns an attempt whose changes have results by now
		cause = errors.New("no leader accepted the remaining changes in time")
	}
	return fmt.Errorf("%w: %w", kind, cause)
}

func isContextError(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
}

// withDefaultTimeout adds a timeout to ctx unless it has a deadline.
func withDefaultTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, timeout)
}

// proposeResult is the result of one attempt.
type proposeResult struct {
	batch.Outcome
	leader leader // the leader to try next, if known
}

// failedOutcome returns the result of an attempt that had no effect.
func failedOutcome(err error) proposeResult { return proposeResult{Err: err} }

// attempt proposes changes at the current leader. since is 0 for the first attempt. If the changes
// may have been appended earlier, it is the result of batch.FirstTry: not a time, but the number of requests
// that the state machine had processed by then. The leader refuses the retry if so many have followed that it
// may have forgotten the IDs.
func (p *proposer) attempt(ctx context.Context, changes [][]byte, since uint64, leaderHint leader) proposeResult {
	r, target, changed, err := p.state.findLeader()
	switch {
	case r != nil:
		return p.proposeLocal(ctx, r, changes[:min(len(changes), maxLocalChanges)], since)
	case errors.Is(err, errNoLeaderKnown) && leaderHint.id != "" && leaderHint.id != p.id:
		// The node that refused the last attempt may learn of a new leader before this one does.
		target = leaderHint
	case err != nil:
		return failedOutcome(p.state.withMajorityAdvice(err))
	}
	return p.forward(ctx, target, changes, since, changed)
}

// proposeLocal proposes changes while this node is the leader.
func (p *proposer) proposeLocal(ctx context.Context, r *raftInstance, changes [][]byte, since uint64) proposeResult {
	if err := r.mayAppend(); err != nil {
		result := failedOutcome(err)
		result.leader, _ = p.state.knownLeader()
		return result
	}

	if since > 0 { // a new leader may not have applied its whole log, and its number of processed requests would be too low
		if _, err := r.reads.confirm(ctx); err != nil {
			return failedOutcome(err)
		}
	}
	return proposeResult{Outcome: r.batcher.Propose(ctx, changes, since)}
}

// proposeSetting proposes operations on the condition that a setting still has its current value.
// The operations must not need a higher level than all nodes have reported, whatever the cluster's
// level is.
func (p *proposer) proposeSetting(ctx context.Context, unchanged record.Setting, ops ...record.Op) (index uint64, err error) {
	encoded, err := p.encodeSettingChange(unchanged, ops)
	if err != nil {
		return 0, err
	}

	results, err := p.proposeEncoded(ctx, [][]byte{encoded})
	if err != nil {
		return 0, err
	}
	return settingIndex(results[0])
}

// proposeSettingAsLeader is proposeSetting for a decision that is only valid while this node leads. It makes
// one attempt, and never passes the change to another leader. If the error wraps ErrUnknown, the change may
// be in the log.
func (p *proposer) proposeSettingAsLeader(
	ctx context.Context, r *raftInstance, unchanged record.Setting, ops ...record.Op,
) (index uint64, err error) {
	encoded, err := p.encodeSettingChange(unchanged, ops)
	if err != nil {
		return 0, err
	}

	outcome := p.proposeLocal(ctx, r, [][]byte{encoded}, 0)
	switch {
	case len(outcome.Results) > 0:
		return settingIndex(record.FormatReasons(outcome.Results)[0])
	case outcome.Unsure > 0:
		return 0, fmt.Errorf("%w: %w: %w", errRetry, ErrUnknown, outcome.Err)
	}
	return 0, fmt.Errorf("%w: %w", errRetry, outcome.Err)
}

func (p *proposer) encodeSettingChange(unchanged record.Setting, ops []record.Op) ([]byte, error) {
	sm, ok := p.fsm.sm.(settingReader)
	if !ok {
		return nil, errNoTable
	}

	pre := record.Precondition{Kind: record.PreSettingIs, Type: unchanged}
	if b := sm.Setting(unchanged); b != nil {
		pre.Data = [][]byte{b}
	}
	c := record.Change{ID: record.RequestID(datadir.NewToken()), Pre: []record.Precondition{pre}, Ops: ops}
	return c.AppendBinary(nil)
}

// settingIndex returns the index at which a setting was changed.
func settingIndex(result record.Result) (uint64, error) {
	if result.Status == record.Refused {
		return 0, fmt.Errorf("%w: %s", errRetry, result.Reason)
	}
	return result.Index, nil
}

// entryTime returns the time for the next log entry. The state machine starts and ends its deadlines
// by it. An estimate is accepted, since a quorum must suffice for writes.
func (r *raftInstance) entryTime() time.Time {
	now, _ := r.agreedTime(r.ctx)
	return now
}

// LastEntryTime returns the time of the newest entry with changes in the local log, or the zero time
// if there is none or it cannot be read.
func (n *Node) LastEntryTime() time.Time {
	r := n.state.running.Load()
	if r == nil {
		return time.Time{}
	}

	var l raft.Log
	for index := r.raft.LastIndex(); index > 0 && r.logs.GetLog(index, &l) == nil; index-- {
		if l.Type != raft.LogCommand {
			continue
		}
		if entry, err := record.DecodeEntry(l.Data); err == nil {
			return time.Unix(0, entry.Time)
		}
	}
	return time.Time{}
}
