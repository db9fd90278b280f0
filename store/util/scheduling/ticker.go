package scheduling

import (
	"cmp"
	"context"
	"iter"
	"sync/atomic"
	"time"
)

// An idle node runs a dozen periodic checks several times per second. A check takes microseconds,
// but waking up for it takes a hundred, since threads and schedulers are involved. So all periodic
// checks run at the same moments.

// epoch is the reference time for all ticks.
var epoch = time.Now()

// UntilNextTick returns the time until the next common tick with the given interval. It is at least
// a quarter of the interval, so that no tick occurs twice.
func UntilNextTick(interval time.Duration) time.Duration {
	elapsed := time.Since(epoch)
	if elapsed < 0 { // a virtual clock, which gets the same ticks in each run, just after round times
		elapsed = time.Since(time.Unix(0, 1))
	}
	wait := interval - elapsed%interval
	if wait < interval/4 {
		wait += interval
	}
	return wait
}

// Ticker is like time.Ticker, but ticks at the common moments of UntilNextTick, and less often
// while the node is idle (see RecordActivity). Ticks that are not received are dropped.
type Ticker struct {
	C        <-chan time.Time
	activity *Activity
	interval time.Duration
	timer    *time.Timer
	stopped  atomic.Bool
}

// NewTicker returns a ticker with the Activity of the process.
func NewTicker(interval time.Duration) *Ticker { return processActivity.NewTicker(interval) }

// NewTicker returns a ticker that runs until Stop.
func (a *Activity) NewTicker(interval time.Duration) *Ticker {
	return a.newTicker(interval, UntilNextTick(interval))
}

func (a *Activity) newTicker(interval, first time.Duration) *Ticker {
	c := make(chan time.Time, 1)
	ready := make(chan struct{})
	t := &Ticker{C: c, activity: cmp.Or(a, &processActivity), interval: interval}
	t.timer = time.AfterFunc(first, func() {
		<-ready
		select {
		case c <- time.Now():
		default:
		}
		if t.stopped.Load() {
			t.activity.remove(t)
			return
		}
		t.timer.Reset(t.activity.nextWait(t))
	})
	close(ready)
	return t
}

// Stop stops the ticker.
func (t *Ticker) Stop() {
	t.stopped.Store(true)
	t.timer.Stop()
	t.activity.remove(t)
}

// Ticks is the method of that name for the Activity of the process.
func Ticks(ctx context.Context, interval time.Duration) iter.Seq[time.Time] {
	return processActivity.Ticks(ctx, interval)
}

// Ticks yields the time immediately, and then at each tick of a Ticker, until ctx is done.
func (a *Activity) Ticks(ctx context.Context, interval time.Duration) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		ticker := a.NewTicker(interval)
		defer ticker.Stop()
		for more := ctx.Err() == nil; more && yield(time.Now()); {
			more = ticker.Wait(ctx)
		}
	}
}

// Wait waits for the next tick. It returns false if ctx is done.
func (t *Ticker) Wait(ctx context.Context) bool {
	select {
	case <-t.C:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// Stopwatch measures the cost of a step, for jobs that pause for a multiple of it.
type Stopwatch struct {
	start time.Time
	cpu   time.Duration
}

// StartStopwatch returns a running Stopwatch.
func StartStopwatch() Stopwatch { return Stopwatch{time.Now(), processCPUTime()} }

// Cost returns the time since the start. On Linux, it is at most the CPU time of the process, so that
// a stall does not count.
func (s Stopwatch) Cost() time.Duration {
	if cpu := processCPUTime(); cpu > 0 {
		return min(time.Since(s.start), cpu-s.cpu)
	}
	return time.Since(s.start)
}
