package batch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/store/record"
)

const (
	// sendCheckInterval is the interval at which Run checks whether it may propose the next entry
	// before the last one is committed.
	sendCheckInterval = 2 * time.Millisecond
	// minWriteRatio is the minimum ratio between the time since an entry was proposed and the
	// duration of its local write. With a lower ratio, the disks take most of the time, and a
	// larger entry is more efficient.
	minWriteRatio = 2
	// maxPending is the maximum number of pending entries.
	maxPending = 256
	// maxSequential is the maximum number of entries that are proposed sequentially after a
	// conflict with pending ones.
	maxSequential = 64
)

// pendingEntry is a proposed entry that is not committed yet.
type pendingEntry struct {
	future  raft.ApplyFuture
	changes int      // number of changes of callers
	added   [][]byte // changes added by the state machine
	term    uint64
	sent    time.Time

	done    chan struct{} // closed when the callers have their results
	err     error         // valid when done is closed
	callers int           // number of callers in the entry and in the queue when the results were delivered
}

// pendingEntries contains the pending entries, oldest first. Only Run uses it.
type pendingEntries struct {
	list           []*pendingEntry
	previousIndex  uint64 // last index of the local log before the newest entry
	sequential     int    // number of further entries to propose sequentially
	lastSequential int    // latest initial value of sequential
}

// propose passes an entry to Raft without waiting for it. A goroutine delivers its results.
func (e *pendingEntries) propose(ctx context.Context, b *Batcher, r *raft.Raft, parts []entryPart, changes, added [][]byte) {
	logEntry := record.Entry{Cluster: b.cluster, Time: b.lastTime, Level: record.Level1, Changes: slices.Concat(changes, added)}
	for _, c := range logEntry.Changes { // the lowest level required, so that older releases can apply it
		logEntry.Level = max(logEntry.Level, min(record.Level(c), b.level))
	}
	data, err := logEntry.AppendBinary(nil)
	if err != nil {
		deliverResults(parts, nil, 0, err)
		return
	}

	entry := &pendingEntry{changes: len(changes), added: added, term: r.CurrentTerm(), done: make(chan struct{})}
	var previous *pendingEntry
	if len(e.list) > 0 {
		previous = e.list[len(e.list)-1]
	}

	e.previousIndex = r.LastIndex()
	entry.sent = time.Now()
	entry.future = r.Apply(data, EnqueueTimeout)
	e.list = append(e.list, entry)
	b.addInFlight(maxRequests(entry))

	go func() {
		results, index, err := entry.wait(ctx)
		if err == nil && b.OnCommit != nil {
			b.OnCommit(time.Since(entry.sent))
		}
		if previous != nil { // deliver results in the order of the log
			<-previous.done
		}

		entry.callers = len(parts) + b.queuedCallers()
		entry.err = err
		deliverResults(parts, results, index, err)
		b.addInFlight(-maxRequests(entry))
		close(entry.done)
		b.wakeIfReady()
	}()
}

// maxRequests returns the maximum number of requests in an entry: an UPDATE counts as two.
func maxRequests(e *pendingEntry) int { return 2 * (e.changes + len(e.added)) }

func (b *Batcher) addInFlight(requests int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.requestsInFlight += requests
}

// wakeIfReady wakes Run if the queue contains changes, since those it skipped may now be proposed.
func (b *Batcher) wakeIfReady() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.queue) == 0 || !b.isReady() {
		return
	}
	select {
	case b.wake <- struct{}{}:
	default:
	}
}

// wait returns the results of the state machine for an entry, without those of the added changes,
// and the index of the entry. The error wraps ErrUnknown unless the entry was certainly not appended.
func (e *pendingEntry) wait(ctx context.Context) ([]record.Result, uint64, error) {
	err := Await(ctx, e.future)
	switch {
	case err == nil: // committed; the response is examined below
	case errors.Is(err, context.Canceled):
		return nil, 0, fmt.Errorf("%w: %w", ErrUnknown, context.Cause(ctx))
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrEnqueueTimeout), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return nil, 0, err // rejected before it was appended
	default:
		return nil, 0, fmt.Errorf("%w: %w", ErrUnknown, err)
	}

	switch response := e.future.Response().(type) {
	case []record.Result:
		if len(response) == e.changes+len(e.added) {
			return response[:e.changes], e.future.Index(), nil
		}
		err = fmt.Errorf("the state machine returned %d results for %d changes", len(response), e.changes+len(e.added))
	case error:
		err = response
	default:
		err = fmt.Errorf("the state machine returned a %T", response)
	}
	return nil, 0, fmt.Errorf("%w: committed at index %d but not applied on this node: %w", ErrUnknown, e.future.Index(), err)
}

// removeCompleted removes committed and failed entries from the front of the list, and returns the
// number of remaining ones. A committed entry advances b.confirmedTerm.
func (e *pendingEntries) removeCompleted(b *Batcher) int {
	for len(e.list) > 0 {
		first := e.list[0]
		select {
		case <-first.done:
			if first.err == nil { // all entries committed by previous leaders are applied
				b.confirmedTerm = first.term
			}
			e.list[0] = nil
			e.list = e.list[1:]
			continue
		default:
		}
		break // the oldest entry is still pending
	}
	return len(e.list)
}

// waitAll waits until no entry is pending.
func (e *pendingEntries) waitAll(b *Batcher) {
	for _, entry := range e.list {
		<-entry.done
	}
	e.removeCompleted(b)
}

// waitForNext waits until the next entry may be proposed: when the last one is committed and its
// callers had time to return, or while it is being replicated to distant nodes.
func (e *pendingEntries) waitForNext(ctx context.Context, b *Batcher, r *raft.Raft) {
	if e.removeCompleted(b) == 0 {
		return
	}

	last := e.list[len(e.list)-1]
	if e.sequential > 0 {
		e.sequential--
		<-last.done
	}

	check := time.NewTicker(sendCheckInterval)
	defer check.Stop()
	var written time.Duration // duration of the local write, rounded up
	for {
		select {
		case <-last.done:
			if e.removeCompleted(b) == 0 && last.err == nil {
				b.gather(ctx, last.callers, time.Since(last.sent))
			}
			return
		case <-check.C:
		}

		// Raft's last index advances when the entry is in the local log.
		if written == 0 && r.LastIndex() > e.previousIndex {
			written = time.Since(last.sent)
		}
		if written > 0 && time.Since(last.sent) >= minWriteRatio*written && e.removeCompleted(b) < maxPending {
			return
		}
	}
}

// requireSequential makes the next entries wait for the previous ones after a conflict. The number
// of entries increases with each conflict.
func (e *pendingEntries) requireSequential() {
	e.lastSequential = min(2*e.lastSequential+1, maxSequential)
	e.sequential = e.lastSequential
}

// notifyDrained wakes all callers of Drain.
func (b *Batcher) notifyDrained() {
	b.mu.Lock()
	drained := b.drainWaiters
	b.drainWaiters = nil
	b.mu.Unlock()
	for _, c := range drained {
		close(c)
	}
}

// Drain waits until no entry is pending. mayAppend of Run must return an error from before the call
// until the caller no longer depends on this. Queued changes fail in the meantime and may be
// proposed again.
func (b *Batcher) Drain(ctx context.Context) error {
	drained := make(chan struct{})
	b.mu.Lock()
	b.drainWaiters = append(b.drainWaiters, drained)
	b.mu.Unlock()

	select {
	case b.wake <- struct{}{}:
	default:
	}

	select {
	case <-drained:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-b.ctx.Done():
		return context.Cause(b.ctx)
	}
}

// If the first attempt of a change returns no result, it is retried with the same ID. The state
// machine remembers the latest IDs and returns the original result. After it has forgotten the ID,
// it would make the change again, possibly after another client has reverted it. Therefore, a retry
// contains the number of requests that had been processed before the first attempt, and a leader
// only accepts it while the ID would still be known.

// ErrRetryTooLate means that a change can no longer be retried, and that its outcome remains
// unknown. Other nodes recognize this error by its text (peerconn.IsRemote), which must not change.
var ErrRetryTooLate = errors.New("so much has changed since the first try that nobody can tell whether it was done")

const (
	// ageUnit is the number of requests per step of an Age.
	ageUnit = 1024
	// ageSteps is the number of steps after which an Age wraps around: 67 million requests.
	ageSteps = 1<<16 - 1
	// maxEntryRequests exceeds the number of requests in an entry. A request takes at least 20
	// bytes. An UPDATE counts as two, and an independent operation of 13 bytes as slightly more
	// than one.
	maxEntryRequests = 8192
)

// FirstTry returns the number of processed requests, to remember before the first attempt of a
// change. It is never 0.
func FirstTry(sm StateMachine) uint64 {
	processed, _ := sm.Requests()
	return max(processed, 1)
}

// mayBeForgotten reports whether the leader's state machine may have forgotten the ID of a request,
// given its FirstTry, when it has applied the pending requests and the next entry.
func mayBeForgotten(sm StateMachine, firstTry uint64, inFlight int) bool {
	processed, remembered := sm.Requests()
	return processed+uint64(inFlight)+maxEntryRequests > firstTry+uint64(remembered)
}

// Age is a result of FirstTry in 16 bits, for forwarding a retry to the leader. 0 means that this
// is the first attempt.
type Age uint16

// AgeOf returns the Age for a result of FirstTry, and 0 for 0.
func AgeOf(firstTry uint64) Age {
	if firstTry == 0 {
		return 0
	}
	return Age(1 + firstTry/ageUnit%ageSteps) // 1 is added, since 0 is the first attempt
}

// Since returns the value that was passed to AgeOf, rounded down to a step. The sending node may be
// slightly ahead of this leader.
func (a Age) Since(sm StateMachine) uint64 {
	if a == 0 {
		return 0
	}

	// steps is how far a lies behind this leader's count, modulo ageSteps.
	processed, _ := sm.Requests()
	steps := (processed/ageUnit%ageSteps + ageSteps - uint64(a-1)) % ageSteps
	if steps > ageSteps/2 { // the sender is ahead
		return max(processed, 1)
	}

	// Go back by that many steps, but not below 1, since 0 would mean the first attempt.
	return max(processed/ageUnit*ageUnit-min(steps*ageUnit, processed/ageUnit*ageUnit), 1)
}
