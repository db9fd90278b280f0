package leases

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/store/record"
)

const (
	// maxClockSpread is the difference up to which two clocks agree.
	maxClockSpread = 2 * time.Second
	// disputedLifetime is the time after which an inconclusive comparison is repeated.
	disputedLifetime = 5 * time.Second
	// compareRetryDelay is the delay after a comparison for which too few nodes responded.
	compareRetryDelay = 200 * time.Millisecond
)

// ErrTimeUnknown is returned if no other node has reported its time.
var ErrTimeUnknown = errors.New("cannot start a lease: no other node has reported its time")

// Comparison is the result of querying the clocks of all nodes.
type Comparison struct {
	Begin, End time.Time   // of the query, with the local monotonic clock
	Clocks     []time.Time // of the nodes that responded, including this one
	Nodes      int         // number of nodes in the cluster
	SoleVoter  bool        // this node is a quorum by itself
}

// Bounds is an interval that contains the true time, unless most clocks are wrong. Leases start at
// Latest and end by Earliest, so that any doubt makes them longer.
type Bounds struct{ Earliest, Latest time.Time }

// reading holds the bounds at one moment of the local clock.
type reading struct {
	Bounds
	local    time.Time
	disputed bool // more nodes could narrow the bounds
}

// now advances the bounds with the monotonic clock, which setting the wall clock does not affect.
func (r *reading) now() Bounds {
	elapsed := time.Since(r.local)
	return Bounds{r.Earliest.Add(elapsed), r.Latest.Add(elapsed)}
}

// isCurrent reports whether r can be used without a new comparison. If the wall clock has jumped,
// the host may have been suspended, which stops the monotonic clock.
func (r *reading) isCurrent() bool {
	if r == nil {
		return false
	}
	now := time.Now()
	elapsed := now.Sub(r.local)
	jump := now.Round(0).Sub(r.local.Round(0)) - elapsed
	return jump.Abs() < time.Second && (!r.disputed || elapsed < disputedLifetime)
}

// Clock bounds the agreed time of the cluster. It is safe for concurrent use.
type Clock struct {
	compare   func(context.Context)
	comparing chan struct{} // holds a value while compare runs
	last      atomic.Pointer[reading]
}

// NewClock returns a Clock. The node passes its regular comparisons to Observe. The Clock calls
// compare when it needs another one at once.
func NewClock(compare func(context.Context)) *Clock {
	return &Clock{compare: compare, comparing: make(chan struct{}, 1)}
}

// Observe sets the bounds to the median of the clocks or, if their number is even, to the two in
// the middle. It ignores a comparison without other nodes, unless changes need none either.
func (c *Clock) Observe(cmp Comparison) {
	n := len(cmp.Clocks)
	if n == 0 || n == 1 && !cmp.SoleVoter {
		return
	}
	clocks := make([]time.Time, n)
	for i, t := range cmp.Clocks {
		clocks[i] = t.Round(0)
	}
	slices.SortFunc(clocks, time.Time.Compare)
	low, high := clocks[(n-1)/2], clocks[n/2]
	c.last.Store(&reading{
		Bounds:   Bounds{low, high.Add(cmp.End.Sub(cmp.Begin))}, // each clock was read between Begin and End
		local:    cmp.End,
		disputed: high.Sub(low) > maxClockSpread || n == 1 && cmp.Nodes > 1,
	})
}

// Now returns the bounds of the current time. If necessary, it compares the clocks until enough
// nodes respond or ctx ends.
func (c *Clock) Now(ctx context.Context) (Bounds, error) {
	if r := c.last.Load(); r.isCurrent() {
		return r.now(), nil
	}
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
		select {
		case <-time.After(delay):
			c.compare(ctx)
		case <-ctx.Done():
			return Bounds{}, ErrTimeUnknown
		}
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
