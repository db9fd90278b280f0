package batch

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/store/record"
)

// Completer is a StateMachine that can add changes, such as signatures, to an entry before it is
// proposed. Entries may be pending if it added nothing to them, or nothing that affects this entry
// (IndependenceChecker). All other previous entries have been applied.
type Completer interface {
	// Complete determines the content of the next entry with the given time in Unix nanoseconds:
	// the first n of the changes, at least one, and the added ones, whose results are discarded.
	// The remaining changes are left for the following entry. An error only concerns the first
	// change. If it wraps a *record.Refusal, the change gets this result; otherwise, it is not made
	// and may be proposed again.
	Complete(changes [][]byte, time int64) (n int, added [][]byte, err error)
}

// IndependenceChecker is a Completer that reports whether its additions to an entry remain valid
// although pending entries contain others. A Completer without this method is called when no entry
// is pending.
type IndependenceChecker interface {
	// AreIndependent reports whether two lists of added changes are independent.
	AreIndependent(added, others [][]byte) bool
}

// ErrUnsigned means that the change was not made because the zone could not be signed.
var ErrUnsigned = errors.New("failed to sign the zone")

// errNotReady is returned for all changes of an entry if this leader could not apply the entries of
// earlier terms.
var errNotReady = errors.New("the leader has not applied all entries of earlier terms")

// errDependent means that an entry must wait until the pending ones are applied.
var errDependent = errors.New("the entry depends on pending entries")

// completeEntry calls the Completer, if the state machine is one. If it modifies or rejects the
// entry, its decision is only valid if it has applied all relevant previous entries: in a new term,
// those committed by previous leaders, otherwise the pending ones.
func (b *Batcher) completeEntry(
	ctx context.Context, r *raft.Raft, changes [][]byte, inFlight *pendingEntries,
) (n int, added [][]byte, err error) {
	c, ok := b.machine.(Completer)
	if !ok {
		return len(changes), nil, nil
	}

	n, added, err = c.Complete(changes, b.lastTime)
	unmodified := err == nil && n == len(changes) && len(added) == 0
	if !unmodified && inFlight.removeCompleted(b) > 0 {
		dependsOnPending := err != nil || !b.isIndependent(added, inFlight)
		if dependsOnPending {
			inFlight.requireSequential()
			return 0, nil, errDependent
		}
	}

	if term := r.CurrentTerm(); !unmodified && term != b.confirmedTerm {
		if err := Await(ctx, r.Barrier(EnqueueTimeout)); err != nil {
			return 0, nil, fmt.Errorf("%w: %w", errNotReady, err)
		}
		b.confirmedTerm = term
		n, added, err = c.Complete(changes, b.lastTime)
	}

	if err == nil && (n < 1 || n > len(changes)) {
		err = fmt.Errorf("the state machine accepted %d of %d changes", n, len(changes))
	}
	if err != nil {
		return 0, nil, err
	}
	return n, added, nil
}

// isIndependent reports whether the additions to an entry remain valid together with those of the
// pending entries.
func (b *Batcher) isIndependent(added [][]byte, inFlight *pendingEntries) bool {
	var others [][]byte
	for _, entry := range inFlight.list {
		others = append(others, entry.added...)
	}
	if len(added) == 0 || len(others) == 0 {
		return true
	}
	s, ok := b.machine.(IndependenceChecker)
	return ok && s.AreIndependent(added, others)
}

// requeue returns all changes except for the first n to the front of the queue. It returns the
// parts of the first n.
func (b *Batcher) requeue(parts []entryPart, n int) []entryPart {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range parts {
		if parts[i].count <= n {
			n -= parts[i].count
			continue
		}
		for _, part := range slices.Backward(parts[i+1:]) {
			b.requeueChanges(part.proposal, part.count, false)
		}
		b.requeueChanges(parts[i].proposal, parts[i].count-n, n > 0)
		if n == 0 {
			return parts[:i]
		}
		parts[i].count = n
		return parts[:i+1]
	}
	return parts
}

// requeueChanges returns the last n changes of p that were taken to the front of the queue.
// inFlight reports whether other changes of p are pending. The caller holds b.mu.
func (b *Batcher) requeueChanges(p *proposal, n int, inFlight bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.proposed -= n
	for _, c := range p.changes[p.proposed : p.proposed+n] {
		b.queuedBytes += len(c)
		b.queuedChanges++
	}
	if !p.queued || b.queue[0] != p {
		if p.queued { // after proposals with pending changes
			at := slices.Index(b.queue, p)
			b.queue = slices.Delete(b.queue, at, at+1)
		}
		b.queue = slices.Insert(b.queue, 0, p)
		p.queued = true
	}
	p.inFlight = inFlight
}

// refuseFirst ends the first queued change, which cannot be part of an entry. It either gets a
// result, or its proposal fails and may be retried.
func (b *Batcher) refuseFirst(reason error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	p := b.queue[0]
	p.mu.Lock()
	defer p.mu.Unlock()
	refusal, ok := errors.AsType[*record.Refusal](reason)
	if !ok {
		p.finish(reason)
		return
	}
	b.queuedBytes -= len(p.changes[p.proposed])
	b.queuedChanges--
	p.proposed++
	if !p.abandoned {
		reason := refusal.Reason[:min(len(refusal.Reason), record.MaxReason)]
		p.results = append(p.results, record.Result{Status: record.Refused, Cause: refusal.Cause, Reason: reason})
	}
	if len(p.results) == len(p.changes) {
		p.finish(nil)
	}
}

// retryUnsigned ends a proposal if one of its changes was not made because of missing signatures.
// The caller retries from that change. results are those of the proposal's last entry. It reports
// whether there is such a change. The caller holds p.mu.
func (p *proposal) retryUnsigned(results []record.Result) bool {
	isUnsigned := func(r record.Result) bool { return r.Cause == record.CauseSigning && r.Status == record.Refused }
	at := slices.IndexFunc(results, isUnsigned)
	if at < 0 {
		return false
	}
	before := len(p.results)
	p.results = append(p.results, results[:at]...)
	if slices.ContainsFunc(results[at:], func(r record.Result) bool { return !isUnsigned(r) }) {
		p.maybeAppended = before + len(results) // later changes are made and return the same results when they are retried
	}
	p.finish(fmt.Errorf("%w: %s", ErrUnsigned, record.FormatReasons(results[at : at+1])[0].Reason))
	return true
}
