package scheduling

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"
)

// Idle nodes mostly wake up to check for changes of the store and the leader. After idleAfter
// without a change, tickers with a shorter interval than idleInterval slow down to that.
const (
	idleAfter    = 5 * time.Second
	idleInterval = time.Second
)

// processActivity is the Activity of the functions of this package. Virtual clocks, which are before
// epoch, never find it idle, so that it holds no timer of a test.
var processActivity = Activity{lastChange: epoch}

// Activity tracks the changes of a node, and its tickers that have slowed down. The zero value is
// ready for use. A nil Activity is that of the process, which suffices unless it runs several nodes.
type Activity struct {
	changed   atomic.Bool // a change occurred since a ticker last checked
	hasSlowed atomic.Bool // slowed may contain tickers

	mu         sync.Mutex
	lastChange time.Time
	slowed     map[*Ticker]struct{}
}

// RecordActivity is Record for the Activity of the process.
func RecordActivity() { processActivity.Record() }

// Record reports a change of the store or of the leader. It costs two atomic loads, and more only
// for the first change after an idle period.
func (a *Activity) Record() {
	a = cmp.Or(a, &processActivity)
	if !a.changed.Load() {
		a.changed.Store(true)
	}
	if a.hasSlowed.Load() {
		a.resume()
	}
}

// nextWait returns the time until the next tick of t.
func (a *Activity) nextWait(t *Ticker) time.Duration {
	if t.interval >= idleInterval {
		return UntilNextTick(t.interval)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.slowed, t)
	now := time.Now()
	if a.changed.Swap(false) || a.lastChange.IsZero() {
		a.lastChange = now
	}
	if now.Sub(a.lastChange) < idleAfter {
		return UntilNextTick(t.interval)
	}
	a.hasSlowed.Store(true)
	if a.changed.Load() { // changes after this point see hasSlowed
		return UntilNextTick(t.interval)
	}
	if a.slowed == nil {
		a.slowed = make(map[*Ticker]struct{})
	}
	a.slowed[t] = struct{}{}
	return UntilNextTick(idleInterval)
}

// resume returns all tickers to their normal interval.
func (a *Activity) resume() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.hasSlowed.Store(false)
	for t := range a.slowed {
		t.timer.Reset(UntilNextTick(t.interval))
	}
	clear(a.slowed)
}

// remove forgets a stopped ticker.
func (a *Activity) remove(t *Ticker) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.slowed, t)
}
