package leases

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
	"github.com/eider-dns/eider/store/util/sleep"
)

// The agreed time is the median of the wall clocks of the nodes, so that a minority of wrong clocks
// does not end leases early. A Comparison queries these clocks, and yields a reading, which the local
// monotonic clock advances until the next one. A step is a jump of the agreed time between readings.
//
// Round(0) strips the monotonic part of a time.Time, so that comparisons with it use the wall clock.

const (
	// maxClockSpread is the difference up to which two clocks agree.
	maxClockSpread = 2 * time.Second
	// disputedLifetime is the time after which an inconclusive comparison is repeated.
	disputedLifetime = 5 * time.Second
	// compareRetryDelay is the delay after a comparison for which too few nodes responded.
	compareRetryDelay = 200 * time.Millisecond
	// maxAgreedWait limits the wait of Agreed. It is below the default timeout of a change.
	maxAgreedWait = 3 * time.Second
	// minStep is the change of the agreed time, beyond its uncertainty, that counts as a step.
	minStep = 10 * time.Second
)

// ErrTimeUnknown is returned if no other node has reported its time.
var ErrTimeUnknown = errors.New("cannot start a lease: no other node has reported its time")

// Comparison is the result of querying the clocks of all nodes.
type Comparison struct {
	Begin, End time.Time   // of the query, with the local monotonic clock
	Clocks     []time.Time // of the nodes that responded, including this one
	Nodes      int         // number of nodes in the cluster
	SoleVoter  bool        // this node is a quorum by itself

	// LastEntry returns the time of the newest log entry, or the zero time. It may be nil.
	LastEntry func() time.Time
}

// middle returns the median of the clocks or, if their number is even, the two in the middle.
func (c *Comparison) middle() (low, high time.Time) {
	n := len(c.Clocks)
	clocks := make([]time.Time, n)
	for i, t := range c.Clocks {
		clocks[i] = t.Round(0)
	}
	slices.SortFunc(clocks, time.Time.Compare)
	return clocks[(n-1)/2], clocks[n/2]
}

// Now returns the bounds of the current time according to c, which must have a clock.
func (c *Comparison) Now() Bounds {
	low, high := c.middle()
	return Bounds{low.Add(time.Since(c.End)), high.Add(time.Since(c.Begin))}
}

// Bounds is an interval that contains the true time, unless most clocks are wrong. Leases start at
// Latest and end by Earliest, so that any doubt makes them longer.
type Bounds struct{ Earliest, Latest time.Time }

// reading holds the bounds at one moment of the local clock.
type reading struct {
	Bounds
	likely   Bounds    // equal to Bounds, or the more plausible of two clocks that differ
	local    time.Time // the local clock at that moment, with its monotonic part
	disputed bool      // the middle clocks differ, or no other node responded; more nodes could narrow the bounds
}

// now advances the bounds with the monotonic clock, which setting the wall clock does not affect.
func (r *reading) now() Bounds {
	elapsed := time.Since(r.local)
	return Bounds{r.Earliest.Add(elapsed), r.Latest.Add(elapsed)}
}

// time returns the wall clock if it is within the likely bounds, and otherwise the lower bound. The
// result has no monotonic reading.
func (r *reading) time() time.Time {
	now := time.Now()
	elapsed := now.Sub(r.local)
	earliest := r.likely.Earliest.Add(elapsed)
	latest := r.likely.Latest.Add(elapsed)
	if now.Before(earliest) || now.After(latest) {
		return earliest
	}
	return now.Round(0)
}

// isValid reports whether r exists and the wall clock has not jumped since. After a jump, the host
// may have been suspended, which stops the monotonic clock.
func (r *reading) isValid() bool {
	if r == nil {
		return false
	}
	now := time.Now()
	jump := now.Round(0).Sub(r.local.Round(0)) - now.Sub(r.local)
	return jump.Abs() < time.Second
}

// isCurrent reports whether the bounds can be used without a new comparison.
func (r *reading) isCurrent() bool {
	return r.isValid() && (!r.disputed || time.Since(r.local) < disputedLifetime)
}

// stepFrom returns the distance of r from the time that previous predicts, or 0 if they overlap.
func (r *reading) stepFrom(previous *reading) time.Duration {
	elapsed := r.local.Sub(previous.local)
	forward := r.likely.Earliest.Sub(previous.likely.Latest.Add(elapsed))
	back := r.likely.Latest.Sub(previous.likely.Earliest.Add(elapsed))
	return max(forward, 0) + min(back, 0)
}

// expectsStep reports whether the comparison should be repeated because the local clock differs from
// its result. That clock may only be the first one that was set.
func (r *reading) expectsStep() bool {
	return time.Since(r.local) >= disputedLifetime && time.Until(r.time()).Abs() > minStep
}

// Clock tracks the agreed time of the cluster. It is safe for concurrent use.
type Clock struct {
	compare   func(context.Context)   // see NewClock
	comparing chan struct{}           // holds a value while Now compares the clocks
	last      atomic.Pointer[reading] // nil before the first reading
	timedOut  atomic.Bool             // Agreed has waited in vain since the last reading
	steps     chan time.Duration
}

// NewClock returns a Clock. The node passes its regular comparisons to Observe. The Clock calls
// compare when it needs another one at once.
func NewClock(compare func(context.Context)) *Clock {
	return &Clock{compare: compare, comparing: make(chan struct{}, 1), steps: make(chan time.Duration, 1)}
}

// Steps delivers the size of each step of the agreed time to one receiver. While a step has not been
// received, further ones are omitted.
func (c *Clock) Steps() <-chan time.Duration { return c.steps }

// Observe sets the bounds to the clocks in the middle, and reports a step to Steps. It ignores a
// comparison without other nodes, unless this node is a quorum by itself.
func (c *Clock) Observe(cmp Comparison) {
	n := len(cmp.Clocks)
	if n == 0 || (n == 1 && !cmp.SoleVoter) {
		return
	}

	low, high := cmp.middle()
	took := cmp.End.Sub(cmp.Begin) // each clock was read between Begin and End
	bounds := Bounds{low, high.Add(took)}
	r := &reading{Bounds: bounds, likely: bounds, local: cmp.End, disputed: n == 1 && cmp.Nodes > 1}
	if high.Sub(low) > maxClockSpread {
		likely := c.choose(low, high, cmp.LastEntry)
		r.likely = Bounds{likely, likely.Add(took)}
		r.disputed = true
	}

	previous := c.last.Swap(r)
	c.timedOut.Store(false)
	if previous == nil {
		return
	}

	if step := r.stepFrom(previous); step.Abs() > minStep {
		select {
		case c.steps <- step:
		default:
		}
	}
}

// choose decides between two clocks that differ. It returns the one that is nearer to the latest
// time known to have been reached, by the previous reading or the log; without either, the earlier
// one.
func (c *Clock) choose(low, high time.Time, lastEntry func() time.Time) time.Time {
	middle := low.Add(high.Sub(low) / 2)
	if r := c.last.Load(); r != nil && r.time().After(middle) {
		return high
	}
	if lastEntry != nil && lastEntry().After(middle) {
		return high
	}
	return low
}

// Run repeats comparisons that are missing, disputed, older than a jump of the wall clock or far
// from that clock, until ctx ends.
func (c *Clock) Run(ctx context.Context) {
	tick := scheduling.NewTicker(time.Second)
	defer tick.Stop()
	for tick.Wait(ctx) {
		if r := c.last.Load(); !r.isCurrent() || r.expectsStep() {
			c.compare(ctx)
		}
	}
}

// Time returns the agreed time according to the last comparison, or the local time if there was
// none. It never waits.
func (c *Clock) Time() time.Time {
	if r := c.last.Load(); r != nil {
		return r.time()
	}
	return time.Now().Round(0)
}

// Agreed is like Time, but first waits for a comparison if the node has just started or its wall
// clock has jumped. ok is false if too few nodes respond. Further calls then do not wait.
func (c *Clock) Agreed(ctx context.Context) (now time.Time, ok bool) {
	ok = c.last.Load().isValid()
	if !ok && !c.timedOut.Load() {
		waitCtx, cancel := context.WithTimeout(ctx, maxAgreedWait)
		defer cancel()
		_, err := c.Now(waitCtx)
		ok = err == nil
		c.timedOut.Store(!ok && ctx.Err() == nil)
	}
	return c.Time(), ok
}

// Now returns the bounds of the current time. If necessary, it compares the clocks until enough
// nodes respond or ctx ends.
func (c *Clock) Now(ctx context.Context) (Bounds, error) {
	if r := c.last.Load(); r.isCurrent() {
		return r.now(), nil
	}

	// Callers take turns, so that those who wait can use the comparison of the first one.
	select {
	case c.comparing <- struct{}{}:
		defer func() { <-c.comparing }()
	case <-ctx.Done():
		return Bounds{}, ErrTimeUnknown
	}

	for delay := time.Duration(0); ; delay = compareRetryDelay {
		if r := c.last.Load(); r.isCurrent() {
			return r.now(), nil
		}
		if !sleep.For(ctx, delay) {
			return Bounds{}, ErrTimeUnknown
		}
		c.compare(ctx)
	}
}

// Start returns the changes with the start of their leases set. It does not modify its argument.
// It waits at most timeout for the time, and only if a change has a lease.
func (c *Clock) Start(ctx context.Context, changes []record.Change, timeout time.Duration) ([]record.Change, error) {
	if !slices.ContainsFunc(changes, func(c record.Change) bool { return c.HasLease() }) {
		return changes, nil
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	now, err := c.Now(ctx)
	if err != nil {
		return changes, err
	}

	changes = slices.Clone(changes)
	for i := range changes {
		changes[i].StartLeases(now.Latest)
	}
	return changes, nil
}
