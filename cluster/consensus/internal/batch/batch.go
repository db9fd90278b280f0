package batch

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/store/record"
)

// A proposal holds the changes of one call of Propose. It waits in the queue until Run has taken its
// changes into entries, of which it may need several. An entry is pending, or in flight, from when
// it is passed to Raft until its callers have their results.
//
// Batcher.mu is locked before proposal.mu.

// Limits of the queue.
const (
	maxQueueBytes   = 64 << 20
	maxQueueChanges = 200_000
	// EnqueueTimeout is the time for which Raft's main loop may be busy before an entry is given
	// up. Such an entry is certainly not appended.
	EnqueueTimeout = time.Second
)

// maxStepBack is the largest step back of the clock that the times of entries do not follow. A
// larger one corrects a wrong clock, whose time must not persist.
const maxStepBack = 2 * time.Second

var (
	// ErrUnknown means that the change may be committed, now or later.
	ErrUnknown = record.ErrUnknown
	// ErrBusy means that the queue is full. The change was not made.
	ErrBusy = clusterinfo.ErrBusy
)

// StateMachine is the part of the state machine that this package needs.
type StateMachine interface {
	// Requests returns the number of changes with an ID ever processed, and how many of the latest
	// results are remembered for retries. It must be safe for concurrent use.
	Requests() (processed uint64, remembered int)
}

// Batcher combines the changes that arrive while an entry is being committed into the next one.
// Under load, entries thus become larger instead of slower. Only if replication takes long does it
// propose the next entry before the previous one is committed (pendingEntries). It is safe for
// concurrent use.
type Batcher struct {
	// OnCommit is called with the time from the proposal of an entry to its results. It may be set
	// before Run.
	OnCommit func(time.Duration)

	// Now returns the time for the next entry. The default is time.Now. Set it before Run.
	Now func() time.Time

	ctx     context.Context
	cluster [16]byte
	level   uint16
	machine StateMachine
	wake    chan struct{}

	mu            sync.Mutex
	queue         []*proposal
	queuedBytes   int
	queuedChanges int
	minCallers    int             // number of callers to wait for before Run is woken (gather)
	drainWaiters  []chan struct{} // closed when no entry is pending and none may be proposed (Drain)

	requestsInFlight int // maximum number of requests in pending entries

	mostCallersBackoff, lastCallersBackoff gatherBackoff

	// Only the goroutine of Run uses these fields, without mu.
	lastTime      int64  // of the last entry, in Unix nanoseconds
	confirmedTerm uint64 // latest term for which the state machine is known to have applied all earlier entries
}

// New returns a Batcher for one Raft instance. ctx ends with that instance, and its cause is
// returned to waiting callers. Entries have the given cluster ID and at most the given feature
// level.
func New(ctx context.Context, cluster [16]byte, level uint16, m StateMachine) *Batcher {
	return &Batcher{Now: time.Now, ctx: ctx, cluster: cluster, level: level, machine: m, wake: make(chan struct{}, 1)}
}

// Propose adds encoded changes to the next entries in their order, and waits for the results.
// firstTry is 0 for the first attempt. If an earlier attempt may have appended the changes, it is
// the result of FirstTry before that attempt.
func (b *Batcher) Propose(ctx context.Context, changes [][]byte, firstTry uint64) Outcome {
	p := &proposal{changes: changes, firstTry: firstTry, done: make(chan struct{})}
	if err := b.submit(p); err != nil {
		return Outcome{Err: err}
	}

	select {
	case <-p.done:
		return p.outcome()
	case <-ctx.Done():
		return p.abandon(ctx.Err())
	case <-b.ctx.Done():
		return p.abandon(context.Cause(b.ctx))
	}
}

// submit adds a proposal to the queue and may wake Run. It returns ErrBusy if the queue would exceed
// its limits, but an empty queue accepts a proposal of any size.
func (b *Batcher) submit(p *proposal) error {
	size := 0
	for _, c := range p.changes {
		size += len(c)
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	if b.queuedChanges > 0 && (b.queuedBytes+size > maxQueueBytes || b.queuedChanges+len(p.changes) > maxQueueChanges) {
		return fmt.Errorf("%w: %d changes, %d bytes", ErrBusy, b.queuedChanges, b.queuedBytes)
	}

	b.queuedBytes += size
	b.queuedChanges += len(p.changes)
	b.queue = append(b.queue, p)
	p.queued = true

	if !b.isReady() {
		return nil
	}
	select {
	case b.wake <- struct{}{}:
	default:
	}
	return nil
}

// QueuedChanges returns the number of queued changes.
func (b *Batcher) QueuedChanges() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.queuedChanges
}

// entryPart is a sequence of changes of one proposal within an entry.
type entryPart struct {
	proposal *proposal
	count    int
}

// nextEntry takes changes from the queue, up to record.MaxEntry or a single larger change. It skips
// proposals with pending changes, so that the order of their changes is preserved if an entry
// fails. It also ends retries that come too late, and drops ended proposals from the queue.
func (b *Batcher) nextEntry() (changes [][]byte, parts []entryPart) {
	b.mu.Lock()
	defer b.mu.Unlock()

	size := 0
	full := false
	at := 0
	remaining := b.queue[:0] // the queue is filtered in place
	for ; at < len(b.queue) && !full; at++ {
		p := b.queue[at]
		p.mu.Lock()
		if p.inFlight && !p.abandoned && p.err == nil {
			remaining = append(remaining, p)
			p.mu.Unlock()
			continue
		}

		if p.firstTry > 0 && p.proposed < len(p.changes) && mayBeForgotten(b.machine, p.firstTry, b.requestsInFlight) {
			p.finish(ErrRetryTooLate)
		}

		n := 0
		for !p.abandoned && p.err == nil && p.proposed < len(p.changes) {
			c := p.changes[p.proposed]
			changeSize := len(c) + record.EntryOverhead
			full = len(changes) > 0 && size+changeSize > record.MaxEntry
			if full {
				break
			}

			changes = append(changes, c)
			size += changeSize
			b.queuedBytes -= len(c)
			b.queuedChanges--
			p.proposed++
			n++
		}
		if n > 0 {
			p.inFlight = true
			parts = append(parts, entryPart{p, n})
		}

		p.queued = full
		if full {
			remaining = append(remaining, p)
		} else {
			for _, c := range p.changes[p.proposed:] { // abandoned or failed: the remaining changes are never proposed
				b.queuedBytes -= len(c)
				b.queuedChanges--
			}
		}
		p.mu.Unlock()
	}

	remaining = append(remaining, b.queue[at:]...)
	clear(b.queue[len(remaining):])
	b.queue = remaining
	return changes, parts
}

// refuseAll fails all queued proposals. None of their remaining changes were appended. Proposals
// with pending changes first receive the results of these.
func (b *Batcher) refuseAll(reason error, inFlight *pendingEntries) {
	b.refuseQueued(reason)
	inFlight.waitAll(b)
	b.refuseQueued(reason)
	b.notifyDrained()
}

// refuseQueued fails and removes the queued proposals that have no pending changes.
func (b *Batcher) refuseQueued(reason error) {
	b.mu.Lock()
	defer b.mu.Unlock()

	remaining := b.queue[:0]
	for _, p := range b.queue {
		p.mu.Lock()
		if p.inFlight {
			remaining = append(remaining, p)
		} else {
			for _, c := range p.changes[p.proposed:] {
				b.queuedBytes -= len(c)
				b.queuedChanges--
			}
			p.queued = false
			p.finish(reason)
		}
		p.mu.Unlock()
	}

	clear(b.queue[len(remaining):])
	b.queue = remaining
}

// Run proposes entries until the Raft instance is closed. mayAppend returns an error if this node
// must not append entries.
func (b *Batcher) Run(r *raft.Raft, mayAppend func() error) {
	ctx := b.ctx
	var inFlight pendingEntries
	for {
		select {
		case <-b.wake:
		case <-ctx.Done():
			b.refuseAll(context.Cause(ctx), &inFlight)
			return
		}

		for ctx.Err() == nil {
			inFlight.waitForNext(ctx, b, r)
			now := b.Now() // may wait, so it precedes mayAppend
			if err := mayAppend(); err != nil {
				b.refuseAll(err, &inFlight)
				break
			}

			changes, parts := b.nextEntry()
			if len(changes) == 0 {
				break
			}

			b.lastTime = nextEntryTime(b.lastTime, now.UnixNano())
			n, added, err := b.completeEntry(ctx, r, changes, &inFlight)
			if errors.Is(err, errDependent) { // try again when no entry is pending
				b.requeue(parts, 0)
				inFlight.waitAll(b)
				continue
			}

			// The entry takes only the first n changes. After an error, n is 0: all changes return to
			// the queue, and the first one is refused. Only errNotReady fails all of them.
			if n < len(changes) && !errors.Is(err, errNotReady) {
				parts = b.requeue(parts, n)
				if err != nil {
					b.refuseFirst(err)
					continue
				}
			}
			if err != nil {
				deliverResults(parts, nil, 0, err)
				continue
			}

			inFlight.propose(ctx, b, r, parts, changes[:n], added)
		}
	}
}

// nextEntryTime returns the time of the entry after one with the time last, in Unix nanoseconds.
func nextEntryTime(last, now int64) int64 {
	if last-now > int64(maxStepBack) {
		return now
	}
	return max(last+1, now)
}

// deliverResults passes the results of an entry to its proposals, and ends those that are complete.
// If err is not nil, it fails all of them instead.
func deliverResults(parts []entryPart, results []record.Result, index uint64, err error) {
	for _, part := range parts {
		p := part.proposal
		p.mu.Lock()
		p.inFlight = false
		if err != nil {
			p.finish(err)
		} else {
			if !p.abandoned {
				p.index = index
				if !p.retryUnsigned(results[:part.count]) {
					p.results = append(p.results, results[:part.count]...)
				}
			}
			results = results[part.count:]
			if len(p.results) == len(p.changes) {
				p.finish(nil)
			}
		}
		p.mu.Unlock()
	}
}

// Await waits for a future. Unlike f.Error(), it also returns when ctx ends, since Raft may drop a
// future when it shuts down.
func Await(ctx context.Context, f raft.Future) error {
	if shutdown := setShutdownCh(f); shutdown != nil {
		defer context.AfterFunc(ctx, func() { close(shutdown) })()
		if err := f.Error(); ctx.Err() == nil || !errors.Is(err, raft.ErrRaftShutdown) {
			return err
		}
		return ctx.Err()
	}

	failed := make(chan error, 1)
	go func() { failed <- f.Error() }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// setShutdownCh sets the field ShutdownCh of a future and returns the new channel. Closing it makes
// Error return. The result is nil if the future has no such field or if Raft has set it, which it
// does only for some futures. Without the channel, a goroutine would wait forever for a future that
// Raft dropped during shutdown.
func setShutdownCh(f raft.Future) chan struct{} {
	v := reflect.Indirect(reflect.ValueOf(f))
	if v.Kind() != reflect.Struct {
		return nil
	}

	field := v.FieldByName("ShutdownCh")
	if !field.IsValid() || !field.CanSet() {
		return nil
	}
	if field.Type() != reflect.TypeFor[chan struct{}]() || !field.IsNil() {
		return nil
	}

	shutdown := make(chan struct{})
	field.Set(reflect.ValueOf(shutdown))
	return shutdown
}
