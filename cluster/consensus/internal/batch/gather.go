package batch

import (
	"context"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// The cost of an entry (messages, syncs, wake-ups) is almost the same for one change and for
// sixteen. Callers that wait for each result return some hundred microseconds after it, but at
// different times on each node. If the next entry were proposed immediately, it would only contain
// the changes of one node, and this pattern would persist. Therefore, the leader briefly waits for
// the other callers.
const (
	// minGatherCallers is the minimum number of callers to wait for. Fewer cost little, and a
	// single caller must never wait.
	minGatherCallers = 4
	// fullGatherCallers is the number of callers that is always sufficient for an entry, since the
	// cost per caller is then small.
	fullGatherCallers = 64
	// gatherFactor and maxGatherTime limit the wait to a multiple of the last entry's duration and
	// to an absolute time.
	gatherFactor  = 3
	maxGatherTime = 6 * time.Millisecond
	// remainingFraction is the divisor of the last entry's duration that limits the wait for the
	// last eighth of the callers.
	remainingFraction = 2
	// maxGatherFailures limits how rare waits become if callers do not return: one for
	// 2^maxGatherFailures entries.
	maxGatherFailures = 8
)

// gatherBackoff makes unsuccessful waits rarer. There is one for most callers and one for the
// remaining ones. Only Run uses it.
type gatherBackoff struct {
	failures int // consecutive waits that timed out
	skip     int // number of entries until the next wait
}

// gather waits until 7/8 of the callers from the last entry and the previous queue are in the queue
// again, for a small multiple of that entry's duration. If they are, it waits for the remaining
// ones for a shorter time. Callers may not return, so each unsuccessful wait makes the next one
// rarer.
func (b *Batcher) gather(ctx context.Context, callers int, duration time.Duration) {
	if callers < minGatherCallers {
		return
	}
	if b.waitForCallers(ctx, &b.mostCallersBackoff, min(callers-callers/8, fullGatherCallers), min(gatherFactor*duration, maxGatherTime)) {
		b.waitForCallers(ctx, &b.lastCallersBackoff, min(callers, fullGatherCallers), min(duration/remainingFraction, maxGatherTime))
	}
}

// waitForCallers waits for the given number of callers, unless the backoff skips this wait. It
// reports whether they are present.
func (b *Batcher) waitForCallers(ctx context.Context, backoff *gatherBackoff, callers int, timeout time.Duration) bool {
	if backoff.skip > 0 {
		backoff.skip--
		return false
	}
	if !b.setMinCallers(callers) {
		return true
	}
	defer b.setMinCallers(0)
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-b.wake:
		backoff.failures = 0
		return true
	case <-timer.C:
		backoff.failures = min(backoff.failures+1, maxGatherFailures)
		backoff.skip = 1 << backoff.failures
	case <-ctx.Done():
	}
	return false
}

// setMinCallers makes submit wake Run only when the given number of callers are waiting, or enough
// changes for a full entry. It returns false if this is already the case.
func (b *Batcher) setMinCallers(callers int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.minCallers = callers
	if b.isReady() {
		b.minCallers = 0
		return false
	}
	select {
	case <-b.wake:
	default:
	}
	return true
}

// isReady reports whether the next entry should be proposed. The caller holds b.mu.
func (b *Batcher) isReady() bool {
	return len(b.queue) >= b.minCallers || b.queuedBytes >= record.MaxEntry
}

// queuedCallers returns the number of waiting callers.
func (b *Batcher) queuedCallers() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.queue)
}
